import { NO_LEASE } from '../../../base/ids.js'
import { invariant } from '../../../base/invariant.js'
import { Writer } from '../../../wire/writer.js'
import type { FoundKeys } from '../key-index/key-index.js'
import type { StoreState } from '../store-state.js'

/** Tags of the fields of mvccpb.KeyValue. */
export const KEY = 10
export const CREATE_REVISION = 16
export const MOD_REVISION = 24
export const VERSION = 32
export const LEASE = 48
/** Maximum size of all fields except the key. */
export const FIELDS_BYTES_MAX = 64

const writer = new Writer(64 * 1024)

/**
 * Whether the index has all fields of a key-value except its value. It has the version and create
 * revision only for a key's newest revision; for an older one the row must be read.
 */
export const isIndexed = (
  { index, hasLostLeases }: StoreState,
  slot: number,
  link: number,
): boolean => index.liveLink(slot) === link && !hasLostLeases

/**
 * Encodes KeyValues without values, from the index alone; undefined for those that it lacks.
 */
export function encodeKeysOnly(
  state: StoreState,
  { slots, links }: FoundKeys,
): (Uint8Array | undefined)[] {
  invariant(slots.length === links.length, 'exactly one revision is read for each key')
  const ends: number[] = []
  writer.reset()
  for (let at = 0; at < slots.length; at++) {
    const slot = slots[at] as number
    if (isIndexed(state, slot, links[at] as number)) writeKeyOnly(state, slot)
    ends.push(writer.position)
  }
  const { buffer, byteOffset } = writer.take()
  let start = 0
  return ends.map((end) => {
    const encoded =
      end === start ? undefined : new Uint8Array(buffer, byteOffset + start, end - start)
    start = end
    return encoded
  })
}

/** Runs for every key of a page, so it reserves space once instead of in each writer method. */
function writeKeyOnly({ attachments, index }: StoreState, slot: number): void {
  const length = index.keys.lengthOf(slot)
  writer.reserve(length + FIELDS_BYTES_MAX)
  const { buffer } = writer
  let at = writer.position
  buffer[at++] = KEY
  at = writeCounter(buffer, at, length)
  at = index.keys.copyTo(slot, buffer, at)
  buffer[at++] = CREATE_REVISION
  at = writeCounter(buffer, at, index.createRevision(slot))
  buffer[at++] = MOD_REVISION
  at = writeCounter(buffer, at, index.chains.main(index.liveLink(slot)))
  buffer[at++] = VERSION
  writer.position = writeCounter(buffer, at, index.version(slot))
  const lease = attachments.leaseOf(slot)
  if (lease === NO_LEASE) return
  writer.byte(LEASE)
  writer.id(lease)
}

/** Writes a varint of up to 53 bits. Returns the end offset. */
export function writeCounter(buffer: Uint8Array, start: number, value: number): number {
  let at = start
  let rest = value
  for (; rest > 0x7fff_ffff; rest = Math.floor(rest / 128)) buffer[at++] = (rest % 128) | 0x80
  for (; rest > 0x7f; rest >>>= 7) buffer[at++] = (rest & 0x7f) | 0x80
  buffer[at++] = rest
  return at
}
