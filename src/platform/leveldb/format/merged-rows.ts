import type { BoltEntry } from '../../../store/bolt/bolt-file.js'
import type { SortedRun } from './sorted-run.js'

const FIRST_KEY_BYTES = 64

const NOTHING = new Uint8Array()

/** The current row of a scan. Its value is looked up lazily. */
class CurrentRow implements BoltEntry {
  key = NOTHING
  run: SortedRun | undefined

  get value(): Uint8Array {
    return this.run?.value() ?? NOTHING
  }

  get valueBytes(): number {
    return this.run?.valueBytes ?? 0
  }
}

/** Reuses one result object, so that millions of rows produce no garbage. */
class RowIterator implements IterableIterator<BoltEntry, undefined> {
  readonly #next: () => CurrentRow | undefined
  readonly #result: { done: false; value: BoltEntry } = { done: false, value: new CurrentRow() }

  constructor(next: () => CurrentRow | undefined) {
    this.#next = next
  }

  [Symbol.iterator](): this {
    return this
  }

  next(): IteratorResult<BoltEntry, undefined> {
    const row = this.#next()
    if (row === undefined) return { done: true, value: undefined }
    this.#result.value = row
    return this.#result
  }
}

/** Merges sorted runs in key order. The newest entry of each key wins. */
export class MergedRows {
  /** The newest first. */
  #runs: readonly SortedRun[]
  /** The run with the current row. `#limit` is the run with the next smallest key. */
  #current: SortedRun | undefined
  #limit: SortedRun | undefined
  /** The first `#keyBytes` bytes are the current key. */
  #key = new Uint8Array(FIRST_KEY_BYTES)
  #keyBytes = 0
  #isAtEnd = false
  readonly #row = new CurrentRow()
  /** Whether the current row has already been returned. */
  #isHandedOut = false

  constructor(runs: readonly SortedRun[]) {
    this.#runs = runs.filter((run) => run.next())
    this.#select()
    if (this.#current === undefined) this.#isAtEnd = true
    else if (this.#take(this.#current)) this.#next()
  }

  /**
   * The rows whose keys begin with `firstByte`, with that byte removed. Earlier rows are skipped. A
   * row is valid until the next is requested.
   */
  rowsOf(firstByte: number): IterableIterator<BoltEntry, undefined> {
    return new RowIterator(() => this.#rowOf(firstByte))
  }

  /** Advances to the next row with this first byte; undefined after the last. */
  #rowOf(firstByte: number): CurrentRow | undefined {
    if (this.#isHandedOut) this.#next()
    this.#isHandedOut = false
    while (!this.#isAtEnd && (this.#key[0] as number) < firstByte) this.#next()
    if (this.#isAtEnd || this.#key[0] !== firstByte) return undefined
    this.#isHandedOut = true
    const row = this.#row
    if (row.key.length !== this.#keyBytes - 1 || row.key.buffer !== this.#key.buffer) {
      row.key = this.#key.subarray(1, this.#keyBytes)
    }
    row.run = this.#current as SortedRun
    return row
  }

  /** Advances to the next entry that is the newest of its key and not a deletion. */
  #next(): void {
    for (let current = this.#current; current !== undefined; current = this.#current) {
      const limit = this.#limit
      if (!current.next()) {
        this.#runs = this.#runs.filter((run) => run !== current)
        this.#select()
      } else if (limit !== undefined && compare(current, limit.key, limit.keyBytes) >= 0) {
        this.#select()
      }
      const next = this.#current
      if (next === undefined || compare(next, this.#key, this.#keyBytes) === 0) continue
      if (!this.#take(next)) return
    }
    this.#isAtEnd = true
  }

  /** Remembers the key, so that its older entries are skipped. Returns whether it was deleted. */
  #take({ key, keyBytes, isDeletion }: SortedRun): boolean {
    if (keyBytes > this.#key.length) this.#key = new Uint8Array(keyBytes * 2)
    const own = this.#key
    for (let at = 0; at < keyBytes; at++) own[at] = key[at] as number
    this.#keyBytes = keyBytes
    return isDeletion
  }

  /** Finds the run with the smallest key (the newest run on a tie), and the runner-up. */
  #select(): void {
    const [first, second] = this.#runs.toSorted((a, b) => compare(a, b.key, b.keyBytes))
    this.#current = first
    this.#limit = second
  }
}

function compare(run: SortedRun, key: Uint8Array, keyBytes: number): number {
  const own = run.key
  const both = Math.min(run.keyBytes, keyBytes)
  for (let at = 0; at < both; at++) {
    const difference = (own[at] as number) - (key[at] as number)
    if (difference !== 0) return difference
  }
  return run.keyBytes - keyBytes
}
