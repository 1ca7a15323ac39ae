import { writeLatin1 } from '../../../base/bytes/latin1.js'
import { NO_LEASE } from '../../../base/ids.js'
import { invariant } from '../../../base/invariant.js'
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
/** Maximum size of the tags, lengths and numbers between two keys. */
const GAP_BYTES_MAX = 64
/** Placeholders for those bytes while the keys are concatenated. */
const GAPS = Array.from({ length: GAP_BYTES_MAX }, (_, length) => '\0'.repeat(length))

const leases = new Writer(1024)

/**
 * Encodes the `kvs` field of a keys-only RangeResponse: consecutive key-values, each with its tag
 * and length. Returns undefined if they exceed `bytesMax`, or if the index lacks the metadata of
 * one.
 *
 * A native call copies a whole key in the time that JavaScript copies 20 characters, but the call
 * itself costs as much again. So all keys are concatenated into one string, with gaps for the other
 * fields, and copied in a single call.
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
  const keyBytes = new Array<number>(slots.length)
  const sizes = new Array<number>(slots.length)
  let text = ''
  let gap = 0
  leases.reset()
  for (let at = 0; at < slots.length; at++) {
    const slot = slots[at] as number
    if (!isIndexed(state, slot, links[at] as number) || text.length > bytesMax) return undefined
    const key = index.keyOf(slot)
    const lease = attachments.leaseOf(key)
    const { length } = key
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
    const lengthBytes = counterBytes(length)
    const size = 1 + lengthBytes + length + trailerBytes
    text += GAPS[gap + 1 + counterBytes(size) + 1 + lengthBytes]
    text += key
    keyBytes[at] = length
    sizes[at] = size
    gap = trailerBytes
  }
  text += GAPS[gap]
  if (text.length > bytesMax) return undefined
  const bytes = new Uint8Array(text.length)
  writeLatin1(text, bytes, 0)
  writeGaps(bytes, { sizes, keyBytes, created, mains, versions })
  return bytes
}

/** The values for the gaps between keys. Each array has one element per key-value. */
interface Numbers {
  /** Size of the key-value, and of its key. */
  readonly sizes: readonly number[]
  readonly keyBytes: readonly number[]
  readonly created: readonly number[]
  readonly mains: readonly number[]
  readonly versions: readonly number[]
}

/** Writes everything except the keys. */
function writeGaps(bytes: Uint8Array, numbers: Numbers): void {
  const { sizes, keyBytes, created, mains, versions } = numbers
  let at = 0
  let leaseAt = 0
  for (let item = 0; item < sizes.length; item++) {
    const size = sizes[item] as number
    const length = keyBytes[item] as number
    bytes[at++] = KEY_VALUE
    at = writeCounter(bytes, at, size)
    const end = at + size
    bytes[at++] = KEY
    at = writeCounter(bytes, at, length) + length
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
