import type { Socket } from 'node:net'
import { failureText } from '../../base/failure-text.js'
import { invariant } from '../../base/invariant.js'
import { ClientSession } from '../../net/http2/client/session.js'
import type { ClientStream, ResponseConsumer } from '../../net/http2/client/stream.js'
import { monotonicMs, setInterval, setTimeout } from '../../platform/timers.js'
import { handshakeErrorText } from '../../platform/tls/handshake-error.js'
import type { ConnectionTraits } from './connection-traits.js'
import { DialError, dial } from './dial-endpoint.js'
import type { Endpoint } from './endpoint.js'
import { Liveness } from './liveness.js'
import {
  SESSION_WINDOW_BYTES,
  SHARE_BYTES_MIN,
  SharedWindow,
  STREAM_WINDOW_BYTES,
} from './receive-windows.js'
import type { TlsDialer } from './tls.js'

/** Bounds of the exponential backoff between connection attempts. */
const BACKOFF_MS_MIN = 100
const BACKOFF_MS_MAX = 10_000
const BACKOFF_FACTOR = 1.6
const JITTER = 0.2
/** A connection that closes sooner, without any response, counts as a failed attempt. */
const STABLE_MS = 1000
/** A connection attempt that takes this long may have been delayed by an unhealthy member. */
const HELD_MS_MIN = 200
/** For this long after such an attempt, other connections are preferred. */
const PROBATION_MS = 250
/** The GOAWAY reason for a client that pings too often. */
const TOO_MANY_PINGS = 'too_many_pings'

export interface ConnectionOptions extends ConnectionTraits {
  /** Adds TLS to the connection. Undefined for plaintext. */
  readonly tls: TlsDialer | undefined
  /** Timeout of one connection attempt. */
  readonly attemptTimeoutMs: number
  /** Interval of keepalive pings while calls are active. 0 disables them. */
  readonly keepAliveTimeMs: number
  /** Whether to ping without active calls too. */
  readonly keepAliveWhenIdle: boolean
  /** Timeout of a keepalive ping. */
  readonly keepAliveTimeoutMs: number
}

/**
 * `idle`: not used yet, or lost. `failed`: the last attempt failed, and the next one follows after
 * a backoff.
 */
export type ConnectionState = 'idle' | 'connecting' | 'ready' | 'failed' | 'closed'

/** The HTTP/2 connection to one server. Once opened, it reconnects whenever it is lost. */
export class Connection {
  readonly endpoint: Endpoint
  readonly #options: ConnectionOptions
  readonly #onChange: () => void
  readonly #closing = new AbortController()
  #state: ConnectionState = 'idle'
  /** The session that takes new calls. */
  #session: ClientSession | undefined
  /** All open sessions with their keepalive timers, including those that are draining. */
  readonly #sessions = new Map<ClientSession, NodeJS.Timeout | undefined>()
  #liveness: Liveness | undefined
  #watchWindow: SharedWindow | undefined
  #readyAtMs = 0
  #wasHeld = false
  #pingIntervalMs: number
  #failure: DialError | undefined
  #failedAttempts = 0
  #failedAtMs = 0
  #timer: NodeJS.Timeout | undefined

  constructor(endpoint: Endpoint, options: ConnectionOptions, onChange: () => void) {
    this.endpoint = endpoint
    this.#options = options
    this.#pingIntervalMs = options.keepAliveTimeMs
    this.#onChange = onChange
  }

  get state(): ConnectionState {
    return this.#state
  }

  get isTls(): boolean {
    return this.#options.tls !== undefined
  }

  /** Why the last attempt failed. */
  get failure(): DialError | undefined {
    return this.#failure
  }

