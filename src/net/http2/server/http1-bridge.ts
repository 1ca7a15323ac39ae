import { type ClientRequest, type IncomingMessage, request as sendRequest } from 'node:http'
import type { Duplex } from 'node:stream'
import { Writer } from '../../../wire/writer.js'
import { writeField } from '../hpack/encoder.js'
import { MemorySocket, type SocketOrigin } from '../memory-socket.js'
import { ERROR } from '../protocol.js'
import type { RequestFields } from '../request-fields.js'
import type { Http2Stream, StreamConsumer } from '../stream.js'

/** Limits for the plain HTTP requests of one connection. */
export interface HttpExchangeLimits {
  /**
   * Request body bytes that handlers have not read, over all requests. The stream that exceeds it
   * is reset with ENHANCE_YOUR_CALM. Default 16 MiB.
   */
  readonly unreadBytesMax: number
  /** Bytes queued on one stream before the handler's response is paused. Default 256 KiB. */
  readonly sendQueueBytesMax: number
}

const DEFAULT_HTTP_EXCHANGE_LIMITS: HttpExchangeLimits = {
  unreadBytesMax: 16 << 20,
  sendQueueBytesMax: 256 << 10,
}

interface Http1BridgeOptions {
  /** The client that all requests come from. */
  readonly origin: SocketOrigin
  /** Serves an HTTP/1.1 connection with one request: `server.emit('connection', socket)`. */
  readonly serve: (socket: Duplex) => unknown
  readonly limits?: Partial<HttpExchangeLimits>
}

/**
 * Serves the plain HTTP requests of one HTTP/2 connection. Each is forwarded as HTTP/1.1 over an
 * in-memory socket to the HTTP/1.1 server, so that one set of handlers serves both protocols.
 */
export class Http1Bridge {
  readonly limits: HttpExchangeLimits
  /** Request body bytes that handlers have not read. */
  unreadBytes = 0
  readonly #options: Http1BridgeOptions

  constructor(options: Http1BridgeOptions) {
    this.#options = options
    this.limits = { ...DEFAULT_HTTP_EXCHANGE_LIMITS, ...options.limits }
  }

  /** Starts a request and returns the consumer of its body. */
  readonly begin = (
    stream: Http2Stream,
    request: RequestFields,
    endsNow: boolean,
  ): StreamConsumer => {
    if (request.method === 'CONNECT') {
      stream.sendTrailers(BAD_REQUEST)
      return NO_CONSUMER
    }
    const { client, server } = MemorySocket.createPair(this.#options.origin)
    let forwarded: ClientRequest
    try {
      forwarded = sendRequest({
        method: request.method,
        path: request.path,
        headers: requestHeaders(request, endsNow),
        createConnection: () => client,
      })
    } catch {
      // Node's client throws for headers, methods and paths that are invalid in HTTP/1.1.
      stream.sendTrailers(BAD_REQUEST)
      return NO_CONSUMER
    }
    const exchange = new HttpExchange(this, stream, forwarded)
    client.once('close', () => exchange.releaseUnread())
    this.#options.serve(server)
    return exchange
  }
}

/**
 * One request and its response, with backpressure in both directions. It is finished once the whole
 * response has been passed to the stream, or the stream was reset.
 */
class HttpExchange implements StreamConsumer {
  readonly #bridge: Http1Bridge
  readonly #stream: Http2Stream
  readonly #request: ClientRequest
  #response: IncomingMessage | undefined
  #unreadBytes = 0
  #isFinished = false

