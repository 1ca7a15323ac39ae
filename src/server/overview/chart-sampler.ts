import type { MetricName } from '../../api/ops/metric-families.js'
import type { Metrics } from '../../api/ops/metrics.js'
import { SAMPLE_INTERVAL_MS, type Sample } from '../../api/v3/overview/chart-samples.js'
import { type Histogram, quantileBetween } from '../../diagnosis/histogram.js'
import type { Member } from '../../member/member.js'
import { residentBytes } from '../../platform/process/memory-use.js'

type Series = ReturnType<Metrics['plainSeries']>

const REQUESTS = 'etcd_server_request_duration_seconds'
const P99 = 0.99
const WRITES: readonly unknown[] = ['Put', 'DeleteRange', 'Txn']

/** What a sample reads in addition to the metrics. */
interface SampledParts {
  readonly member: Pick<Member, 'backend' | 'hub' | 'state'>
  readonly transport: { readonly longestRoundTripMs: number | undefined }
}

/** The growth of each histogram bucket since the last sample, summed over the selected series. */
class BucketGrowth {
  readonly #read: () => Series
  #before: Histogram | undefined

  constructor(read: () => Series) {
    this.#read = read
  }

  /** The p99 latency in microseconds; undefined = nothing was counted. */
  take(): number | undefined {
    const series = this.#read()
    const bounds = series[0]?.histogram.bounds ?? []
    // Plain loops, because even an idle member runs this for every bucket of every series.
    const now = new Map<number, number>()
    let total = 0
    for (let at = 0; at <= bounds.length; at++) {
      for (const { histogram } of series) total += histogram.counts[at] ?? 0
      now.set(bounds[at] ?? Number.POSITIVE_INFINITY, total)
    }
    const count = total - (this.#before?.get(Number.POSITIVE_INFINITY) ?? 0)
    const seconds = count > 0 ? quantileBetween(this.#before, now, P99) : undefined
    this.#before = now
    return seconds === undefined ? undefined : seconds * 1e6
  }
}

/** Derives samples from the existing metrics, so it adds no cost to requests. */
export class ChartSampler {
  readonly #parts: SampledParts
  readonly #metrics: Metrics
  readonly #writes: BucketGrowth
  readonly #ranges: BucketGrowth
  readonly #fsyncs: BucketGrowth
  #lastMs: number
  #requestCount: number

  constructor(metrics: Metrics, parts: SampledParts, nowMs: number) {
    const growth = (name: MetricName, types?: readonly unknown[]): BucketGrowth => {
      const isWanted = ({ labels }: Series[number]) => types?.includes(labels.type) ?? true
      const read = new BucketGrowth(() => metrics.plainSeries(name).filter(isWanted))
      // Discard what was counted before the first interval.
      read.take()
      return read
    }
    this.#parts = parts
    this.#lastMs = nowMs
    this.#metrics = metrics
    this.#requestCount = metrics.requestCount
    this.#writes = growth(REQUESTS, WRITES)
    this.#ranges = growth(REQUESTS, ['Range'])
    this.#fsyncs = growth('etcd_disk_wal_fsync_duration_seconds')
  }

  take(nowMs: number): Sample {
    const { backend, hub, state } = this.#parts.member
    const { longestRoundTripMs } = this.#parts.transport
    const elapsedMs = nowMs - this.#lastMs
    this.#lastMs = nowMs
    const { requestCount } = this.#metrics
    // The counters start again if the member is reopened within its process.
    const count = Math.max(0, requestCount - this.#requestCount)
    this.#requestCount = requestCount
    return {
      // The timer may fire late, so scale the count to one interval.
      requests: elapsedMs > 0 ? (count * SAMPLE_INTERVAL_MS) / elapsedMs : undefined,
      writeMicros: this.#writes.take(),
      rangeMicros: this.#ranges.take(),
      fsyncMicros: this.#fsyncs.take(),
      roundTripMicros: longestRoundTripMs && longestRoundTripMs * 1000,
      storeKibibytes: backend.sizeBytes / 1024,
      watchers: hub.watcherCount,
      leases: state.lessor.size,
      memoryKibibytes: residentBytes() / 1024,
    }
  }
}
