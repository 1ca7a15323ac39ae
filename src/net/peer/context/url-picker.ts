import { invariant } from '../../../base/invariant.js'
import { type DialUrl, parseDialUrl } from '../http/dial-url.js'

/** Which of a peer's URLs to use: the same one until it fails, then the next. */
export class UrlPicker {
  #urls: readonly DialUrl[] = []
  #at = 0

  constructor(urls: readonly string[]) {
    this.update(urls)
  }

  update(urls: readonly string[]): void {
    // A peer without URLs is unreachable, like a peer with an empty one.
    this.#urls = (urls.length === 0 ? [''] : urls).map(parseDialUrl)
    this.#at = 0
  }

  pick(): DialUrl {
    const url = this.#urls[this.#at]
    invariant(url !== undefined, 'the picked position is within the list')
    return url
  }

  /** Advances to the next URL, unless another failure of the same URL already did. */
  unreachable(url: DialUrl): void {
    if (url === this.#urls[this.#at]) this.#at = (this.#at + 1) % this.#urls.length
  }
}
