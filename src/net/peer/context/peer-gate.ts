import type { Socket } from 'node:net'
import type { MemberId } from '../../../base/ids.js'

/** The request header with which a member announces that it can register a key. */
export const KEY_SUPPORT_HEADER = 'x-server-keys'

/** The start of the body of the 412 response to a caller without the key of its member. */
export const KEY_REQUIRED = 'member key required'

/** Decides who may send Raft requests while authentication is enabled. */
export interface PeerGate {
  /** Whether the caller on this connection may act as the member `id`. */
  admits(id: MemberId | undefined, socket: Socket): boolean
  /** Logs that such a caller was rejected, and returns the body of the response. */
  reject(id: MemberId | undefined, socket: Socket): string
  /** Logs the body with which a peer has rejected this member. */
  reportRejection(peer: MemberId, body: string): void
}
