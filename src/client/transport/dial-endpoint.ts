import { connect, type Socket } from 'node:net'
import { DIAL_ERROR_MESSAGES } from '../../net/peer/http/dial-errors.js'
import { serverNameOption } from '../../net/peer/http/server-name.js'
import { monotonicMs } from '../../platform/timers.js'
import { handshakeErrorText } from '../../platform/tls/handshake-error.js'
import { enableKeepAlive } from '../../runtime/tcp-keep-alive.js'
import { CANCELLED, onDeadline } from '../deadline.js'
import { dialAddress } from './dial-address.js'
import type { Endpoint } from './endpoint.js'
import { ProxyError, tunnelTo } from './http-tunnel.js'
import { type Environment, proxyTo } from './proxy-settings.js'
import type { TlsDialer } from './tls.js'

type SystemError = NodeJS.ErrnoException & {
  readonly address?: string
  readonly port?: number
  readonly hostname?: string
}

/** Describes a failed TCP connection in Go's wording. */
function dialText({ name, address }: Endpoint, error: Error): string {
  if (error instanceof ProxyError) return error.message
  const { code = '', hostname, address: ip, port, message } = error as SystemError
  if (code === 'ENOTFOUND' || code === 'EAI_AGAIN')
    return `dial tcp: lookup ${hostname}: no such host`
  const why = DIAL_ERROR_MESSAGES[code] ?? message
  if ('path' in address) return `dial unix ${name}: ${why}`
  const where = ip === undefined ? name : ip.includes(':') ? `[${ip}]:${port}` : `${ip}:${port}`
  return `dial tcp ${where}: ${why}`
}

/** A failed connection attempt, with the message of gRPC for Go. */
export class DialError extends Error {
  override readonly name = 'DialError'

  constructor(what: string, cause?: unknown) {
    super(`connection error: desc = "${what}"`, { cause })
  }
}

export interface DialOptions {
  /** Adds TLS to the connection. Undefined for plaintext. */
  readonly tls: TlsDialer | undefined
  readonly timeoutMs: number
  /** Cancels the attempt. */
  readonly signal: AbortSignal
  /** Number of earlier failed attempts. Each attempt starts with a different address. */
  readonly failures?: number
  /** The source of the proxy variables. Default: the process environment. */
  readonly environment?: Environment
}

/** Connects to a server. Rejects with a DialError, at the latest after `timeoutMs`. */
export async function dial(endpoint: Endpoint, options: DialOptions): Promise<Socket> {
  const { tls, timeoutMs, signal, failures = 0, environment = process.env } = options
  const attempt = new AbortController()
  const deadline = { untilMs: monotonicMs() + timeoutMs, signal }
  const release = onDeadline(deadline, (why) => {
    if (why === CANCELLED) attempt.abort(new Error('operation was canceled'))
    else attempt.abort(Object.assign(new Error('i/o timeout'), { code: 'ETIMEDOUT' }))
  })
  try {
    const plain = await dialPlain(endpoint, attempt.signal, { failures, environment })
    return tls === undefined
      ? plain
      : await secured(endpoint, plain, { tls, signal: attempt.signal })
  } finally {
    release()
  }
}

async function dialPlain(
  endpoint: Endpoint,
  signal: AbortSignal,
  { failures, environment }: Readonly<{ failures: number; environment: Environment }>,
): Promise<Socket> {
  const { address } = endpoint
  try {
    if ('path' in address) return await established(connect(address), 'connect', signal)
    const proxy = proxyTo(address, environment)
    const socket = await dialAddress({ ...(proxy ?? address), first: failures }, signal)
    socket.setNoDelay(true)
    enableKeepAlive(socket)
    if (proxy === undefined) return socket
    const onAbort = (): void => void socket.destroy()
    signal.addEventListener('abort', onAbort)
    const tunnel = tunnelTo(address, proxy, socket)
    return await tunnel.finally(() => signal.removeEventListener('abort', onAbort))
  } catch (error) {
    const why = dialText(endpoint, error as Error)
    throw new DialError(`transport: Error while dialing: ${why}`, error)
  }
}

async function secured(
  { address }: Endpoint,
  plain: Socket,
  { tls, signal }: Readonly<{ tls: TlsDialer; signal: AbortSignal }>,
): Promise<Socket> {
  const host = 'host' in address ? address.host : 'localhost'
  const named = serverNameOption(host)
  try {
    const socket = tls({ socket: plain, host, ...named, ALPNProtocols: ['h2'] })
    return await established(socket, 'secureConnect', signal)
  } catch (error) {
    plain.destroy()
    const why = handshakeErrorText(error as Error)
    throw new DialError(`transport: authentication handshake failed: ${why}`, error)
  }
}

/** Waits for the event that marks a socket as established. Rejects on failure or cancellation. */
function established(
  socket: Socket,
  event: 'connect' | 'secureConnect',
  signal: AbortSignal,
): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => {
      socket.destroy()
      finish(signal.reason)
    }
    const onEvent = (): void => {
      // A rejected certificate destroys the socket during this same event.
      if (!socket.destroyed) finish()
    }
    const finish = (error?: Error): void => {
      signal.removeEventListener('abort', onAbort)
      socket.off(event, onEvent)
      if (error === undefined) resolve(socket)
      else reject(error)
    }
    signal.addEventListener('abort', onAbort)
    socket.once(event, onEvent)
    // The listener stays, because a socket may emit several errors.
    socket.on('error', finish)
    socket.once('close', () => finish(new Error('EOF')))
    if (signal.aborted) onAbort()
  })
}
