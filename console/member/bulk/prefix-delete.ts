/** Deletes the keys of a selection. */
import { type ByteString, fromBase64, toBase64 } from '../../../src/base/bytes/byte-string.js'
import { countOf } from '../../../src/base/format/count-text.js'
import { rangeOf } from '../../data/keys/key-scope.js'
import { KeyReader } from '../key-reader.js'
import { UnknownOutcome } from '../lost-response.js'
import type { KeyValue, RangeResponse, TxnResponse } from '../messages.js'
import { type BulkOptions, GuardedChanges } from './guarded-changes.js'
import { type Selection, scanScope } from './key-selection.js'

/** etcd's default limit is 128 operations per transaction, and the response holds the values. */
const KEYS_PER_REQUEST = 50

export interface DeleteOptions extends BulkOptions {
  /** Also deletes keys that were updated after the count. New keys still prevent the deletion. */
  readonly ignoresUpdates: boolean
}

export interface Deletion {
  readonly count: number
  /** The last revision that has the keys. */
  readonly undoRevision: string
  /** The keys that were deleted, or may have been; undefined = all that `undoRevision` has. */
  readonly written?: ReadonlySet<ByteString>
  /** Why only some of the keys were deleted. */
  readonly failure?: Error
}

/** Nothing was deleted, because the keys are no longer those that were counted. */
class KeysChanged extends Error {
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
  const changes = new GuardedChanges(options)
  const keys: ByteString[] = []
  let undoRevision = selection.revision
  const deletion = (): Deletion => ({
    count: changes.done,
    undoRevision,
    written: new Set(keys.slice(0, changes.possiblyDone)),
  })
  try {
    if (options.ignoresUpdates) {
      undoRevision = await new KeyReader(options).currentRevision(selection.scope.prefix)
    }
    for await (const entry of countedKeysAt(undoRevision, selection, options)) {
      const key = fromBase64(entry.key)
      keys.push(key)
      await changes.add({ key, seenRevision: entry.mod_revision })
    }
    await changes.flush()
  } catch (error) {
    const failure = changes.failure(error, `of ${countOf(selection.count, 'key')} were deleted`)
    return { ...deletion(), failure }
  }
  return deletion()
}

/** The counted keys that still exist at a revision, whatever their values are by then. */
async function* countedKeysAt(
  revision: string,
  { scope, revision: counted }: Selection,
  { calls, signal }: DeleteOptions,
): AsyncGenerator<KeyValue, void, void> {
  const reader = new KeyReader({ calls, signal, revision })
  const pages = scanScope(scope, { calls, signal, revision: counted, isKeysOnly: true })
  for await (const { keys } of pages) {
    for (let at = 0; at < keys.length; at += KEYS_PER_REQUEST) {
      const part = keys.slice(at, at + KEYS_PER_REQUEST)
      const entries =
        revision === counted ? part : await reader.getAll(part.map(({ key }) => fromBase64(key)))
      for (const entry of entries) {
        if (entry !== undefined && BigInt(entry.create_revision) <= BigInt(counted)) yield entry
      }
    }
  }
}
