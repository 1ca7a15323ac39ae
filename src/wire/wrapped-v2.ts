/**
 * etcd 3.6 and later panic on a v2 request in the Raft log. They skip a range request, but store
 * and replicate its bytes. A v2 request that is wrapped in one is therefore harmless to them, and
 * this program still applies it if it comes back from their log.
 */
import type { RequestId } from '../base/ids.js'
import { InternalRaftRequest, RequestHeader } from './raft-request.js'
import { WireError } from './reader.js'
import { RangeRequest } from './rpc.js'

/** The start of the range request's key. The v2 request follows. */
const MARKER = new TextEncoder().encode('\0etcd-server/v2\0')
const RANGE_TAG = (InternalRaftRequest.fields.range?.number ?? 0) * 8 + 2

/** Wraps the payload of a v2 entry. `id` is its request id, by which members compare entries. */
export function wrapV2(data: Uint8Array, id: RequestId): Uint8Array {
  const key = new Uint8Array(MARKER.length + data.length)
  key.set(MARKER)
  key.set(data, MARKER.length)
  return InternalRaftRequest.encode({
    range: RangeRequest.create({ key }),
    header: RequestHeader.create({ ID: id }),
  })
}

/** The payload that `wrapV2` has wrapped. Any other payload is returned as it is, at once. */
export function unwrapV2(data: Uint8Array): Uint8Array {
  if (data[0] !== RANGE_TAG) return data
  try {
    const key = InternalRaftRequest.decode(data).range?.key
    const isWrapped = key !== undefined && MARKER.every((byte, at) => key[at] === byte)
    return isWrapped ? key.subarray(MARKER.length) : data
  } catch (error) {
    if (error instanceof WireError) return data
    throw error
  }
}
