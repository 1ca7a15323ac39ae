/** What differs between the client families of a watch stream, for members and the gRPC proxy. */
import { isGoClient } from '../../base/net/go-client.js'
import type { StreamCall } from '../../ports/rpc.js'
import { EMBEDDED_ADDRESS, MemoryCall } from './memory-call.js'

/** What the client of one watch stream needs. A client of no known family has none of these. */
export interface WatchClientTraits {
  /**
   * An embedded client has no other member, and could lose events to a compaction, so a full disk
   * must not end its stream.
   */
  readonly staysOnFullDisk: boolean
  /**
   * Some clients of the JSON gateway ignore `canceled`, and would wait for events forever. Their
   * half-closed stream ends with its last watch, as does every other stream within this process.
   */
  readonly endsWithLastWatch: boolean
  /**
   * A client needs a new token once authentication is enabled or its password has changed, and can
   * send it only on a new stream. Go's client opens that after UNAVAILABLE, and resumes its
   * watches.
   */
  readonly logsInAfterUnavailable: boolean
  /** python-etcd3 reports a cancelled watch to its caller only if it has a compact revision. */
  readonly needsCompactRevision: boolean
}

/** Recognizes the client's family by the transport and the metadata of its call. */
export function watchClientTraits(
  call: Pick<StreamCall<never>, 'metadata' | 'remoteAddress'>,
): WatchClientTraits {
  return {
    staysOnFullDisk: call.remoteAddress === EMBEDDED_ADDRESS,
    endsWithLastWatch: call instanceof MemoryCall,
    logsInAfterUnavailable: isGoClient(call),
    needsCompactRevision: call.metadata('user-agent')?.includes('grpc-python') === true,
  }
}
