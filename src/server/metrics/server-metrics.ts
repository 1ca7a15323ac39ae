import type { Metrics } from '../../api/ops/metrics.js'
import type { PlainHistogram } from '../../api/ops/plain-histogram.js'
import type { Series } from '../../api/ops/series-family.js'
import { errors } from '../../base/errors.js'
import { UNHEALTHY_REASONS } from '../../base/health-state.js'
import { idToHex, NO_MEMBER } from '../../base/ids.js'
import { GRPC_CODES } from '../../base/net/grpc-codes.js'
import { PROJECT_VERSION, SERVER_VERSION } from '../../base/version.js'
import { shortVersion } from '../../core/membership/cluster-version.js'
import { quotaUsedBytes } from '../../member/admission/quota.js'
import type { Member } from '../../member/member.js'
import type { PeerObserver } from '../../net/peer/context/peer-context.js'
import { openFileCount, openFilesMax } from '../../platform/process/open-files.js'
import type { CallOrigin, GrpcStatus, RpcMethod, RpcObserver } from '../../ports/rpc.js'
import type { SharedCallMetrics } from '../workers/shared-call-metrics.js'
import type { AppendTraffic } from './append-traffic.js'
import { tenantMetricsWriter } from './tenant-metrics.js'
import { writeV2Metrics } from './v2-metrics.js'

interface MethodCounts {
  readonly labels: {
    readonly grpc_type: string
    readonly grpc_service: string
    readonly grpc_method: string
  }
  started: number
  received: number
  sent: number
  readonly handled: number[]
  /** With `--metrics=extensive` only. */
  readonly durations: PlainHistogram | undefined
  /** The series of `handled`, from the first scrape on. They are half of a scrape's lines. */
  handledSeries: readonly Series[] | undefined
}

const TYPES = {
  unary: 'unary',
  'server-stream': 'server_stream',
  'client-stream': 'client_stream',
  'bidi-stream': 'bidi_stream',
} as const

/** Which unary calls are logged as slow. */
interface SlowCalls {
  readonly aboveMs: number
  readonly onSlow: (path: string, tookMs: number, remoteAddress: string) => void
}

/** Counts calls in plain numbers, which are copied to the metrics at each scrape. */
export class RpcCounts implements RpcObserver {
  readonly #methods = new Map<string, MethodCounts>()
  readonly #slowMs: number
  readonly #onSlow: SlowCalls['onSlow']
  #bytesReceived = 0
  #bytesSent = 0
  /** The counters of the client threads. */
  #threadCounts: readonly SharedCallMetrics[] = []

  /** If `extensive` is given, it gets a latency histogram for each method. */
  constructor(methods: readonly RpcMethod[], slow: SlowCalls, extensive?: Metrics) {
    this.#slowMs = slow.aboveMs
    this.#onSlow = slow.onSlow
    for (const { path, kind } of methods) {
      const [, service = '', method = ''] = path.split('/')
      const labels = { grpc_type: TYPES[kind], grpc_service: service, grpc_method: method }
      const durations = extensive?.plainHistogram('grpc_server_handling_seconds', labels)
      const counts = { started: 0, received: 0, sent: 0, handled: [], handledSeries: undefined }
      this.#methods.set(path, { labels, durations, ...counts })
    }
  }

  started(method: RpcMethod): void {
    const counts = this.#methods.get(method.path)
    if (counts !== undefined) counts.started++
  }

  received(method: RpcMethod, bytes: number): void {
    this.#bytesReceived += bytes
    const counts = this.#methods.get(method.path)
    if (counts !== undefined) counts.received++
  }

  sent(method: RpcMethod, bytes: number): void {
    this.#bytesSent += bytes
    const counts = this.#methods.get(method.path)
    if (counts !== undefined) counts.sent++
  }

  handled(method: RpcMethod, status: GrpcStatus, tookMs: number, call: CallOrigin): void {
    if (method.kind === 'unary' && tookMs > this.#slowMs) {
      this.#onSlow(method.path, tookMs, call.remoteAddress)
    }
    const counts = this.#methods.get(method.path)
    if (counts === undefined) return
    counts.handled[status] = (counts.handled[status] ?? 0) + 1
    counts.durations?.observe(tookMs / 1000)
  }

  /** Bucket bounds of the latency histograms, seconds; empty if they are disabled. */
  get durationBounds(): readonly number[] {
    const [first] = this.#methods.values()
    return first?.durations?.bounds ?? []
  }

