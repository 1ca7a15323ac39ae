/**
 * Node's HTTP server with one request at a time per connection, as in Go. By itself it would parse
 * and start all pipelined requests at once.
 */
import {
  createServer,
  type IncomingMessage,
  type RequestListener,
  type Server,
  type ServerOptions,
  ServerResponse,
} from 'node:http'
import type { Duplex } from 'node:stream'
import type { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import { takeParserListener } from '../../runtime/http-internals.js'
import { ConnectionMeter } from './connection-meter.js'

/**
 * How long a connection waits for the next request header, or for more of a body, ms. Go clients
 * reuse idle connections for minutes, and a request fails if it is sent on one that is closing.
 */
export const HTTP_IDLE_MS = 5 * 60 * 1000
/** Up to this much pipelined input is read ahead, so that a disconnect after it is noticed. */
const READ_AHEAD_BYTES = 16 * 1024
/** Ends a header section, and a chunked body. */
const EMPTY_LINE = Buffer.from('\n\r\n')
const LINE_END = Buffer.from('\r\n')
const [CR, LF] = [0x0d, 0x0a]
const NO_BYTES: Buffer = Buffer.alloc(0)

interface SerialServerOptions extends ServerOptions {
  /** Whether a client that half-closes after its request still gets the response. Default: no. */
  readonly allowsHalfClose?: boolean
  /** Default: unlimited. */
  readonly budget?: MemoryBudget | undefined
}

const connections = new WeakMap<Duplex, SerialConnection>()

/** Reports every request to its connection, including those that Node.js rejects by itself. */
export class SerialResponse extends ServerResponse {
  constructor(...parameters: [IncomingMessage]) {
    super(...parameters)
    connections.get(this.req.socket)?.onRequest(this)
  }
}

/** Passes input to Node's parser, and holds back a request until the previous response is sent. */
class SerialConnection {
  readonly meter: ConnectionMeter | undefined
  readonly #socket: Duplex
  readonly #parse: (bytes: Buffer) => void
  /** Reports the end of the input to Node's server, which then closes the connection. */
  readonly #end: (() => void) | undefined
  readonly #timer = setTimeout(() => this.#onTimeout(), HTTP_IDLE_MS).unref()
  #unparsed = NO_BYTES
  /** The request whose body is incomplete, and the remainder of its Content-Length. */
  #request: IncomingMessage | undefined
  #bodyBytes = 0
  #response: ServerResponse | undefined
  /** Whether the parser may have seen the start of an empty line. */
  #isInsideLine = false
  /** The last byte that the parser has seen. */
  #lastByte: number | undefined
  #isPaused = false

  constructor(socket: Duplex, { budget, allowsHalfClose }: SerialServerOptions) {
    this.#socket = socket
    this.meter = budget && new ConnectionMeter(socket, budget)
    this.#parse = takeParserListener(socket, 'data')
    if (allowsHalfClose === true) this.#end = takeParserListener(socket, 'end')
    socket.on('data', this.onData).on('end', this.#advance).on('drain', this.#advance)
    // Node's server resumes the socket whenever a handler reads a body.
    socket.on('resume', () => this.#isPaused && socket.pause())
    socket.once('close', () => clearTimeout(this.#timer))
  }

  readonly onData = (chunk: Buffer): void => {
    this.meter?.budget.recordGarbage(chunk.length)
    this.#unparsed = this.#unparsed.length === 0 ? chunk : Buffer.concat([this.#unparsed, chunk])
    this.#advance()
  }

  onRequest(response: ServerResponse): void {
    // The parser has found the end of a request where `#nextLength` has not.
    if (this.#response !== undefined) this.#socket.destroy()
    this.#request = response.req
    this.#bodyBytes = Number(response.req.headers['content-length'] ?? 0)
    this.#response = response
    const next = (): void => {
      this.#response = undefined
      this.#timer.refresh()
      this.#advance()
    }
    // Other connections are served between pipelined requests.
    response.once('close', () => (this.#unparsed.length > 0 ? setImmediate(next) : next()))
  }

  detach(): Buffer {
    const unparsed = this.#unparsed
    this.#unparsed = NO_BYTES
    this.#socket.off('data', this.onData)
    clearTimeout(this.#timer)
    return unparsed
  }

  get #wantsInput(): boolean {
    if (this.#request !== undefined) return true
    return this.#response === undefined && !this.#socket.writableNeedDrain
  }

  readonly #advance = (): void => {
    const socket = this.#socket
    while (this.#unparsed.length > 0 && this.#wantsInput && socket.writable) {
      const bytes = this.#takeLineWithoutCr() ?? this.#take(this.#nextLength())
      this.#lastByte = bytes.at(-1)
      this.#bodyBytes -= bytes.length
      this.#parse(bytes)
      if (this.#request === undefined) this.meter?.chargeHeader(bytes.length)
      else if (this.#request.complete) this.#request = undefined
      else this.#timer.refresh()
    }
    if (this.#unparsed.length === 0 || !socket.writable) this.#unparsed = NO_BYTES
    if (socket.readableEnded && socket.writable && this.#wantsInput) this.#end?.()
    const wasPaused = this.#isPaused
    this.#isPaused = this.#unparsed.length > READ_AHEAD_BYTES
    if (this.#isPaused) socket.pause()
    else if (wasPaused) socket.resume()
  }

  #take(length: number): Buffer {
    const bytes = this.#unparsed.subarray(0, length)
    this.#unparsed = this.#unparsed.subarray(length)
    return bytes
  }

  /**
   * Go accepts header lines that end in LF alone, as shell scripts send them. Node's parser does
   * not. Takes the header up to the end of such a line, and completes the line end.
   */
  #takeLineWithoutCr(): Buffer | undefined {
    if (this.#request !== undefined) return undefined
    const bytes = this.#unparsed
    for (let at = bytes.indexOf(LF); at >= 0; at = bytes.indexOf(LF, at + 1)) {
      if ((bytes[at - 1] ?? this.#lastByte) !== CR) {
        this.#isInsideLine = true
        return Buffer.concat([this.#take(at + 1).subarray(0, at), LINE_END])
      }
      // The header may end here.
      if (at < LINE_END.length || bytes[at - LINE_END.length] === LF) break
    }
    return undefined
  }

  /** The number of bytes up to the next position at which a header or a request can end. */
  #nextLength(): number {
    if (this.#bodyBytes > 0) return this.#bodyBytes
    const bytes = this.#unparsed
    const lineEnd = this.#isInsideLine ? bytes.subarray(0, 2).indexOf('\n') : -1
    if (lineEnd >= 0) return lineEnd + 1
    const at = bytes.indexOf(EMPTY_LINE)
    this.#isInsideLine = at < 0
    return at < 0 ? bytes.length : at + EMPTY_LINE.length
  }

  /** A handler may take any time, and the request body of a stream may stay open. */
  #onTimeout(): void {
    if (this.#wantsInput && this.#response?.headersSent !== true) this.#socket.destroy()
    else this.#timer.refresh()
  }
}

/**
 * Creates a server that does not listen. Emit `connection` with a socket, and with any bytes that
 * were already read from it. A custom `ServerResponse` must extend `SerialResponse`.
 */
export function createSerialServer(options: SerialServerOptions, handle: RequestListener): Server {
  const noTimeouts = { keepAliveTimeout: 0, headersTimeout: 0, requestTimeout: 0 }
  const server = createServer({
    ServerResponse: SerialResponse as typeof ServerResponse,
    ...noTimeouts,
    ...options,
  })
  server.on('request', (request, response) => {
    const { socket } = request
    if (socket.destroyed || connections.get(socket)?.meter?.admit(response) === false) return
    handle(request, response)
  })
  return server.on('connection', (socket: Duplex, initialBytes = NO_BYTES) => {
    const connection = new SerialConnection(socket, options)
    connections.set(socket, connection)
    connection.onData(initialBytes)
  })
}

/** Stops reading HTTP from a connection that changes protocol. Returns its unparsed input. */
export const detachConnection = (socket: Duplex): Buffer =>
  connections.get(socket)?.detach() ?? NO_BYTES
