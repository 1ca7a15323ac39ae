/** Deletes the keys of a selection. */
import { fromBase64, toBase64 } from '../../data/byte-string.js'
import { countOf } from '../../data/format-numbers.js'
import { rangeOf } from '../../data/keys/key-scope.js'
import { UnknownOutcome } from '../lost-response.js'
import type { RangeResponse, TxnResponse } from '../messages.js'
import { type BulkOptions, GuardedChanges } from './guarded-changes.js'
import { type Selection, scanScope, wasCounted } from './key-selection.js'

export interface DeleteOptions extends BulkOptions {
  /** Also deletes keys that were updated after the count. New keys still prevent the deletion. */
  readonly ignoresUpdates: boolean
}

export interface Deletion {
  readonly count: number
  /** The last revision that has the keys. */
  readonly undoRevision: string
  /** Why only some of the keys were deleted. */
  readonly failure?: Error
}

/** Nothing was deleted, because the keys are no longer those that were counted. */
export class KeysChanged extends Error {
  override readonly name = 'KeysChanged'

  constructor() {
    super('Nothing was deleted, because keys have changed since they were counted.')
  }
}

/** Deletes a prefix in one transaction, and the results of a search in several. */
export const deleteSelection = (selection: Selection, options: DeleteOptions): Promise<Deletion> =>
  (selection.scope.search === undefined ? deleteRange : deleteOneByOne)(selection, options)

const wireRangeOf = ({ scope }: Selection): Readonly<{ key: string; range_end: string }> => {
  const { key, end } = rangeOf(scope)
  return { key: toBase64(key), range_end: toBase64(end) }
}

async function deleteRange(selection: Selection, options: DeleteOptions): Promise<Deletion> {
  const { calls, ignoresUpdates } = options
  const range = wireRangeOf(selection)
  const next = String(BigInt(selection.revision) + 1n)
  const guard = ignoresUpdates
    ? { target: 'CREATE', create_revision: next }
    : { target: 'MOD', mod_revision: next }
  const body = {
    compare: [{ ...guard, result: 'LESS', ...range }],
    success: [{ request_delete_range: range }],
  }
  const { lostCount } = calls
  try {
    const { header, responses = [] } = await calls.call<TxnResponse>('kv/txn', body)
    const now = BigInt(header.revision ?? 0)
    const count = Number(responses[0]?.response_delete_range?.deleted ?? 0)
    if (count > 0) return { count, undoRevision: String(now - 1n) }
    const earlier = calls.lostCount > lostCount && (await findDeletion(selection, now, options))
    if (earlier) return earlier
  } catch (error) {
    throw calls.lostCount > lostCount ? new UnknownOutcome(error) : error
  }
  throw new KeysChanged()
}

/** Bisects the history for the revision at which the counted keys disappeared. */
async function findDeletion(
  selection: Selection,
  now: bigint,
  { calls }: DeleteOptions,
): Promise<Deletion | undefined> {
  const read = (revision: bigint, request: object): Promise<RangeResponse> =>
    calls.call('kv/range', { ...wireRangeOf(selection), revision: String(revision), ...request })
  const oneCounted = { max_create_revision: selection.revision, limit: 1, keys_only: true }
  const areGone = async (revision: bigint): Promise<boolean> =>
    (await read(revision, oneCounted)).kvs === undefined
  if (!(await areGone(now))) return undefined
  let [present, gone] = [BigInt(selection.revision), now]
  while (gone - present > 1n) {
    const middle = (present + gone) / 2n
    if (await areGone(middle)) gone = middle
    else present = middle
  }
  const { count = '0' } = await read(present, { count_only: true })
  return { count: Number(count), undoRevision: String(present) }
}

async function deleteOneByOne(selection: Selection, options: DeleteOptions): Promise<Deletion> {
  const { calls, signal, ignoresUpdates } = options
  const changes = new GuardedChanges(options)
  let undoRevision = selection.revision
  try {
    const revision = ignoresUpdates ? undefined : selection.revision
    const pages = scanScope(selection.scope, { calls, signal, revision, isKeysOnly: true })
    for await (const page of pages) {
      undoRevision = page.revision
      for (const entry of page.keys.filter((one) => wasCounted(one, selection))) {
        await changes.add({ key: fromBase64(entry.key), seenRevision: entry.mod_revision })
      }
    }
    await changes.flush()
  } catch (error) {
    const failure = changes.failure(error, `of ${countOf(selection.count, 'key')} were deleted`)
    return { count: changes.done, undoRevision, failure }
  }
  return { count: changes.done, undoRevision }
}
