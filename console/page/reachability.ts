const PROBE_INTERVAL_MS = 2000

/** Shows a banner when the member stops responding, and polls until it responds again. */
export class Reachability {
  #isReachable = true
  readonly #waiting = new Map<() => void, AbortSignal>()
  readonly #banner: HTMLElement
  /** Rejects while the member is unreachable. */
  readonly #probe: () => Promise<unknown>

  constructor(banner: HTMLElement, probe: () => Promise<unknown>) {
    this.#banner = banner
    this.#probe = probe
  }

  report(isReachable: boolean): void {
    if (isReachable === this.#isReachable) return
    this.#isReachable = isReachable
    this.#banner.hidden = isReachable
    if (!isReachable) {
      this.#scheduleProbe()
      return
    }
    const callbacks = [...this.#waiting]
    this.#waiting.clear()
    for (const [callback, signal] of callbacks) if (!signal.aborted) callback()
  }

  whenReachable(callback: () => void, signal: AbortSignal): void {
    if (this.#isReachable) setTimeout(callback, PROBE_INTERVAL_MS)
    else this.#waiting.set(callback, signal)
  }

  #scheduleProbe(): void {
    setTimeout(() => {
      if (this.#isReachable) return
      this.#probe().catch(() => undefined)
      this.#scheduleProbe()
    }, PROBE_INTERVAL_MS)
  }
}
