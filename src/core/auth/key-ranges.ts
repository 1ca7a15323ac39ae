/** A set of keys as ranges that neither overlap nor touch. Keys are latin1 strings. */
import { SortedMap } from './sorted-map.js'

/** Sorts after all keys, because no byte is this large. */
const AFTER_ALL_KEYS = '\u0100'

/** The half-open range [start, end). */
export interface KeyRange {
  readonly start: string
  readonly end: string
}

/**
 * The range of a request or permission: a single key if `end` is '', all keys from `key` on if it
 * is '\0', and otherwise the keys before `end`.
 */
export function keyRange(key: string, end: string): KeyRange {
  if (end === '') return { start: key, end: `${key}\0` }
  return { start: key, end: end === '\0' ? AFTER_ALL_KEYS : end }
}

export class KeyRanges {
  /** The end of each range, by its start. */
  readonly #ends = new SortedMap<string>()

  constructor(ranges: readonly KeyRange[]) {
    for (const range of ranges) this.add(range)
  }

  /** Merges a range with those that it overlaps or touches. An empty range is ignored. */
  add({ start, end }: KeyRange): void {
    if (start >= end) return
    let [first, last] = [start, end]
    let other = this.#ends.floor(end)
    for (; other !== undefined && other.value >= start; other = this.#ends.floor(end)) {
      if (other.key < first) first = other.key
      if (other.value > last) last = other.value
      this.#ends.delete(other.key)
    }
    this.#ends.set(first, last)
  }

  hasKey(key: string): boolean {
    const end = this.#ends.floor(key)?.value
    return end !== undefined && key < end
  }

  /** Whether all keys of the range are in the set. For an empty range, whether its start is. */
  covers({ start, end }: KeyRange): boolean {
    const ownEnd = this.#ends.floor(start)?.value
    return ownEnd !== undefined && start < ownEnd && end <= ownEnd
  }
}
