import type { Socket } from 'node:net'
import type { Server, TLSSocket } from 'node:tls'
import { invariant } from '../../base/invariant.js'
import { KEY_PROTOCOL, type MemberKey } from '../../platform/member-key/member-key.js'
import { AcceptedSockets } from '../../platform/sockets/accepted-sockets.js'
import { HandshakeQueue } from '../../platform/sockets/handshake-queue.js'
import {
  type ConnectionTargets,
  FIRST_BYTES_TIMEOUT_MS,
  FirstBytes,
  type FirstBytesTimeouts,
  HANDSHAKE_TIMEOUT_MS,
  hasFirstRecord,
  TLS_HANDSHAKE,
} from '../../platform/sockets/protocol-detection.js'
import { NO_TLS } from '../../platform/tls/handshake-error.js'
import { RejectionLog, rejectedCaller } from '../../platform/tls/rejection-log.js'
import { createSecureServer } from '../../platform/tls/secure-server.js'
import type { TlsIdentity } from '../../platform/tls/tls.js'
import type { Log } from '../../ports/log.js'
import { AcceptingSocket } from './accepting-socket.js'
import type { ListenAddress } from './bind.js'
import type { ConnectionLimit } from './connection-limit.js'
import type { ConnectionMemory } from './connection-memory.js'
import { EarlyConnections, type ProbeService } from './early-connections.js'
import { isPlainHttp, rejectPlainHttp } from './plaintext-on-tls-port.js'

const TLS_ON_PLAINTEXT_PORT = 'the client used TLS on a plaintext port: use http://'
const HTTP1_ONLY = ['http/1.1']

/** What is served over TLS. */
export interface SecureService {
  readonly identity: TlsIdentity
  readonly targets: ConnectionTargets
  /** Checks an accepted TLS client. Returns the reason to reject it, or undefined. */
  readonly admit?: ((socket: TLSSocket) => Promise<string | undefined>) | undefined
  /** Offers a TLS connection and its first bytes to a worker, or calls `serveOnMainThread`. */
  readonly handOver?:
    | ((socket: Socket, head: Uint8Array, serveOnMainThread: () => void) => void)
    | undefined
}

/** What one address serves. If both are set, the first byte of a connection selects one. */
export interface Services {
  readonly plain?: ConnectionTargets | undefined
  readonly secure?: SecureService | undefined
  readonly keyed?: KeyedService | undefined
}

/** What is served to members that prove a key, on plaintext and TLS addresses alike. */
export interface KeyedService {
  /** The local key; without one, such a connection is closed. */
  readonly key: () => MemberKey | undefined
  /** Whether a caller with its key is served on an address that requires certificates. */
  readonly replacesCertificate: (socket: Socket) => boolean
  readonly targets: ConnectionTargets
}

export interface Probes extends Pick<ProbeService, 'respond' | 'isPlainAllowed'> {
  readonly identity: TlsIdentity | undefined
}

export interface ListenerOptions extends FirstBytesTimeouts {
  readonly address: ListenAddress
  readonly log: Log
  readonly side: 'client' | 'peer'
  /** Default none. */
  readonly limit?: ConnectionLimit | undefined
  /** Default none. */
  readonly memory?: ConnectionMemory | undefined
  /** Sets SO_REUSEPORT. Default: false. */
  readonly reusePort?: boolean | undefined
}

/**
 * One listening socket for both gRPC and HTTP/1, told apart by ALPN or the first bytes. States:
 * bound → serving → closed. While it is only bound, connections are accepted and wait: see
 * `EarlyConnections`.
 */
export class Listener {
  readonly #options: ListenerOptions
  readonly #socket: AcceptingSocket
  readonly #firstBytes: FirstBytes
  readonly #open: AcceptedSockets
  readonly #early: EarlyConnections
  readonly #rejections: RejectionLog
  #handle: ((socket: Socket) => void) | undefined

