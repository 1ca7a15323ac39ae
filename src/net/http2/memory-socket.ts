import { Duplex } from 'node:stream'

/** Unread bytes that one side may buffer before the other side's writes block. */
const MEMORY_SOCKET_BYTES = 65_536

/** The properties of a socket that describe its client. */
export interface SocketOrigin {
  readonly remoteAddress?: string | undefined
  readonly remotePort?: number | undefined
  readonly encrypted?: boolean | undefined
}

/**
 * One end of an in-process connection, for Node's HTTP server and client. Destroying the client end
 * destroys the server end immediately, so that a waiting handler notices. After the server end is
 * destroyed, the client can still read what was written, because a server writes a rejection and
 * destroys the socket at once. Writes to a destroyed end are dropped.
 */
export class MemorySocket extends Duplex {
  readonly remoteAddress: string | undefined
  readonly remotePort: number | undefined
  readonly encrypted: boolean
  /** The real connection that this socket represents. */
  readonly origin: SocketOrigin
  bytesRead = 0
  bytesWritten = 0
  readonly #side: 'client' | 'server'
  /** The other end; itself only within `createPair`. */
  #peer: MemorySocket = this
  /** The callback of the peer's blocked write, called once this end has read the chunk. */
  #pendingWrite: (() => void) | undefined
  #isEndReceived = false

  private constructor(side: 'client' | 'server', origin: SocketOrigin) {
    super({ highWaterMark: MEMORY_SOCKET_BYTES, allowHalfOpen: true })
    this.#side = side
    this.origin = origin
    this.remoteAddress = origin.remoteAddress
    this.remotePort = origin.remotePort
    this.encrypted = origin.encrypted === true
  }

  /** Creates both ends of a connection. Both report `origin` as their client. */
  static createPair(origin: SocketOrigin): Readonly<Record<'client' | 'server', MemorySocket>> {
    const client = new MemorySocket('client', origin)
    const server = new MemorySocket('server', origin)
    client.#peer = server
    server.#peer = client
    return { client, server }
  }

  override _read(): void {
    const pendingWrite = this.#pendingWrite
    this.#pendingWrite = undefined
    pendingWrite?.()
  }

  // Delivers on the next tick, so that an exception of the reader is not thrown at the writer.
  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.bytesWritten += chunk.length
    process.nextTick(() => this.#peer.#receive(chunk, done))
  }

  override _final(done: () => void): void {
    process.nextTick(() => {
      this.#peer.#receiveEnd()
      done()
    })
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this._read()
    done(error)
    process.nextTick(() => this.#peer.#onPeerGone())
  }

  /** Ends the writable side, and destroys the socket once everything is written. */
  destroySoon(): void {
    if (this.writable) this.end()
    if (this.writableFinished) this.destroy()
    else this.once('finish', () => this.destroy())
  }

  #receive(chunk: Buffer, done: () => void): void {
    this.bytesRead += chunk.length
    if (this.destroyed || this.push(chunk)) done()
    else this.#pendingWrite = done
  }

  #receiveEnd(): void {
    if (!this.destroyed && !this.#isEndReceived) this.push(null)
    this.#isEndReceived = true
  }

  #onPeerGone(): void {
    if (this.destroyed) return
    if (this.#side === 'server' || this.readableEnded) {
      this.destroy()
      return
    }
    this.once('end', () => this.destroy())
    this.#receiveEnd()
  }
}
