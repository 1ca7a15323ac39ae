/**
 * The messages with which a member that lacks its backend asks a peer for a copy. The peer posts it
 * like any snapshot, so the data goes only to a peer URL from the member list.
 */
import type { LogIndex, MemberId, Term } from '../../base/ids.js'
import { createMessage } from '../../core/raft/message.js'
import type { Message } from '../../wire/raftpb.js'

interface Route {
  readonly from: MemberId
  readonly to: MemberId
}

/**
 * Asks for a backend that has applied at least `index`. Raft never sends this message type between
 * members, so etcd ignores it.
 */
export const backendRequest = (route: Route, index: LogIndex): Message =>
  createMessage({ ...route, type: 'MsgSnapStatus', index })

export const isBackendRequest = ({ type }: Message): boolean => type === 'MsgSnapStatus'

/** The response, to which the sender adds its snapshot. `term` is the sender's current term. */
export const requestedSnapshot = (route: Route, term: Term): Message =>
  createMessage({ ...route, type: 'MsgSnap', term, reject: true })

/** Raft must not see such a message, because it would take the sender for its leader. */
export const isRequestedSnapshot = ({ type, reject }: Message): boolean =>
  type === 'MsgSnap' && reject
