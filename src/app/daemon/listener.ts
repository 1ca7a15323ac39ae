import type { Socket } from 'node:net'
import type { Server, TLSSocket } from 'node:tls'
import { invariant } from '../../base/invariant.js'
import { finishWriting } from '../../platform/finish-writing.js'
import { NO_TLS } from '../../platform/handshake-error.js'
import { createSecureServer } from '../../platform/secure-server.js'
import type { TlsIdentity } from '../../platform/tls.js'
import type { Log } from '../../ports/log.js'
import { AcceptingSocket } from './accepting-socket.js'
import type { ListenAddress } from './bind.js'
import type { ConnectionLimit } from './connection-limit.js'
import {
  type ConnectionTargets,
  FirstBytes,
  type FirstBytesTimeouts,
  HANDSHAKE_TIMEOUT_MS,
  TLS_HANDSHAKE,
} from './first-bytes.js'
import { isPlainHttp, refusePlainHttp } from './plain-at-tls.js'
import { RejectionLog, rejectedCaller } from './rejection-log.js'

const TLS_AT_PLAIN = 'the client speaks TLS, and this port has none: use http://'

/** What is served over TLS. */
export interface SecureService {
  readonly identity: TlsIdentity
  readonly targets: ConnectionTargets
  /** Looks at an accepted TLS client; a text refuses it. */
  readonly admit?: ((socket: TLSSocket) => Promise<string | undefined>) | undefined
  /** Takes a connection that begins a handshake, with its first bytes, or calls `serveHere`. */
  readonly handOver?:
    | ((socket: Socket, head: Uint8Array, serveHere: () => void) => void)
    | undefined
}

/** What one address serves. With both, the first byte of a connection says which it wants. */
export interface Services {
  readonly plain?: ConnectionTargets | undefined
  readonly secure?: SecureService | undefined
}

export interface ListenerOptions extends FirstBytesTimeouts {
  readonly address: ListenAddress
  readonly log: Log
  /** What the log calls this side: `client` or `peer`. */
  readonly side: 'client' | 'peer'
  /** Default none. */
  readonly limit?: ConnectionLimit | undefined
  /** Whether others may listen on the same port. Default false. */
  readonly reusePort?: boolean | undefined
}

/**
 * One listening socket for both gRPC and HTTP/1. First bytes or ALPN show which a client speaks.
 * States: bound → serving → closed. While it is only bound, connections are accepted and wait, as
 * etcd's do until the member has joined.
 */
export class Listener {
  readonly #options: ListenerOptions
  readonly #socket: AcceptingSocket
  readonly #firstBytes: FirstBytes
  readonly #open = new Set<Socket>()
  /** Connections that came before there was anything to serve. */
  #waiting: Socket[] = []
  #begin: ((socket: Socket) => void) | undefined

  constructor(options: ListenerOptions) {
    this.#options = options
    this.#firstBytes = new FirstBytes(options)
    const { address, log, limit, reusePort } = options
    const onConnection = (socket: Socket): void => {
      this.#track(socket)
      if (this.#begin === undefined) this.#waiting.push(socket)
      else this.#begin(socket)
    }
    this.#socket = new AcceptingSocket({ address, log, limit, reusePort, onConnection })
  }

  /** Binds the address. Rejects with the system's reason, e.g. address in use. */
  listen(): Promise<void> {
    return this.#socket.listen()
  }

  /** Serves those who wait and all who come. Called once. */
  serve({ plain, secure }: Services): void {
    invariant(this.#begin === undefined, 'a listener begins to serve once')
    const rejections = new RejectionLog(this.#options.log, this.#options.side)
    const reject = (socket: Socket, reason: string): void => {
      const { remoteAddress: address = '', remotePort: port = 0 } = socket
      rejections.add({ address, port, reason })
    }
    if (secure === undefined) {
      const onTls = (socket: Socket): void => reject(socket, TLS_AT_PLAIN)
      this.#begin = (socket) => this.#firstBytes.sniff(socket, plain ?? {}, onTls)
    } else {
      const tls = this.#tlsServer(secure, rejections)
      const begin = (socket: Socket, head: Buffer): void => {
        if (plain === undefined && isPlainHttp(head)) {
          reject(socket, NO_TLS)
          refusePlainHttp(socket, head)
          return
        }
        const isTls = plain === undefined || head[0] === TLS_HANDSHAKE
        const serveHere = (): void => {
          socket.unshift(head)
          if (isTls) tls.emit('connection', socket)
          else this.#firstBytes.sniff(socket, plain)
        }
        if (isTls && secure.handOver !== undefined) secure.handOver(socket, head, serveHere)
        else serveHere()
      }
      this.#begin = (socket) => {
        const isAny = (): boolean => true
        this.#firstBytes.readHead(socket, isAny, (head) => begin(socket, head), reject)
      }
    }
    const waiting = this.#waiting
    this.#waiting = []
    for (const socket of waiting) if (!socket.destroyed) this.#begin(socket)
  }

  /** `host:port` actually bound (the port may have been 0), or the socket's path. */
  get boundAddress(): string {
    return this.#socket.boundAddress
  }

  /** Stops to accept; connections that are open stay. */
  stopAccepting(): void {
    this.#socket.close()
  }

  /** See `finishWriting`. */
  finishWriting(graceMs: number): Promise<void> {
    return finishWriting(this.#open, graceMs)
  }

  /** Ends every connection that is still open. */
  destroyConnections(): void {
    for (const socket of this.#open) socket.destroy()
  }

  #tlsServer({ identity, targets, admit }: SecureService, rejections: RejectionLog): Server {
    const { handshakeTimeoutMs } = this.#options
    return createSecureServer({
      identity,
      alpnProtocols: targets.http2 === undefined ? ['http/1.1'] : ['h2', 'http/1.1'],
      handshakeTimeoutMs: handshakeTimeoutMs ?? HANDSHAKE_TIMEOUT_MS,
      admit,
      onOpen: (socket) => this.#track(socket),
      onSecure: (socket) => {
        if (socket.alpnProtocol === 'h2') this.#firstBytes.give(socket, targets, new Uint8Array(0))
        else this.#firstBytes.sniff(socket, targets)
      },
      onRejected: (rejection) => rejections.add(rejectedCaller(rejection)),
    })
  }

  #track(socket: Socket): void {
    this.#open.add(socket)
    socket.once('close', () => this.#open.delete(socket))
    // A peer that vanishes is no news; the owner of the connection sees its close.
    socket.on('error', () => socket.destroy())
  }
}
