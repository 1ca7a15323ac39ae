/** Parses the metrics that `top` shows, and estimates quantiles from histograms. */

const COUNTERS = [
  'etcd_mvcc_put_total',
  'etcd_mvcc_delete_total',
  'etcd_mvcc_range_total',
  'etcd_debugging_mvcc_watcher_total',
  'etcd_server_quota_backend_bytes',
  'grpc_server_handled_total',
] as const
const HISTOGRAMS = ['etcd_disk_wal_fsync_duration_seconds', 'grpc_server_handling_seconds'] as const

type Counter = (typeof COUNTERS)[number]
type HistogramName = (typeof HISTOGRAMS)[number]

/** Cumulative observation counts by bucket upper bound. */
export type Histogram = ReadonlyMap<number, number>

export interface Metrics {
  /** Summed over all labels. Undefined if the member does not export the metric. */
  readonly counters: Readonly<Partial<Record<Counter, number>>>
  readonly histograms: Readonly<Partial<Record<HistogramName, Histogram>>>
}

const LINE = /^(\w+)(?:\{(.*)\})? (\S+)$/gm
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
  return { counters, histograms }
}

/**
 * Estimates the `share` quantile of the observations between two scrapes, as Prometheus does.
 * Returns undefined if there were none.
 */
export function quantileBetween(
  before: Histogram | undefined,
  after: Histogram | undefined,
  share: number,
): number | undefined {
  const buckets = [...(after ?? [])]
    .map(([upTo, count]) => ({ upTo, count: count - (before?.get(upTo) ?? 0) }))
    .sort((left, right) => left.upTo - right.upTo)
  const wanted = share * (buckets.at(-1)?.count ?? 0)
  // Counters reset when a member restarts.
  if (!(wanted > 0)) return undefined
  let [from, below] = [0, 0]
  for (const { upTo, count } of buckets) {
    if (count >= wanted) {
      if (upTo === Number.POSITIVE_INFINITY) return from
      return from + ((upTo - from) * (wanted - below)) / (count - below)
    }
    ;[from, below] = [upTo, count]
  }
  return undefined
}
