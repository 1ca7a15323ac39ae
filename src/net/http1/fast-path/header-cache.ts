/** Formats the response headers of the fast path, and caches the parts that rarely change. */
import { STATUS_CODES } from 'node:http'
import { type HeaderList, JSON_TYPE } from '../response/send.js'

const STATUS_LINES = new Map(
  Object.entries(STATUS_CODES).map(([code, text]) => [
    Number(code),
    `HTTP/1.1 ${code} ${text}\r\n`,
  ]),
)

/** Formats headers as lines that end in CRLF. */
function headerText(headers: HeaderList): string {
  let text = ''
  for (let at = 0; at + 1 < headers.length; at += 2)
    text += `${headers[at]}: ${headers[at + 1]}\r\n`
  return text
}

/** Cached header text, shared by all connections of a fast path. */
export class HeaderCache {
  #dateSecond = -1
  /** Whether the clock was already read in this event-loop iteration. */
  #isDateFresh = false
  readonly #onNextIteration = (): void => {
    this.#isDateFresh = false
  }
  #dateLine = ''
  #dateAndLength = ''
  #indexedTerm = -1
  #indexedEnd = ''
  #more: HeaderList = []
  #moreLines = ''
  #baseHeaders: HeaderList = []
  /** By status: the status line and `#baseHeaders`. */
  readonly #starts = new Map<number, string>()
  readonly #indexedStarts = new Map<number, string>()

  /** The Date header line; formatted once per second. */
  get date(): string {
    this.#refreshDate()
    return this.#dateLine
  }

  /** The Date header line, followed by `Content-Length: `. */
  get dateAndLength(): string {
    this.#refreshDate()
    return this.#dateAndLength
  }

  /** The headers of a v2 key response from after the Raft index up to the content length. */
  indexedEnd(term: number): string {
    this.#refreshDate()
    if (term !== this.#indexedTerm) {
      this.#indexedTerm = term
      this.#indexedEnd = `\r\nX-Raft-Term: ${term}\r\n${this.#dateAndLength}`
    }
    return this.#indexedEnd
  }

  #refreshDate(): void {
    if (this.#isDateFresh) return
    this.#isDateFresh = true
    setImmediate(this.#onNextIteration)
    const second = Math.floor(Date.now() / 1000)
    if (second === this.#dateSecond) return
    this.#dateSecond = second
    this.#dateLine = `Date: ${new Date(second * 1000).toUTCString()}\r\n`
    this.#dateAndLength = `${this.#dateLine}Content-Length: `
    this.#indexedTerm = -1
  }

  /** Formats the response's own headers. Most responses pass the same array. */
  lines(more: HeaderList): string {
    if (more !== this.#more) {
      this.#more = more
      this.#moreLines = headerText(more)
    }
    return this.#moreLines
  }

  /** The status line and the headers that the access rules add. */
  start(status: number, baseHeaders: HeaderList): string {
    return this.#cached(this.#starts, status, baseHeaders, '')
  }

  /** Like `start`, continued up to the value of `X-Etcd-Index`. */
  indexedStart(status: number, baseHeaders: HeaderList): string {
    const more = `Content-Type: ${JSON_TYPE}\r\nX-Etcd-Index: `
    return this.#cached(this.#indexedStarts, status, baseHeaders, more)
  }

  /**
   * Requests under the same access rules share one header array, so only the last one is cached.
   */
  #cached(
    starts: Map<number, string>,
    status: number,
    baseHeaders: HeaderList,
    more: string,
  ): string {
    if (baseHeaders !== this.#baseHeaders) {
      this.#baseHeaders = baseHeaders
      this.#starts.clear()
      this.#indexedStarts.clear()
    }
    const known = starts.get(status)
    if (known !== undefined) return known
    const line = STATUS_LINES.get(status) ?? `HTTP/1.1 ${status} \r\n`
    const start = line + headerText(baseHeaders) + more
    starts.set(status, start)
    return start
  }
}
