/** Extracts the keys and names of a request for the audit log, never values or passwords. */

import { isBytes } from '../../../base/any-realm.js'
import { textFromBytes } from '../../../base/bytes/byte-text.js'
import { idToHex } from '../../../base/ids.js'
import { prefixEnd } from '../../../base/prefix-end.js'
import type { AuditedRange } from '../../../ports/audit.js'
import type * as rpc from '../../../wire/rpc.js'

/** Ranges per audit line, and bytes per key. Anything beyond is truncated. */
const KEYS_MAX = 32
const KEY_BYTES_MAX = 1024
/** Longest name or URL, characters. */
const NAME_LENGTH_MAX = 128

interface KeyRequest {
  readonly key?: Uint8Array
  readonly rangeEnd?: Uint8Array
}

const textOf = (bytes: Uint8Array): string => textFromBytes(bytes.subarray(0, KEY_BYTES_MAX))

function rangeOf({ key, rangeEnd }: KeyRequest): readonly AuditedRange[] {
  if (!isBytes(key)) return []
  const hasEnd = isBytes(rangeEnd) && rangeEnd.length > 0
  return [{ key: textOf(key), ...(hasEnd ? { range_end: textOf(rangeEnd) } : {}) }]
}

function* rangesOfTxn({ compare, success, failure }: rpc.TxnRequest): Generator<AuditedRange> {
  for (const one of compare) yield* rangeOf(one)
  for (const { requestRange, requestPut, requestDeleteRange, requestTxn } of [
    ...success,
    ...failure,
  ]) {
    const single = requestRange ?? requestPut ?? requestDeleteRange
    if (single !== undefined) yield* rangeOf(single)
    if (requestTxn !== undefined) yield* rangesOfTxn(requestTxn)
  }
}

/** Other requests name a lock or election, a queue key, a permission's range, or a prefix. */
function rangeWithin(request: object): KeyRequest {
  const { name, leader, perm, prefix }: Readonly<Record<string, unknown>> = { ...request }
  if (isBytes(name)) return { key: name }
  if (isBytes(prefix)) return { key: prefix, rangeEnd: prefixEnd(prefix) }
  return leader ?? perm ?? request
}

/** The names, URLs, lease and member ids (in hex), and throttle settings of a request. */
export function auditedNames(request: unknown): readonly string[] {
  if (typeof request !== 'object' || request === null) return []
  const fields: Readonly<Record<string, unknown>> = { ...request }
  const { name, user, role, peerURLs, ID, targetID, host, callsPerSecond, durationMs } = fields
  if (callsPerSecond !== undefined) {
    const limit = durationMs === 0 ? 'lift' : `${callsPerSecond} calls/s for ${durationMs} ms`
    return [String(user || host).slice(0, NAME_LENGTH_MAX), limit]
  }
  const names: string[] = []
  for (const one of [name, user, role, peerURLs, ID, targetID].flat().slice(0, KEYS_MAX)) {
    if (typeof one === 'string' && one !== '') names.push(one.slice(0, NAME_LENGTH_MAX))
    else if (typeof one === 'bigint' && one !== 0n) names.push(idToHex(one))
  }
  return names
}

/** The key ranges of any v3 request, at most KEYS_MAX. */
export function auditedRanges(request: unknown): readonly AuditedRange[] {
  if (typeof request !== 'object' || request === null) return []
  if (!('compare' in request && 'success' in request)) return rangeOf(rangeWithin(request))
  const found: AuditedRange[] = []
  for (const range of rangesOfTxn(request as rpc.TxnRequest)) {
    if (found.push(range) === KEYS_MAX) break
  }
  return found
}
