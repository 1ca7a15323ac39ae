/** Deletes the keys of a selection. */
import { toBase64 } from '../../../src/base/bytes/byte-string.js'
import { countOf } from '../../../src/base/format/count-text.js'
import { firstRevisionWhere } from '../../../src/key-restore/bisect.js'
import { rangeOf } from '../../data/keys/key-scope.js'
import { entryOf } from '../gateway-store.js'
import { KeyReader } from '../key-reader.js'
import { UnknownOutcome } from '../lost-response.js'
import type { RangeResponse, TxnResponse } from '../messages.js'
import { type Selection, scanScope } from './key-selection.js'
import { type BulkOptions, type Step, writeSteps } from './write-steps.js'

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
    const now = Number(header.revision ?? 0)
    const count = Number(responses[0]?.response_delete_range?.deleted ?? 0)
    const deletion =
      count > 0
        ? { count, undoRevision: String(now - 1) }
        : calls.lostCount > lostCount && (await findDeletion(selection, now, options))
    if (deletion) {
      options.onCommit?.(Number(deletion.undoRevision) + 1)
      return deletion
    }
  } catch (error) {
    const advice = `If the keys are gone, show revision ${selection.revision} and click “Restore all…”.`
    throw calls.lostCount > lostCount ? new UnknownOutcome(error, advice) : error
  }
  throw new KeysChanged()
}

/** Bisects the history for the revision at which the counted keys disappeared. */
async function findDeletion(
  selection: Selection,
  now: number,
  { calls }: DeleteOptions,
): Promise<Deletion | undefined> {
  const read = (revision: number, request: object): Promise<RangeResponse> =>
    calls.call('kv/range', { ...wireRangeOf(selection), revision: String(revision), ...request })
  const oneCounted = { max_create_revision: selection.revision, limit: 1, keys_only: true }
  const areGone = async (revision: number): Promise<boolean> =>
    (await read(revision, oneCounted)).kvs === undefined
  if (!(await areGone(now))) return undefined
  const span = { before: Number(selection.revision), last: now }
  const present = (await firstRevisionWhere(areGone, span)) - 1
  const { count = '0' } = await read(present, { count_only: true })
  return { count: Number(count), undoRevision: String(present) }
}

async function deleteOneByOne(selection: Selection, options: DeleteOptions): Promise<Deletion> {
  const undoRevision = options.ignoresUpdates
    ? await new KeyReader(options).currentRevision(selection.scope.prefix)
    : selection.revision
  const describe = (): string => `of ${countOf(selection.count, 'key')} were deleted`
  const steps = deletionsAt(undoRevision, selection, options)
  return { ...(await writeSteps(steps, { ...options, describe })), undoRevision }
}

/** Deletes the counted keys that still exist at a revision, whatever their values are by then. */
async function* deletionsAt(
  revision: string,
  { scope, revision: counted }: Selection,
  { calls, signal }: DeleteOptions,
): AsyncGenerator<readonly Step[], void, void> {
  const reader = new KeyReader({ calls, signal, revision })
  const pages = scanScope(scope, { calls, signal, revision: counted, isKeysOnly: true })
  for await (const { entries } of pages) {
    for (let at = 0; at < entries.length; at += KEYS_PER_REQUEST) {
      const part = entries.slice(at, at + KEYS_PER_REQUEST)
      const found =
        revision === counted
          ? part
          : (await reader.getAll(part.map(({ key }) => key))).flatMap((one) =>
              one ? entryOf(one) : [],
            )
      yield found
        .filter(({ createRevision }) => createRevision <= Number(counted))
        .map(({ key, modRevision }) => ({ key, seenRevision: String(modRevision) }))
    }
  }
}
