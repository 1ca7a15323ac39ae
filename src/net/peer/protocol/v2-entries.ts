/** Keeps v2 requests from etcd 3.6 and later, which panic on them, and again at every start. */
import { clusterRequestOf } from '../../../core/v2store/apply-request.js'
import type { V2Support } from '../../../ports/peer-network.js'
import { isPlainV2 } from '../../../wire/raft-envelope.js'
import type { Entry, Message } from '../../../wire/raftpb.js'
import { WireError } from '../../../wire/reader.js'
import { V2Request } from '../../../wire/v2-request.js'
import { wrapV2 } from '../../../wire/wrapped-v2.js'

/** The same entry, unless it is a v2 request. Every version accepts those about the cluster. */
function wrapped(entry: Entry): Entry {
  if (entry.type !== 'EntryNormal' || !isPlainV2(entry.data)) return entry
  try {
    const request = V2Request.decode(entry.data)
    if (clusterRequestOf(request) !== undefined) return entry
    return { ...entry, data: wrapV2(entry.data, request.ID) }
  } catch (error) {
    if (error instanceof WireError) return entry
    throw error
  }
}

/**
 * The message as a peer may receive it. Undefined if it has v2 requests and the peer is not
 * identified: etcd 3.6 would panic on the plain form, and etcd 3.5 would skip the wrapped form.
 */
export function withSafeV2Entries(message: Message, support: V2Support): Message | undefined {
  if (support === 'present' || (message.type !== 'MsgApp' && message.type !== 'MsgProp')) {
    return message
  }
  const entries = message.entries.map(wrapped)
  if (entries.every((entry, at) => entry === message.entries[at])) return message
  return support === 'absent' ? { ...message, entries } : undefined
}
