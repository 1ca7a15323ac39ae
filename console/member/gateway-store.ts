/** Connects the restore engine to the member's JSON gateway. */

import { type ByteString, fromBase64, toBase64 } from '../../src/base/bytes/byte-string.js'
import {
  type ConditionalWrite,
  type Entry,
  type KeyStore,
  kindOfRejection,
} from '../../src/key-restore/key-store.js'
import { type GuardedChange, GuardedWriter } from './guarded-writer.js'
import { isLost, type RepeatingCalls, UnknownOutcome } from './lost-response.js'
import { CallFailure } from './member-client.js'
import type { KeyValue, RangeResponse, TimeToLiveResponse, TxnResponse } from './messages.js'

/** Browsers open six connections per host, and the page needs some of them. */
const CONCURRENCY = 3

/** `written` receives the keys that were written, or may have been. */
export function gatewayStore(calls: RepeatingCalls, written?: Set<ByteString>): KeyStore {
  return {
    concurrency: CONCURRENCY,
    async range({ range, limit, revision }, signal) {
      const request = {
        key: toBase64(range.key),
        range_end: toBase64(range.end),
        limit,
        ...(revision !== undefined && { revision: String(revision) }),
      }
      const {
        header,
        kvs = [],
        count,
      } = await calls.call<RangeResponse>('kv/range', request, signal)
      const remaining = Number(count ?? 0)
      return { entries: kvs.map(entryOf), remaining, revision: Number(header.revision) }
    },
    async get(keys) {
      const success = keys.map((key) => ({ request_range: { key: toBase64(key) } }))
      const { responses = [] } = await calls.call<TxnResponse>('kv/txn', { success })
      return responses.map(({ response_range: found }) => found?.kvs?.map(entryOf)[0])
    },
    async commit(writes) {
      const note = (): void => {
        for (const { key } of writes) written?.add(key)
      }
      const writer = new GuardedWriter(calls)
      const revision = await writer.commit(writes.map(changeOf)).catch((error: unknown) => {
        if (error instanceof UnknownOutcome) note()
        throw error
      })
      if (revision !== undefined) note()
      return revision !== undefined
    },
    async isLeaseAlive(lease, signal) {
      const request = { ID: String(lease) }
      const { TTL } = await calls.call<TimeToLiveResponse>('lease/timetolive', request, signal)
      return Number(TTL ?? 0) >= 0
    },
    sleep: (delayMs) => new Promise((resolve) => setTimeout(resolve, delayMs)),
    kindOf: (error) =>
      error instanceof CallFailure && !isLost(error) ? kindOfRejection(error.message) : 'unknown',
  }
}

const entryOf = ({ key, value, lease = '0', mod_revision }: KeyValue): Entry => ({
  key: fromBase64(key),
  value: fromBase64(value),
  lease: BigInt(lease),
  modRevision: Number(mod_revision),
})

const changeOf = ({ key, seenRevision, wanted }: ConditionalWrite): GuardedChange => ({
  key,
  seenRevision: String(seenRevision),
  ...(wanted !== undefined && { value: wanted.value, lease: String(wanted.lease) }),
})
