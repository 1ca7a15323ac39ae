/** Converts samples to the table cells of `top`. */
import { humanSize } from '../../../../base/format/human-size.js'
import { idToHex } from '../../../../base/ids.js'
import { quantileBetween } from '../../../../diagnosis/histogram.js'
import type { Sample } from './sample.js'

/** Shown if the member lacks the metric, or if there is only one sample so far. */
const UNKNOWN = '-'
const PERCENTILE = 0.99

export const TOP_COLUMNS = [
  ...['member', 'role', 'db size', 'quota', 'calls/s', 'writes/s', 'reads/s'],
  ...['p99 call', 'p99 fsync', 'watchers', 'answers in', 'version', 'release', 'endpoint'],
] as const

const shown = <Value>(value: Value | undefined, text: (value: Value) => string): string =>
  value === undefined ? UNKNOWN : text(value)

/** Three significant digits: `0.520 ms`, `12.3 ms`, `1.20 s`. */
export function spanText(ms: number): string {
  if (ms >= 1000) return `${(ms / 1000).toPrecision(3)} s`
  return `${ms < 0.001 ? '0' : ms.toPrecision(3)} ms`
}

const rateText = (rate: number): string =>
  rate >= 100 || rate === 0 ? String(Math.round(rate)) : rate.toPrecision(2)

/** One table row. `before` is the previous sample of the same endpoint. */
export function rowOf(
  now: Sample,
  before: Sample | undefined,
  names: ReadonlyMap<bigint, string>,
): readonly string[] {
  const { status, metrics, endpoint } = now
  const id = status?.header?.memberId ?? 0n
  const seconds = (now.atMs - (before?.atMs ?? now.atMs)) / 1000
  const counters = metrics?.counters ?? {}
  const earlier = before?.metrics
  const rate = (...counted: readonly (keyof typeof counters)[]): number | undefined => {
    if (earlier === undefined || seconds <= 0) return undefined
    const changes = counted.map(
      (name) => (counters[name] ?? Number.NaN) - (earlier.counters[name] ?? 0),
    )
    const sum = changes.reduce((all, one) => all + one, 0)
    // Counters reset when a member restarts.
    return sum >= 0 ? sum / seconds : undefined
  }
  const percentile = (
    name: 'grpc_server_handling_seconds' | 'etcd_disk_wal_fsync_duration_seconds',
  ) => earlier && quantileBetween(earlier.histograms[name], metrics?.histograms[name], PERCENTILE)
  const inMs = (s: number) => spanText(s * 1000)
  const quota = status?.dbSizeQuota || counters.etcd_server_quota_backend_bytes
  // The quota of etcd, and of releases without this metric, applies to the whole size.
  const used = counters.etcd_server_quota_backend_used_bytes ?? status?.dbSize ?? 0
  const role = status?.isLearner ? 'learner' : status?.leader === id ? 'leader' : 'follower'
  return [
    names.get(id) || (id === 0n ? UNKNOWN : idToHex(id)),
    status === undefined ? 'down' : status.leader === 0n ? 'no leader' : role,
    shown(status, ({ dbSize }) => humanSize(dbSize)),
    shown(quota && status && (100 * used) / quota, (percent) => `${Math.ceil(percent)}%`),
    shown(rate('grpc_server_handled_total'), rateText),
    shown(rate('etcd_mvcc_put_total', 'etcd_mvcc_delete_total'), rateText),
    shown(rate('etcd_mvcc_range_total'), rateText),
    shown(percentile('grpc_server_handling_seconds'), inMs),
    shown(percentile('etcd_disk_wal_fsync_duration_seconds'), inMs),
    shown(counters.etcd_debugging_mvcc_watcher_total, String),
    status === undefined ? now.failure : spanText(now.tookMs),
    shown(status, ({ version }) => version),
    metrics?.release ?? UNKNOWN,
    endpoint,
  ]
}
