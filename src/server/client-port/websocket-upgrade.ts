import type { IncomingMessage } from 'node:http'
import type { Duplex } from 'node:stream'
import { isGatewayPath, serveWebSocket } from '../../api/gateway/web-sockets.js'
import type { AccessControl } from '../../net/http1/access-control.js'
import { isWebSocket } from '../../net/http1/request/request-facts.js'
import type { OpenResponses } from '../../net/http1/response/open-responses.js'
import { detachConnection } from '../../net/http1/serial-server.js'

interface WebSocketUpgradeOptions {
  /** Serves the calls that WebSockets carry. */
  readonly serve: (socket: Duplex) => void
  readonly openAnswers: OpenResponses
  readonly messageBytesMax: number
  readonly access: AccessControl
}

/**
 * Returns a request handler that serves WebSocket upgrades, and returns false for other requests.
 * A server that listened for `upgrade` would not read the body of a request that merely offers one,
 * as every request of Java's HTTP client does.
 */
export function webSocketUpgrader(options: WebSocketUpgradeOptions) {
  const { serve, openAnswers, messageBytesMax, access } = options
  return (request: IncomingMessage): boolean => {
    const { socket, url = '' } = request
    if (!isWebSocket(request) || !isGatewayPath(url)) return false
    openAnswers.addWebSocket(socket)
    const maySendCookies = access.isTrusted(request)
    const head = detachConnection(socket)
    serveWebSocket({ request, socket, head, messageBytesMax, maySendCookies, serve })
    return true
  }
}
