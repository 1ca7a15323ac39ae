/** Filters messages from the network before they reach the Raft core. */
import { idToHex, type MemberId } from '../../../base/ids.js'
import type { Message } from '../../../wire/raftpb.js'
import type { PeerContext } from '../context/peer-context.js'

/** Message types that are sent between members. All other types are local. */
const WIRE_TYPES: ReadonlySet<Message['type']> = new Set([
  'MsgProp',
  'MsgApp',
  'MsgAppResp',
  'MsgVote',
  'MsgVoteResp',
  'MsgSnap',
  'MsgHeartbeat',
  'MsgHeartbeatResp',
  'MsgTransferLeader',
  'MsgTimeoutNow',
  'MsgReadIndex',
  'MsgReadIndexResp',
  'MsgPreVote',
  'MsgPreVoteResp',
  'MsgForgetLeader',
  // A request for the backend, which the member handles instead of Raft.
  'MsgSnapStatus',
] as const)

type Admission = 'admitted' | 'ignored' | 'removed-sender' | 'other-target'

/**
 * Checks one message and logs a rejection. An ignored message gets the same response as an admitted
 * one. `peerId` is the member at the other end of the stream. The stream is closed when that member
 * is removed, so its messages skip the removal check.
 */
export function admit(context: PeerContext, message: Message, peerId?: MemberId): Admission {
  if (message.from !== peerId && context.events.isRemoved(message.from)) {
    context.log.warn('rejected Raft message from removed member', {
      'local-member-id': context.idText,
      'removed-member-id': idToHex(message.from),
    })
    return 'removed-sender'
  }
  if (message.to !== context.id) {
    context.log.warn('rejected Raft message to mismatch member', {
      'local-member-id': context.idText,
      'mismatch-member-id': idToHex(message.to),
    })
    return 'other-target'
  }
  return WIRE_TYPES.has(message.type) ? 'admitted' : 'ignored'
}
