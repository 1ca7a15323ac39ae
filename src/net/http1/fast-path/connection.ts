/**
 * The HTTP/1.1 fast path: serves the most frequent requests directly from the socket, and writes
 * the responses of one event-loop iteration together. The first request that it cannot serve
 * (another path, unusual headers, headers split across reads) hands the connection to Node's HTTP
 * server for good.
 *
 * Measured on v2 keys, Node's HTTP server costs several times the CPU of the read itself, and
 * doubles the memory of a waiting client.
 */

import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import type { HttpAccess } from '../../../base/net/http-access.js'
import { MemoryBudget } from '../../../base/scheduling/memory-budget.js'
import { SharedQuantum } from '../../../base/scheduling/shared-quantum.js'
import { chargePausedInput } from '../request/paused-input.js'
import { holdOutput } from '../response/held-output.js'
import { OpenResponses, type RequestStage } from '../response/open-responses.js'
import {
  type Body,
  type ChunkListener,
  type ChunkWriter,
  type IndexHeaders,
  type Reply,
  toHeaderList,
} from '../response/reply.js'
import type { HeaderList } from '../response/send.js'
import { HTTP_IDLE_MS } from '../serial-server.js'
import { HeaderCache } from './header-cache.js'
import { PartialRequest } from './partial-request.js'
import { HEADERS_END, SimpleRequestParser, withEscapedTarget } from './request-parser.js'
import type { GetRoutes, PostRoutes, PrefixRoute, TextResponse } from './routes.js'

/**
 * This much input may wait for its time without pausing the socket. A paused socket reserves
 * memory, which a burst of ordinary requests on many connections would exhaust.
 */
const UNPAUSED_BYTES_MAX = 16 * 1024

interface FastPathOptions {
  /** The v2 keys API; `undefined` leaves its requests to Node's HTTP server. */
  readonly keys: PrefixRoute | undefined
  /** Calls of the JSON gateway. */
  readonly calls?: PostRoutes | undefined
  /** The health endpoints. */
  readonly probes?: GetRoutes
  readonly access: HttpAccess
  /** Default: unlimited. */
  readonly budget?: MemoryBudget
  /** Tracks the requests in flight. Default: nothing waits for them. */
  readonly openAnswers?: OpenResponses
  /** Told of each request before it is served. `method` is undefined for a call of the gateway. */
  readonly onRequest?: (socket: Duplex, userAgent: string, method: string | undefined) => void
  /** Hands a connection to Node's HTTP server, with the bytes that are not processed. */
  readonly fallback: (socket: Duplex, rest: Buffer | undefined) => void
}

/** A connection flushes at once when it has buffered more characters than this. */
const OUTGOING_LENGTH_MAX = 64 * 1024

/** The last header of a chunked response. */
const CHUNKED = `Transfer-Encoding: chunked${HEADERS_END}`

/** State shared by all connections. */
class FastPath {
  readonly keys: PrefixRoute | undefined
  readonly calls: PostRoutes | undefined
  readonly probes: GetRoutes
  readonly fallback: (socket: Duplex, rest: Buffer | undefined) => void
  readonly onRequest: FastPathOptions['onRequest']
  readonly budget: MemoryBudget
  readonly openAnswers: OpenResponses
  readonly parser: SimpleRequestParser
  readonly headerCache = new HeaderCache()
  readonly quantum: SharedQuantum
  #unflushed: FastPathConnection[] = []
  readonly #flush = (): void => {
    const unflushed = this.#unflushed
    this.#unflushed = []
    for (const connection of unflushed) connection.flushOutput()
  }

  constructor(options: FastPathOptions) {
    const { keys, calls, access, budget, openAnswers, fallback, onRequest } = options
    this.onRequest = onRequest
    this.openAnswers = openAnswers ?? new OpenResponses()
    this.budget = budget ?? new MemoryBudget()
    this.quantum = new SharedQuantum(setImmediate, this.budget.bytesMax)
    this.keys = keys
    this.calls = calls
    this.probes = options.probes ?? new Map()
    this.fallback = fallback
    this.parser = new SimpleRequestParser(access, keys?.prefix, calls?.paths, [
      ...this.probes.keys(),
    ])
  }

  /**
   * Flushes `connection` at the end of this event-loop iteration, together with the others. A
   * client with many connections is then woken once instead of once per response.
   */
  flushSoon(connection: FastPathConnection): void {
    if (this.#unflushed.push(connection) === 1) setImmediate(this.#flush)
  }
}

