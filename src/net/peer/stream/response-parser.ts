import { RESPONSE_HEADER_BYTES_MAX } from '../context/peer-limits.js'
import { StreamFormatError } from '../frames/frame-decoder.js'

export interface ResponseSink {
  /** The status line and the headers (names in lower case). */
  onHeaders(status: number, headers: ReadonlyMap<string, string>): void
  /** Bytes of the body, valid during the call. */
  onBody(bytes: Uint8Array): void
  /** The body is complete according to its framing. */
  onEnd(): void
}

type State =
  | 'headers'
  | 'size'
  | 'chunk'
  | 'chunk-end'
  | 'trailer'
  | 'length'
  | 'until-close'
  | 'ended'

const LF = 10
const CR = 13
/** Limits a chunk's size line, including extensions, and each trailer line. */
const LINE_BYTES_MAX = 1024
const NO_DIGIT = 16
/** The value of each hex digit by its character. */
const HEX_DIGITS = new Uint8Array(256).fill(NO_DIGIT)
for (let value = 0; value < 16; value++) {
  const digit = value.toString(16)
  HEX_DIGITS[digit.charCodeAt(0)] = value
  HEX_DIGITS[digit.toUpperCase().charCodeAt(0)] = value
}

/**
 * Incremental parser for one HTTP/1.1 response. It replaces Node's HTTP client because a stream
 * lives for weeks, and each layer between the socket and the decoder adds a cost to every message
 * (bench/micro/peer-stream.mjs).
 */
export class ResponseParser {
  readonly #sink: ResponseSink
  #state: State = 'headers'
  #headerText = ''
  /** Bytes of the current chunk or of the whole body still to come. */
  #left = 0
  #lineBytes = 0
  #hasSizeDigits = false
  #isInExtension = false

  constructor(sink: ResponseSink) {
    this.#sink = sink
  }

  /** Consumes the next bytes. Throws StreamFormatError if they are not valid HTTP. */
  feed(bytes: Uint8Array): void {
    let at = 0
    while (at < bytes.length) {
      switch (this.#state) {
        case 'headers':
          at = this.#readHeaders(bytes, at)
          break
        case 'size':
          at = this.#readSize(bytes, at)
          break
        case 'chunk':
        case 'length':
          at = this.#readBody(bytes, at)
          break
        case 'chunk-end':
        case 'trailer':
          at = this.#readLine(bytes, at)
          break
        case 'until-close':
          this.#sink.onBody(bytes.subarray(at))
          return
        default:
          return
      }
    }
  }

  #readHeaders(bytes: Uint8Array, start: number): number {
    let at = start
    while (at < bytes.length) {
      this.#headerText += String.fromCharCode(bytes[at++] ?? 0)
      if (this.#headerText.length > RESPONSE_HEADER_BYTES_MAX) {
        throw new StreamFormatError('net/http: server response headers exceeded limit')
      }
      if (this.#headerText.endsWith('\r\n\r\n')) {
        this.#parseHeaders()
        break
      }
    }
    return at
  }

  #parseHeaders(): void {
    const [statusLine = '', ...lines] = this.#headerText.slice(0, -4).split('\r\n')
    this.#headerText = ''
    const match = /^HTTP\/1\.[01] (\d{3})(?: |$)/.exec(statusLine)
    if (match === null) {
      throw new StreamFormatError(`malformed HTTP response ${JSON.stringify(statusLine)}`)
    }
    const status = Number(match[1])
    if (status < 200) return
    const headers = new Map<string, string>()
    for (const line of lines) {
      const colon = line.indexOf(':')
      if (colon > 0) headers.set(line.slice(0, colon).toLowerCase(), line.slice(colon + 1).trim())
    }
    this.#state = this.#bodyState(status, headers)
    this.#sink.onHeaders(status, headers)
    if (this.#state === 'length' && this.#left === 0) this.#end()
  }

  #bodyState(status: number, headers: ReadonlyMap<string, string>): State {
    if (status === 204 || status === 304) return 'length'
    if (headers.get('transfer-encoding')?.toLowerCase() === 'chunked') return 'size'
    const length = headers.get('content-length')
    if (length === undefined) return 'until-close'
    this.#left = Number(length)
    if (!Number.isSafeInteger(this.#left) || this.#left < 0) {
      throw new StreamFormatError(`bad Content-Length ${JSON.stringify(length)}`)
    }
    return 'length'
  }

  /** Reads a chunk's size line. */
  #readSize(bytes: Uint8Array, start: number): number {
    for (let at = start; at < bytes.length; at++) {
      const byte = bytes[at] ?? 0
      if (++this.#lineBytes > LINE_BYTES_MAX) throw new StreamFormatError('chunk line is too long')
      if (byte === LF) {
        if (!this.#hasSizeDigits) throw new StreamFormatError('malformed chunked encoding')
        this.#state = this.#left === 0 ? 'trailer' : 'chunk'
        this.#lineBytes = 0
        this.#hasSizeDigits = false
        this.#isInExtension = false
        return at + 1
      }
      if (byte === CR || this.#isInExtension) continue
      const digit = HEX_DIGITS[byte] ?? NO_DIGIT
      if (digit === NO_DIGIT) {
        if (byte !== 0x3b && byte !== 0x20) {
          throw new StreamFormatError('invalid byte in chunk length')
        }
        this.#isInExtension = true
        continue
      }
      this.#hasSizeDigits = true
      this.#left = this.#left * 16 + digit
      if (!Number.isSafeInteger(this.#left)) {
        throw new StreamFormatError('http chunk length too large')
      }
    }
    return bytes.length
  }

  #readBody(bytes: Uint8Array, at: number): number {
    const end = Math.min(bytes.length, at + this.#left)
    this.#left -= end - at
    const isDone = this.#left === 0
    const isChunk = this.#state === 'chunk'
    if (isDone && isChunk) this.#state = 'chunk-end'
    this.#sink.onBody(bytes.subarray(at, end))
    if (isDone && !isChunk) this.#end()
    if (!isDone || !isChunk || bytes[end] !== CR || bytes[end + 1] !== LF) return end
    // Fast path: a chunk usually arrives together with its CRLF.
    this.#state = 'size'
    return end + 2
  }

  /** Reads the CRLF after a chunk, or a trailer line. An empty trailer line ends the body. */
  #readLine(bytes: Uint8Array, start: number): number {
    for (let at = start; at < bytes.length; at++) {
      const byte = bytes[at]
      if (byte === LF) {
        if (this.#state === 'chunk-end') this.#state = 'size'
        else if (this.#lineBytes === 0) this.#end()
        this.#lineBytes = 0
        return at + 1
      }
      if (byte === CR) continue
      if (this.#state === 'chunk-end') throw new StreamFormatError('malformed chunked encoding')
      if (++this.#lineBytes > LINE_BYTES_MAX) throw new StreamFormatError('trailer is too long')
    }
    return bytes.length
  }

  #end(): void {
    this.#state = 'ended'
    this.#sink.onEnd()
  }
}
