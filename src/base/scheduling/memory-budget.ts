import { invariant } from '../invariant.js'

/** The kinds of buffers, queues and streams that clients can grow. */
export const MEMORY_USES = [
  'connections',
  'streams',
  'requests',
  'proposals',
  'reads',
  'responses',
  'watches',
  'events',
  'captures',
  'waiters',
  'output',
] as const
export type MemoryUse = (typeof MEMORY_USES)[number]

/**
 * One use may hold this multiple of the bytes that are still free. Alone, it gets two thirds of the
 * budget, and whatever it takes, some capacity remains for the other uses. Network switches share
 * their buffers by the same rule (dynamic thresholds, Choudhury and Hahne).
 */
const FREE_BYTES_MULTIPLE = 2

/** A use that holds less is not the one that has exhausted the budget. */
const SHARE_MIN = 1 / 8
/** Keeps deletes and compactions working while unread responses exceed the whole budget. */
const PROPOSALS_SHARE_MIN = 1 / 256

/** Uses that last as long as a client wants. They get less while the process is short of memory. */
const LONG_LIVED: ReadonlySet<MemoryUse> = new Set(['connections', 'streams', 'watches', 'waiters'])
const LONG_LIVED_SHARE_MAX = 1 / 8

/**
 * The budget is about twice the headroom. Once only the headroom is left, the reservations may
 * therefore grow by this fraction of the budget, or by this minimum.
 */
const SHORTAGE_SHARE = 1 / 4
const SHORTAGE_BYTES_MIN = 32 * 1024 ** 2

// Each thread has a row of counters: the bytes of each use, its rejections, and all bytes.
const OUTPUT = MEMORY_USES.indexOf('output')
const PROPOSALS = MEMORY_USES.indexOf('proposals')
const READS = MEMORY_USES.indexOf('reads')
const REJECTIONS = MEMORY_USES.length
const TOTAL = 2 * MEMORY_USES.length
/** The part of `TOTAL` that `reserveGuaranteed` has reserved. */
const GUARANTEED = TOTAL + 1
/** The budget during a shortage of memory, and otherwise 0. Used in the first row only. */
const SHORTAGE_BUDGET = GUARANTEED + 1
const ROW_LENGTH = SHORTAGE_BUDGET + 1

/** The uses of every request come first: comparing with a constant is faster than a lookup. */
function columnOf(use: MemoryUse): number {
  if (use === 'output') return OUTPUT
  if (use === 'proposals') return PROPOSALS
  return use === 'reads' ? READS : MEMORY_USES.indexOf(use)
}

/** What another thread needs to reserve from the same budget. It can be sent in a message. */
export interface SharedMemoryBudget {
  readonly bytesMax: number
  readonly memory: SharedArrayBuffer
  readonly row: number
}

/** The error message for a request that is rejected because `use` has no capacity left. */
export const memoryRejection = (use: MemoryUse): string =>
  `etcdserver: too many requests: the memory budget for ${use} is exhausted; ` +
  'retry later or raise --memory-limit'

/**
 * The memory that a member holds on behalf of its clients. Reserve bytes before holding them.
 *
 * Threads share a budget without locks: each writes only its own counters and reads those of all.
 * Concurrent reservations can therefore exceed the budget by at most one reservation per thread.
 */
export class MemoryBudget {
  readonly bytesMax: number
  /** Receives the sizes that are passed to `recordGarbage`. */
  onGarbage: ((bytes: number) => void) | undefined
  #counters: Float64Array = new Float64Array(ROW_LENGTH)
  /** The offset of this thread's row. */
  #own = 0
  readonly #freeRows: number[] = []

  constructor(bytesMax = Number.POSITIVE_INFINITY) {
    this.bytesMax = bytesMax
  }

  /** The budget of another thread, as returned by its `addThread`. */
  static join({ bytesMax, memory, row }: SharedMemoryBudget): MemoryBudget {
    const budget = new MemoryBudget(bytesMax)
    budget.#counters = new Float64Array(memory)
    budget.#own = row * ROW_LENGTH
    return budget
  }

  bytesOf(use: MemoryUse): number {
    return this.#sum(columnOf(use))
  }

  /** How many requests were rejected for lack of memory. */
  rejectionsOf(use: MemoryUse): number {
    return this.#sum(REJECTIONS + columnOf(use))
  }

  /** Whether `tryReserve` would succeed. */
  fits(use: MemoryUse, bytes: number): boolean {
    const usedBytes = this.bytesOf(use) + bytes
    if (use === 'proposals' && usedBytes <= this.bytesMax * PROPOSALS_SHARE_MIN) return true
    const freeBytes = this.#currentBytesMax() - this.#sum(TOTAL) - bytes
    if (usedBytes > FREE_BYTES_MULTIPLE * freeBytes) return false
    if (!this.isShortOfMemory || !LONG_LIVED.has(use)) return true
    return usedBytes <= this.bytesMax * LONG_LIVED_SHARE_MAX
  }

