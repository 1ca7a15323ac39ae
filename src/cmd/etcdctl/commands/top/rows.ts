/** Converts samples to the table cells of `top`. */
import { humanSize } from '../../../../base/format/human-size.js'
import { startupStateText } from '../../../../base/health-state.js'
import { idToHex } from '../../../../base/ids.js'
import { rateText } from '../../../../diagnosis/client-groups.js'
import { type Histogram, quantileBetween } from '../../../../diagnosis/histogram.js'
import type { MemberMetrics } from '../../../../diagnosis/member-metrics.js'
import type { Member } from '../../../../wire/rpc.js'
import { addressOf } from '../../session/context.js'
import type { Sample } from './sample.js'

/** Shown if the member lacks the metric, or if there is only one sample so far. */
const UNKNOWN = '-'
const PERCENTILE = 0.99

export const TOP_COLUMNS = [
  'member',
  'role',
  'db size',
  'quota',
  'calls/s',
  'writes/s',
  'reads/s',
  'p99 call',
  'p99 fsync',
  'watchers',
  'latency',
  'version',
  'release',
  'endpoint',
] as const

const shown = <Value>(value: Value | undefined, text: (value: Value) => string): string =>
  value === undefined ? UNKNOWN : text(value)

/** Three significant digits: `0.520 ms`, `12.3 ms`, `1.20 s`. */
function spanText(ms: number): string {
  if (ms >= 1000) return `${(ms / 1000).toPrecision(3)} s`
  return `${ms < 0.001 ? '0' : ms.toPrecision(3)} ms`
}

/** Streaming calls are excluded: their duration depends on the client, not on the member. */
export const callLatencies = (metrics: MemberMetrics | undefined): Histogram | undefined =>
  metrics?.histogram('grpc_server_handling_seconds', { grpc_type: 'unary' })

const fsyncLatencies = (metrics: MemberMetrics | undefined): Histogram | undefined =>
  metrics?.histogram('etcd_disk_wal_fsync_duration_seconds')

/** The name of the member at a sample's endpoint, even if that member does not respond. */
export function nameOf({ status, metrics, endpoint }: Sample, members: readonly Member[]): string {
  const id = status?.header?.memberId
  const hex = id ? idToHex(id) : metrics?.samples('etcd_server_id')[0]?.labels.server_id
  const member = members.find(({ ID, clientURLs }) =>
    hex === undefined
      ? clientURLs.map(addressOf).includes(addressOf(endpoint))
      : idToHex(ID) === hex,
  )
  return member?.name || hex || UNKNOWN
}

/** Falls back on the metrics, which need neither a login nor a quorum. */
export function roleOf({ status, metrics, failure, startupState }: Sample): string {
  if (startupState !== undefined) return startupStateText(startupState)
  if (status !== undefined) {
    if (status.leader === 0n) return 'no leader'
    if (status.isLearner) return 'learner'
    return status.leader === status.header?.memberId ? 'leader' : 'follower'
  }
  const hasLeader = metrics?.value('etcd_server_has_leader')
  // A member that is slow or behind a firewall may be running.
  if (hasLeader === undefined) return failure === 'connection refused' ? 'down' : 'unknown'
  if (hasLeader === 0) return 'no leader'
  if (metrics?.value('etcd_server_is_learner') === 1) return 'learner'
  return metrics?.value('etcd_server_is_leader') === 1 ? 'leader' : 'follower'
}

/** One table row. `before` is the previous sample of the same endpoint. */
export function rowOf(
  now: Sample,
  before: Sample | undefined,
  members: readonly Member[],
): readonly string[] {
  const { status, metrics, endpoint } = now
  const seconds = (now.atMs - (before?.atMs ?? now.atMs)) / 1000
  const earlier = before?.metrics
  const rate = (...names: readonly string[]): number | undefined => {
    if (earlier === undefined || seconds <= 0) return undefined
    const increases = names.map((name) => metrics?.increaseSince(earlier, name) ?? Number.NaN)
    const sum = increases.reduce((all, one) => all + one, 0)
    return Number.isNaN(sum) ? undefined : sum / seconds
  }
  const percentile = (of: typeof callLatencies) =>
    earlier && quantileBetween(of(earlier), of(metrics), PERCENTILE)
  const inMs = (s: number) => spanText(s * 1000)
  const size = status?.dbSize ?? metrics?.value('etcd_mvcc_db_total_size_in_bytes')
  const quota = status?.dbSizeQuota || metrics?.value('etcd_server_quota_backend_bytes')
  // etcd lacks this metric: its quota applies to the whole size.
  const used = metrics?.value('etcd_server_quota_backend_used_bytes') ?? size ?? 0
  return [
    nameOf(now, members),
    roleOf(now),
    shown(size, humanSize),
    shown(quota && (100 * used) / quota, (percent) => `${Math.ceil(percent)}%`),
    shown(rate('grpc_server_handled_total'), rateText),
    shown(rate('etcd_mvcc_put_total', 'etcd_mvcc_delete_total'), rateText),
    shown(rate('etcd_mvcc_range_total'), rateText),
    shown(percentile(callLatencies), inMs),
    shown(percentile(fsyncLatencies), inMs),
    shown(metrics?.value('etcd_debugging_mvcc_watcher_total'), String),
    status === undefined ? now.failure : spanText(now.tookMs),
    shown(status, ({ version }) => version),
    metrics?.release ?? UNKNOWN,
    endpoint,
  ]
}
