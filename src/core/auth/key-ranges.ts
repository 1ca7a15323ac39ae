/** A set of keys as ranges that neither overlap nor touch. Keys are latin1 strings. */
import { invariant } from '../../base/invariant.js'

/** Sorts after all keys, because no byte is this large. */
export const AFTER_ALL_KEYS = '\u0100'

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
  /** In order; `#ends[i]` belongs to `#starts[i]`, and is before `#starts[i + 1]`. */
  readonly #starts: string[] = []
  readonly #ends: string[] = []

  /** Empty ranges are ignored. */
  constructor(ranges: readonly KeyRange[]) {
    const ordered = ranges
      .filter(({ start, end }) => start < end)
      .sort((a, b) => (a.start < b.start ? -1 : a.start > b.start ? 1 : 0))
    for (const { start, end } of ordered) {
      const last = this.#ends.length - 1
      const lastEnd = this.#ends[last]
      if (lastEnd === undefined || lastEnd < start) {
        this.#starts.push(start)
        this.#ends.push(end)
      } else if (lastEnd < end) this.#ends[last] = end
    }
  }

  /** Adds a range that is not empty, and merges it with the ranges that it overlaps or touches. */
  add({ start, end }: KeyRange): void {
    let from = this.#countUpTo(start)
    if (from > 0 && (this.#ends[from - 1] ?? '') >= start) from--
    const to = this.#countUpTo(end)
    const firstStart = from < to ? (this.#starts[from] ?? start) : start
    const lastEnd = from < to ? (this.#ends[to - 1] ?? end) : end
    this.#starts.splice(from, to - from, firstStart < start ? firstStart : start)
    this.#ends.splice(from, to - from, lastEnd > end ? lastEnd : end)
  }

  hasKey(key: string): boolean {
    const end = this.#endOfRangeAt(key)
    return end !== undefined && key < end
  }

  /** Whether all keys of the range are in the set. For an empty range, whether its start is. */
  covers({ start, end }: KeyRange): boolean {
    const ownEnd = this.#endOfRangeAt(start)
    return ownEnd !== undefined && start < ownEnd && end <= ownEnd
  }

  /** The number of ranges that begin at `key` or before it. */
  #countUpTo(key: string): number {
    let low = 0
    let high = this.#starts.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((this.#starts[middle] ?? '') <= key) low = middle + 1
      else high = middle
    }
    return low
  }

  /** The end of the last range that begins at `key` or before it. */
  #endOfRangeAt(key: string): string | undefined {
    const low = this.#countUpTo(key)
    if (low === 0) return undefined
    const start = this.#starts[low - 1] ?? ''
    const end = this.#ends[low - 1] ?? ''
    const next = this.#starts[low]
    // Disorder here could grant access to keys that no permission covers.
    invariant(
      start < end && (next === undefined || end < next),
      'ranges of keys are sorted and disjoint',
      () => JSON.stringify({ start, end, next }),
    )
    return end
  }
}
