import type { ConsoleStatus } from '../../src/base/console-status.js'
import { readConsoleStatus } from '../member/status-reader.js'
import { memberNotice } from './member-notice.js'
import { patch } from './patch.js'
import { pause } from './refresher.js'

/** Shows a banner while the member cannot serve the console, and polls until it can. */
export class Reachability {
  /** The other voters, as the current user has last listed them. */
  others: ConsoleStatus['voters'] = []
  #isPolling = false
  readonly #banner: HTMLElement
  readonly #base: URL

  constructor(banner: HTMLElement, base: URL) {
    this.#banner = banner
    this.#base = base
  }

  /** Resolves as soon as the member can serve the console, or at once if it is being polled. */
  async check(): Promise<void> {
    if (this.#isPolling) return
    this.#isPolling = true
    while (this.#show(await readConsoleStatus(this.#base))) await pause()
    this.#isPolling = false
  }

  /** Returns whether the banner is shown. */
  #show(status: ConsoleStatus | undefined): boolean {
    const notice = memberNotice(status, this.others)
    this.#banner.hidden = notice.length === 0
    patch(this.#banner, notice)
    return notice.length > 0
  }
}