/**
 * One connection. It alternates between `reading` and `responding`, and is `gone` once it closes or
 * moves to Node's server. As in Go, requests are served one at a time: while one waits for Raft or
 * for a watch event, further input pauses the socket.
 */
class FastPathConnection implements Reply, ChunkWriter {
  readonly #fastPath: FastPath
  readonly #socket: Socket
  #state: 'reading' | 'responding' | 'gone' = 'reading'
  /** Bytes read beyond the current request. */
  #rest: Buffer | undefined
  /** A request whose body is incomplete. Never set together with `#rest`. */
  #partial: PartialRequest | undefined
  #isAdvancing = false
  /** `#rest` waits for a later event-loop iteration. */
  #isPostponed = false
  /** The client has half-closed the connection. */
  #isEnded = false
  /** Which message has a `Connection: close` header. The current response is then the last. */
  #closedBy: 'request' | 'response' | undefined
  #authorization = ''
  /** Set during a chunked response. */
  #listener: ChunkListener | undefined
  /** Whether the chunked response is finite, and so continues after a half-close. */
  #isFinite = false
  /** Output buffered until the end of this event-loop iteration, or until the first chunk. */
  #outgoing = ''
  /** Whether `#outgoing` is ASCII, which needs no UTF-8 encoding. */
  #isAscii = true
  readonly #timer = setTimeout(() => this.#onTimeout(), HTTP_IDLE_MS).unref()
  readonly #onData = (chunk: Buffer): void => this.#read(chunk)
  readonly #onDrain = (): void => this.#drained()
  readonly #onEnd = (): void => this.#ended()
  readonly #onClose = (): void => {
    this.#fastPath.openAnswers.removeConnection(this)
    this.#closed()
  }

  constructor(fastPath: FastPath, socket: Socket) {
    this.#fastPath = fastPath
    this.#socket = socket
    // A client may half-close after its request and still expect the response.
    socket.allowHalfOpen = true
    socket.on('data', this.#onData)
    socket.on('drain', this.#onDrain)
    socket.on('end', this.#onEnd)
    socket.on('close', this.#onClose)
    chargePausedInput(fastPath.budget, socket)
    fastPath.openAnswers.addConnection(this)
  }

  get stage(): RequestStage {
    if (this.#socket.destroyed) return 'idle'
    if (this.#listener !== undefined && !this.#isFinite) return 'unbounded'
    const hasOutput = this.#outgoing !== '' || this.#socket.writableLength > 0
    if (this.#state === 'responding' || hasOutput) return 'responding'
    return this.#partial === undefined && !this.#isPostponed ? 'idle' : 'receiving'
  }

  get authorization(): string {
    return this.#authorization
  }

  get socket(): Socket {
    return this.#socket
  }

  get isGone(): boolean {
    return this.#state === 'gone' || this.#isEnded || this.#socket.destroyed
  }

  drop(): void {
    this.#socket.destroy()
  }

  /** A slow client may still be reading a response. `AcceptedSockets` closes a stalled one. */
  #onTimeout(): void {
    if (this.#state !== 'reading') return
    if (this.#socket.writableLength > 0) this.#timer.refresh()
    else this.drop()
  }

  #read(chunk: Buffer): void {
    // After the last response, the socket stays open until the client has read it.
    if (this.#state === 'gone') return
    if (this.#partial !== undefined) {
      this.#rest = this.#partial.add(chunk)
      if (this.#rest === undefined) return
      this.#partial = undefined
    } else this.#rest = this.#rest === undefined ? chunk : Buffer.concat([this.#rest, chunk])
    this.#advance()
  }

  #drained(): void {
    if (this.#listener === undefined) this.#advance()
    else this.#listener.onDrained()
  }

  #ended(): void {
    this.#isEnded = true
    if (this.#partial !== undefined) {
      this.#handOver()
      return
    }
    if (this.#listener === undefined || this.#isFinite) {
      this.#advance()
      return
    }
    // A half-close cancels a watch immediately, without waiting for the `close` event.
    this.#closed()
    this.#socket.destroy()
  }

  #closed(): void {
    this.#state = 'gone'
    this.#rest = undefined
    clearTimeout(this.#timer)
    this.#partial?.stop()
    this.#outgoing = ''
    this.#listener?.onClosed()
    this.#listener = undefined
  }

  /** Serves buffered requests until one blocks, the time is spent, or none is left. */
  #advance(): void {
    if (this.#isAdvancing) return
    this.#isAdvancing = true
    const { quantum } = this.#fastPath
    let { leftMs } = quantum
    while (this.#state === 'reading' && this.#rest !== undefined) {
      if (this.#socket.writableNeedDrain || this.#isPostponed) break
      if (leftMs <= 0) {
        this.#postpone(this.#rest.length)
        break
      }
      const startedMs = performance.now()
      this.#next(this.#rest)
      const tookMs = performance.now() - startedMs
      leftMs -= tookMs
      quantum.spend(tookMs)
    }
    this.#isAdvancing = false
    if (this.#state === 'gone') return
    if (this.#state === 'reading') this.#timer.refresh()
    const isWaiting = this.#state === 'responding' || this.#socket.writableNeedDrain
    if (this.#rest !== undefined) {
      if (!this.#isPostponed || this.#rest.length > UNPAUSED_BYTES_MAX) this.#socket.pause()
    } else if (this.#isEnded && !isWaiting) this.#finish()
    else if (this.#socket.isPaused()) this.#socket.resume()
  }

  #postpone(bytes: number): void {
    this.#isPostponed = true
    this.#fastPath.quantum.wait(() => {
      this.#isPostponed = false
      this.#advance()
    }, bytes)
  }

  /** Closes the connection after a half-close, once all responses are written. */
  #finish(): void {
    this.flushOutput()
    this.#socket.end()
  }

  #next(bytes: Buffer): void {
    const { calls, keys, probes, parser, onRequest } = this.#fastPath
    const request = parser.parse(bytes)
    if (request === undefined) {
      this.#handOver()
      return
    }
    if (request.length > bytes.length) {
      this.#awaitBody(bytes, request.length)
      return
    }
    if (request.call !== undefined && !calls?.accepts(request.call.path, request.call.body)) {
      this.#handOver()
      return
    }
    this.#rest = request.length < bytes.length ? bytes.subarray(request.length) : undefined
    this.#state = 'responding'
    this.#authorization = request.authorization
    if (request.isLast) this.#closedBy = 'request'
    const { method, target, baseHeaders, form, call } = request
    onRequest?.(this.#socket, parser.userAgent, call === undefined ? method : undefined)
    const probe = method === 'GET' ? probes.get(target.path) : undefined
    if (call !== undefined) calls?.respond(call.path, call.body, this, baseHeaders)
    else if (probe !== undefined) this.#sendLater(probe(target.query), baseHeaders)
    else keys?.respond({ method, target, reply: this, baseHeaders, form })
  }

  #sendLater(response: Promise<TextResponse>, baseHeaders: HeaderList): void {
    response.then(
      ({ status, headers, body }) => this.send(status, baseHeaders, headers, body),
      () => this.drop(),
    )
  }

  /** Many clients send the headers and the body in separate writes. */
  #awaitBody(start: Buffer, length: number): void {
    const { budget } = this.#fastPath
    // Node's server charges a body as it arrives, and rejects it if necessary.
    if (this.#isEnded || !budget.fits('requests', length)) {
      this.#handOver()
      return
    }
    this.#rest = undefined
    this.#partial = new PartialRequest(start, length, budget)
  }

  send(status: number, baseHeaders: HeaderList, more: HeaderList, body: string): void {
    const { headerCache } = this.#fastPath
    const start = headerCache.start(status, baseHeaders)
    const head = `${start}${headerCache.lines(more)}${headerCache.dateAndLength}`
    if (more.includes('Connection')) this.#closedBy = 'response'
    this.#respond(head, body, false)
  }

  sendWithIndexes(
    status: number,
    baseHeaders: HeaderList,
    indexes: IndexHeaders,
    { body, isAscii }: Body,
  ): void {
    const { headerCache } = this.#fastPath
    const { etcdIndex, raftIndex, term } = indexes
    const start = headerCache.indexedStart(status, baseHeaders)
    const end = headerCache.indexedEnd(term)
    this.#respond(`${start}${etcdIndex}\r\nX-Raft-Index: ${raftIndex}${end}`, body, isAscii)
  }

  /** Whether the connection closes after a response that has no `Connection` header of its own. */
  get #addsCloseLine(): boolean {
    if (this.#closedBy !== undefined) return this.#closedBy === 'request'
    return this.#fastPath.openAnswers.isDraining
  }

  get #closeLine(): string {
    return this.#addsCloseLine ? 'Connection: close\r\n' : ''
  }

  /** `head` ends with `Content-Length: `. */
  #respond(head: string, body: string, isAscii: boolean): void {
    if (this.#state === 'gone' || !this.#socket.writable) return
    const bytes = isAscii ? body.length : Buffer.byteLength(body)
    const end = this.#addsCloseLine ? `\r\n${this.#closeLine}\r\n` : HEADERS_END
    if (this.#outgoing === '') {
      this.#fastPath.flushSoon(this)
      this.#outgoing = `${head}${bytes}${end}${body}`
    } else this.#outgoing += `${head}${bytes}${end}${body}`
    if (bytes !== body.length) this.#isAscii = false
    if (this.#outgoing.length > OUTGOING_LENGTH_MAX) this.flushOutput()
    this.#responded()
  }

  /** No request may run after a response with `Connection: close` (RFC 9112 9.6). */
  #responded(): void {
    if (this.#closedBy !== undefined || this.#fastPath.openAnswers.isDraining) {
      this.flushOutput()
      this.#closed()
      this.#socket.destroySoon()
    } else {
      this.#state = 'reading'
      this.#advance()
    }
  }

  /** Writes the buffered output. Headers are always ASCII: etcd's own, and CORS origins. */
  flushOutput(): void {
    const text = this.#outgoing
    if (text === '' || this.#state === 'gone' || !this.#socket.writable) return
    this.#outgoing = ''
    this.#socket.write(text, this.#isAscii ? 'latin1' : 'utf8')
    this.#isAscii = true
    holdOutput(this.#fastPath.budget, this.#socket)
  }

  beginWatch(baseHeaders: HeaderList, indexes: IndexHeaders, listener: ChunkListener): ChunkWriter {
    const { headerCache } = this.#fastPath
    const { etcdIndex, raftIndex, term } = indexes
    const start = headerCache.indexedStart(200, baseHeaders)
    const end = `X-Raft-Term: ${term}\r\n${headerCache.date}${this.#closeLine}${CHUNKED}`
    this.#outgoing += `${start}${etcdIndex}\r\nX-Raft-Index: ${raftIndex}\r\n${end}`
    this.#listener = listener
    return this
  }

  beginChunked(
    baseHeaders: HeaderList,
    head: IndexHeaders | HeaderList,
    listener: ChunkListener,
    status = 200,
  ): ChunkWriter {
    const { headerCache } = this.#fastPath
    const more = toHeaderList(head)
    if (more.includes('Connection')) this.#closedBy = 'response'
    const start = `${headerCache.start(status, baseHeaders)}${headerCache.lines(more)}`
    this.#outgoing += `${start}${headerCache.date}${this.#closeLine}${CHUNKED}`
    this.#listener = listener
    this.#isFinite = true
    return this
  }

  get needsDrain(): boolean {
    return this.#socket.writableNeedDrain
  }

  flush(): void {
    this.flushOutput()
  }

  write(text: string): void {
    this.#writeChunk(text)
    this.flushOutput()
  }

  end(text: string): void {
    this.#listener = undefined
    this.#isFinite = false
    if (text !== '') this.#writeChunk(text)
    this.#outgoing += '0\r\n\r\n'
    this.flushOutput()
    if (this.#state !== 'gone') this.#responded()
  }

  /** RFC 9112 7.1. */
  #writeChunk(text: string): void {
    const bytes = Buffer.byteLength(text)
    this.#outgoing += `${bytes.toString(16)}\r\n${text}\r\n`
    if (bytes !== text.length) this.#isAscii = false
  }

  #handOver(): void {
    const socket = this.#socket
    this.flushOutput()
    this.#state = 'gone'
    socket.off('data', this.#onData)
    socket.off('drain', this.#onDrain)
    socket.off('end', this.#onEnd)
    socket.off('close', this.#onClose)
    this.#fastPath.openAnswers.removeConnection(this)
    clearTimeout(this.#timer)
    const rest = this.#partial?.stop() ?? this.#rest
    this.#rest = undefined
    socket.resume()
    this.#fastPath.fallback(socket, rest && withEscapedTarget(rest))
  }
}

/** Returns the connection handler. It needs the connection's input from the first byte. */
export function createFastPath(options: FastPathOptions): (socket: Socket) => void {
  const fastPath = new FastPath(options)
  return (socket) => {
    new FastPathConnection(fastPath, socket)
  }
}
