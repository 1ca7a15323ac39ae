import { readConsoleStatus } from '../member/status-reader.js'
import { memberNotice } from './member-notice.js'
import { patch } from './patch.js'

const PROBE_INTERVAL_MS = 2000

/** Shows a banner while the member cannot serve the console, and polls until it can. */
export class Reachability {
  #isReachable = true
  #isPolling = false
  readonly #waiting = new Map<() => void, AbortSignal>()
  readonly #banner: HTMLElement
  readonly #base: URL

  constructor(banner: HTMLElement, base: URL) {
    this.#banner = banner
    this.#base = base
  }

  /** Resolves as soon as the member can serve the console. */
  async untilServing(): Promise<void> {
    for (;;) {
      const notice = memberNotice(await readConsoleStatus(this.#base))
      this.#show(notice)
      if (notice.length === 0) return
      await pause()
    }
  }

  /** Reports whether a call got a response. */
  report(isReachable: boolean): void {
    if (isReachable === this.#isReachable) return
    this.#show(isReachable ? [] : memberNotice(undefined))
    if (!isReachable) void this.#poll()
  }

  whenReachable(callback: () => void, signal: AbortSignal): void {
    if (this.#isReachable) setTimeout(callback, PROBE_INTERVAL_MS)
    else this.#waiting.set(callback, signal)
  }

  async #poll(): Promise<void> {
    if (this.#isPolling) return
    this.#isPolling = true
    await pause()
    await this.untilServing()
    this.#isPolling = false
  }

  /** An empty notice = the member is reachable. */
  #show(notice: readonly (Node | string)[]): void {
    this.#isReachable = notice.length === 0
    this.#banner.hidden = this.#isReachable
    patch(this.#banner, notice)
    if (!this.#isReachable) return
    const callbacks = [...this.#waiting]
    this.#waiting.clear()
    for (const [callback, signal] of callbacks) if (!signal.aborted) callback()
  }
}

const pause = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, PROBE_INTERVAL_MS))
