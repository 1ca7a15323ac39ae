/** How a request reached the server. */
import type { IncomingMessage } from 'node:http'

/** Whether the request arrived over TLS. */
export const isEncrypted = ({ socket }: IncomingMessage): boolean =>
  'encrypted' in socket && socket.encrypted === true

/**
 * The host that a request addresses. An absolute request target takes precedence over the Host
 * header (RFC 9112 3.2.2).
 */
export function requestedHost({ url = '', headers }: IncomingMessage): string | undefined {
  const authority = /^[a-z][a-z\d+.-]*:\/\/([^/?#]*)/i.exec(url)?.[1]
  return authority === undefined ? headers.host : authority.replace(/^.*@/, '')
}

/** Whether the request is a WebSocket handshake. */
export const isWebSocket = ({ headers }: IncomingMessage): boolean =>
  headers.upgrade?.toLowerCase() === 'websocket' && /\bupgrade\b/i.test(headers.connection ?? '')

/** Whether the method is GET or HEAD. */
export const isRead = ({ method }: IncomingMessage): boolean =>
  method === 'GET' || method === 'HEAD'

/** Whether a path is that of a health check or of `/version`, which reveal no data. */
export const isProbePath = (path: string): boolean =>
  /^\/(?:version|health|proxy\/health|(?:livez|readyz)(?:\/\w+)?)$/.test(path)

/** Whether the request reads such a path. Monitoring sends these with any headers. */
export const isProbe = (request: IncomingMessage): boolean =>
  isRead(request) && isProbePath(request.url?.split('?', 1)[0] ?? '')
