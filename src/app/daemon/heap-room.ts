import { constants, PerformanceObserver } from 'node:perf_hooks'
import { getHeapStatistics, setFlagsFromString } from 'node:v8'

/** Full collections that follow each other sooner are frequent, ms. */
const FREQUENT_MS = 1000
/** What may be allocated between two of them then. V8 allows buffers 64 MiB in any case. */
const ROOM_BYTES = 72 * 1024 ** 2
/** The percentage holds for the next collection, which may find a much larger heap. */
const GROWTH_PERCENT_MAX = 500
/** V8 decides by itself. */
const USUAL = 0

export interface HeapRoomOptions {
  readonly heapBytes: () => number
  /** Sets how much the heap may grow between two full collections, in percent of its size. */
  readonly setGrowth: (percent: number) => void
}

/**
 * Makes full collections rare while large values pass. V8 begins one when heap and buffers have
 * grown by about the size of the heap. With a heap of 15 MB that is after 40 values of 128 KiB,
 * and each collection takes 30 ms of processor time.
 */
export class HeapRoom {
  readonly #options: HeapRoomOptions
  #lastMs = Number.NEGATIVE_INFINITY
  #percent = USUAL
  #isWorking = false

  constructor(options: HeapRoomOptions) {
    this.#options = options
  }

  /** A full collection took place. */
  onCollected(atMs: number): void {
    // V8 collects an idle heap several times in a row.
    if (!this.#isWorking) return
    const isFrequent = atMs - this.#lastMs < FREQUENT_MS
    this.#lastMs = atMs
    if (!isFrequent && this.#percent === USUAL) return
    const percent = Math.round((100 * ROOM_BYTES) / this.#options.heapBytes())
    // A large heap gets as much room from V8.
    this.#set(percent < 100 ? USUAL : Math.min(percent, GROWTH_PERCENT_MAX))
  }

  /** Whether the member has a load; without one the heap gets no room. */
  setWorking(isWorking: boolean): void {
    this.#isWorking = isWorking
    if (!isWorking) this.#set(USUAL)
  }

  #set(percent: number): void {
    if (percent === this.#percent) return
    this.#percent = percent
    this.#options.setGrowth(percent)
  }
}

/** Looks after the heap of this process from now on. */
export function watchHeap(): HeapRoom {
  const room = new HeapRoom({
    heapBytes: () => getHeapStatistics().used_heap_size,
    setGrowth: (percent) => setFlagsFromString(`--heap-growing-percent=${percent}`),
  })
  new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) {
      const { kind, flags } = Reflect.get(entry, 'detail') as { kind: number; flags: number }
      const isForced = (flags & constants.NODE_PERFORMANCE_GC_FLAGS_FORCED) !== 0
      if (kind === constants.NODE_PERFORMANCE_GC_MAJOR && !isForced)
        room.onCollected(entry.startTime)
    }
  }).observe({ entryTypes: ['gc'] })
  return room
}
