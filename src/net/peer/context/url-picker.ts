import { invariant } from '../../../base/invariant.js'

/** Which of a peer's URLs to use: the same one until it fails, then the next. */
export class UrlPicker {
  #urls: readonly URL[] = []
  #at = 0

  constructor(urls: readonly string[]) {
    this.update(urls)
  }

  update(urls: readonly string[]): void {
    invariant(urls.length > 0, 'a peer has at least one URL')
    this.#urls = urls.map((url) => new URL(url))
    this.#at = 0
  }

  pick(): URL {
    const url = this.#urls[this.#at]
    invariant(url !== undefined, 'the picked position is within the list')
    return url
  }

  /** Advances to the next URL, unless another failure of the same URL already did. */
  unreachable(url: URL): void {
    if (url === this.#urls[this.#at]) this.#at = (this.#at + 1) % this.#urls.length
  }
}

/** Whether this server can dial the URL. Used to validate URLs that other members advertise. */
export function isPeerUrl(text: string): boolean {
  if (!URL.canParse(text)) return false
  const { protocol, host, pathname } = new URL(text)
  if (protocol === 'unix:' || protocol === 'unixs:') return host + pathname !== ''
  return (protocol === 'http:' || protocol === 'https:') && host !== ''
}
