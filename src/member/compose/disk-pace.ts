/** How much the latest write counts in the share of slow ones. */
const LATEST_WEIGHT = 0.1
/**
 * With more slow writes than this the disk is not waited for on the thread. One alone is no sign.
 */
const SLOW_SHARE_MAX = 0.5
/** With a slow disk, how many writes go by before one is tried on the thread again. */
const PROBE_EVERY_WRITES = 1000

/** Whether the disk is quick enough to be waited for on the thread, by what its writes took. */
export class DiskPace {
  readonly #quickMsMax: number
  readonly #spacedMsMax: number
  #slowShare = 0
  #writesSinceProbe = 0

  /**
   * A write that takes longer than `quickMsMax` is slow. Up to `spacedMsMax` it is not if the pause
   * before it was as long: other writes would hardly have gone beside it.
   */
  constructor(quickMsMax: number, spacedMsMax = quickMsMax) {
    this.#quickMsMax = quickMsMax
    this.#spacedMsMax = spacedMsMax
  }

  /** Asked for each write that might be waited for. */
  isQuick(): boolean {
    if (this.#slowShare <= SLOW_SHARE_MAX) return true
    this.#writesSinceProbe++
    if (this.#writesSinceProbe < PROBE_EVERY_WRITES) return false
    this.#writesSinceProbe = 0
    this.#slowShare = SLOW_SHARE_MAX
    return true
  }

  /** A write that was waited for, which began `pauseMs` after the end of the last such write. */
  onWritten(tookMs: number, pauseMs: number): void {
    const isSpaced = tookMs <= this.#spacedMsMax && tookMs <= pauseMs
    const wasSlow = tookMs > this.#quickMsMax && !isSpaced ? 1 : 0
    this.#slowShare += (wasSlow - this.#slowShare) * LATEST_WEIGHT
  }
}
