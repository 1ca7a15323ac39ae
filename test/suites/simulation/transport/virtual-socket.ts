import { Duplex } from 'node:stream'
import type { PeerTimers } from '../../../../src/net/peer/http/peer-timers.js'
import { socketError } from '../../../support/system-errors.js'
import { type Endpoint, Pipe, type Wire } from './pipe.js'

/** The process that a socket belongs to. */
export interface SocketOwner {
  readonly place: number
  readonly timers: PeerTimers
  /** The sockets that are not closed yet. */
  readonly sockets: Set<VirtualSocket>
  /** Runs a task in the process: later while it is paused, never once it has exited. */
  run(task: () => void): void
}

export interface VirtualSocketOptions {
  readonly owner: SocketOwner
  readonly side: 'client' | 'server'
}

const STREAM_REQUEST = Buffer.from('GET /raft/stream/')
const KEEP_ALIVE_MS = 30_000

/**
 * One end of a simulated TCP connection, with the part of `net.Socket` that the peer transport and
 * Node's HTTP client and server use. States: connecting → connected → closed.
 */
export class VirtualSocket extends Duplex implements Endpoint {
  readonly #options: VirtualSocketOptions
  readonly remoteAddress = '192.0.2.1'
  /** The machine at the other end, once connected. */
  remotePlace: number | undefined
  connecting = true
  isClosed = false
  #out: Pipe | undefined
  #in: Pipe | undefined
  /** The rest of a write that the window had no capacity for. It is not copied, as in Node.js. */
  #blocked: { bytes: Uint8Array; readonly done: () => void } | undefined
  /** What has arrived and was not read yet; null is the end of the input. */
  readonly #received: (Uint8Array | null)[] = []
  #wantsInput = true
  #cancelKeepAlive: (() => void) | undefined
  #timeoutMs = 0
  #cancelTimeout: (() => void) | undefined

  constructor(options: VirtualSocketOptions) {
    // The default high-water mark depends on the version of Node.js.
    super({ allowHalfOpen: options.side === 'server', highWaterMark: 16_384, emitClose: false })
    this.#options = options
    options.owner.sockets.add(this)
    this.on('error', () => undefined)
  }

  /** Joins two sockets. The server's end is connected at once, the client's by `onConnected`. */
  static join(client: VirtualSocket, server: VirtualSocket, wire: Wire): void {
    const isStream = client.isStreamRequest
    client.#out = new Pipe({ wire, from: client, to: server, isStream })
    server.#out = new Pipe({ wire, from: server, to: client, isStream })
    client.#in = server.#out
    server.#in = client.#out
    server.connecting = false
    client.remotePlace = server.place
    server.remotePlace = client.place
  }

  get place(): number {
    return this.#options.owner.place
  }

  /** Whether the request that waits for this connection opens a peer stream. */
  get isStreamRequest(): boolean {
    const start = this.#blocked?.bytes.subarray(0, STREAM_REQUEST.length)
    return start !== undefined && STREAM_REQUEST.equals(start)
  }

  /** Whether this is the writing end of a peer stream. */
  get isStreamWriter(): boolean {
    return this.#options.side === 'server' && this.#out?.isStream === true
  }

  onConnected(): void {
    this.#options.owner.run(() => {
      if (this.destroyed) return
      this.connecting = false
      this.emit('connect')
      this.#armKeepAlive()
      this.#writeBlocked()
    })
  }

  /** The connection attempt or the connection has failed. */
  fail(error: Error): void {
    if (this.isClosed) return
    this.isClosed = true
    this.#out?.discard()
    this.#options.owner.run(() => this.destroy(error))
  }

  onReset(): void {
    this.fail(socketError('ECONNRESET', 'read'))
  }

  /** Resets the connection from this end. */
  reset(): void {
    this.#out?.reset()
  }

  /** The process has exited. If its machine has failed too, the other end is not notified. */
  abandon(isSilent: boolean): void {
    if (isSilent) {
      this.isClosed = true
      this.#out?.discard()
    }
    this.destroy()
    process.nextTick(() => this.#emitClose())
  }

  onSegment(bytes: Uint8Array | null): void {
    this.#received.push(bytes)
    this.#options.owner.run(this.#readReceived)
  }

  onWindowOpen(): void {
    if (this.#blocked !== undefined) this.#options.owner.run(() => this.#writeBlocked())
  }

  readonly #readReceived = (): void => {
    while (this.#wantsInput && !this.destroyed) {
      const bytes = this.#received.shift()
      if (bytes === undefined) return
      this.#restartTimeout()
      if (bytes === null) {
        this.push(null)
        return
      }
      this.#in?.onRead(bytes.length)
      // `_read` may be called during the push.
      this.#wantsInput = false
      if (this.push(bytes)) this.#wantsInput = true
    }
  }

  override _read(): void {
    this.#wantsInput = true
    if (this.#received.length > 0) this.#options.owner.timers.later(0, this.#readReceived)
  }

  override _write(bytes: Uint8Array, _encoding: string, done: () => void): void {
    this.#blocked = { bytes, done }
    this.#writeBlocked()
  }

  override _writev(writes: { chunk: Uint8Array }[], done: () => void): void {
    this._write(Buffer.concat(writes.map(({ chunk }) => chunk)), '', done)
  }

  #writeBlocked(): void {
    const blocked = this.#blocked
    if (blocked === undefined || this.connecting || this.isClosed) return
    const count = this.#out?.write(blocked.bytes) ?? 0
    if (count > 0) this.#restartTimeout()
    if (count < blocked.bytes.length) {
      blocked.bytes = blocked.bytes.subarray(count)
      return
    }
    this.#blocked = undefined
    blocked.done()
  }

  override _final(done: () => void): void {
    if (!this.isClosed) this.#out?.end()
    done()
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#cancelTimeout?.()
    this.#cancelKeepAlive?.()
    if (!this.isClosed) {
      this.isClosed = true
      // Like Linux, it still sends what was written, unless there is unread input.
      if (this.#received.some((bytes) => bytes !== null)) this.#out?.reset()
      else this.#out?.end()
    }
    this.connecting = false
    done(error)
    // As in Node.js, the event comes after all ticks and promises, once the handle is closed.
    this.#options.owner.timers.later(0, () => this.#emitClose())
  }

  #emitClose(): void {
    if (this.#options.owner.sockets.delete(this)) this.emit('close', this.errored !== null)
  }

  destroySoon(): void {
    if (this.writableFinished) this.destroy()
    else this.end(() => this.destroy())
  }

  setTimeout(timeoutMs: number, onTimeout?: () => void): this {
    this.#timeoutMs = timeoutMs
    if (onTimeout !== undefined) this.once('timeout', onTimeout)
    this.#restartTimeout()
    return this
  }

  #restartTimeout(): void {
    this.#cancelTimeout?.()
    this.#cancelTimeout =
      this.#timeoutMs === 0 || this.destroyed
        ? undefined
        : this.#options.owner.timers.later(this.#timeoutMs, () => this.emit('timeout'))
  }

  /** A dialed socket always sends probes. */
  setKeepAlive(): this {
    return this
  }

  #armKeepAlive(): void {
    const { timers } = this.#options.owner
    this.#cancelKeepAlive = timers.every(KEEP_ALIVE_MS, () => this.#out?.probe())
  }

  setNoDelay(): this {
    return this
  }

  ref(): this {
    return this
  }

  unref(): this {
    return this
  }
}
