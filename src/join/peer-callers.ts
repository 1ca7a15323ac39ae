import type { IncomingHttpHeaders } from 'node:http'
import { type ClusterId, clusterId, parseHexId } from '../base/ids.js'

/** A member of a running cluster that expects another member at this peer URL. */
export interface PeerCaller {
  readonly clusterId: ClusterId
  /** Its advertised peer URLs, separated by commas. */
  readonly peerUrls: string
}

/** Further clusters are not recorded: one caller is enough to prevent a bootstrap. */
const CLUSTERS_MAX = 16

/**
 * Records Raft requests that arrive before this member has state. Members keep dialing each of
 * their peers, so such a request reveals a cluster even if `--join` names none of its members.
 */
export class PeerCallers {
  readonly #byCluster = new Map<ClusterId, PeerCaller>()

  /** One caller for each cluster. */
  get all(): readonly PeerCaller[] {
    return [...this.#byCluster.values()]
  }

  record(path: string, headers: IncomingHttpHeaders): void {
    const parsed = parseHexId(String(headers['x-etcd-cluster-id'] ?? ''))
    if (parsed === undefined || !path.startsWith('/raft')) return
    const id = clusterId(parsed)
    if (this.#byCluster.has(id) || this.#byCluster.size >= CLUSTERS_MAX) return
    const peerUrls = String(headers['x-peerurls'] ?? 'an unknown URL')
    this.#byCluster.set(id, { clusterId: id, peerUrls })
  }
}
