import { Duplex } from 'node:stream'
import type { SocketOrigin } from '../../net/http2/memory-socket.js'
import { TUNNEL } from './frame-kinds.js'
import type { FrameLink } from './frame-link.js'

/** Flow-control window: bytes that may be in transit to the other end, or unread there. */
const TUNNEL_WINDOW_BYTES = 65_536

/** Describes the client of a tunnel to the main thread. */
export interface TunnelInfo extends SocketOrigin {
  /** The common names of the verified certificate chain, the client's first. */
  readonly certificateNames: readonly string[]
  /** The tunnel carries one HTTP/2 request, converted for Node's HTTP server. */
  readonly isExchange: boolean
  /** The id under which the client's connection was reported. */
  readonly connection?: number | undefined
}

interface TunnelEndOptions {
  readonly link: FrameLink
  readonly id: number
  readonly info: TunnelInfo
  /**
   * Whether this is the client's end. If it is destroyed, the other end is destroyed immediately.
   */
  readonly isClient: boolean
  /** Both ends are destroyed. */
  readonly onGone: () => void
}

/**
 * One end of a byte stream between a worker thread, which owns the connection, and the main thread,
 * which serves the HTTP endpoints. It is used like a socket.
 */
export class TunnelEnd extends Duplex {
  readonly remoteAddress: string | undefined
  readonly remotePort: number | undefined
  readonly encrypted: boolean
  readonly certificateNames: readonly string[]
  bytesRead = 0
  bytesWritten = 0
  readonly #options: TunnelEndOptions
  #windowBytes = TUNNEL_WINDOW_BYTES
  /** The callback of a write that is blocked by the window. */
  #blockedWrite: (() => void) | undefined
  /** Bytes that were received and not credited yet. */
  #uncredited = 0
  #isPeerGone = false

  constructor(options: TunnelEndOptions) {
    super({ highWaterMark: TUNNEL_WINDOW_BYTES, allowHalfOpen: true })
    this.#options = options
    const { remoteAddress, remotePort, encrypted, certificateNames } = options.info
    this.remoteAddress = remoteAddress
    this.remotePort = remotePort
    this.encrypted = encrypted === true
    this.certificateNames = certificateNames
  }

  // Events from the other end.

  onData(bytes: Uint8Array): void {
    this.bytesRead += bytes.length
    this.#uncredited += bytes.length
    if (this.destroyed) return
    if (this.push(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length))) this._read()
  }

  onPeerEnd(): void {
    if (!this.destroyed) this.push(null)
  }

  onCredit(bytes: number): void {
    this.#windowBytes += bytes
    const blockedWrite = this.#blockedWrite
    if (blockedWrite === undefined || this.#windowBytes <= 0) return
    this.#blockedWrite = undefined
    blockedWrite()
  }

  /** The other end is destroyed. The client's end can still read what it has received. */
  onPeerGone(): void {
    if (this.#isPeerGone) return
    this.#isPeerGone = true
    if (this.destroyed) {
      this.#options.onGone()
      return
    }
    if (!this.#options.isClient || this.readableEnded) {
      this.destroy()
      return
    }
    this.once('end', () => this.destroy())
    if (!this.readableEnded) this.push(null)
  }

  // The Duplex implementation.

  override _read(): void {
    const { link, id } = this.#options
    if (this.#uncredited === 0) return
    link.send(TUNNEL.CREDIT, id, undefined, this.#uncredited)
    this.#uncredited = 0
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    if (this.#isPeerGone) {
      done()
      return
    }
    const { link, id } = this.#options
    link.send(TUNNEL.DATA, id, chunk)
    this.bytesWritten += chunk.length
    this.#windowBytes -= chunk.length
    if (this.#windowBytes > 0) done()
    else this.#blockedWrite = done
  }

  override _final(done: () => void): void {
    const { link, id } = this.#options
    if (!this.#isPeerGone) link.send(TUNNEL.END, id)
    done()
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    const { link, id, onGone } = this.#options
    link.send(TUNNEL.CLOSE, id)
    this.#blockedWrite?.()
    this.#blockedWrite = undefined
    done(error)
    if (this.#isPeerGone) onGone()
  }

  /** Ends the writable side, and destroys the stream once everything is written. */
  destroySoon(): void {
    if (this.writable) this.end()
    if (this.writableFinished) this.destroy()
    else this.once('finish', () => this.destroy())
  }
}
