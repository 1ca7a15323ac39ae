/** Encodes the repeated fields of lease responses item by item, without an object per item. */
import type { Sequence } from '../base/collections/sequence.js'
import type { LeaseId } from '../base/ids.js'
import { copyKey, type KeyRecord, keyLength, WORD_BYTES } from '../base/keys/key-record.js'
import { recordsOf } from '../base/keys/key-snapshot.js'
import { forEachInSlices, type SlicedWork } from '../base/scheduling/sliced-work.js'
import type { Encodable } from './codec.js'
import { LeaseLeasesResponse, LeaseStatus, LeaseTimeToLiveResponse } from './rpc.js'
import { Writer } from './writer.js'

const LENGTH_DELIMITED = 2
const KEYS_TAG = 5 * 8 + LENGTH_DELIMITED
const RESPONSE_TAG = 1 * 8 + LENGTH_DELIMITED
/** A tag and a length, with the slack that a Writer reserves. */
const FRAMING_BYTES_MAX = 32

function varintBytes(value: number): number {
  let bytes = 1
  for (let rest = value >>> 7; rest > 0; rest >>>= 7) bytes++
  return bytes
}

/** A key as an item of `LeaseTimeToLiveResponse.keys`. */
export const ATTACHED_KEY = {
  bytesOf({ view, offset }: KeyRecord): number {
    const length = keyLength(view, offset)
    return 1 + varintBytes(length) + length
  },
  write({ view, offset }: KeyRecord, writer: Writer): void {
    const length = keyLength(view, offset)
    writer.uint32(KEYS_TAG)
    writer.uint32(length)
    writer.reserve(length + WORD_BYTES)
    writer.position = copyKey(view, offset, writer.buffer, writer.position)
  },
}

const scratch = new Writer(32)

/** A lease as an item of `LeaseLeasesResponse.leases`. */
export const LISTED_LEASE = {
  bytesOf(ID: LeaseId): number {
    scratch.position = 0
    LISTED_LEASE.write(ID, scratch)
    return scratch.position
  },
  write(ID: LeaseId, writer: Writer): void {
    LeaseLeasesResponse.write({ leases: [LeaseStatus.create({ ID })] }, writer)
  },
}

/** Encodes the body for `/leases/internal`: a message whose only field is this response. */
export function* encodeForwardedTimeToLive(
  fields: Omit<Encodable<typeof LeaseTimeToLiveResponse>, 'keys'>,
  latin1Keys: Sequence<string>,
): SlicedWork<Uint8Array> {
  const keys = recordsOf(latin1Keys)
  const start = LeaseTimeToLiveResponse.encode(fields)
  let bytes = start.length
  yield* forEachInSlices(keys, (key) => (bytes += ATTACHED_KEY.bytesOf(key)))
  const writer = new Writer(bytes + FRAMING_BYTES_MAX)
  writer.uint32(RESPONSE_TAG)
  writer.uint32(bytes)
  writer.raw(start)
  yield* forEachInSlices(keys, (key) => ATTACHED_KEY.write(key, writer))
  return writer.view()
}
