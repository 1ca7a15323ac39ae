import type { IncomingMessage } from 'node:http'
import { gatewayPathOf } from '../../api/gateway/gateway-routes.js'
import type { Gateway } from '../../api/gateway/json-gateway.js'
import { serveWebSocket } from '../../api/gateway/web-sockets.js'
import type { AccessControl } from '../../net/http1/access-control.js'
import { isWebSocket } from '../../net/http1/request/request-facts.js'
import type { OpenResponses } from '../../net/http1/response/open-responses.js'
import { detachConnection } from '../../net/http1/serial-server.js'

interface WebSocketUpgradeOptions {
  readonly gateway: Pick<Gateway, 'bodyBytesMax' | 'handleWebSocket' | 'methodAt'>
  readonly openAnswers: OpenResponses
  readonly access: AccessControl
}

/**
 * Returns a request handler that serves WebSocket upgrades, and returns false for other requests.
 * A server that listened for `upgrade` would not read the body of a request that merely offers one,
 * as every request of Java's HTTP client does.
 */
export function webSocketUpgrader(options: WebSocketUpgradeOptions) {
  const { gateway, openAnswers, access } = options
  return (request: IncomingMessage): boolean => {
    const { socket, url = '' } = request
    const path = isWebSocket(request) ? gatewayPathOf(url) : undefined
    if (path === undefined) return false
    const maySendCookies = access.isTrusted(request)
    const head = detachConnection(socket)
    const upgrade = { request, socket, head, messageBytesMax: gateway.bodyBytesMax }
    serveWebSocket({ ...upgrade, maySendCookies, method: gateway.methodAt(path) }, (exchange) => {
      openAnswers.addWebSocket(socket, exchange)
      gateway.handleWebSocket(path, exchange)
    })
    return true
  }
}
