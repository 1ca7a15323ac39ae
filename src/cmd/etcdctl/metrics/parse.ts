/** Parses the metrics that `top` shows. */
import type { Histogram } from '../../../diagnosis/histogram.js'

const COUNTERS = [
  'etcd_mvcc_put_total',
  'etcd_mvcc_delete_total',
  'etcd_mvcc_range_total',
  'etcd_debugging_mvcc_watcher_total',
  'etcd_server_quota_backend_bytes',
  'etcd_server_quota_backend_used_bytes',
  'grpc_server_handled_total',
] as const
const HISTOGRAMS = ['etcd_disk_wal_fsync_duration_seconds', 'grpc_server_handling_seconds'] as const

type Counter = (typeof COUNTERS)[number]
type HistogramName = (typeof HISTOGRAMS)[number]

export interface Metrics {
  /** Summed over all labels. Undefined if the member does not export the metric. */
  readonly counters: Readonly<Partial<Record<Counter, number>>>
  readonly histograms: Readonly<Partial<Record<HistogramName, Histogram>>>
  /** Undefined for etcd, and for releases without the metric. */
  readonly release: string | undefined
}

const LINE = /^(\w+)(?:\{(.*)\})? (\S+)$/gm
const RELEASE = /^etcd_server_release\{release="([^"]+)"/m
/** Streaming calls are excluded: their duration depends on the client, not on the member. */
const STREAM = /grpc_type="(?!unary)/

export function readMetrics(page: string): Metrics {
  const counters: Partial<Record<Counter, number>> = {}
  const histograms: Partial<Record<HistogramName, Map<number, number>>> = {}
  for (const [, name = '', labels = '', text] of page.matchAll(LINE)) {
    const counter = COUNTERS.find((one) => one === name)
    if (counter !== undefined) counters[counter] = (counters[counter] ?? 0) + Number(text)
    const histogram = HISTOGRAMS.find((one) => name === `${one}_bucket`)
    if (histogram === undefined || STREAM.test(labels)) continue
    const bound = /le="([^"]+)"/.exec(labels)?.[1] ?? ''
    const upTo = bound === '+Inf' ? Number.POSITIVE_INFINITY : Number(bound)
    const buckets = histograms[histogram] ?? new Map<number, number>()
    buckets.set(upTo, (buckets.get(upTo) ?? 0) + Number(text))
    histograms[histogram] = buckets
  }
  return { counters, histograms, release: RELEASE.exec(page)?.[1] }
}
