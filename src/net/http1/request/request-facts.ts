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
