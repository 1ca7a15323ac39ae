import { type Histogram, quantileBetween } from './histogram.js'

type Labels = Readonly<Record<string, string>>

interface Sample {
  readonly labels: Labels
  readonly value: number
}

const LINE = /^(\w+)(?:\{(.*)\})? (\S+)$/gm
const LABEL = /(\w+)="((?:[^"\\]|\\.)*)"/g

const labelsOf = (text: string): Labels =>
  Object.fromEntries([...text.matchAll(LABEL)].map(([, name = '', value = '']) => [name, value]))

/** All metrics of one member, parsed from the Prometheus text format. */
export class MemberMetrics {
  readonly #samples = new Map<string, Sample[]>()

  constructor(page: string) {
    for (const [, name = '', labels = '', value] of page.matchAll(LINE)) {
      const samples = this.#samples.get(name) ?? []
      samples.push({ labels: labelsOf(labels), value: Number(value) })
      this.#samples.set(name, samples)
    }
  }

  get isEmpty(): boolean {
    return this.#samples.size === 0
  }

  /** Whether the member runs this project's server, which has features that etcd lacks. */
  get hasExtensions(): boolean {
    const [runtime] = this.samples('etcd_server_go_version')
    return runtime?.labels.server_go_version?.startsWith('node') === true
  }

  /** The release of this project that the member runs. Undefined if it runs etcd. */
  get release(): string | undefined {
    return this.samples('etcd_server_release')[0]?.labels.release
  }

  samples(name: string): readonly Sample[] {
    return this.#samples.get(name) ?? []
  }

  /** Summed over all labels. Undefined if the member does not export the metric. */
  value(name: string): number | undefined {
    const samples = this.#samples.get(name)
    return samples?.reduce((sum, { value }) => sum + value, 0)
  }

  /**
   * How much a counter has grown since an earlier scrape. Undefined if the member does not export
   * it, or has restarted.
   */
  increaseSince(before: MemberMetrics, name: string): number | undefined {
    const increase = (this.value(name) ?? Number.NaN) - (before.value(name) ?? 0)
    return increase >= 0 ? increase : undefined
  }

  /** The buckets of a histogram, summed over the series that have the `wanted` labels. */
  histogram(name: string, wanted: Labels = {}): Histogram {
    const buckets = new Map<number, number>()
    for (const { labels, value } of this.samples(`${name}_bucket`)) {
      if (Object.entries(wanted).some(([label, text]) => labels[label] !== text)) continue
      const upTo = labels.le === '+Inf' ? Number.POSITIVE_INFINITY : Number(labels.le)
      buckets.set(upTo, (buckets.get(upTo) ?? 0) + value)
    }
    return buckets
  }

  /**
   * The `share` quantile of all observations since startup, in the histogram's unit. Undefined with
   * fewer than `fewest` observations, which would not be meaningful.
   */
  quantile(
    name: string,
    share: number,
    { fewest = 100, To }: { readonly fewest?: number; readonly To?: string } = {},
  ): number | undefined {
    const counts = this.histogram(name, To === undefined ? {} : { To })
    if ((counts.get(Number.POSITIVE_INFINITY) ?? 0) < fewest) return undefined
    return quantileBetween(undefined, counts, share)
  }
}