  /** Starts to connect, unless that has already started. */
  open(): void {
    if (this.#state !== 'idle') return
    this.#state = 'connecting'
    this.#connect().catch((error: unknown) => this.#fail(error))
  }

  /** Ends the current backoff if it has lasted for `backoffMsMax`. */
  limitBackoff(backoffMsMax: number): void {
    if (this.#state === 'failed' && monotonicMs() - this.#failedAtMs >= backoffMsMax)
      this.#reconnect()
  }

  /** Whether `request` may be called now. */
  get isReady(): boolean {
    return this.#session?.isReady === true
  }

  /** Whether the server may be unhealthy, and about to drain this connection. */
  get isOnProbation(): boolean {
    return this.#wasHeld && monotonicMs() - this.#readyAtMs < PROBATION_MS
  }

  /** The liveness of the latest session, if it is checked. */
  get liveness(): Liveness | undefined {
    return this.#liveness
  }

  /** The window that the watch streams of the latest session share, if they do. */
  get watchWindow(): SharedWindow | undefined {
    return this.#watchWindow
  }

  /** Starts a stream with the header block of its request. */
  request(block: Uint8Array, consumer: ResponseConsumer): ClientStream {
    invariant(this.#session !== undefined, 'a stream starts on a ready connection')
    this.#liveness?.onRequest()
    return this.#session.request(block, consumer)
  }

  /** Whether the connection was removed and its last call has finished. */
  get isDrained(): boolean {
    return this.#state === 'closed' && this.#sessions.size === 0
  }

  /** Accepts no more calls. Calls in flight continue. */
  drain(): void {
    if (this.#state === 'closed') return
    this.#state = 'closed'
    clearTimeout(this.#timer)
    this.#closing.abort()
    this.#session = undefined
    for (const session of this.#sessions.keys()) session.close()
  }

  /** Closes the connection immediately, with its calls. */
  close(): void {
    this.drain()
    for (const session of this.#sessions.keys()) session.destroy()
  }

  async #connect(): Promise<void> {
    const { tls, attemptTimeoutMs } = this.#options
    const startMs = monotonicMs()
    const untilMs = startMs + attemptTimeoutMs
    const { signal } = this.#closing
    const attempt = { timeoutMs: attemptTimeoutMs, failures: this.#failedAttempts }
    const socket = await dial(this.endpoint, { tls, signal, ...attempt })
    const dialedMs = monotonicMs()
    const session = await this.#handshake(socket, untilMs - dialedMs)
    if (this.#state === 'closed') {
      session.destroy()
      return
    }
    if (!session.isReady) throw new DialError('the server hung up')
    this.#session = session
    if (this.#options.sharesWatchWindow === true) this.#watchWindow = new SharedWindow()
    this.#failure = undefined
    this.#state = 'ready'
    this.#readyAtMs = monotonicMs()
    this.#wasHeld = this.#readyAtMs - dialedMs >= HELD_MS_MIN
    this.#keepAlive(session)
    if (this.#options.checksLiveness === true)
      this.#checkLiveness(session, socket, this.#readyAtMs - startMs)
    this.#onChange()
  }

  /** Starts HTTP/2 on a socket. Resolves once the server's preface has arrived. */
  #handshake(socket: Socket, timeoutMs: number): Promise<ClientSession> {
    const { signal } = this.#closing
    return new Promise((resolve, reject) => {
      const session = new ClientSession({
        socket,
        // Each call raises a small initial window together with its request headers.
        streamWindowBytes:
          this.#options.sharesWatchWindow === true ? SHARE_BYTES_MIN : STREAM_WINDOW_BYTES,
        sessionWindowBytes: SESSION_WINDOW_BYTES,
        onReady: () => {
          release()
          resolve(session)
        },
        onDraining: (why) => {
          // gRPC requires that the next connection is pinged half as often.
          if (why === TOO_MANY_PINGS) this.#pingIntervalMs *= 2
          this.#lose(session)
        },
        onClosed: (why) => {
          clearInterval(this.#sessions.get(session))
          this.#sessions.delete(session)
          fail(why)
          this.#lose(session)
        },
      })
      this.#sessions.set(session, undefined)
      const release = (): void => {
        clearTimeout(timer)
        signal.removeEventListener('abort', onAbort)
        socket.off('error', onRefusal)
      }
      const fail = (why: string): void => {
        release()
        reject(new DialError(`error reading server preface: ${why}`))
        session.destroy()
      }
      const timer = setTimeout(() => fail('i/o timeout'), timeoutMs)
      const onAbort = (): void => fail('operation was canceled')
      // With TLS 1.3, a server reports a missing client certificate after the handshake.
      const onRefusal = (error: Error): void => fail(handshakeErrorText(error))
      socket.once('error', onRefusal)
      signal.addEventListener('abort', onAbort)
    })
  }

  /** The session accepts no new calls, but those in flight may finish. Reconnects. */
  #lose(session: ClientSession): void {
    if (this.#session !== session) return
    this.#session = undefined
    // A short session is a failure only if it got no response: nginx closes a connection after
    // 1,000 calls, which a busy client makes in under a second. A server that delays connections
    // sets the pace itself, and expects the client to reconnect at once.
    if (!session.hasResponded && !this.#wasHeld && monotonicMs() - this.#readyAtMs < STABLE_MS) {
      this.#fail(new DialError('the server hung up'))
      return
    }
    this.#failedAttempts = 0
    this.#state = 'idle'
    this.open()
  }

  #fail(error: unknown): void {
    if (this.#state === 'closed') return
    this.#state = 'failed'
    this.#failure = error instanceof DialError ? error : new DialError(failureText(error), error)
    const backoffMs = Math.min(
      BACKOFF_MS_MIN * BACKOFF_FACTOR ** this.#failedAttempts,
      BACKOFF_MS_MAX,
    )
    this.#failedAttempts += 1
    this.#failedAtMs = monotonicMs()
    const jittered = backoffMs * (1 + JITTER * (2 * Math.random() - 1))
    this.#timer = setTimeout(() => this.#reconnect(), jittered)
    this.#onChange()
  }

  #reconnect(): void {
    clearTimeout(this.#timer)
    this.#state = 'idle'
    this.open()
  }

  #checkLiveness(session: ClientSession, socket: Socket, connectMs: number): void {
    const onExpired = (): void => {
      this.#lose(session)
      session.close()
    }
    const liveness = new Liveness({ session, connectMs, onChange: this.#onChange, onExpired })
    socket.on('data', () => liveness.onData())
    socket.on('close', () => liveness.close())
    this.#liveness = liveness
  }

  /** Closes a session whose server does not acknowledge pings. */
  #keepAlive(session: ClientSession): void {
    const { keepAliveTimeoutMs, keepAliveWhenIdle } = this.#options
    if (this.#pingIntervalMs <= 0) return
    const pinging = setInterval(() => {
      // Most servers disconnect a client that pings without an active call.
      if (session.streamCount === 0 && !keepAliveWhenIdle) return
      const dead = setTimeout(() => session.destroy(), keepAliveTimeoutMs)
      session.ping(() => clearTimeout(dead))
    }, this.#pingIntervalMs)
    this.#sessions.set(session, pinging)
  }
}
