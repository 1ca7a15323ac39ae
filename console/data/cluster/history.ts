/** A member's metrics of the last hour, as time series that may have gaps. */
import { countText } from '../../../src/base/format/count-text.js'
import { latencyText, rateText, sizeText } from '../format-numbers.js'

export const HOUR_MS = 3_600_000

/** The response of the History method. The arrays have equal length, newest last; -1 = unknown. */
export interface HistoryResponse {
  /** Omitted if the response has samples. */
  readonly outcome?: 'UNREACHABLE' | 'NOT_OFFERED'
  readonly interval_ms?: number
  readonly age_ms?: number
  readonly requests?: readonly number[]
  readonly write_micros?: readonly number[]
  readonly range_micros?: readonly number[]
  readonly fsync_micros?: readonly number[]
  readonly round_trip_micros?: readonly number[]
  readonly store_kibibytes?: readonly number[]
  readonly watchers?: readonly number[]
  readonly leases?: readonly number[]
  readonly memory_kibibytes?: readonly number[]
}
type Field = Exclude<keyof HistoryResponse, 'outcome' | 'interval_ms' | 'age_ms'>

/** Describes one charted metric. */
export interface Series {
  readonly field: Field
  readonly title: string
  /** Converts a sample to the unit that `text` takes; `per-second` turns a count into a rate. */
  readonly scale: number | 'per-second'
  readonly text: (value: number) => string
  /** 1,024 for byte sizes. */
  readonly base: 10 | 1024
}

const MICROS = { scale: 1e-6, text: latencyText, base: 10 } as const
const SIZE = { scale: 1024, text: sizeText, base: 1024 } as const
const COUNT = { scale: 1, text: countText, base: 10 } as const

export const SERIES: readonly Series[] = [
  {
    field: 'requests',
    title: 'Requests per second',
    scale: 'per-second',
    text: rateText,
    base: 10,
  },
  { field: 'write_micros', title: 'Write latency, p99', ...MICROS },
  { field: 'range_micros', title: 'Range latency, p99', ...MICROS },
  { field: 'fsync_micros', title: 'WAL fsync latency, p99', ...MICROS },
  { field: 'round_trip_micros', title: 'Peer round-trip time, slowest peer', ...MICROS },
  { field: 'store_kibibytes', title: 'Database', ...SIZE },
  { field: 'watchers', title: 'Watchers', ...COUNT },
  { field: 'leases', title: 'Leases', ...COUNT },
  { field: 'memory_kibibytes', title: 'Memory', ...SIZE },
]

/** A metric's value at one time; undefined = unknown. */
export interface Point {
  readonly timeMs: number
  readonly value: number | undefined
}

/** A time by the browser's clock, and the response's raw samples for that time. */
interface Moment {
  readonly timeMs: number
  readonly samples: Readonly<Partial<Record<Field, number>>>
}

/**
 * The samples of one member. A member loses its history when it restarts, but the console keeps the
 * samples it has already received, followed by a gap.
 */
export class ChartSamples {
  #moments: readonly Moment[] = []
  #intervalMs = 10_000
  /** `waiting`: no response yet. */
  state: 'waiting' | 'known' | 'down' | 'not-offered' = 'waiting'

  /** The sampling interval. Points further apart have a gap between them. */
  get intervalMs(): number {
    return this.#intervalMs
  }

  update(response: HistoryResponse, nowMs: number): void {
    if (response.outcome === undefined) this.#add(response, nowMs)
    else this.state = response.outcome === 'NOT_OFFERED' ? 'not-offered' : 'down'
  }

  points({ field, scale }: Series): readonly Point[] {
    const unit = scale === 'per-second' ? 1000 / this.#intervalMs : scale
    return this.#moments.map(({ timeMs, samples }) => {
      const sample = samples[field] ?? -1
      return { timeMs, value: sample < 0 ? undefined : sample * unit }
    })
  }

  #add(response: HistoryResponse, nowMs: number): void {
    this.state = 'known'
    this.#intervalMs = response.interval_ms ?? this.#intervalMs
    const { length } = response.watchers ?? []
    const newestMs = nowMs - (response.age_ms ?? 0)
    const fresh = Array.from({ length }, (_, at): Moment => {
      const samples = SERIES.map(({ field }) => [field, response[field]?.[at]] as const)
      return {
        timeMs: newestMs - (length - 1 - at) * this.#intervalMs,
        samples: Object.fromEntries(samples),
      }
    })
    const firstMs = (fresh[0]?.timeMs ?? nowMs) - this.#intervalMs / 2
    const old = this.#moments.filter(
      ({ timeMs }) => timeMs < firstMs && timeMs > nowMs - HOUR_MS - this.#intervalMs,
    )
    this.#moments = [...old, ...fresh]
  }
}
