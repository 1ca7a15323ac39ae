/** The last hour of a member as charts need it: figures by time, with holes where there are none. */
import { countText, latencyText, rateText, sizeText } from './figures.js'

export const HOUR_MS = 3_600_000

/** What the method History answers. Lists are of the same length, the newest last; -1 = unknown. */
export interface HistoryAnswer {
  /** Left out where there are samples. */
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
type Field = Exclude<keyof HistoryAnswer, 'outcome' | 'interval_ms' | 'age_ms'>

/** One figure over time. */
export interface Series {
  readonly field: Field
  readonly title: string
  /** What a sample of 1 is in the unit that `text` takes; `per-second`: it is a count. */
  readonly scale: number | 'per-second'
  readonly text: (value: number) => string
  /** Sizes have scales of 1,024. */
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
  { field: 'write_micros', title: 'Put, delete and transaction, p99', ...MICROS },
  { field: 'range_micros', title: 'Range, p99', ...MICROS },
  { field: 'fsync_micros', title: 'WAL fsync, p99', ...MICROS },
  { field: 'round_trip_micros', title: 'Round trip to the farthest member', ...MICROS },
  { field: 'store_kibibytes', title: 'Database', ...SIZE },
  { field: 'watchers', title: 'Watchers', ...COUNT },
  { field: 'leases', title: 'Leases', ...COUNT },
  { field: 'memory_kibibytes', title: 'Memory', ...SIZE },
]

/** A figure at a moment; undefined = it is not known. */
export interface Point {
  readonly timeMs: number
  readonly value: number | undefined
}

/** Time by the clock of the browser, and the answer's raw samples at that time. */
interface Moment {
  readonly timeMs: number
  readonly samples: Readonly<Partial<Record<Field, number>>>
}

/**
 * What is known of one member. It forgets its last hour when it is started again, and the console
 * does not: what was seen before stays, with a hole behind it.
 */
export class MemberHistory {
  #moments: readonly Moment[] = []
  #intervalMs = 10_000
  /** `waiting`: there was no answer yet. */
  state: 'waiting' | 'known' | 'down' | 'not-offered' = 'waiting'

  /** From one sample to the next. Points further apart have a hole between them. */
  get intervalMs(): number {
    return this.#intervalMs
  }

  take(answer: HistoryAnswer, nowMs: number): void {
    if (answer.outcome === undefined) this.#add(answer, nowMs)
    else this.state = answer.outcome === 'NOT_OFFERED' ? 'not-offered' : 'down'
  }

  points({ field, scale }: Series): readonly Point[] {
    const unit = scale === 'per-second' ? 1000 / this.#intervalMs : scale
    return this.#moments.map(({ timeMs, samples }) => {
      const sample = samples[field] ?? -1
      return { timeMs, value: sample < 0 ? undefined : sample * unit }
    })
  }

  #add(answer: HistoryAnswer, nowMs: number): void {
    this.state = 'known'
    this.#intervalMs = answer.interval_ms ?? this.#intervalMs
    const { length } = answer.watchers ?? []
    const newestMs = nowMs - (answer.age_ms ?? 0)
    const fresh = Array.from({ length }, (_, at): Moment => {
      const samples = SERIES.map(({ field }) => [field, answer[field]?.[at]] as const)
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