  /** Whether a use that is accounted with `reserve` holds more than its share and must shrink. */
  isExhausted(use: MemoryUse): boolean {
    return this.bytesOf(use) > this.bytesMax * SHARE_MIN && !this.fits(use, 0)
  }

  /** Reserves the bytes if they fit. Otherwise the caller must reject the request. */
  tryReserve(use: MemoryUse, bytes: number): boolean {
    if (!this.fits(use, bytes)) {
      this.recordRejection(use)
      return false
    }
    this.reserve(use, bytes)
    return true
  }

  /** Accounts for bytes that cannot be rejected, even if they exceed the budget. */
  reserve(use: MemoryUse, bytes: number): void {
    this.#add(columnOf(use), bytes)
    this.#add(TOTAL, bytes)
  }

  /**
   * Reserves the bytes of a call that is always admitted, until the result is called. They do not
   * count against the smaller budget of a shortage, which they could take from all other clients.
   */
  reserveGuaranteed(use: MemoryUse, bytes: number): () => void {
    this.reserve(use, bytes)
    this.#add(GUARANTEED, bytes)
    return () => {
      this.release(use, bytes)
      this.#add(GUARANTEED, -bytes)
    }
  }

  /** Releases bytes that this thread has reserved. */
  release(use: MemoryUse, bytes: number): void {
    const reservedBytes = this.#counters[this.#own + columnOf(use)] ?? 0
    invariant(bytes <= reservedBytes, 'released more memory than was reserved')
    this.reserve(use, -bytes)
  }

  /** Counts a rejection that was decided with `fits`. */
  recordRejection(use: MemoryUse): void {
    this.#add(REJECTIONS + columnOf(use), 1)
  }

  /** Reports dropped buffers, which occupy memory until the next garbage collection. */
  recordGarbage(bytes: number): void {
    this.onGarbage?.(bytes)
  }

  /** Whether the process as a whole is short of memory, and rejects writes that add data. */
  get isShortOfMemory(): boolean {
    return this.#counters[SHORTAGE_BUDGET] !== 0
  }

  setShortOfMemory(isShortOfMemory: boolean): void {
    if (isShortOfMemory === this.isShortOfMemory) return
    const growthBytes = Math.max(SHORTAGE_BYTES_MIN, this.bytesMax * SHORTAGE_SHARE)
    const bytesMax = this.#sum(TOTAL) - this.#sum(GUARANTEED) + growthBytes
    this.#counters[SHORTAGE_BUDGET] = isShortOfMemory ? bytesMax : 0
  }

  /** Moves the counters to shared memory, for up to `count` further threads. Call it once. */
  allowThreads(count: number): void {
    invariant(this.#counters.length === ROW_LENGTH, 'a budget is shared once')
    const bytes = (count + 1) * ROW_LENGTH * Float64Array.BYTES_PER_ELEMENT
    const counters = new Float64Array(new SharedArrayBuffer(bytes))
    counters.set(this.#counters)
    this.#counters = counters
    for (let row = count; row > 0; row--) this.#freeRows.push(row)
  }

  /** Admits another thread; undefined if there are as many as `allowThreads` allows. */
  addThread(): SharedMemoryBudget | undefined {
    const row = this.#freeRows.pop()
    if (row === undefined) return undefined
    return { bytesMax: this.bytesMax, memory: this.#counters.buffer as SharedArrayBuffer, row }
  }

  /** Releases all reservations of a thread that has exited. Its rejections stay counted. */
  removeThread({ row }: SharedMemoryBudget): void {
    const start = row * ROW_LENGTH
    this.#counters.fill(0, start, start + REJECTIONS)
    this.#counters.fill(0, start + TOTAL, start + ROW_LENGTH)
    this.#freeRows.push(row)
  }

  #currentBytesMax(): number {
    const shortageBytes = this.#counters[SHORTAGE_BUDGET] ?? 0
    if (shortageBytes === 0) return this.bytesMax
    return Math.min(this.bytesMax, shortageBytes + this.#sum(GUARANTEED))
  }

  #add(column: number, amount: number): void {
    const at = this.#own + column
    this.#counters[at] = (this.#counters[at] ?? 0) + amount
  }

  #sum(column: number): number {
    const counters = this.#counters
    let sum = 0
    for (let at = column; at < counters.length; at += ROW_LENGTH) sum += counters[at] ?? 0
    return sum
  }
}
