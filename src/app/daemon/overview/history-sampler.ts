import { bucketQuantile } from '../../../api/ops/bucket-quantile.js'
import type { MetricName } from '../../../api/ops/metric-families.js'
import type { Metrics } from '../../../api/ops/metrics.js'
import { SAMPLE_INTERVAL_MS, type Sample } from '../../../api/v3/overview/member-history.js'
import type { Member } from '../../../member/member.js'
import { residentBytes } from '../../../platform/memory-use.js'

type Series = ReturnType<Metrics['plainSeries']>

const REQUESTS = 'etcd_server_request_duration_seconds'
const P99 = 0.99
const WRITES: readonly unknown[] = ['Put', 'DeleteRange', 'Txn']

/** What a sample reads beside the metrics. */
export interface SampledParts {
  readonly member: Pick<Member, 'backend' | 'hub' | 'state'>
  readonly transport: { readonly longestRoundTripMs: number | undefined }
}

/** Counts by bucket since the last look, over all series that are wanted. */
class BucketGrowth {
  readonly #read: () => Series
  #before: readonly number[] = []

  constructor(read: () => Series) {
    this.#read = read
  }

  take(): { readonly count: number; readonly p99Micros: number | undefined } {
    const series = this.#read()
    const bounds = series[0]?.histogram.bounds ?? []
    // Loops, not callbacks: an idle member does this too, for each bucket of each series.
    const now = new Array<number>(bounds.length + 1).fill(0)
    for (const { histogram } of series) {
      for (let at = 0; at < now.length; at++) now[at] = (now[at] ?? 0) + (histogram.counts[at] ?? 0)
    }
    const grown = now.map((count, at) => count - (this.#before[at] ?? 0))
    this.#before = now
    const seconds = bucketQuantile(bounds, grown, P99)
    const count = grown.reduce((sum, one) => sum + one, 0)
    return { count, p99Micros: seconds === undefined ? undefined : seconds * 1e6 }
  }
}

/** Makes samples of what the metrics count anyway: a request costs nothing for it. */
export class HistorySampler {
  readonly #parts: SampledParts
  readonly #requests: BucketGrowth
  readonly #writes: BucketGrowth
  readonly #ranges: BucketGrowth
  readonly #fsyncs: BucketGrowth
  #lastMs: number

  constructor(metrics: Metrics, parts: SampledParts, nowMs: number) {
    const growth = (name: MetricName, types?: readonly unknown[]): BucketGrowth => {
      const isWanted = ({ labels }: Series[number]) => types?.includes(labels.type) ?? true
      const read = new BucketGrowth(() => metrics.plainSeries(name).filter(isWanted))
      // What was before the first sample is not of its interval.
      read.take()
      return read
    }
    this.#parts = parts
    this.#lastMs = nowMs
    this.#requests = growth(REQUESTS)
    this.#writes = growth(REQUESTS, WRITES)
    this.#ranges = growth(REQUESTS, ['Range'])
    this.#fsyncs = growth('etcd_disk_wal_fsync_duration_seconds')
  }

  take(nowMs: number): Sample {
    const { backend, hub, state } = this.#parts.member
    const { longestRoundTripMs } = this.#parts.transport
    const elapsedMs = nowMs - this.#lastMs
    this.#lastMs = nowMs
    const { count } = this.#requests.take()
    return {
      // A timer may be late: the count is that of a whole interval.
      requests: elapsedMs > 0 ? (count * SAMPLE_INTERVAL_MS) / elapsedMs : undefined,
      writeMicros: this.#writes.take().p99Micros,
      rangeMicros: this.#ranges.take().p99Micros,
      fsyncMicros: this.#fsyncs.take().p99Micros,
      roundTripMicros: longestRoundTripMs && longestRoundTripMs * 1000,
      storeKibibytes: backend.sizeBytes / 1024,
      watchers: hub.watcherCount,
      leases: state.lessor.size,
      memoryKibibytes: residentBytes() / 1024,
    }
  }
}
