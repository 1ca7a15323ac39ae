import { NO_LEASE } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import { writeLatin1 } from '../../base/latin1.js'
import { Writer } from '../../wire/writer.js'
import {
  CREATE_REVISION,
  isIndexed,
  KEY,
  LEASE,
  MOD_REVISION,
  VERSION,
  writeCounter,
} from './key-heads.js'
import type { FoundKeys } from './key-index.js'
import type { StoreState } from './store-state.js'

/** Tag of the key-values in the answer to a range. */
const KEY_VALUE = 18
/** Tags, lengths and numbers between two keys, at most. */
const GAP_BYTES_MAX = 64
/** Room for them while the keys are put together. */
const GAPS = Array.from({ length: GAP_BYTES_MAX }, (_, length) => '\0'.repeat(length))

const leases = new Writer(1024)

/**
 * Key-values without their values, as they stand in the answer to a range: one behind the other,
 * each with its tag and its length. Undefined when they take more than `bytesMax`, or when the
 * index does not have all of them.
 *
 * Native code copies a key in the time of 20 characters here, but a call of it costs as much. So
 * all keys are copied in one: as one text, with room for what stands between them.
 */
export function keyFields(
  state: StoreState,
  { slots, links }: FoundKeys,
  bytesMax: number,
): Uint8Array | undefined {
  invariant(slots.length === links.length, 'each key has one revision that is read')
  const { index, attachments } = state
  const { created, versions } = index.livesOf(slots)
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
    const behind = 3 + numberBytes + leases.position - leasesBefore
    const lengthBytes = counterBytes(length)
    const size = 1 + lengthBytes + length + behind
    text += GAPS[gap + 1 + counterBytes(size) + 1 + lengthBytes]
    text += key
    keyBytes[at] = length
    sizes[at] = size
    gap = behind
  }
  text += GAPS[gap]
  if (text.length > bytesMax) return undefined
  const bytes = new Uint8Array(text.length)
  writeLatin1(text, bytes, 0)
  writeGaps(bytes, { sizes, keyBytes, created, mains, versions })
  return bytes
}

/** What stands between keys: a number of each key-value in each list. */
interface Numbers {
  /** Bytes of the key-value, and of its key. */
  readonly sizes: readonly number[]
  readonly keyBytes: readonly number[]
  readonly created: readonly number[]
  readonly mains: readonly number[]
  readonly versions: readonly number[]
}

/** Writes all but the keys themselves. */
function writeGaps(bytes: Uint8Array, numbers: Numbers): void {
  const { sizes, keyBytes, created, mains, versions } = numbers
  let at = 0
  let leaseAt = 0
  for (let place = 0; place < sizes.length; place++) {
    const size = sizes[place] as number
    const length = keyBytes[place] as number
    bytes[at++] = KEY_VALUE
    at = writeCounter(bytes, at, size)
    const end = at + size
    bytes[at++] = KEY
    at = writeCounter(bytes, at, length) + length
    bytes[at++] = CREATE_REVISION
    at = writeCounter(bytes, at, created[place] as number)
    bytes[at++] = MOD_REVISION
    at = writeCounter(bytes, at, mains[place] as number)
    bytes[at++] = VERSION
    at = writeCounter(bytes, at, versions[place] as number)
    while (at < end) bytes[at++] = leases.buffer[leaseAt++] as number
    invariant(at === end, 'a key-value takes as many bytes as were kept for it')
  }
}

/** Bytes of a number of up to 53 bits as a varint. */
function counterBytes(value: number): number {
  if (value < 0x80) return 1
  if (value < 0x4000) return 2
  if (value < 0x20_0000) return 3
  let bytes = 4
  for (let limit = 0x1000_0000; value >= limit; limit *= 128) bytes++
  return bytes
}
