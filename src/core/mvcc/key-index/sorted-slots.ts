import type { KeyArena } from '../../../base/keys/key-arena.js'
import { keyLength, WORD_BYTES } from '../../../base/keys/key-record.js'

/** Ranges of up to this many keys use a comparison sort. */
const COMPARED_MAX = 24
/** One radix digit is three characters of 257 values each (end of key sorts first): 25 bits. */
const BASE = 257
const STEP = 3
/** The other 28 of a double's 53 bits hold the key's position in the range. */
const POSITIONS = 2 ** 28

/**
 * The slots below `count`, in key order. Keys must be distinct and fewer than 2^28. This is an MSD
 * radix sort: it skips the prefix shared by a range, sorts by the next three characters, and
 * recurses where those are equal. It reads each key about five times instead of twenty.
 */
export function sortedSlots(keys: KeyArena, count: number): Uint32Array {
  const slots = new Uint32Array(count)
  for (let slot = 0; slot < slots.length; slot++) slots[slot] = slot
  const compare = (a: number, b: number): number => keys.compareSlots(a, b)
  /** Ranges still to be sorted, each with the length of its shared prefix. */
  const open = [{ from: 0, until: slots.length, shared: 0 }]
  for (let range = open.pop(); range !== undefined; range = open.pop()) {
    const part = slots.subarray(range.from, range.until)
    if (part.length <= COMPARED_MAX) {
      part.sort(compare)
      continue
    }
    const shared = sharedBy(keys, part, range.shared)
    const digits = sortByDigit(keys, part, shared)
    let from = 0
    for (let at = 1; at <= part.length; at++) {
      if (at < part.length && digitAt(digits, at) === digitAt(digits, from)) continue
      if (at - from > 1) {
        open.push({ from: range.from + from, until: range.from + at, shared: shared + STEP })
      }
      from = at
    }
  }
  return slots
}

const digitAt = (digits: Float64Array, at: number): number =>
  Math.floor((digits[at] as number) / POSITIONS)

/** Sorts by the three characters after `shared`. Returns the sorted digits with their positions. */
function sortByDigit(keys: KeyArena, part: Uint32Array, shared: number): Float64Array {
  const before = part.slice()
  const digits = new Float64Array(part.length)
  for (let at = 0; at < part.length; at++) {
    const view = keys.viewOf(part[at] as number)
    const start = keys.offsetOf(part[at] as number)
    const length = keyLength(view, start)
    let digit = 0
    for (let offset = shared; offset < shared + STEP; offset++) {
      digit = digit * BASE + (offset < length ? view.getUint8(start + WORD_BYTES + offset) + 1 : 0)
    }
    digits[at] = digit * POSITIONS + at
  }
  digits.sort()
  for (let at = 0; at < part.length; at++) {
    part[at] = before[(digits[at] as number) % POSITIONS] as number
  }
  return digits
}

/** Length of the prefix shared by all keys of the range, which is at least `shared`. */
function sharedBy(keys: KeyArena, part: Uint32Array, shared: number): number {
  const first = keys.viewOf(part[0] as number)
  const firstStart = keys.offsetOf(part[0] as number) + WORD_BYTES
  let common = keys.lengthOf(part[0] as number)
  for (let at = 1; at < part.length && common > shared; at++) {
    const view = keys.viewOf(part[at] as number)
    const offset = keys.offsetOf(part[at] as number)
    const start = offset + WORD_BYTES
    const end = Math.min(common, keyLength(view, offset))
    common = shared
    while (
      common + WORD_BYTES <= end &&
      view.getInt32(start + common) === first.getInt32(firstStart + common)
    )
      common += WORD_BYTES
    while (common < end && view.getUint8(start + common) === first.getUint8(firstStart + common))
      common++
  }
  return Math.max(common, shared)
}
