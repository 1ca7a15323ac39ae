import type { MetricName } from '../../api/ops/metric-families.js'
import type { Metrics } from '../../api/ops/metrics.js'
import type { PlainHistogram } from '../../api/ops/plain-histogram.js'
import type { LongWork, MemberObserver } from '../../member/observe/metrics-observer.js'
import type { WatchObserver } from '../../member/watch/watch-observer.js'
import type { Clock } from '../../ports/clock.js'
import type { SnapshotFileObserver } from '../../store/snapshot/snapshot-files.js'

/** etcd names operations as their Go types: `leaseGrant` is `LeaseGrant`. */
const goName = (operation: string): string =>
  `${operation.charAt(0).toUpperCase()}${operation.slice(1)}`

const LONG_WORK = {
  defragmentation: 'etcd_disk_backend_defrag_duration_seconds',
  hash: 'etcd_mvcc_hash_duration_seconds',
  'hash-kv': 'etcd_mvcc_hash_rev_duration_seconds',
  'store-snapshot': 'etcd_disk_backend_snapshot_duration_seconds',
  'received-snapshot': 'etcd_snap_db_save_total_duration_seconds',
  'received-snapshot-sync': 'etcd_snap_db_fsync_duration_seconds',
} as const satisfies Record<LongWork, MetricName>

/** Records the duration of saving a snapshot file. One call both writes and syncs the file. */
export const snapshotFileObserver = (metrics: Metrics, clock: Clock): SnapshotFileObserver => ({
  clock,
  saved: ({ encodingMs, writingMs }) => {
    const [encoding, writing] = [encodingMs / 1000, writingMs / 1000]
    metrics.observe('etcd_debugging_snap_save_marshalling_duration_seconds', encoding)
    metrics.observe('etcd_snap_fsync_duration_seconds', writing)
    metrics.observe('etcd_debugging_snap_save_total_duration_seconds', encoding + writing)
  },
})

/** Records the latency of requests by operation and outcome. */
function requestTimes(
  metrics: Metrics,
): (operation: string, isSuccess: boolean, tookMs: number) => void {
  const known = { true: new Map<string, PlainHistogram>(), false: new Map() } as const
  return (operation, isSuccess, tookMs) => {
    const histograms: Map<string, PlainHistogram> = known[`${isSuccess}`]
    let histogram = histograms.get(operation)
    if (histogram === undefined) {
      const labels = { type: goName(operation), success: String(isSuccess) }
      histogram = metrics.plainHistogram('etcd_server_request_duration_seconds', labels)
      histograms.set(operation, histogram)
    }
    histogram.observe(tookMs / 1000)
  }
}

/** Records the cost of watches. A batch is averaged: timing each response would cost too much. */
function watchObserver(metrics: Metrics): WatchObserver {
  const loop = 'etcd_debugging_server_watch_send_loop'
  const responseTimes = metrics.plainHistogram(`${loop}_watch_stream_duration_seconds`, {})
  const eventTimes = metrics.plainHistogram(`${loop}_watch_stream_duration_per_event_seconds`, {})
  const controlTimes = metrics.plainHistogram(`${loop}_control_stream_duration_seconds`, {})
  const progressTimes = metrics.plainHistogram(`${loop}_progress_duration_seconds`, {})
  return {
    watchersServed: (responses, events, tookMs) => {
      responseTimes.observe(tookMs / 1000 / responses, responses)
      eventTimes.observe(tookMs / 1000 / events, responses)
    },
    watchAnswered: (tookMs) => controlTimes.observe(tookMs / 1000),
    progressNotified: (tookMs) => progressTimes.observe(tookMs / 1000),
  }
}

/** Feeds etcd's metrics of applies, leases and compactions. */
export function memberObserver(metrics: Metrics): MemberObserver {
  const durations = { true: new Map<string, PlainHistogram>(), false: new Map() } as const
  const applied = (
    version: 'v2' | 'v3',
    operation: string,
    isSuccess: boolean,
    tookMs: number,
  ): void => {
    const known: Map<string, PlainHistogram> = durations[`${isSuccess}`]
    let histogram = known.get(operation)
    if (histogram === undefined) {
      const labels = { version, op: goName(operation), success: String(isSuccess) }
      histogram = metrics.plainHistogram('etcd_server_apply_duration_seconds', labels)
      known.set(operation, histogram)
    }
    histogram.observe(tookMs / 1000)
  }
  const ranges = metrics.plainHistogram('etcd_server_range_duration_seconds', { success: 'true' })
  const requests = requestTimes(metrics)
  return {
    rangeServed: (tookMs) => {
      ranges.observe(tookMs / 1000)
      requests('range', true, tookMs)
    },
    readEnded: requests,
    proposalEnded: requests,
    ...watchObserver(metrics),
    // v2 names are uppercase and v3 names are not, so they can share one map.
    appliedV2: (method, isSuccess, tookMs) => applied('v2', method, isSuccess, tookMs),
    appliedV3: (operation, isSuccess, tookMs) => applied('v3', operation, isSuccess, tookMs),
    worked: (work, tookMs) => metrics.observe(LONG_WORK[work], tookMs / 1000),
    leaseGranted: (ttlSeconds) => metrics.observe('etcd_debugging_lease_ttl_total', ttlSeconds),
    compactionPaused: (tookMs, freedRows) => {
      metrics.add('etcd_debugging_mvcc_db_compaction_keys_total', freedRows)
      // One compaction step frees both the rows and their index entries.
      metrics.observe('etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds', tookMs)
      metrics.observe('etcd_debugging_mvcc_index_compaction_pause_duration_milliseconds', tookMs)
    },
    compactionFinished: (tookMs) => {
      metrics.observe('etcd_debugging_mvcc_db_compaction_total_duration_milliseconds', tookMs)
      metrics.set('etcd_debugging_mvcc_db_compaction_last', Math.floor(Date.now() / 1000))
    },
  }
}
