import { MIN_CLUSTER_VERSION, PROGRAM, SERVER_VERSION } from '../../../base/version.js'
import { formatHistoryId, HISTORY_HEADER } from '../context/history-id.js'
import type { PeerContext } from '../context/peer-context.js'
import { KEY_SUPPORT_HEADER } from '../context/peer-gate.js'

/** Identifies the responding member. Others use it to check whether a data directory is in use. */
export const MEMBER_ID_HEADER = 'x-etcd-member-id'

/** The headers that identify a member to a peer. */
export function peerHeaders(context: PeerContext): Record<string, string> {
  return {
    'X-Server-From': context.idText,
    'X-Server-Version': SERVER_VERSION,
    'X-Server-Program': PROGRAM,
    'X-Min-Cluster-Version': MIN_CLUSTER_VERSION,
    'X-Etcd-Cluster-ID': context.clusterIdText,
    'X-PeerURLs': context.ownUrls().join(','),
    ...(context.history && { [HISTORY_HEADER]: formatHistoryId(context.history.id) }),
    ...(context.gate && { [KEY_SUPPORT_HEADER]: 'supported' }),
  }
}

/** Lists the members that the responding member has removed with `--force-new-cluster`. */
export const FORCED_REMOVALS_HEADER = 'x-server-forced-removals'
