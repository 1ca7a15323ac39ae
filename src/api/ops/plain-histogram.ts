import type { MetricSample } from './metrics-text.js'

/** A histogram backed by a plain array. An observation costs nanoseconds, so it suits hot paths. */
export class PlainHistogram {
  readonly #bounds: readonly number[]
  readonly #counts: number[]
  #sum = 0

  /** Upper bounds of the buckets, ascending, inclusive. */
  constructor(bounds: readonly number[]) {
    this.#bounds = bounds
    this.#counts = Array.from({ length: bounds.length + 1 }, () => 0)
  }

  get bounds(): readonly number[] {
    return this.#bounds
  }

  /** Count per bucket, not cumulative. The last bucket is above all bounds. */
  get counts(): readonly number[] {
    return this.#counts
  }

  /** Merges the bucket counts and the sum of another histogram with the same bounds. */
  add(counts: readonly number[], sum: number): void {
    counts.forEach((count, at) => {
      this.#counts[at] = (this.#counts[at] ?? 0) + count
    })
    this.#sum += sum
  }

  /** Records `value`, `times` times. */
  observe(value: number, times = 1): void {
    this.#sum += value * times
    const bounds = this.#bounds
    let at = 0
    while (at < bounds.length && value > (bounds[at] ?? 0)) at++
    this.#counts[at] = (this.#counts[at] ?? 0) + times
  }

  /** The samples of this series in the metric family `name`. */
  samples(name: string, labels: MetricSample['labels']): readonly MetricSample[] {
    let count = 0
    const buckets = this.#counts.map((own, at) => {
      count += own
      const le = this.#bounds[at] ?? '+Inf'
      return { metricName: `${name}_bucket`, labels: { ...labels, le }, value: count }
    })
    return [
      ...buckets,
      { metricName: `${name}_sum`, labels, value: this.#sum },
      { metricName: `${name}_count`, labels, value: count },
    ]
  }
}