  /** Includes the calls that client threads count. */
  include(others: readonly SharedCallMetrics[]): void {
    this.#threadCounts = others
  }

  #collectThreadCounts(): void {
    for (const { bytesReceived, bytesSent, methods } of this.#threadCounts.map((one) =>
      one.take(),
    )) {
      this.#bytesReceived += bytesReceived
      this.#bytesSent += bytesSent
      for (const taken of methods) {
        const counts = this.#methods.get(taken.path)
        if (counts === undefined) continue
        counts.started += taken.started
        counts.received += taken.received
        counts.sent += taken.sent
        taken.handled.forEach((count, status) => {
          counts.handled[status] = (counts.handled[status] ?? 0) + count
        })
        counts.durations?.add(taken.durations, taken.durationSeconds)
      }
    }
  }

  /** The request messages of all methods so far. */
  get receivedCount(): number {
    this.#collectThreadCounts()
    return [...this.#methods.values()].reduce((sum, { received }) => sum + received, 0)
  }

  /** Copies the counts. Every call must pass the same `metrics`. */
  writeTo(metrics: Metrics): void {
    this.#collectThreadCounts()
    metrics.set('etcd_network_client_grpc_received_bytes_total', this.#bytesReceived)
    metrics.set('etcd_network_client_grpc_sent_bytes_total', this.#bytesSent)
    for (const counts of this.#methods.values()) {
      const { labels, started, received, sent, handled } = counts
      metrics.set('grpc_server_started_total', started, labels)
      metrics.set('grpc_server_msg_received_total', received, labels)
      metrics.set('grpc_server_msg_sent_total', sent, labels)
      counts.handledSeries ??= GRPC_CODES.map((grpc_code) =>
        metrics.series('grpc_server_handled_total', { ...labels, grpc_code }),
      )
      counts.handledSeries.forEach((series, status) => {
        series.value = handled[status] ?? 0
      })
    }
  }
}

/** Feeds etcd's network metrics from the peer transport. */
export function peerObserver(
  metrics: Metrics,
  local: string,
  traffic: AppendTraffic,
): PeerObserver {
  const to = (id: bigint): { To: string } => ({ To: idToHex(id) })
  const from = (id: bigint): { From: string } => ({ From: idToHex(id) })
  // Counted per message in plain maps, and copied to the metrics at each scrape.
  const sentBytes = new Map<bigint, number>()
  const receivedBytes = new Map<bigint, number>()
  metrics.onScrape(() => {
    for (const [id, bytes] of sentBytes) {
      metrics.set('etcd_network_peer_sent_bytes_total', bytes, to(id))
    }
    for (const [id, bytes] of receivedBytes) {
      metrics.set('etcd_network_peer_received_bytes_total', bytes, from(id))
    }
  })
  return {
    sent: (id, bytes) => void sentBytes.set(id, (sentBytes.get(id) ?? 0) + bytes),
    sendFailed: (id) => metrics.add('etcd_network_peer_sent_failures_total', 1, to(id)),
    received: (id, bytes) => void receivedBytes.set(id, (receivedBytes.get(id) ?? 0) + bytes),
    receiveFailed: (address) =>
      metrics.add('etcd_network_peer_received_failures_total', 1, { From: address }),
    roundTrip: (id, seconds) =>
      metrics.observe('etcd_network_peer_round_trip_time_seconds', seconds, to(id)),
    activeChanged: (id, isActive) => {
      const labels = { Local: local, Remote: idToHex(id) }
      metrics.set('etcd_network_active_peers', isActive ? 1 : 0, labels)
      if (!isActive) metrics.add('etcd_network_disconnected_peers_total', 1, labels)
    },
    snapshotSendStarted: (id) =>
      metrics.set('etcd_network_snapshot_send_inflights_total', 1, to(id)),
    snapshotSendEnded: (id, outcome, seconds) => {
      metrics.set('etcd_network_snapshot_send_inflights_total', 0, to(id))
      if (outcome === 'failure') {
        metrics.add('etcd_network_snapshot_send_failures', 1, to(id))
        return
      }
      metrics.add('etcd_network_snapshot_send_success', 1, to(id))
      metrics.observe('etcd_network_snapshot_send_total_duration_seconds', seconds, to(id))
    },
    snapshotReceiveStarted: (id) =>
      metrics.set('etcd_network_snapshot_receive_inflights_total', 1, from(id)),
    snapshotReceiveEnded: (id, outcome, seconds) => {
      metrics.set('etcd_network_snapshot_receive_inflights_total', 0, from(id))
      if (outcome === 'failure') {
        metrics.add('etcd_network_snapshot_receive_failures', 1, from(id))
        return
      }
      metrics.add('etcd_network_snapshot_receive_success', 1, from(id))
      metrics.observe('etcd_network_snapshot_receive_total_duration_seconds', seconds, from(id))
    },
    appendSent: (id, bytes, seconds, nowMs) => traffic.appendSent(id, bytes, seconds, nowMs),
    appendFailed: (id) => traffic.appendFailed(id),
    appendReceived: (id, bytes) => traffic.appendReceived(id, bytes),
  }
}

/** Sets 1 for every known member, including this one, and 0 for removed members. */
function writeKnownPeers(metrics: Metrics, { id, membership }: Member): void {
  const name = 'etcd_network_known_peers'
  const labels = (peer: bigint) => ({ Local: idToHex(id), Remote: idToHex(peer) })
  for (const peer of membership.removedIds()) metrics.set(name, 0, labels(peer))
  for (const peer of membership.members()) metrics.set(name, 1, labels(peer.id))
}

/** As in etcd, the series of a disarmed alarm stays, with the value 0. */
function alarmMetricsWriter(metrics: Metrics, member: Member): () => void {
  let active: readonly Record<string, string>[] = []
  return () => {
    for (const labels of active) metrics.set('etcd_debugging_server_alarms', 0, labels)
    active = member.alarms
      .list(NO_MEMBER, 'NONE')
      .map(({ memberId, kind }) => ({ server_id: idToHex(memberId), alarm_type: kind }))
    for (const labels of active) metrics.set('etcd_debugging_server_alarms', 1, labels)
  }
}

/** Registers the metrics that are read from the member at each scrape. */
export function feedMetrics(
  metrics: Metrics,
  member: Member,
  rpc: RpcCounts,
  isBusyDefragmenting: () => boolean,
): void {
  metrics.set('etcd_server_version', 1, { server_version: SERVER_VERSION })
  metrics.set('etcd_server_release', 1, { release: PROJECT_VERSION })
  metrics.set('etcd_server_go_version', 1, { server_go_version: `node ${process.version}` })
  metrics.set('etcd_server_id', 1, { server_id: idToHex(member.id) })
  metrics.set(
    'etcd_server_quota_backend_bytes',
    Number.isFinite(member.settings.quotaBytes) ? member.settings.quotaBytes : 0,
  )
  metrics.countRequests('v3', () => rpc.receivedCount)
  const writeTenants = tenantMetricsWriter(metrics)
  const { settings } = member
  metrics.set('etcd_server_heartbeat_interval_seconds', settings.tickMs / 1000)
  metrics.set('etcd_server_election_timeout_seconds', settings.electionTimeoutMs / 1000)
  metrics.set('etcd_server_leader_priority', settings.leaderPriority)
  metrics.onScrape(alarmMetricsWriter(metrics, member))
  let exportedVersion = ''
  metrics.onScrape(() => {
    const { store, hub, backend, counts, state } = member
    const version = member.membership.version
    if (version !== undefined && shortVersion(version) !== exportedVersion) {
      if (exportedVersion !== '')
        metrics.set('etcd_cluster_version', 0, { cluster_version: exportedVersion })
      exportedVersion = shortVersion(version)
      metrics.set('etcd_cluster_version', 1, { cluster_version: exportedVersion })
    }
    metrics.set('etcd_server_has_leader', member.leaderId === 0n ? 0 : 1)
    for (const reason of Object.keys(UNHEALTHY_REASONS))
      metrics.set('etcd_server_unhealthy', member.health.state === reason ? 1 : 0, { reason })
    setSpaceMetrics(metrics, member)
    setPendingHandover(metrics, member)
    metrics.set('etcd_server_is_leader', member.isLeader ? 1 : 0)
    metrics.set('etcd_server_is_learner', member.isLearner ? 1 : 0)
    metrics.set('etcd_server_leader_changes_seen_total', counts.leaderChanges)
    metrics.set('etcd_server_proposals_committed_total', member.committedIndex)
    metrics.set('etcd_server_proposals_applied_total', member.appliedIndex)
    metrics.set('etcd_server_proposals_pending', member.pendingProposalCount)
    const admission = member.admissionMetrics
    metrics.set('etcd_server_proposals_queued', admission.queuedCount)
    metrics.set('etcd_server_proposals_queued_bytes', admission.queuedBytes)
    metrics.set('etcd_server_proposals_queued_seconds_total', admission.queuedMs / 1000)
    metrics.set('etcd_server_proposals_inflight_bytes', admission.inflightBytes)
    metrics.set('etcd_server_proposals_inflight_limit_bytes', admission.inflightLimitBytes)
    metrics.set('etcd_server_proposals_failed_total', counts.proposalsFailed)
    metrics.set('etcd_server_slow_apply_total', counts.slowApplies)
    metrics.set('etcd_server_heartbeat_send_failures_total', counts.lateHeartbeats)
    metrics.set('etcd_server_slow_read_indexes_total', counts.slowReads)
    metrics.set('etcd_server_read_indexes_failed_total', counts.readsFailed)
    metrics.set('etcd_server_dead_members', counts.deadMembers)
    metrics.set('etcd_server_dead_members_removed_total', counts.deadMembersRemoved)
    metrics.set('etcd_mvcc_range_total', store.counts.ranges)
    metrics.set('etcd_debugging_mvcc_range_total', store.counts.ranges)
    metrics.set('etcd_mvcc_put_total', store.counts.puts)
    metrics.set('etcd_mvcc_delete_total', store.counts.deletes)
    metrics.set('etcd_mvcc_txn_total', store.counts.transactions)
    metrics.set('etcd_debugging_mvcc_total_put_size_in_bytes', store.counts.putBytes)
    metrics.set('etcd_mvcc_db_total_size_in_bytes', backend.sizeBytes)
    metrics.set('etcd_mvcc_db_total_size_in_use_in_bytes', backend.inUseBytes)
    metrics.set('etcd_server_quota_backend_used_bytes', quotaUsedBytes(member, member.settings))
    metrics.set('etcd_mvcc_db_open_read_transactions', store.openReadCount)
    const { successes, failures } = member.members.promotions
    metrics.set('etcd_server_learner_promote_successes', successes)
    for (const [code, count] of failures) {
      const Reason = errors[code].message
      metrics.set('etcd_server_learner_promote_failures', count, { Reason })
    }
    metrics.set('etcd_debugging_mvcc_keys_total', store.liveKeyCount)
    metrics.set('etcd_debugging_mvcc_current_revision', store.currentRevision)
    metrics.set('etcd_debugging_mvcc_compact_revision', store.compactedRevision)
    metrics.set('etcd_debugging_mvcc_watcher_total', hub.watcherCount)
    metrics.set('etcd_debugging_mvcc_watch_stream_total', hub.streamCount)
    metrics.set('etcd_debugging_mvcc_slow_watcher_total', hub.slowWatcherCount)
    metrics.set('etcd_debugging_mvcc_pending_events_total', hub.pendingEventCount)
    metrics.set('etcd_debugging_mvcc_events_total', hub.eventsSent)
    metrics.set('etcd_debugging_auth_revision', member.auth.revision)
    metrics.set('etcd_debugging_lease_granted_total', state.lessor.grantedCount)
    metrics.set('etcd_debugging_lease_revoked_total', state.lessor.revokedCount)
    metrics.set('etcd_debugging_lease_renewed_total', state.lessor.renewedCount)
    metrics.set('etcd_debugging_server_lease_expired_total', counts.expiredLeases)
    metrics.set('etcd_server_snapshot_apply_in_progress_total', member.isInstallingSnapshot ? 1 : 0)
    metrics.set('etcd_disk_defrag_inflight', isBusyDefragmenting() ? 1 : 0)
    writeV2Metrics(metrics, member.state.v2.statisticsJson())
    writeKnownPeers(metrics, member)
    writeTenants(member.tenants)
    metrics.set('os_fd_used', openFileCount())
    metrics.set('os_fd_limit', openFilesMax() ?? 0)
    rpc.writeTo(metrics)
  })
}

function setPendingHandover(metrics: Metrics, { pendingHandover }: Member): void {
  const name = 'etcd_server_leader_handover_pending'
  metrics.clear(name)
  if (pendingHandover === undefined) return
  metrics.set(name, 1, { member: idToHex(pendingHandover.member), reason: pendingHandover.reason })
}

function setSpaceMetrics(metrics: Metrics, { space }: Member): void {
  if (space === undefined) return
  metrics.set('etcd_disk_space_low', space.isLow ? 1 : 0)
  metrics.set('etcd_disk_growth_rejected', space.rejectsGrowth ? 1 : 0)
  const { freeBytes, totalBytes } = space.usage
  if (!Number.isFinite(totalBytes)) return
  metrics.set('etcd_disk_free_bytes', freeBytes)
  metrics.set('etcd_disk_size_bytes', totalBytes)
}
