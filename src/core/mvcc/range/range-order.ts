import { exhaustive, invariant } from '../../../base/invariant.js'
import { KeyValue } from '../../../wire/mvccpb.js'
import type { RangeRequest } from '../../../wire/rpc.js'
import { compareBytes } from '../compare-bytes.js'
import { withoutValue } from '../stored-key-value.js'

/** Leading bytes of a value that are packed into a numeric sort key. */
const SORT_KEY_BYTES = 6
/** Up to this limit, each chunk is merged at once, so only the response stays in memory. */
const MERGED_LIMIT_MAX = 1000

interface Entry {
  readonly encoded: Uint8Array
  /** The numeric sort key. For sorting by value, the value's first bytes. */
  readonly sortKey: number
  /** Breaks ties between equal sort keys when sorting by value. */
  readonly value: Uint8Array | undefined
}

/** Entries in response order. */
interface Run {
  readonly entries: readonly Entry[]
  /** Position among the runs, which breaks ties between equal entries. */
  readonly position: number
  /** Index of the first entry that has not been returned. */
  next: number
}

/** The options of a range request, without its keys. */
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

/** The encoded key-values that pass the request's revision filters. */
export const filterKeyValues = (
  request: RangeOptions,
  kvs: readonly Uint8Array[],
): readonly Uint8Array[] =>
  isFiltered(request) ? kvs.filter((kv) => passes(request, KeyValue.decode(kv))) : kvs

/** Whether the key index gives the order of the response, ascending or descending. */
export const isSortedByKey = ({ sortOrder, sortTarget }: RangeOptions): boolean =>
  sortTarget === 'KEY' || sortOrder === 'UNKNOWN'

export const isSortedByValue = ({ sortOrder, sortTarget }: RangeOptions): boolean =>
  sortTarget === 'VALUE' && sortOrder !== 'UNKNOWN'

/**
 * Filters and sorts the key-values of a response, which arrive as chunks in key order. Each chunk
 * is sorted on arrival, and the chunks are merged as the result is read, so no single step grows
 * with the response. Ties keep key order; etcd leaves their order unspecified.
 */
export class RangeOrder {
  readonly #request: RangeOptions
  readonly #limit: number
  readonly #isDescending: boolean
  readonly #target: RangeOptions['sortTarget']
  /** From the first call of `next` on, a heap ordered by each run's next entry. */
  readonly #runs: Run[] = []
  #isHeap = false
  #returned = 0
  #matched = 0
  /** Number of key-values that `add` has kept. Read-only for other classes. */
  keptCount = 0

  constructor(request: RangeOptions) {
    this.#request = request
    this.#limit = request.limit > 0 ? request.limit : Number.POSITIVE_INFINITY
    this.#isDescending = request.sortOrder === 'DESCEND'
    this.#target = request.sortOrder === 'UNKNOWN' ? 'KEY' : request.sortTarget
  }

  /** Whether the limit excludes some key-values. */
  get hasMore(): boolean {
    return this.#matched > this.#limit
  }

  /** Adds the next chunk. Returns the change in size of the key-values that are kept. */
  add(kvs: readonly Uint8Array[]): number {
    invariant(!this.#isHeap, 'no chunk is added once results are read')
    let entries: Entry[] = []
    for (const encoded of kvs) {
      const keyValue = KeyValue.decode(encoded)
      if (passes(this.#request, keyValue)) entries.push(this.#entryOf(encoded, keyValue))
    }
    this.#matched += entries.length
    if (entries.length === 0) return 0
    const isMerged = this.#target !== 'KEY' && this.#limit <= MERGED_LIMIT_MAX
    const earlier = (isMerged ? this.#runs.pop()?.entries : undefined) ?? []
    entries = earlier.concat(entries)
    if (this.#target !== 'KEY') entries.sort((a, b) => this.#compare(a, b))
    else if (this.#isDescending) entries.reverse()
    if (entries.length > this.#limit) entries.length = this.#limit
    this.keptCount += entries.length - earlier.length
    this.#runs.push({ entries, position: this.#runs.length, next: 0 })
    return bytesOf(entries) - bytesOf(earlier)
  }

  /** The next key-values of the response, at most `max`; none at the end. */
  next(max: number): readonly Uint8Array[] {
    const runs = this.#runs
    if (!this.#isHeap) for (let at = (runs.length >>> 1) - 1; at >= 0; at--) this.#siftDown(at)
    this.#isHeap = true
    const kvs: Uint8Array[] = []
    const isStripped = this.#request.keysOnly && isSortedByValue(this.#request)
    const count = Math.min(max, this.#limit - this.#returned)
    for (let run = runs[0]; run !== undefined && kvs.length < count; run = runs[0]) {
      const { encoded } = run.entries[run.next++] as Entry
      kvs.push(isStripped ? withoutValue(encoded) : encoded)
      if (run.next === run.entries.length) {
        const last = runs.pop()
        if (last !== undefined && last !== run) runs[0] = last
      }
      this.#siftDown(0)
    }
    this.#returned += kvs.length
    return kvs
  }

  #entryOf(encoded: Uint8Array, keyValue: KeyValue): Entry {
    const sortKey = sortKeyOf(this.#target, keyValue)
    return { encoded, sortKey, value: this.#target === 'VALUE' ? keyValue.value : undefined }
  }

  #compare(a: Entry, b: Entry): number {
    const isByValue = a.sortKey === b.sortKey && a.value !== undefined && b.value !== undefined
    const order = isByValue ? compareBytes(a.value, b.value) : a.sortKey - b.sortKey
    return this.#isDescending ? -order : order
  }

  #isBefore(a: Run, b: Run): boolean {
    const order = this.#compare(a.entries[a.next] as Entry, b.entries[b.next] as Entry)
    if (order !== 0) return order < 0
    const isBackwards = this.#target === 'KEY' && this.#isDescending
    return isBackwards ? a.position > b.position : a.position < b.position
  }

  /** Sifts a run down the heap. */
  #siftDown(from: number): void {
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

const bytesOf = (entries: readonly Entry[]): number =>
  entries.reduce((sum, { encoded }) => sum + encoded.length, 0)

function passes(request: RangeOptions, { modRevision, createRevision }: KeyValue): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request
  if (maxModRevision !== 0 && modRevision > maxModRevision) return false
  if (minModRevision !== 0 && modRevision < minModRevision) return false
  if (maxCreateRevision !== 0 && createRevision > maxCreateRevision) return false
  return minCreateRevision === 0 || createRevision >= minCreateRevision
}

function sortKeyOf(target: RangeOptions['sortTarget'], keyValue: KeyValue): number {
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
      let sortKey = 0
      for (let at = 0; at < SORT_KEY_BYTES; at++)
        sortKey = sortKey * 256 + (keyValue.value[at] ?? 0)
      return sortKey
    }
    default:
      return exhaustive(target)
  }
}
