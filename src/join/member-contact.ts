import { idToHex, type MemberId } from '../base/ids.js'
import type { ServerConfig } from '../config/server-config.js'
import type { ClusterMember } from '../core/membership/cluster-member.js'
import { combineSilences } from '../core/membership/dead-members.js'
import type { JoinPorts } from './join-ports.js'
import { clientTlsFor } from './join-urls.js'

const POLL_INTERVAL_MS = 1000
const QUERY_TIMEOUT_MS = 2000

type ContactPorts = Pick<JoinPorts, 'fetchSilences' | 'fetchMetrics' | 'sleep' | 'monotonicMs'>

/** The time within which members drop a silent connection and dial its address again, ms. */
export const redialMs = ({ raftReadTimeoutMs }: ServerConfig): number => 2 * raftReadTimeoutMs

/**
 * Asks a cluster whether it is in contact with one of its members. A direct request to that member
 * cannot tell, because on a clone of the member's machine, the member's URLs may lead to the clone.
 */
export class MemberContact {
  readonly #config: ServerConfig
  readonly #ports: ContactPorts
  /**
   * All samples of the byte counters so far. The last sample is not enough, because a client URL
   * may lead to a different member each time.
   */
  readonly #samples = new Set<string>()

  constructor(config: ServerConfig, ports: ContactPorts) {
    this.#config = config
    this.#ports = ports
  }

  /**
   * Whether the other members hear from `id`. Resolves to true only after `redialMs`, because the
   * connection to a lost host looks open for a while.
   */
  async isInContact(id: MemberId, members: readonly ClusterMember[]): Promise<boolean> {
    const { monotonicMs, sleep } = this.#ports
    const others = members.filter((member) => member.id !== id)
    const deadlineMs = monotonicMs() + redialMs(this.#config)
    for (;;) {
      const isLast = monotonicMs() >= deadlineMs
      if (!(await this.#isHeard(id, others))) return false
      if (isLast) return true
      await sleep(POLL_INTERVAL_MS)
    }
  }

  async #isHeard(id: MemberId, others: readonly ClusterMember[]): Promise<boolean> {
    const reports = await Promise.all(
      others.map(({ peerUrls }) => this.#ports.fetchSilences(peerUrls, QUERY_TIMEOUT_MS)),
    )
    const silence = combineSilences(
      id,
      reports.filter((report) => typeof report !== 'string'),
    )
    if (silence?.wasHeard === true && silence.silentMs === 0) return true
    // Fall back to the metrics on the client ports: etcd members do not report their contacts, and
    // a firewall may let a clone reach only the client ports.
    const isBlocked = reports.every((report) => report === 'silent')
    const rest = others.filter((_, at) => isBlocked || reports[at] === 'unable')
    return (await Promise.all(rest.map((other) => this.#hasReceived(other, id)))).includes(true)
  }

  /**
   * Whether a member's count of the bytes received from `id`, which includes heartbeats, has a new
   * value.
   */
  async #hasReceived({ clientUrls }: ClusterMember, id: MemberId): Promise<boolean> {
    const series = `etcd_network_peer_received_bytes_total{From="${idToHex(id)}"}`
    for (const url of clientUrls) {
      const tls = clientTlsFor(url, this.#config)
      const metrics = await this.#ports.fetchMetrics(url, tls, QUERY_TIMEOUT_MS)
      const sample = metrics?.split('\n').find((line) => line.startsWith(series))
      if (sample === undefined) continue
      const isNew = !this.#samples.has(url + sample)
      this.#samples.add(url + sample)
      return isNew
    }
    return false
  }
}
