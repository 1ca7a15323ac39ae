/** What the dialogs of the bulk actions have in common. */

import type { ByteString } from '../../../../src/base/bytes/byte-string.js'
import { countOf, countText } from '../../../../src/base/format/count-text.js'
import type { KeyRange } from '../../../../src/key-restore/key-store.js'
import type { ListScope } from '../../../data/keys/key-scope.js'
import { shownName } from '../../../data/keys/shown-name.js'
import type { JobContext } from '../../../jobs/job-list.js'
import { type Selection, selectKeys } from '../../../member/bulk/key-selection.js'
import type { BulkOptions } from '../../../member/bulk/write-steps.js'
import { h } from '../../../page/elements.js'
import type { FormField } from '../../../page/form-dialog.js'
import type { Page, ViewOptions } from '../../../page/view.js'

/** The first few of `count` keys. */
export function sampleList(
  keys: Readonly<{ count: number; samples: readonly ByteString[] }>,
): HTMLElement {
  const rest = keys.count - keys.samples.length
  return h(
    'ul',
    { class: 'samples' },
    ...keys.samples.map((key) => h('li', { class: 'code' }, shownName(key))),
    rest > 0 && h('li', {}, `and ${countOf(rest, 'more key')}`),
  )
}

export const countField = (count: number): FormField => ({
  name: 'count',
  label: `Type ${count} to confirm`,
})

/** Throws unless the user has typed the count into `countField`. */
export function checkCount(typed: string | undefined, count: number): void {
  if (typed?.replace(/\D/g, '') !== String(count)) throw new Error('The number does not match.')
}

/** For a dialog that opens from the list of jobs, and so belongs to no view. */
export const outsideViews = (page: Page): ViewOptions => ({ page, signal: page.session.signal })

/** Counts the keys for a dialog. Undefined = there are none, which the user has been told. */
export async function selectForDialog(
  { page, signal }: ViewOptions,
  scope: ListScope,
  verb: string,
): Promise<Selection | undefined> {
  if (scope.search !== undefined) page.notify('Counting the keys that match the search…')
  const selection = await selectKeys(scope, { calls: page.calls, signal })
  signal.throwIfAborted()
  page.notify(selection.count === 0 ? `There are no keys to ${verb}.` : '')
  return selection.count === 0 ? undefined : selection
}

/** Connects the writes of `count` keys in these ranges to the progress and the undo of their job. */
export const bulkOptions = (
  job: JobContext,
  count: number,
  verb: string,
  ranges: readonly KeyRange[],
): BulkOptions => ({
  ...job,
  onProgress: (done) =>
    job.progress(`${countText(done)} of ${countOf(count, 'key')} ${verb}…`, done / count),
  onCommit(revision, changes) {
    for (const range of ranges) job.record(range, revision, changes)
  },
})
