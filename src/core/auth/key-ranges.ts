/** A set of keys as ranges that neither overlap nor touch. Keys are latin1 strings. */
import { SortedMap } from '../../base/collections/sorted-map.js'

/** Sorts after all keys, because no byte is this large. */
const AFTER_ALL_KEYS = '\u0100'

/** The half-open range [start, end). */
export interface KeyInterval {
  readonly start: string
  readonly end: string
}

/**
 * The range of a request or permission: a single key if `end` is '', all keys from `key` on if it
 * is '\0', and otherwise the keys before `end`.
 */
export function keyRange(key: string, end: string): KeyInterval {
  if (end === '') return { start: key, end: `${key}\0` }
  return { start: key, end: end === '\0' ? AFTER_ALL_KEYS : end }
}

export class KeyRanges {
  /** The end of each range, by its start. */
  readonly #ends = new SortedMap<string>()

  constructor(ranges: readonly KeyInterval[]) {
    for (const range of ranges) this.add(range)
  }

  /** Merges a range with those that it overlaps or touches. An empty range is ignored. */
  add({ start, end }: KeyInterval): void {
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

  /** The end of the range that contains the key; undefined if the key is not in the set. */
  endAfter(key: string): string | undefined {
    const end = this.#ends.floor(key)?.value
    return end !== undefined && key < end ? end : undefined
  }
}

/** Whether each key of the range is in one of the sets. An empty range counts as its start. */
export function coverTogether(sets: readonly KeyRanges[], { start, end }: KeyInterval): boolean {
  let from = start
  for (;;) {
    let reached = from
    for (const set of sets) {
      const setEnd = set.endAfter(from)
      if (setEnd === undefined) continue
      if (setEnd >= end) return true
      if (setEnd > reached) reached = setEnd
    }
    if (reached === from) return false
    from = reached
  }
}
