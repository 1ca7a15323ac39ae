/** The dialogs that act on all keys with a prefix. */
import type { ByteString } from '../../data/byte-string.js'
import { countOf, countText } from '../../data/format-numbers.js'
import { keyListText, keyOfName, nameOfKey } from '../../data/keys/key-name.js'
import { KeyReader } from '../../member/key-reader.js'
import { KeyWriter } from '../../member/key-writer.js'
import { copyPrefix } from '../../member/prefix-copy.js'
import {
  diffSince,
  type PrefixDiff,
  RESTORED_KEYS_MAX,
  type RestoreOutcome,
  restorePrefix,
} from '../../member/prefix-restore.js'
import { type Child, h } from '../../page/elements.js'
import { showFormDialog } from '../../page/form-dialog.js'
import type { ViewOptions } from '../../page/view.js'

/** The keys that a dialog acts on. */
export interface Selection {
  readonly prefix: ByteString
  /** The search that hides some of these keys; empty = none. */
  readonly searchText: string
}

const warning = (...children: readonly Child[]): HTMLElement =>
  h('p', { class: 'state weak' }, ...children)

/** Names the keys that an action affects, and warns if the search shows only some of them. */
function scopeText(verb: string, { prefix, searchText }: Selection): Child[] {
  const keys = prefix === '' ? 'every key of the cluster.' : 'all keys with the prefix'
  return [
    h('p', {}, `This ${verb} ${keys}`),
    prefix !== '' && h('p', { class: 'key-name' }, nameOfKey(prefix)),
    searchText !== '' &&
      warning(
        h('strong', {}, 'The search does not limit this action.'),
        ` It also ${verb} the keys that do not match “${searchText}” and are not in the list.`,
      ),
  ]
}

interface PrefixDeletion {
  readonly count: number
  /** The last revision that has the keys; undefined = they are too many to restore. */
  readonly undoRevision: string | undefined
}

/**
 * Counts the keys with a prefix, asks for confirmation, and deletes them if none has changed since.
 * Undefined = nothing was deleted.
 */
export async function deleteKeys(
  { page, signal }: ViewOptions,
  selection: Selection,
): Promise<PrefixDeletion | undefined> {
  const { prefix } = selection
  const { count, revision } = await new KeyReader({ calls: page.calls, signal }).count(prefix)
  if (count === 0) {
    page.notify('There are no keys to delete.')
    return undefined
  }
  const isUndoable = count <= RESTORED_KEYS_MAX
  let deletion: PrefixDeletion | undefined
  await showFormDialog({
    title: `Delete ${countOf(count, 'key')}?`,
    text: [
      ...scopeText('deletes', selection),
      isUndoable
        ? h(
            'p',
            {},
            'It can be undone until the next compaction. ',
            'A key with a lease can be restored only until that lease expires.',
          )
        : warning(
            h('strong', {}, 'This deletion cannot be undone.'),
            ` Undo is limited to ${countText(RESTORED_KEYS_MAX)} keys.`,
            ' Download a snapshot in the Maintenance view first.',
          ),
    ],
    fields: [{ name: 'count', label: `Type ${count} to confirm` }],
    action: 'Delete',
    isDangerous: true,
    submit: async (given) => {
      if (given.count?.replace(/\D/g, '') !== String(count)) {
        throw new Error('The number does not match.')
      }
      const outcome = await new KeyWriter(page.calls).deletePrefix(prefix, revision)
      if (outcome.kind === 'changed') {
        throw new Error('Nothing was deleted, because keys have changed since they were counted.')
      }
      const undoRevision = isUndoable ? String(BigInt(outcome.revision) - 1n) : undefined
      deletion = { count: outcome.deleted, undoRevision }
    },
  })
  return deletion
}

/**
 * Copies or moves all keys with a prefix. Returns the new prefix; undefined = cancelled.
 * `onFailure` is called if keys may have been written before an error.
 */
