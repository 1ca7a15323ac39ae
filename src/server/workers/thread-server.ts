import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { needOf } from '../../api/v3/redirect/quorum-calls.js'
import { failureText } from '../../base/failure-text.js'
import { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import { DrainState } from '../../net/grpc/drain-state.js'
import { GrpcServer } from '../../net/grpc/server.js'
import type { SocketOrigin } from '../../net/http2/memory-socket.js'
import { Http1Bridge } from '../../net/http2/server/http1-bridge.js'
import { AcceptedSockets } from '../../platform/sockets/accepted-sockets.js'
import { HandshakeQueue } from '../../platform/sockets/handshake-queue.js'
import {
  type ConnectionTargets,
  FirstBytes,
  HANDSHAKE_TIMEOUT_MS,
} from '../../platform/sockets/protocol-detection.js'
import { monotonicMs, waitWhile } from '../../platform/timers.js'
import { rejectedCaller } from '../../platform/tls/rejection-log.js'
import { createSecureServer } from '../../platform/tls/secure-server.js'
import { TlsIdentity } from '../../platform/tls/tls.js'
import type { Log } from '../../ports/log.js'
import { ELEMENTS_UNLIMITED } from '../../wire/reader.js'
import { SocketBufferGuard } from '../memory/socket-buffer-guard.js'
import { CallRelay, WAITING_BYTES_MAX } from './call-relay.js'
import { verifiedCertificate, verifiedNames } from './client-certificate-names.js'
import type { FrameHeader } from './frame-header.js'
import { PROTOCOL, TO_MAIN, TO_WORKER } from './frame-kinds.js'
import type { FrameLink } from './frame-link.js'
import { SharedCallMetrics } from './shared-call-metrics.js'
import { type Handoff, SocketHandoffs } from './socket-handoffs.js'
import { connectionIdOf, reportConnection } from './thread-connections.js'
import { type FromThread, SHUTDOWN_STEP, type ThreadSettings } from './thread-messages.js'
import { Tunnels } from './tunnels.js'

/** The fraction of the memory budget that may wait in one thread for the main thread. */
const WAITING_SHARE = 1 / 4

/**
 * The server of a worker thread: TLS, HTTP/2 and gRPC for the connections that it receives. It
 * relays complete requests to the main thread, and tunnels plain HTTP to it.
 */
export class ThreadServer {
  /** This thread's view of the member's memory budget. */
  readonly budget: MemoryBudget
  readonly #settings: ThreadSettings
  readonly #link: FrameLink
  readonly #report: (message: FromThread) => void
  readonly #relay: CallRelay
  readonly #tunnels: Tunnels
  readonly #grpc: GrpcServer
  readonly #handshakes: HandshakeQueue | undefined
  readonly #firstBytes = new FirstBytes({})
  readonly #open = new AcceptedSockets('client')
  readonly #handoffs = new SocketHandoffs((handoff, socket) => this.#serve(handoff, socket))

  constructor(link: FrameLink, settings: ThreadSettings, report: (message: FromThread) => void) {
    this.#settings = settings
    this.#link = link
    this.#report = report
    const budget = settings.budget ? MemoryBudget.join(settings.budget) : new MemoryBudget()
    this.budget = budget
    const waitingBytesMax = Math.min(WAITING_BYTES_MAX, budget.bytesMax * WAITING_SHARE)
    this.#relay = new CallRelay(link, settings.methods, waitingBytesMax, budget)
    this.#tunnels = new Tunnels(link)
    const { counts, drainMemory, slowMs, receiveBytesMax, http2Limits } = settings
    this.#grpc = new GrpcServer({
      methods: this.#relay.methods,
      certificateOf: verifiedCertificate,
      observer: new SharedCallMetrics(counts, ({ kind, path }, tookMs, { remoteAddress }) => {
        if (kind !== 'unary' || tookMs <= slowMs) return
        const address = Buffer.from(remoteAddress)
        link.send(TO_MAIN.SLOW, 0, address, Math.round(tookMs), counts.paths.indexOf(path))
      }),
      limits: { receiveBytesMax },
      // The main thread decodes and keeps the requests.
      memory: { budget, elementsMax: ELEMENTS_UNLIMITED, reservesRequest: () => true },
      http2Limits,
      draining: drainMemory && { state: new DrainState(drainMemory), needOf },
      onError: (error) => this.#log.error('a call failed', { error: failureText(error) }),
      onLimit: (end) => report({ kind: 'limit', end }),
    })
    this.#handshakes =
      settings.tls && this.#createHandshakes(new TlsIdentity({ ...settings.tls, log: this.#log }))
  }

  /** Pauses and resets this thread's connections while the main thread reports a shortage. */
  guardSocketBuffers(configuredBytes: number): void {
    const isShortOfMemory = (): boolean => this.budget.isShortOfMemory
    new SocketBufferGuard({ configuredBytes, log: this.#log, isShortOfMemory }).start()
  }

  onFrame(header: FrameHeader, bytes: Uint8Array, start: number, end: number): void {
    if (this.#relay.onFrame(header, bytes, start, end)) return
    if (header.kind === TO_WORKER.CONNECTION) {
      const { id, tag: protocol } = header
      this.#handoffs.onMetadata({ id, protocol, initialBytes: bytes.subarray(start, end) })
    } else if (header.kind === TO_WORKER.DRAIN_STATE) this.#grpc.onDrainStateChange()
    else if (header.kind === TO_WORKER.SHUTDOWN)
      void this.#runShutdownStep(header.tag, header.number)
    else this.#tunnels.onFrame(header, bytes, start, end)
  }

  /** `socket` is undefined if the descriptor of this connection was lost. */
  onSocket(id: number, socket: Socket | undefined): void {
    this.#handoffs.onSocket(id, socket)
  }

  async #runShutdownStep(step: number, limitMs: number): Promise<void> {
    if (step === SHUTDOWN_STEP.DRAIN_CALLS) this.#grpc.stopAccepting()
    else if (step === SHUTDOWN_STEP.END_CALLS) await this.#grpc.drain(limitMs)
    else {
      const untilMs = monotonicMs() + limitMs
      await waitWhile(() => this.#tunnels.hasUnreadData, limitMs)
      await this.#open.finishWriting(untilMs - monotonicMs())
    }
    this.#report({ kind: 'shutdown-step', hasBoundedCalls: this.#grpc.hasBoundedCalls })
  }

  readonly #log: Log = {
    isDebugEnabled: false,
    debug: () => undefined,
    info: (message, fields) => this.#report({ kind: 'log', level: 'info', message, fields }),
    warn: (message, fields) => this.#report({ kind: 'log', level: 'warn', message, fields }),
    error: (message, fields) => this.#report({ kind: 'log', level: 'error', message, fields }),
  }

  #serve({ id, protocol, initialBytes }: Handoff, socket: Socket | undefined): void {
    if (socket === undefined) {
      this.#link.send(TO_MAIN.LOST, id)
      return
    }
    this.#open.add(socket)
    socket.once('close', () => this.#link.send(TO_MAIN.CLOSED, id))
    if (protocol === PROTOCOL.HTTP2) {
      this.#serveGrpc(socket, initialBytes)
      socket.resume()
    } else this.#handshakes?.add(socket, Buffer.from(initialBytes))
  }

  #serveGrpc(socket: Socket, initialBytes: Uint8Array): void {
    reportConnection(this.#link, socket)
    const isEncrypted = (socket as SocketOrigin).encrypted === true
    const exchanges =
      isEncrypted && this.#settings.hasPages
        ? new Http1Bridge({ origin: socket, serve: (duplex) => this.#tunnel(duplex, socket) })
        : undefined
    this.#grpc.handleConnection(socket, initialBytes, exchanges?.begin)
    // Registered last, so that the connection's calls are reported as cancelled first.
    socket.once('close', () => this.#relay.onConnectionClosed(socket))
  }

  #createHandshakes(identity: TlsIdentity): HandshakeQueue {
    const http1 = (socket: Socket): void => {
      reportConnection(this.#link, socket)
      this.#tunnel(socket, socket)
    }
    const http2 = (socket: Socket, initialBytes: Uint8Array): void =>
      this.#serveGrpc(socket, initialBytes)
    const targets: ConnectionTargets = this.#settings.hasPages ? { http1, http2 } : { http2 }
    const server = createSecureServer({
      identity,
      alpnProtocols: ['h2', 'http/1.1'],
      handshakeTimeoutMs: HANDSHAKE_TIMEOUT_MS,
      admit: undefined,
      onOpen: (socket) => this.#open.add(socket),
      onSecure: (socket) => {
        if (socket.alpnProtocol === 'h2') this.#firstBytes.give(socket, targets, new Uint8Array(0))
        else this.#firstBytes.sniff(socket, targets)
      },
      onRejected: (rejection) =>
        this.#report({ kind: 'rejected', caller: rejectedCaller(rejection) }),
    })
    return new HandshakeQueue(server)
  }

  /** `client` is `socket` itself, or carries one of its HTTP/2 requests. */
  #tunnel(client: Duplex, socket: Socket): void {
    const isExchange = client !== socket
    const { remoteAddress, remotePort } = client as Socket
    const certificateNames = this.#settings.tls?.clientCertAuth ? verifiedNames(client) : []
    const origin = {
      remoteAddress,
      remotePort,
      encrypted: true,
      connection: connectionIdOf(socket),
    }
    this.#tunnels.open(client, { ...origin, certificateNames, isExchange })
  }
}
