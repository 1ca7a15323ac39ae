/** Connects bulk reads and writes to the member's JSON gateway. */

import { fromBase64, toBase64 } from '../../src/base/bytes/byte-string.js'
import {
  bytesOfWrite,
  type ConditionalWrite,
  type KeyStore,
  kindOfRejection,
  type RangeReader,
  type StoredEntry,
} from '../../src/key-restore/key-store.js'
import { type GuardedChange, GuardedWriter } from './guarded-writer.js'
import { KeyReader } from './key-reader.js'
import { type Calls, isLost, type RepeatingCalls } from './lost-response.js'
import { CallFailure } from './member-client.js'
import type { KeyValue, RangeResponse, TimeToLiveResponse } from './messages.js'

/** Browsers open six connections per host, and the page needs some of them. */
const CONCURRENCY = 3

const kindOf: RangeReader['kindOf'] = (error) =>
  error instanceof CallFailure && !isLost(error) ? kindOfRejection(error.message) : 'unknown'

/** The part of `gatewayStore` that a scan needs. */
export const gatewayReader = (calls: Calls): RangeReader => ({
  kindOf,
  async range({ range, limit, revision, isKeysOnly, isSerializable }, signal) {
    const request = {
      key: toBase64(range.key),
      range_end: toBase64(range.end),
      limit,
      ...(isKeysOnly === true && { keys_only: true }),
      ...(isSerializable === true && { serializable: true }),
      ...(revision !== undefined && { revision: String(revision) }),
    }
    const { header, kvs = [], count } = await calls.call<RangeResponse>('kv/range', request, signal)
    const remaining = Number(count ?? 0)
    return { entries: kvs.map(entryOf), remaining, revision: Number(header.revision) }
  },
})

/** `onCommit` receives the revision of each transaction that was applied. */
export function gatewayStore(
  calls: RepeatingCalls,
  onCommit?: (revision: number, changes: readonly GuardedChange[]) => void,
): KeyStore {
  return {
    ...gatewayReader(calls),
    concurrency: CONCURRENCY,
    get: async (keys) =>
      (await new KeyReader({ calls }).getAll(keys)).map((found) => found && entryOf(found)),
    async commit(writes) {
      const changes = writes.map(changeOf)
      const revision = await new GuardedWriter(calls).commit(changes)
      if (revision === undefined) return undefined
      onCommit?.(Number(revision), changes)
      return Number(revision)
    },
    bytesOf: bytesOfWrite,
    async isLeaseAlive(lease, signal) {
      const request = { ID: String(lease) }
      const { TTL } = await calls.call<TimeToLiveResponse>('lease/timetolive', request, signal)
      return Number(TTL ?? 0) >= 0
    },
    sleep: (delayMs) => new Promise((resolve) => setTimeout(resolve, delayMs)),
  }
}

export const entryOf = (found: KeyValue): StoredEntry => ({
  key: fromBase64(found.key),
  value: fromBase64(found.value),
  lease: BigInt(found.lease ?? 0),
  createRevision: Number(found.create_revision),
  modRevision: Number(found.mod_revision),
  version: Number(found.version ?? 0),
})

const changeOf = ({ key, seenRevision, wanted }: ConditionalWrite): GuardedChange => ({
  key,
  seenRevision: String(seenRevision),
  ...(wanted !== undefined && { value: wanted.value, lease: String(wanted.lease) }),
})
