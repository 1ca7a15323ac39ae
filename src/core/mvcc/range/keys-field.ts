import { NO_LEASE } from '../../../base/ids.js'
import { invariant } from '../../../base/invariant.js'
import type { KeyArena } from '../../../base/keys/key-arena.js'
import { Writer } from '../../../wire/writer.js'
import type { FoundKeys } from '../key-index/key-index.js'
import type { StoreState } from '../store-state.js'
import {
  CREATE_REVISION,
  isIndexed,
  KEY,
  LEASE,
  MOD_REVISION,
  VERSION,
  writeCounter,
} from './keys-only.js'

/** Tag of the `kvs` field of a RangeResponse. */
const KEY_VALUE = 18

const leases = new Writer(1024)

/**
 * Encodes the `kvs` field of a keys-only RangeResponse: consecutive key-values, each with its tag
 * and length. Returns undefined if they exceed `bytesMax`, or if the index lacks the metadata of
 * one.
 */
export function encodeKeysField(
  state: StoreState,
  { slots, links }: FoundKeys,
  bytesMax: number,
): Uint8Array | undefined {
  invariant(slots.length === links.length, 'exactly one revision is read for each key')
  const { index, attachments } = state
  const { created, versions } = index.metadataOf(slots)
  const { mains } = index.chains.revisionsOf(links)
  const sizes = new Array<number>(slots.length)
  let totalBytes = 0
  leases.reset()
  for (let at = 0; at < slots.length; at++) {
    const slot = slots[at] as number
    if (!isIndexed(state, slot, links[at] as number)) return undefined
    const lease = attachments.leaseOf(slot)
    const length = index.keys.lengthOf(slot)
    const leasesBefore = leases.position
    if (lease !== NO_LEASE) {
      leases.byte(LEASE)
      leases.id(lease)
    }
    const numberBytes =
      counterBytes(created[at] as number) +
      counterBytes(mains[at] as number) +
      counterBytes(versions[at] as number)
    const trailerBytes = 3 + numberBytes + leases.position - leasesBefore
    const size = 1 + counterBytes(length) + length + trailerBytes
    sizes[at] = size
    totalBytes += 1 + counterBytes(size) + size
    if (totalBytes > bytesMax) return undefined
  }
  const bytes = new Uint8Array(totalBytes)
  writeKeyValues(bytes, index.keys, { slots, sizes, created, mains, versions })
  return bytes
}

/** The fields to write. Each array has one element per key-value. */
interface Numbers {
  readonly slots: readonly number[]
  /** Size of the key-value. */
  readonly sizes: readonly number[]
  readonly created: readonly number[]
  readonly mains: readonly number[]
  readonly versions: readonly number[]
}

function writeKeyValues(bytes: Uint8Array, keys: KeyArena, numbers: Numbers): void {
  const { slots, sizes, created, mains, versions } = numbers
  let at = 0
  let leaseAt = 0
  for (let item = 0; item < sizes.length; item++) {
    const size = sizes[item] as number
    const slot = slots[item] as number
    bytes[at++] = KEY_VALUE
    at = writeCounter(bytes, at, size)
    const end = at + size
    bytes[at++] = KEY
    at = keys.copyTo(slot, bytes, writeCounter(bytes, at, keys.lengthOf(slot)))
    bytes[at++] = CREATE_REVISION
    at = writeCounter(bytes, at, created[item] as number)
    bytes[at++] = MOD_REVISION
    at = writeCounter(bytes, at, mains[item] as number)
    bytes[at++] = VERSION
    at = writeCounter(bytes, at, versions[item] as number)
    while (at < end) bytes[at++] = leases.buffer[leaseAt++] as number
    invariant(at === end, 'a key-value takes exactly the bytes reserved for it')
  }
}

/** Size of a varint of up to 53 bits. */
function counterBytes(value: number): number {
  if (value < 0x80) return 1
  if (value < 0x4000) return 2
  if (value < 0x20_0000) return 3
  let bytes = 4
  for (let limit = 0x1000_0000; value >= limit; limit *= 128) bytes++
  return bytes
}