  constructor(options: ListenerOptions) {
    this.#options = options
    this.#open = new AcceptedSockets(options.side)
    this.#firstBytes = new FirstBytes(options)
    const { address, log, limit, reusePort, firstBytesTimeoutMs = FIRST_BYTES_TIMEOUT_MS } = options
    this.#early = new EarlyConnections(this.#firstBytes, firstBytesTimeoutMs)
    this.#rejections = new RejectionLog(log, options.side)
    const onConnection = (socket: Socket): void => {
      this.#open.add(socket)
      options.memory?.admit(socket)
      if (this.#handle === undefined) this.#early.add(socket)
      else this.#handle(socket)
    }
    // A batch would displace the connections beyond the memory budget before they are served.
    const isThrottled = (): boolean => options.memory?.hasExcess === true
    const socketOptions = { address, log, limit, reusePort, isThrottled, onConnection }
    this.#socket = new AcceptingSocket(socketOptions)
  }

  /** Binds the address. Rejects with the system error, such as "address already in use". */
  listen(): Promise<void> {
    return this.#socket.listen()
  }

  /** Until `serve`, passes probes to `respond`: over TLS if there is an identity. */
  serveProbes({ respond, isPlainAllowed, identity }: Probes): void {
    const onSecure = (socket: TLSSocket): void => this.#early.add(socket, true)
    const handshakes = identity && this.#handshakes({ identity }, HTTP1_ONLY, onSecure)
    const decrypt = handshakes?.add.bind(handshakes)
    this.#early.serveProbes({ respond, isPlainAllowed, decrypt })
  }

  /** Starts serving the waiting connections and all new ones. Call it once. */
  serve({ plain, secure, keyed }: Services): void {
    invariant(this.#handle === undefined, 'a listener starts serving once')
    const reject = (socket: Socket, reason: string): void => {
      const { remoteAddress: address = '', remotePort: port = 0 } = socket
      this.#rejections.add({ address, port, reason })
    }
    if (secure === undefined) {
      const onTls = (socket: Socket): void => reject(socket, TLS_ON_PLAINTEXT_PORT)
      this.#handle = (socket) => this.#firstBytes.sniff(socket, plain ?? {}, onTls)
    } else {
      const { targets } = secure
      const protocols = targets.http2 === undefined ? HTTP1_ONLY : ['h2', ...HTTP1_ONLY]
      const handshakes = this.#handshakes(secure, protocols, (socket) => {
        if (socket.alpnProtocol === 'h2') this.#firstBytes.give(socket, targets, new Uint8Array(0))
        else this.#firstBytes.sniff(socket, targets)
      })
      const begin = (socket: Socket, head: Buffer): void => {
        if (plain === undefined && isPlainHttp(head)) {
          reject(socket, NO_TLS)
          rejectPlainHttp(socket, head)
          return
        }
        const isTls = plain === undefined || head[0] === TLS_HANDSHAKE
        const serveOnMainThread = (): void => {
          if (isTls) handshakes.add(socket, head)
          else {
            socket.unshift(head)
            this.#firstBytes.sniff(socket, plain)
          }
        }
        if (isTls && secure.handOver !== undefined) secure.handOver(socket, head, serveOnMainThread)
        else serveOnMainThread()
      }
      this.#handle = (socket) => {
        const isAny = (): boolean => true
        this.#firstBytes.readHead(socket, isAny, (head) => begin(socket, head), reject)
      }
    }
    if (keyed !== undefined) {
      const needsCertificate = secure?.identity.asksForClientCertificate === true
      this.#handle = this.#withKeyedService(keyed, needsCertificate, this.#handle, secure && reject)
    }
    const handle = this.#handle
    this.#early.release((socket, isDecrypted) =>
      isDecrypted ? this.#firstBytes.sniff(socket, secure?.targets ?? {}) : handle(socket),
    )
  }

  /** The bound `host:port` (with the actual port in place of 0), or the socket's path. */
  get boundAddress(): string {
    return this.#socket.boundAddress
  }

  /** Stops accepting at once, and resolves when the port is free. Open connections stay open. */
  stopAccepting(): Promise<void> {
    return this.#socket.close()
  }

  /** See `AcceptedSockets.finishWriting`. */
  finishWriting(graceMs: number): Promise<void> {
    return this.#open.finishWriting(graceMs)
  }

  /** Destroys all open connections. */
  destroyConnections(): void {
    this.#open.destroyAll()
  }

  /** Takes the connections whose ClientHello names `KEY_PROTOCOL`, and passes on all others. */
  #withKeyedService(
    { key, replacesCertificate, targets }: KeyedService,
    needsCertificate: boolean,
    handleOther: (socket: Socket) => void,
    onNothing: ((socket: Socket, reason: string) => void) | undefined,
  ): (socket: Socket) => void {
    const queues = new WeakMap<MemberKey, HandshakeQueue>()
    const serverOf = (own: MemberKey): Server =>
      own.createServer((socket) => {
        this.#open.add(socket)
        if (needsCertificate && !replacesCertificate(socket)) socket.destroy()
        else this.#firstBytes.sniff(socket, targets)
      })
    const begin = (socket: Socket, head: Buffer): void => {
      if (head[0] !== TLS_HANDSHAKE || !head.includes(KEY_PROTOCOL)) {
        socket.unshift(head)
        handleOther(socket)
        return
      }
      const own = key()
      if (own === undefined) socket.destroy()
      else {
        const queue = queues.get(own) ?? new HandshakeQueue(serverOf(own))
        queues.set(own, queue)
        queue.add(socket, head)
      }
    }
    return (socket) =>
      this.#firstBytes.readHead(socket, hasFirstRecord, (head) => begin(socket, head), onNothing)
  }

  #handshakes(
    { identity, admit }: Pick<SecureService, 'identity' | 'admit'>,
    alpnProtocols: readonly string[],
    onSecure: (socket: TLSSocket) => void,
  ): HandshakeQueue {
    const { handshakeTimeoutMs } = this.#options
    const server = createSecureServer({
      identity,
      alpnProtocols,
      handshakeTimeoutMs: handshakeTimeoutMs ?? HANDSHAKE_TIMEOUT_MS,
      admit,
      onOpen: (socket) => this.#open.add(socket),
      onSecure,
      onRejected: (rejection) => this.#rejections.add(rejectedCaller(rejection)),
    })
    return new HandshakeQueue(server)
  }
}
