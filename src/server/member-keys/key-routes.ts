import type { IncomingMessage, ServerResponse } from 'node:http'
import { idToHex, memberId, parseHexId } from '../../base/ids.js'
import { encodeKeyRecord } from '../../core/membership/key-record.js'
import { sendPeerText } from '../../net/http1/response/peer-response.js'
import { sendEmptyResponse } from '../../net/http1/response/send.js'
import { provedKeyOf } from '../../platform/member-key/member-key.js'
import type { KeyGate } from './key-gate.js'
import { KEY_REQUEST_PATH, type KeyRegistration } from './key-registration.js'
import { KEY_RECORD_PATH } from './record-fetcher.js'

const MEMBER_ROUTES = /^\/(?:leases|members\/)/
/** What a process reads before it is a member, and routes that check their callers themselves. */
const OTHER_ROUTES = /^\/members\/(?:silences$|promote\/|overview\/)/

export interface KeyRoutes {
  readonly gate: KeyGate
  readonly registration: KeyRegistration
}

/**
 * Rejects a caller that may not use a route of the peer port other than `/raft`, and serves the
 * routes for keys. Returns false, without touching the request, if another handler must respond.
 */
export function handleKeyRoutes(
  { gate, registration }: KeyRoutes,
  request: IncomingMessage,
  response: ServerResponse,
): boolean {
  const { headers, method, socket } = request
  const path = (request.url ?? '').replace(/[?#].*$/s, '')
  if (!MEMBER_ROUTES.test(path) || OTHER_ROUTES.test(path)) return false
  const parsed = parseHexId(String(headers['x-server-from'] ?? ''))
  const from = parsed === undefined ? undefined : memberId(parsed)
  if (!gate.admits(from, socket)) sendPeerText(response, 412, gate.reject(from, socket))
  else if (provedKeyOf(socket) === undefined) return false
  else if (path === KEY_RECORD_PATH && method === 'GET')
    sendPeerText(response, 200, encodeKeyRecord(gate.record.current))
  else if (path === KEY_REQUEST_PATH && headers['x-raft-to'] === idToHex(gate.local.id)) {
    registration.onRequested()
    sendEmptyResponse(response, 204)
  } else return false
  request.resume()
  return true
}
