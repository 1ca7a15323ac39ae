/** Dials peers over TCP, TLS or a Unix socket, with a dial timeout. */

import { Agent, type AgentOptions, type ClientRequestArgs } from 'node:http'
import { connect, type LookupFunction, Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { type ConnectionOptions, connect as connectTls, type TLSSocket } from 'node:tls'
import { invariant } from '../../../base/invariant.js'
import { enableKeepAlive } from '../../../runtime/tcp-keep-alive.js'
import { DIAL_ERROR_MESSAGES } from './dial-errors.js'
import type { DialUrl } from './dial-url.js'
import { lookupAllFamilies } from './host-lookup.js'
import { NODE_TIMERS, type PeerTimers } from './peer-timers.js'
import { serverNameOption } from './server-name.js'

/** The keys that a peer must prove in a TLS handshake, whatever the scheme of its URL. */
export interface Pin {
  /** Equal for pins that accept the same keys. */
  readonly name: string
  connect(target: ConnectionOptions): TLSSocket
}

export interface DialOptions {
  readonly dialTimeoutMs: number
  /** Source IP address of outgoing connections. Default: chosen by the OS. */
  readonly localAddress?: string | undefined
  /** Resolves host names. Default: Node's own `dns.lookup`. */
  readonly lookup?: LookupFunction | undefined
  readonly tlsClientOptions?: () => ConnectionOptions | undefined
  /** Makes the TLS connection. Default: Node's own `tls.connect`. */
  readonly connectTls?: ((options: ConnectionOptions) => TLSSocket) | undefined
  /** Makes a plaintext connection. Default: Node's own `net.connect`. */
  readonly connectPlain?: (target: DialTarget) => Socket
  /** The pin for a URL, if its member must prove a key. */
  readonly pinOf?: ((url: DialUrl) => Pin | undefined) | undefined
  /** Default: NODE_TIMERS. */
  readonly timers?: PeerTimers
}

export const isTlsUrl = (url: DialUrl): boolean =>
  url.protocol === 'https:' || url.protocol === 'unixs:'
const isUnix = (url: DialUrl): boolean => url.protocol === 'unix:' || url.protocol === 'unixs:'

/** A Unix socket or a TCP address. */
type DialTarget =
  | { path: string }
  | { host: string; port: number; localAddress?: string; lookup: LookupFunction }

/** The address to connect to. `unix://host:port` names a socket file `host:port`, as in etcd. */
function targetOf(url: DialUrl, { localAddress, lookup }: DialOptions): DialTarget {
  if (isUnix(url)) return { path: url.host + url.pathname.replace(/\/$/, '') }
  const port = url.port === '' ? (isTlsUrl(url) ? 443 : 80) : Number(url.port)
  const target = {
    host: url.hostname.replace(/^\[|\]$/g, ''),
    port,
    lookup: lookupAllFamilies(lookup),
  }
  return localAddress === undefined ? target : { ...target, localAddress }
}

/**
 * Opens a connection. The socket may be written to immediately; it is destroyed with an error if it
 * does not connect in time. Throws if the URL or the TLS options are unusable.
 */
export function dial(url: DialUrl, options: DialOptions): Socket {
  if (url.problem !== undefined) throw new Error(url.problem)
  const target = targetOf(url, options)
  const { connectPlain = connect, timers = NODE_TIMERS } = options
  const pin = options.pinOf?.(url)
  const isTls = pin !== undefined || isTlsUrl(url)
  const socket = isTls ? dialTls(url, target, options, pin) : connectPlain(target)
  // A request listens for errors only until it has its response, but a reset may come later.
  socket.on('error', () => undefined)
  socket.setNoDelay(true)
  if (socket instanceof Socket) enableKeepAlive(socket)
  const settle = timers.later(options.dialTimeoutMs, () =>
    socket.destroy(new Error(`dial tcp ${url.host}: i/o timeout`)),
  )
  socket.once(isTls ? 'secureConnect' : 'connect', settle)
  socket.once('close', settle)
  return socket
}

function dialTls(url: DialUrl, target: DialTarget, options: DialOptions, pin?: Pin): Socket {
  const name = url.hostname.replace(/^\[|\]$/g, '')
  const named = { ...target, ...(isUnix(url) ? {} : serverNameOption(name)) }
  if (pin !== undefined) return pin.connect(named)
  return (options.connectTls ?? connectTls)({
    ...named,
    ALPNProtocols: ['http/1.1'],
    // Spread last, because these options may override the server name.
    ...options.tlsClientOptions?.(),
  })
}

/** Formats a network error as Go does, so that the same searches work in our logs and etcd's. */
export function networkErrorText(error: Error): string {
  const { code, address, port, syscall, hostname } = error as NodeJS.ErrnoException & {
    address?: string
    port?: number
    hostname?: string
  }
  const where = address === undefined ? '' : ` ${address}${port === undefined ? '' : `:${port}`}`
  const isDial = syscall === 'connect' || code === 'ECONNREFUSED'
  const dialText = isDial ? DIAL_ERROR_MESSAGES[code ?? ''] : undefined
  if (dialText !== undefined) return `dial tcp${where}: ${dialText}`
  switch (code) {
    case 'ECONNRESET':
      return 'read: connection reset by peer'
    case 'EPIPE':
      return 'write: broken pipe'
    case 'ENOTFOUND':
      return `dial tcp: lookup ${hostname ?? ''}: no such host`
    case 'ETIMEDOUT':
      return 'i/o timeout'
    default:
      return error.message === '' ? (code ?? 'unknown error') : error.message
  }
}

interface PeerRequestArgs extends ClientRequestArgs {
  /** The URL that the agent dials for this request. */
  readonly peerUrl?: DialUrl
  /** The name of its pin, if any. */
  readonly pinName?: string | undefined
}

/** Keep-alive connection pool for pipelined messages, probes and lease requests. */
export class PeerAgent extends Agent {
  readonly #options: DialOptions
  /** 0 = none. */
  readonly #idleTimeoutMs: number

  constructor(options: DialOptions, idle: Pick<AgentOptions, 'maxFreeSockets' | 'timeout'> = {}) {
    super({ keepAlive: true, maxFreeSockets: 8, ...idle })
    this.#options = options
    this.#idleTimeoutMs = idle.timeout ?? 0
  }

  /** The options with which a request to this URL gets a connection of this agent. */
  optionsFor(url: DialUrl): PeerRequestArgs {
    return { agent: this, peerUrl: url, pinName: this.#options.pinOf?.(url)?.name }
  }

  /**
   * Reports errors through the callback, because Node's agent does not catch exceptions thrown
   * here.
   */
  override createConnection(
    args: PeerRequestArgs,
    callback?: (error: Error | null, stream: Duplex) => void,
  ): Duplex | undefined {
    const fail = callback as ((error: unknown) => void) | undefined
    invariant(args.peerUrl !== undefined, 'requests of this agent name their peer')
    try {
      return dial(args.peerUrl, this.#options)
    } catch (error) {
      fail?.(error)
      return undefined
    }
  }

  /**
   * Like Node's method, but leaves TCP keep-alive as `dial` has set it. Restoring it would take
   * eight system calls per request.
   */
  override keepSocketAlive(connection: Duplex): boolean {
    const socket = connection as Socket
    socket.unref()
    if (socket.timeout !== this.#idleTimeoutMs) socket.setTimeout(this.#idleTimeoutMs)
    return true
  }

  /** A connection is reused only while its peer must prove the same keys. */
  override getName(args?: PeerRequestArgs): string {
    return `${args?.peerUrl?.href ?? ''} ${args?.pinName ?? ''}`
  }
}
