/** What the dialogs of the bulk actions have in common. */
import type { ByteString } from '../../../../src/base/bytes/byte-string.js'
import { countOf } from '../../../../src/base/format/count-text.js'
import { nameOfKey } from '../../../../src/base/format/key-name.js'
import type { ListScope } from '../../../data/keys/key-scope.js'
import { type Selection, selectKeys } from '../../../member/bulk/key-selection.js'
import { type Child, h } from '../../../page/elements.js'
import type { FormField } from '../../../page/form-dialog.js'
import type { Page, ViewOptions } from '../../../page/view.js'

export const warning = (...children: readonly Child[]): HTMLElement =>
  h('p', { class: 'state weak' }, ...children)

/** The first few of `count` keys. */
export function sampleList(
  keys: Readonly<{ count: number; samples: readonly ByteString[] }>,
): HTMLElement {
  const rest = keys.count - keys.samples.length
  return h(
    'ul',
    { class: 'samples' },
    ...keys.samples.map((key) => h('li', { class: 'code' }, nameOfKey(key))),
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
