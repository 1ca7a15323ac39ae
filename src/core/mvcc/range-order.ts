import { exhaustive, invariant } from '../../base/invariant.js'
import { KeyValue } from '../../wire/mvccpb.js'
import type { RangeRequest } from '../../wire/rpc.js'
import { compareBytes } from './compare-bytes.js'
import { withoutValue } from './stored-key-value.js'

/** Bytes of a value that fit into a number which compares as they do. */
const MARKED_BYTES = 6

interface Entry {
  readonly encoded: Uint8Array
  /** What it is sorted by; of a value its first bytes. */
  readonly mark: number
  /** Decides between equal marks, where it is sorted by value. */
  readonly value: Uint8Array | undefined
}

/** Entries in the order of the answer. */
interface Run {
  readonly entries: readonly Entry[]
  /** Place among the runs: decides between equal entries. */
  readonly place: number
  /** The first entry that was not given yet. */
  next: number
}

/** What a range asks for beside its keys. */
export type RangeOptions = Omit<RangeRequest, 'key' | 'rangeEnd'>

/** Whether the request drops some of the key-values that it read. */
export function isFiltered(request: RangeOptions): boolean {
  return (
    request.minModRevision !== 0 ||
    request.maxModRevision !== 0 ||
    request.minCreateRevision !== 0 ||
    request.maxCreateRevision !== 0
  )
}

export const isSortedByValue = ({ sortOrder, sortTarget }: RangeOptions): boolean =>
  sortTarget === 'VALUE' && sortOrder !== 'UNKNOWN'

/**
 * The key-values of an answer that is filtered or sorted, from slices in the order of keys. Each
 * slice is sorted as it comes, and they are merged as the result is taken: no step takes longer for
 * a larger answer. Equal ones keep the order of keys; etcd leaves them in any order.
 */
export class RangeOrder {
  readonly #request: RangeOptions
  readonly #limit: number
  readonly #isDescending: boolean
  readonly #target: RangeOptions['sortTarget']
  /** A heap from the first `next` on: the run whose next entry is the first of all is in front. */
  readonly #runs: Run[] = []
  #isHeap = false
  #given = 0
  #passed = 0

  constructor(request: RangeOptions) {
    this.#request = request
    this.#limit = request.limit > 0 ? request.limit : Number.POSITIVE_INFINITY
    this.#isDescending = request.sortOrder === 'DESCEND'
    this.#target = request.sortOrder === 'UNKNOWN' ? 'KEY' : request.sortTarget
  }

  /** Whether the limit leaves some out. */
  get hasMore(): boolean {
    return this.#passed > this.#limit
  }

  /** Takes the next slice; returns the bytes of those that are kept. */
  add(kvs: readonly Uint8Array[]): number {
    invariant(!this.#isHeap, 'what is taken in order is complete')
    const entries: Entry[] = []
    for (const encoded of kvs) {
      const keyValue = KeyValue.decode(encoded)
      if (passes(this.#request, keyValue)) entries.push(this.#entryOf(encoded, keyValue))
    }
    this.#passed += entries.length
    if (entries.length === 0) return 0
    if (this.#target !== 'KEY') entries.sort((a, b) => this.#compare(a, b))
    else if (this.#isDescending) entries.reverse()
    if (entries.length > this.#limit) entries.length = this.#limit
    this.#runs.push({ entries, place: this.#runs.length, next: 0 })
    return entries.reduce((sum, { encoded }) => sum + encoded.length, 0)
  }

  /** The next key-values of the answer, at most `max`; none at the end. */
  next(max: number): readonly Uint8Array[] {
    const runs = this.#runs
    if (!this.#isHeap) for (let at = (runs.length >>> 1) - 1; at >= 0; at--) this.#sink(at)
    this.#isHeap = true
    const kvs: Uint8Array[] = []
    const isStripped = this.#request.keysOnly && isSortedByValue(this.#request)
    const count = Math.min(max, this.#limit - this.#given)
    for (let run = runs[0]; run !== undefined && kvs.length < count; run = runs[0]) {
      const { encoded } = run.entries[run.next++] as Entry
      kvs.push(isStripped ? withoutValue(encoded) : encoded)
      if (run.next === run.entries.length) {
        const last = runs.pop()
        if (last !== undefined && last !== run) runs[0] = last
      }
      this.#sink(0)
    }
    this.#given += kvs.length
    return kvs
  }

  #entryOf(encoded: Uint8Array, keyValue: KeyValue): Entry {
    const mark = markOf(this.#target, keyValue)
    return { encoded, mark, value: this.#target === 'VALUE' ? keyValue.value : undefined }
  }

  #compare(a: Entry, b: Entry): number {
    const isByValue = a.mark === b.mark && a.value !== undefined && b.value !== undefined
    const order = isByValue ? compareBytes(a.value, b.value) : a.mark - b.mark
    return this.#isDescending ? -order : order
  }

  #isBefore(a: Run, b: Run): boolean {
    const order = this.#compare(a.entries[a.next] as Entry, b.entries[b.next] as Entry)
    if (order !== 0) return order < 0
    const isBackwards = this.#target === 'KEY' && this.#isDescending
    return isBackwards ? a.place > b.place : a.place < b.place
  }

  /** Moves a run behind those that come before it. */
  #sink(from: number): void {
    const runs = this.#runs
    for (let at = from; ; ) {
      let first = at
      for (const child of [2 * at + 1, 2 * at + 2]) {
        if (child < runs.length && this.#isBefore(runs[child] as Run, runs[first] as Run)) {
          first = child
        }
      }
      if (first === at) return
      const run = runs[at] as Run
      runs[at] = runs[first] as Run
      runs[first] = run
      at = first
    }
  }
}

function passes(request: RangeOptions, { modRevision, createRevision }: KeyValue): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request
  if (maxModRevision !== 0 && modRevision > maxModRevision) return false
  if (minModRevision !== 0 && modRevision < minModRevision) return false
  if (maxCreateRevision !== 0 && createRevision > maxCreateRevision) return false
  return minCreateRevision === 0 || createRevision >= minCreateRevision
}

function markOf(target: RangeOptions['sortTarget'], keyValue: KeyValue): number {
  switch (target) {
    case 'KEY':
    case 'UNKNOWN':
      return 0
    case 'VERSION':
      return keyValue.version
    case 'CREATE':
      return keyValue.createRevision
    case 'MOD':
      return keyValue.modRevision
    case 'VALUE': {
      let mark = 0
      for (let at = 0; at < MARKED_BYTES; at++) mark = mark * 256 + (keyValue.value[at] ?? 0)
      return mark
    }
    default:
      return exhaustive(target)
  }
}