  constructor(bridge: Http1Bridge, stream: Http2Stream, request: ClientRequest) {
    this.#bridge = bridge
    this.#stream = stream
    this.#request = request
    request.on('continue', () => {
      if (!this.#isFinished) stream.sendHeaders(CONTINUE)
    })
    request.on('drain', () => {
      if (!this.#isFinished) stream.resumeReading()
    })
    request.on('response', (response) => this.#onResponse(response))
    request.on('error', () => this.#abort())
    // A complete response may still be in transit when the in-memory socket closes.
    request.on('close', () => {
      if (this.#response?.complete !== true) this.#abort()
    })
  }

  /** The in-memory socket has closed, so no more write callbacks will release these bytes. */
  releaseUnread(): void {
    this.#bridge.unreadBytes -= this.#unreadBytes
    this.#unreadBytes = 0
  }

  onData(bytes: Uint8Array, start: number, end: number): void {
    if (this.#isFinished) return
    const bridge = this.#bridge
    const length = end - start
    if (bridge.unreadBytes + length > bridge.limits.unreadBytesMax) {
      this.#finish()
      this.#request.destroy()
      this.#stream.reset(ERROR.ENHANCE_YOUR_CALM)
      return
    }
    bridge.unreadBytes += length
    this.#unreadBytes += length
    const canWriteMore = this.#request.write(Buffer.from(bytes.subarray(start, end)), () => {
      const read = Math.min(length, this.#unreadBytes)
      bridge.unreadBytes -= read
      this.#unreadBytes -= read
    })
    if (!canWriteMore) this.#stream.pauseReading()
  }

  onEnd(): void {
    if (!this.#isFinished) this.#request.end()
  }

  onReset(): void {
    this.#finish()
    this.#request.destroy()
  }

  onWritable(): void {
    this.#response?.resume()
  }

  #onResponse(response: IncomingMessage): void {
    if (this.#isFinished) return
    this.#response = response
    const block = responseBlock(response)
    const { statusCode, headers } = response
    const isBodiless =
      this.#request.method === 'HEAD' ||
      statusCode === 204 ||
      statusCode === 304 ||
      headers['content-length'] === '0'
    response.on('error', () => this.#abort())
    if (isBodiless) {
      this.#finish()
      this.#stream.sendTrailers(block)
      response.resume()
      return
    }
    this.#stream.sendHeaders(block)
    response.on('data', (chunk: Buffer) => this.#onBody(response, chunk))
    response.on('end', () => this.#onBodyEnd(response))
  }

  #onBody(response: IncomingMessage, chunk: Buffer): void {
    if (this.#isFinished) return
    this.#stream.sendParts([chunk])
    if (this.#stream.queuedBytes > this.#bridge.limits.sendQueueBytesMax) response.pause()
  }

  #onBodyEnd(response: IncomingMessage): void {
    if (this.#isFinished) return
    if (!response.complete) {
      this.#abort()
      return
    }
    this.#finish()
    const { rawTrailers } = response
    if (rawTrailers.length > 0) this.#stream.sendTrailers(fieldBlock(undefined, rawTrailers))
    else this.#stream.sendEnd()
  }

  /** Resets the stream, because the handler's side closed before the response was complete. */
  #abort(): void {
    if (this.#isFinished) return
    this.#finish()
    this.#stream.reset(ERROR.INTERNAL_ERROR)
  }

  #finish(): void {
    this.#isFinished = true
  }
}

const NO_CONSUMER: StreamConsumer = { onData() {}, onEnd() {}, onReset() {}, onWritable() {} }

/** Hop-by-hop headers, and headers that are regenerated for the in-memory HTTP/1.1 connection. */
const OWN_REQUEST_FIELDS = new Set(['host', 'content-length', 'te'])
const OWN_RESPONSE_FIELDS = new Set([
  'connection',
  'keep-alive',
  'proxy-connection',
  'transfer-encoding',
  'upgrade',
])
/** For all other methods, Node.js assumes a body unless the headers say that there is none. */
const BODILESS_METHODS = new Set(['GET', 'HEAD', 'DELETE', 'OPTIONS', 'TRACE', 'CONNECT'])

/**
 * The HTTP/1.1 request headers, as a flat list. The body is always delimited, which prevents
 * request smuggling.
 */
function requestHeaders(request: RequestFields, endsNow: boolean): readonly string[] {
  const { fields, contentLength } = request
  let host = request.authority
  const headers: string[] = []
  for (let at = 0; at < fields.length; at += 2) {
    const name = fields[at] ?? ''
    const value = fields[at + 1] ?? ''
    if (name === 'host' && host === '') host = value
    if (!OWN_REQUEST_FIELDS.has(name)) headers.push(name, value)
  }
  headers.push('host', host, 'connection', 'close')
  if (contentLength >= 0) headers.push('content-length', String(contentLength))
  else if (!endsNow) headers.push('transfer-encoding', 'chunked')
  else if (!BODILESS_METHODS.has(request.method)) headers.push('content-length', '0')
  return headers
}

function responseBlock(response: IncomingMessage): Uint8Array {
  return fieldBlock(response.statusCode ?? 500, response.rawHeaders)
}

/** Encodes a flat list of names and values as a header block; without a status, as trailers. */
function fieldBlock(status: number | undefined, fields: readonly string[]): Uint8Array {
  const writer = new Writer(512)
  if (status !== undefined) writeField(writer, ':status', String(status))
  for (let at = 0; at < fields.length; at += 2) {
    const name = (fields[at] ?? '').toLowerCase()
    if (!OWN_RESPONSE_FIELDS.has(name)) writeField(writer, name, fields[at + 1] ?? '')
  }
  return writer.take()
}

const BAD_REQUEST = fieldBlock(400, [])
const CONTINUE = fieldBlock(100, [])
