/** Weight of the latest write in the moving average of slow writes. */
const LATEST_WEIGHT = 0.1
/**
 * Above this fraction of slow writes, the main thread stops writing synchronously. One is not
 * enough.
 */
const SLOW_SHARE_MAX = 0.5
/** On a slow disk, a synchronous write is tried again after this many writes. */
const PROBE_EVERY_WRITES = 1000

/**
 * Decides from recent write latencies whether the disk is fast enough to block the main thread on.
 */
export class DiskLatency {
  readonly #fastMsMax: number
  readonly #spacedMsMax: number
  #slowShare = 0
  #writesSinceProbe = 0

  /**
   * A write that takes longer than `fastMsMax` is slow. Up to `spacedMsMax` it still counts as fast
   * if the pause before it was at least as long, because it is then unlikely to have delayed other
   * writes.
   */
  constructor(fastMsMax: number, spacedMsMax = fastMsMax) {
    this.#fastMsMax = fastMsMax
    this.#spacedMsMax = spacedMsMax
  }

  /** Call this once for each write that could be synchronous. */
  isFast(): boolean {
    if (this.#slowShare <= SLOW_SHARE_MAX) return true
    this.#writesSinceProbe++
    if (this.#writesSinceProbe < PROBE_EVERY_WRITES) return false
    this.#writesSinceProbe = 0
    this.#slowShare = SLOW_SHARE_MAX
    return true
  }

  /** Records a synchronous write that began `pauseMs` after the previous one ended. */
  onWritten(tookMs: number, pauseMs: number): void {
    const isSpaced = tookMs <= this.#spacedMsMax && tookMs <= pauseMs
    const wasSlow = tookMs > this.#fastMsMax && !isSpaced ? 1 : 0
    this.#slowShare += (wasSlow - this.#slowShare) * LATEST_WEIGHT
  }
}
