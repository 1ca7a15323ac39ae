import type { Duplex } from 'node:stream'
import type { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import { holdOutput } from '../../net/http1/response/held-output.js'
import type { ChunkListener, ChunkWriter } from '../../net/http1/response/reply.js'
import { endWebSocket, type ServerWebSocket } from '../../net/http1/web-socket.js'
import type { RpcFailure } from '../../ports/rpc.js'
import { mayBufferOutput } from './buffered-output.js'
import type { JsonReply } from './chunked-response.js'
import { streamFailure } from './error-responses.js'
import type { LineWriter } from './exchange.js'

/** A unary response of this size is one frame even if the memory budget is short. */
const UNCOUNTED_BYTES_MAX = 256 * 1024

/**
 * Sends the responses of a call to a WebSocket, and then ends the connection. Each response is one
 * text frame, because some clients parse each frame as JSON. Statuses and headers are not sent.
 */
export class WebSocketOutput implements LineWriter, JsonReply {
  readonly socket: Duplex
  readonly #webSocket: ServerWebSocket
  readonly #budget: MemoryBudget
  readonly #closeListeners: ((isComplete: boolean) => void)[] = []
  #onDrained: (() => void) | undefined
  #isClosed = false
  #hasBegun = false

  constructor(webSocket: ServerWebSocket, socket: Duplex, budget: MemoryBudget) {
    this.socket = socket
    this.#webSocket = webSocket
    this.#budget = budget
    // The WebSocket's own `close` event would wait for the client to close its side too.
    const cancel = (): void => this.#close(false)
    socket.on('end', cancel).on('finish', cancel).on('close', cancel)
    socket.on('drain', () => this.#onDrained?.())
  }

  get output(): Duplex {
    return this.socket
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Whether any part of a response has been sent. */
  get hasBegun(): boolean {
    return this.#hasBegun
  }

  onClose(listener: (isComplete: boolean) => void): void {
    this.#closeListeners.push(listener)
  }

  writeLine(text: string): boolean {
    // The lines of one tick leave in one write.
    if (this.socket.writableCorked === 0) {
      this.socket.cork()
      process.nextTick(() => this.socket.uncork())
    }
    this.#sendFrame(text, true)
    return !this.socket.writableNeedDrain
  }

  beginLine(bytes: number): void {
    this.#hasBegun = true
    if (this.#isOpen) this.#webSocket.beginTextFrame(this.socket, bytes)
  }

  writePart(text: string): boolean {
    return !this.#isOpen || this.socket.write(text)
  }

  endLine(): void {
    this.#webSocket.endFrame()
  }

  drained(): Promise<void> {
    if (this.#isClosed) return Promise.resolve()
    return new Promise((resolve) => {
      this.#onDrained = resolve
    })
  }

  end(failure?: RpcFailure): void {
    if (failure === undefined) this.#end(true)
    else this.sendLast(streamFailure(failure))
  }

  sendLast(text: string): void {
    this.#sendFrame(text, true)
    holdOutput(this.#budget, this.socket)
    this.#end(true)
  }

  send(_status: number, _baseHeaders: unknown, _more: unknown, body: string): void {
    this.sendLast(body)
  }

  /** Begins a response of unknown size. It is fragmented only if it does not fit into memory. */
  beginChunked(_baseHeaders: unknown, _more: unknown, listener: ChunkListener): ChunkWriter {
    const { socket } = this
    const budget = this.#budget
    const parts: Buffer[] = []
    let isFragmented = false
    let bytes = 0
    let reservedBytes = 0
    const add = (text: string, isLast: boolean): void => {
      if (this.#isClosed) return
      const part = Buffer.from(text)
      parts.push(part)
      bytes += part.length
      if (!isFragmented && bytes > UNCOUNTED_BYTES_MAX) {
        isFragmented = !mayBufferOutput(budget)
        budget.reserve('output', bytes - reservedBytes)
        reservedBytes = bytes
      }
      if (isFragmented || isLast) this.#sendFrame(Buffer.concat(parts.splice(0)), isLast)
      if (isLast) this.#end(true)
    }
    socket.once('close', () => budget.release('output', reservedBytes))
    this.#onDrained = () => this.#isClosed || listener.onDrained()
    if (this.#isClosed) process.nextTick(() => listener.onClosed())
    else this.onClose((isComplete) => isComplete || listener.onClosed())
    return {
      get needsDrain() {
        return socket.writableNeedDrain
      },
      flush: () => undefined,
      write: (text) => add(text, false),
      end: (text) => add(text, true),
    }
  }

  drop(): void {
    this.#end(false)
  }

  get #isOpen(): boolean {
    return this.socket.writable && this.#webSocket.readyState === this.#webSocket.OPEN
  }

  #sendFrame(payload: string | Buffer, fin: boolean): void {
    this.#hasBegun = true
    if (this.#isOpen) this.#webSocket.send(payload, { binary: false, fin })
  }

  #end(isComplete: boolean): void {
    if (this.#isClosed) return
    this.#close(isComplete)
    endWebSocket(this.socket)
  }

  #close(isComplete: boolean): void {
    if (this.#isClosed) return
    this.#isClosed = true
    for (const listener of this.#closeListeners.splice(0)) listener(isComplete)
    this.#onDrained?.()
  }
}
