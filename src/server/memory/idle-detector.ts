/** An idle member uses well below this share of one CPU core. */
const IDLE_CPU_SHARE = 0.15
/**
 * More applied entries per second also count as load. A follower applies thousands with less CPU
 * than that, and allocates tens of megabytes for them.
 */
const IDLE_ENTRIES_MAX = 100
/**
 * A member that applies more bytes per second than this is not idle either: a few large values make
 * V8 collect the whole heap.
 */
const IDLE_BYTES_MAX = 1024 * 1024
/**
 * Consecutive idle samples required, so that a short gap in traffic does not trigger a collection.
 * V8 shrinks the young generation only after five seconds with few allocations.
 */
const IDLE_SAMPLES = 8

/** Consecutive idle samples that count as a pause. */
const PAUSE_SAMPLES = 2

/** What a member did since the last sample, `sinceMs` ago. */
interface Activity {
  /** CPU time. */
  readonly usedMs: number
  /** Entries that were applied. */
  readonly entryCount: number
  /** Their payload. */
  readonly entryBytes: number
  readonly sinceMs: number
}

/** Reports once after each period of load, including startup, that a member has become idle. */
export class IdleDetector {
  #hasWorked = true
  #idleSamples = 0
  /** Whether the last sample saw load. Only this class writes it. */
  isWorking = false

  /** Takes a sample. Returns `pause` or `idle` if that state has just begun. */
  sample({ usedMs, entryCount, entryBytes, sinceMs }: Activity): 'pause' | 'idle' | undefined {
    const seconds = sinceMs / 1000
    this.isWorking =
      usedMs > sinceMs * IDLE_CPU_SHARE ||
      entryCount > seconds * IDLE_ENTRIES_MAX ||
      entryBytes > seconds * IDLE_BYTES_MAX
    if (this.isWorking) {
      this.#hasWorked = true
      this.#idleSamples = 0
      return undefined
    }
    if (!this.#hasWorked) return undefined
    this.#idleSamples++
    if (this.#idleSamples === PAUSE_SAMPLES) return 'pause'
    if (this.#idleSamples < IDLE_SAMPLES) return undefined
    this.#hasWorked = false
    this.#idleSamples = 0
    return 'idle'
  }
}
