import { type LargeBytes, wholeBytes } from '../../src/base/bytes/large-bytes.js'
import type { Message } from '../../src/wire/raftpb.js'

/** The MsgSnap that arrives when `PeerNetwork.sendSnapshot` is given this data. */
export function withData(message: Message, data: LargeBytes | undefined): Message {
  if (data === undefined || message.snapshot === undefined) return message
  return { ...message, snapshot: { ...message.snapshot, data: wholeBytes(data) } }
}
