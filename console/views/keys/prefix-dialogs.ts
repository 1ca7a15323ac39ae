import type { ByteString } from '../../data/byte-string.js'
import { countOf, countText } from '../../data/format-numbers.js'
import { keyOfName, nameOfKey } from '../../data/keys/key-name.js'
import { copyPrefix, diffSince, restorePrefix } from '../../member/prefix-changes.js'
import { h } from '../../page/elements.js'
import { showFormDialog } from '../../page/form-dialog.js'
import type { ViewOptions } from '../../page/view.js'

/** Copies or moves all keys with a prefix. Returns the new prefix; undefined = cancelled. */
export async function copyKeys(
  { page, signal }: ViewOptions,
  prefix: ByteString,
): Promise<ByteString | undefined> {
  let target = ''
  let report = ''
  const isDone = await showFormDialog({
    title: 'Copy or move keys',
    text: [
      h('p', {}, prefix === '' ? 'All keys get a beginning:' : 'All keys that begin with'),
      prefix !== '' && h('p', { class: 'key-name' }, nameOfKey(prefix)),
    ],
    fields: [
      {
        name: 'target',
        label: 'New beginning',
        value: nameOfKey(prefix),
        isOptional: true,
        hint: 'It takes the place of the old one. No key that exists is overwritten.',
      },
      { name: 'move', label: 'Delete them where they are now', type: 'checkbox' },
    ],
    action: 'Copy or move',
    submit: async (given) => {
      target = keyOfName(given.target ?? '')
      const isMove = given.move !== undefined
      const count = await copyPrefix({ calls: page.calls, signal, prefix, target, isMove })
      report = `${countOf(count, 'key')} ${isMove ? 'moved' : 'copied'}.`
    },
  })
  if (!isDone) return undefined
  page.notify(report)
  return target
}

interface PastKeys {
  readonly prefix: ByteString
  readonly revision: string
  /** How precise the revision is, if it was derived from a time. */
  readonly exactness: string | undefined
}

/** Restores the keys with a prefix to a past revision. Returns whether they were restored. */
export async function restoreKeys(
  { page, signal }: ViewOptions,
  { prefix, revision, exactness }: PastKeys,
): Promise<boolean> {
  const scope = { calls: page.calls, signal, prefix }
  const diff = await diffSince(scope, revision)
  const { deleted, changed, created } = diff
  const title = `Restore the keys as they were at revision ${countText(revision)}?`
  if (deleted.size + changed.size + created.size === 0) {
    page.notify('These keys are still as they were at that revision.')
    return false
  }
  let count = 0
  const isDone = await showFormDialog({
    title,
    text: [
      prefix !== '' && h('p', { class: 'key-name' }, nameOfKey(prefix)),
      exactness !== undefined && h('p', {}, exactness),
      h(
        'ul',
        {},
        h(
          'li',
          {},
          `${countOf(deleted.size, 'key')} deleted since: created again, without a lease`,
        ),
        h('li', {}, `${countOf(changed.size, 'key')} changed since: get their old values`),
        h('li', {}, `${countOf(created.size, 'key')} created since`),
      ),
    ],
    fields:
      created.size === 0
        ? []
        : [{ name: 'exact', label: 'Delete those that were created since', type: 'checkbox' }],
    action: 'Restore',
    submit: async ({ exact }) => {
      count = await restorePrefix(scope, diff, exact !== undefined)
    },
  })
  if (isDone) page.notify(`${countOf(count, 'key')} restored.`)
  return isDone
}