export async function copyKeys(
  { page, signal }: ViewOptions,
  selection: Selection,
  onFailure: () => void,
): Promise<ByteString | undefined> {
  const { prefix } = selection
  let target = ''
  let report = ''
  const isDone = await showFormDialog({
    title: 'Copy or move keys',
    text: scopeText('copies or moves', selection),
    fields: [
      {
        name: 'target',
        label: 'New prefix',
        value: nameOfKey(prefix),
        isOptional: true,
        hint: 'Replaces the current prefix. If any target key already exists, nothing is written.',
      },
      {
        name: 'move',
        label: 'Move: delete the original keys',
        type: 'checkbox',
        hint: 'Moved keys keep their leases. Copies have no lease and never expire.',
      },
    ],
    action: 'Copy or move',
    submit: async (given) => {
      target = keyOfName(given.target ?? '')
      const isMove = given.move !== undefined
      try {
        const count = await copyPrefix({ calls: page.calls, signal, prefix, target, isMove })
        report = `${countOf(count, 'key')} ${isMove ? 'moved' : 'copied'}.`
      } catch (error) {
        onFailure()
        throw error
      }
    },
  })
  if (!isDone) return undefined
  page.notify(report)
  return target
}

interface PastKeys extends Selection {
  readonly revision: string
  /** How precise the revision is, if it was derived from a time. */
  readonly exactness: string | undefined
  /** Only recreates deleted keys: a key that exists again may belong to another client now. */
  readonly isUndo: boolean
}

/** `2 keys …, because their leases have expired: a, b.` */
export function skippedText(keys: readonly ByteString[], verb: string): string {
  const reason = keys.length === 1 ? 'its lease has expired' : 'their leases have expired'
  return `${countOf(keys.length, 'key')} ${verb}, because ${reason}: ${keyListText(keys)}.`
}

function diffList({ deleted, changed, created }: PrefixDiff): HTMLElement {
  const item = ({ size }: PrefixDiff['deleted'], text: string): Child =>
    size > 0 && h('li', {}, `${countOf(size, 'key')} ${text}`)
  return h(
    'ul',
    {},
    item(deleted, 'deleted since then will be recreated'),
    item(changed, 'changed since then will be overwritten'),
    item(created, 'created since then will be kept, unless you check the box'),
  )
}

/** Restores the keys with a prefix to a past revision. Undefined = cancelled or not needed. */
export async function restoreKeys(
  { page, signal }: ViewOptions,
  past: PastKeys,
): Promise<RestoreOutcome | undefined> {
  const { prefix, revision, exactness, isUndo } = past
  const scope = { calls: page.calls, signal, prefix }
  const all = await diffSince(scope, revision)
  const diff: PrefixDiff = isUndo ? { ...all, changed: new Map(), created: new Map() } : all
  const kept = isUndo ? [...all.changed.keys()] : []
  const { deleted, changed, created, expired } = diff
  if (deleted.size + changed.size + created.size === 0) {
    if (expired.length > 0) return { count: 0, skipped: expired }
    page.notify(
      isUndo ? 'All deleted keys exist again.' : 'These keys have not changed since that revision.',
    )
    return undefined
  }
  let outcome: RestoreOutcome | undefined
  await showFormDialog({
    title: `Restore the keys as they were at revision ${countText(revision)}?`,
    text: [
      ...scopeText('restores', isUndo ? { prefix, searchText: '' } : past),
      exactness !== undefined && h('p', {}, exactness),
      diffList(diff),
      h('p', {}, 'Restored keys get their old values and leases.'),
      kept.length > 0 &&
        warning(
          `${countOf(kept.length, 'key')} written again since then will not be overwritten: ${keyListText(kept)}.`,
        ),
      expired.length > 0 && warning(skippedText(expired, 'will be skipped')),
    ],
    fields:
      created.size === 0
        ? []
        : [{ name: 'exact', label: 'Delete the keys created since then', type: 'checkbox' }],
    action: 'Restore',
    submit: async ({ exact }) => {
      outcome = await restorePrefix(scope, diff, exact !== undefined)
    },
  })
  return outcome
}
