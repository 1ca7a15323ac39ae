import type { MetricSample } from './metrics-text.js'

/** A histogram backed by a plain array. An observation costs nanoseconds, so it suits hot paths. */
export class PlainHistogram {
  readonly #bounds: readonly number[]
  readonly #counts: number[]
  #sum = 0
  #version = 0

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

  /** Changes whenever the histogram does. */
  get version(): number {
    return this.#version
  }

  /** Merges the bucket counts and the sum of another histogram with the same bounds. */
  add(counts: readonly number[], sum: number): void {
    counts.forEach((count, at) => {
      this.#counts[at] = (this.#counts[at] ?? 0) + count
    })
    this.#sum += sum
    this.#version++
  }

  /** Records `value`, `times` times. */
  observe(value: number, times = 1): void {
    this.#sum += value * times
    this.#version++
    const bounds = this.#bounds
    let at = 0
    while (at < bounds.length && value > (bounds[at] ?? 0)) at++
    this.#counts[at] = (this.#counts[at] ?? 0) + times
  }

  /** Drops all observations. */
  reset(): void {
    this.#counts.fill(0)
    this.#sum = 0
    this.#version++
  }

  /** The cumulative count of each bucket, then the sum and the count. */
  values(): readonly number[] {
    let count = 0
    const buckets = this.#counts.map((own) => {
      count += own
      return count
    })
    return [...buckets, this.#sum, count]
  }

  /** The samples of this series in the metric family `name`, in the order of `values`. */
  samples(name: string, labels: MetricSample['labels']): readonly MetricSample[] {
    const values = this.values()
    return [
      ...[...this.#bounds, '+Inf'].map((le) => ({
        metricName: `${name}_bucket`,
        labels: { ...labels, le },
      })),
      { metricName: `${name}_sum`, labels },
      { metricName: `${name}_count`, labels },
    ].map((sample, at) => ({ ...sample, value: values[at] ?? 0 }))
  }
}
