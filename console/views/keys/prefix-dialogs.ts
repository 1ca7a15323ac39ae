/** The dialogs that act on all keys with a prefix. */
import { planRestore } from '../../../src/restore/plan.js'
import { type Outcome, type RestoreReport, writtenCount } from '../../../src/restore/report.js'
import { previewRestore, RestoreInterrupted, runRestore } from '../../../src/restore/restore.js'
import { historyAt } from '../../../src/restore/scan.js'
import { type ByteString, prefixEnd } from '../../data/byte-string.js'
import { countOf, countText } from '../../data/format-numbers.js'
import { keyOfName, nameOfKey } from '../../data/keys/key-name.js'
import { samplesText, skippedTexts } from '../../data/keys/restore-text.js'
import { gatewayStore } from '../../member/gateway-store.js'
import { KeyReader } from '../../member/key-reader.js'
import { KeyWriter } from '../../member/key-writer.js'
import { copyPrefix } from '../../member/prefix-copy.js'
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
  /** The last revision that has the keys. */
  readonly undoRevision: string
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
  let deletion: PrefixDeletion | undefined
  await showFormDialog({
    title: `Delete ${countOf(count, 'key')}?`,
    text: [
      ...scopeText('deletes', selection),
      h(
        'p',
        {},
        'It can be undone until the next compaction. ',
        'A key with a lease can be restored only until that lease expires.',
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
      const undoRevision = String(BigInt(outcome.revision) - 1n)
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

function changeList({ outcomes }: RestoreReport): HTMLElement {
  const item = (outcome: Outcome, text: string): Child => {
    const { count } = outcomes[outcome]
    return count > 0 && h('li', {}, `${countOf(count, 'key')} ${text}`)
  }
  return h(
    'ul',
    {},
    item('recreated', 'deleted since then will be recreated'),
    item('reverted', 'changed since then will be overwritten'),
    item('deleted', 'created since then will be kept, unless you check the box'),
  )
}

/** Adds the progress to the error of a restore that stopped halfway. */
function withProgress(error: unknown): unknown {
  if (!(error instanceof RestoreInterrupted)) return error
  const { report, message, cause } = error
  const { inDoubt } = report
  const doubt = inDoubt === 0 ? '' : ` The outcome for ${countOf(inDoubt, 'more key')} is unknown.`
  const done = `${countOf(writtenCount(report), 'key')} restored.`
  return new Error(`${done}${doubt} Cause: ${message}`, { cause })
}

/** Restores the keys with a prefix to a past revision. Undefined = cancelled or not needed. */
export async function restoreKeys(
  { page, signal }: ViewOptions,
  past: PastKeys,
): Promise<RestoreReport | undefined> {
  const { prefix, revision, exactness, isUndo } = past
  const store = gatewayStore(page.calls)
  const request = {
    range: { key: prefix, end: prefixEnd(prefix) },
    source: historyAt(store, Number(revision)),
    revertsChanged: !isUndo,
    deletesNewer: !isUndo,
  }
  const plan = await planRestore(store, request, signal)
  const preview = await previewRestore(plan, { signal })
  const { keptChanged, deleted } = preview.outcomes
  const skipped = skippedTexts(preview, 'will be skipped')
  if (writtenCount(preview) === 0) {
    if (skipped.length > 0) return preview
    page.notify(
      isUndo ? 'All deleted keys exist again.' : 'These keys have not changed since that revision.',
    )
    return undefined
  }
  let report: RestoreReport | undefined
  await showFormDialog({
    title: `Restore the keys as they were at revision ${countText(revision)}?`,
    text: [
      ...scopeText('restores', isUndo ? { prefix, searchText: '' } : past),
      exactness !== undefined && h('p', {}, exactness),
      changeList(preview),
      h('p', {}, 'Restored keys get their old values and leases.'),
      keptChanged.count > 0 &&
        warning(
          `${countOf(keptChanged.count, 'key')} written again since then will not be overwritten: ${samplesText(keptChanged)}.`,
        ),
      ...skipped.map((text) => warning(text)),
    ],
    fields:
      deleted.count === 0
        ? []
        : [{ name: 'exact', label: 'Delete the keys created since then', type: 'checkbox' }],
    action: 'Restore',
    submit: async ({ exact }) => {
      try {
        report = await runRestore({ ...plan, deletesNewer: exact !== undefined }, { signal })
      } catch (error) {
        throw withProgress(error)
      }
    },
  })
  return report
}
