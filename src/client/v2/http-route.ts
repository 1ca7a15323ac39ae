/** Routes HTTP/1 requests to a server, directly or through a proxy. */

import { once } from 'node:events'
import type { RequestOptions } from 'node:http'
import type { Socket } from 'node:net'
import { dial, networkErrorText } from '../../net/peer/http/dial.js'
import type { DialUrl } from '../../net/peer/http/dial-url.js'
import { serverNameOption } from '../../net/peer/http/server-name.js'
import { handshakeErrorText } from '../../platform/tls/handshake-error.js'
import { tunnelTo } from '../transport/http-tunnel.js'
import { type Environment, httpProxy, proxyUrlTo, targetOf } from '../transport/proxy-settings.js'
import type { TlsDialer } from '../transport/tls.js'

/** The request target and the connection for a URL. */
export type Route = (url: DialUrl) => RequestOptions

export const DIAL_TIMEOUT_MS = 30_000

const TLS_CODES = /^(?:ERR_TLS_|ERR_SSL_|EPROTO)/

/** Whether the TLS handshake failed. A retry would fail in the same way. */
export const isTlsFailure = (error: NodeJS.ErrnoException): boolean =>
  TLS_CODES.test(error.code ?? '')

/** Describes a failed call in the wording of Go's client. */
export function callErrorText(error: Error): string {
  if (error.message === 'socket hang up') return 'EOF'
  return isTlsFailure(error) ? handshakeErrorText(error) : networkErrorText(error)
}

/** A direct connection. As in etcd, `unix://host:port` names a socket file `host:port`. */
export const directRoute =
  (connectTls: TlsDialer): Route =>
  (url) => ({
    path: url.pathname + url.search,
    createConnection: () =>
      dial({ ...url, pathname: '' }, { dialTimeoutMs: DIAL_TIMEOUT_MS, connectTls }),
  })

/** Adapts an asynchronous connection setup to `createConnection`. */
const connection =
  (make: () => Promise<Socket>): RequestOptions['createConnection'] =>
  (_options, made) => {
    const done = made as (error: Error | null, socket?: Socket) => void
    make().then((socket) => done(null, socket), done)
    return undefined
  }

/** Sends plaintext requests to the proxy with an absolute URL, and tunnels TLS requests. */
export function proxyRoute(proxy: URL, connectTls: TlsDialer): Route {
  const { authorization, ...server } = httpProxy(proxy)
  /** An unreachable proxy has a different error message than an unreachable server. */
  const toProxy = async (): Promise<Socket> => {
    const socket = dial(proxy, { dialTimeoutMs: DIAL_TIMEOUT_MS, connectTls })
    const connected = once(socket, proxy.protocol === 'https:' ? 'secureConnect' : 'connect')
    await connected.catch((error) => {
      throw new Error(`proxyconnect tcp: ${callErrorText(error)}`)
    })
    return socket
  }
  const toServer = async (url: DialUrl): Promise<Socket> => {
    const target = targetOf(url)
    const tunnel = await tunnelTo(target, { authorization, ...server }, await toProxy())
    const named = serverNameOption(target.host)
    const socket = connectTls({ socket: tunnel, host: target.host, ...named })
    socket.once('close', () => tunnel.destroy())
    // The request that opened the tunnel no longer listens to it.
    tunnel.on('error', (error) => socket.destroy(error))
    return socket
  }
  const own = authorization === undefined ? {} : { 'proxy-authorization': authorization }
  return (url) =>
    url.protocol === 'https:'
      ? { path: url.pathname + url.search, createConnection: connection(() => toServer(url)) }
      : { path: url.href, headers: own, createConnection: connection(toProxy) }
}

const VARIABLES = { 'http:': 'HTTP_PROXY', 'https:': 'HTTPS_PROXY' } as const

/** Connects directly, or through the proxy that the environment names, as Go does. */
export function defaultRoute(connectTls: TlsDialer, environment: Environment): Route {
  const direct = directRoute(connectTls)
  return (url) => {
    const by = VARIABLES[url.protocol as keyof typeof VARIABLES]
    const proxy = by === undefined ? undefined : proxyUrlTo(targetOf(url), environment, by)
    return proxy === undefined ? direct(url) : proxyRoute(proxy, connectTls)(url)
  }
}
