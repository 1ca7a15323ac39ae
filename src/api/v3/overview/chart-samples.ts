import { invariant } from '../../../base/invariant.js'
import type { HistoryResponse } from '../../../wire/overviewpb.js'

/** Time between two samples, ms. */
export const SAMPLE_INTERVAL_MS = 10_000
/** One hour of samples. */
const SAMPLES_MAX = 360
const UNKNOWN = -1
const INT32_MAX = 2 ** 31 - 1

/** The sampled series, with the names and units of HistoryResponse. */
const SERIES = [
  'requests',
  'writeMicros',
  'rangeMicros',
  'fsyncMicros',
  'roundTripMicros',
  'storeKibibytes',
  'watchers',
  'leases',
  'memoryKibibytes',
] as const satisfies readonly (keyof HistoryResponse)[]
type SeriesName = (typeof SERIES)[number]

/** One value per series; `undefined` if it is unknown. */
export type Sample = Readonly<Record<SeriesName, number | undefined>>
export type Samples = Omit<HistoryResponse, 'outcome'>

/** The last hour of a member's metrics, in ring buffers of a fixed 13 KB. */
export class ChartSamples {
  readonly #rings = SERIES.map((name) => [name, new Int32Array(SAMPLES_MAX)] as const)
  /** The position of the next sample, and the number of samples. */
  #at = 0
  #count = 0
  /** The time of the newest sample, monotonic ms. */
  #newestMs = 0

  /** Adds a sample. Samples missed while the process was suspended are recorded as unknown. */
  add(sample: Sample, nowMs: number): void {
    invariant(nowMs >= this.#newestMs, 'time never decreases')
    const steps = Math.max(1, Math.round((nowMs - this.#newestMs) / SAMPLE_INTERVAL_MS))
    if (this.#count > 0) for (let step = 1; step < Math.min(steps, SAMPLES_MAX); step++) this.#put()
    this.#put(sample)
    this.#newestMs = nowMs
  }

  samples(nowMs: number): Samples {
    const length = this.#count
    const first = this.#at - length + SAMPLES_MAX
    const series = this.#rings.map(([name, ring]) => [
      name,
      Array.from({ length }, (_, at) => ring[(first + at) % SAMPLES_MAX]),
    ])
    return {
      ...(Object.fromEntries(series) as Record<SeriesName, number[]>),
      intervalMs: SAMPLE_INTERVAL_MS,
      ageMs: Math.round(nowMs - this.#newestMs),
    }
  }

  #put(sample?: Sample): void {
    for (const [name, ring] of this.#rings) {
      const value = sample?.[name] ?? UNKNOWN
      ring[this.#at] = Math.min(Math.round(value), INT32_MAX)
    }
    this.#at = (this.#at + 1) % SAMPLES_MAX
    this.#count = Math.min(this.#count + 1, SAMPLES_MAX)
  }
}
