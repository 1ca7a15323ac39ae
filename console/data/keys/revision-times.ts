import type { RevisionObservation } from '../../../src/key-restore/revision-times.js'
import type { KeyStorage } from './key-bookmarks.js'

/** A time in Unix milliseconds, and the cluster's revision at that time. */
type Sample = readonly [timeMs: number, revision: number]

const isSample = (value: unknown): value is Sample =>
  Array.isArray(value) && value.length === 2 && value.every(Number.isFinite)

const SAMPLE_EVERY_MS = 60_000
/** Two days at one sample per minute. */
const SAMPLES_MAX = 2880

/**
 * The cluster's revision over time, recorded while the page was open in this browser. The members'
 * own records are better, but are lost when they stop.
 */
export class RevisionTimes {
  readonly #storage: KeyStorage
  readonly #name: string
  /** The time of the latest sample. Cached, because `note` is called for every response. */
  #lastMs = Number.NEGATIVE_INFINITY

  constructor(storage: KeyStorage, name: string) {
    this.#storage = storage
    this.#name = `etcd-console.revisions ${name}`
  }

  #read(): Sample[] {
    try {
      const stored: unknown = JSON.parse(this.#storage.getItem(this.#name) ?? '[]')
      return Array.isArray(stored) ? stored.filter(isSample) : []
    } catch {
      return []
    }
  }

  note(timeMs: number, revision: number): void {
    if (timeMs - this.#lastMs < SAMPLE_EVERY_MS) return
    const samples = this.#read()
    const [lastMs, lastRevision] = samples.at(-1) ?? [Number.NEGATIVE_INFINITY, 0]
    const isDue = timeMs - lastMs >= SAMPLE_EVERY_MS
    this.#lastMs = isDue ? timeMs : lastMs
    if (!isDue) return
    // If the revision went backwards, the cluster was restored or another one has this address.
    const kept = revision < lastRevision ? [] : samples
    try {
      const stored = [...kept, [timeMs, revision]].slice(-SAMPLES_MAX)
      this.#storage.setItem(this.#name, JSON.stringify(stored))
    } catch {
      // Storage is unavailable.
    }
  }

  /** The recorded samples, oldest first. */
  observations(): RevisionObservation[] {
    return this.#read().map(([timeMs, revision]) => ({
      earliestMs: timeMs,
      latestMs: timeMs,
      revision,
      // A response may be from a member that lags.
      mayLag: true,
    }))
  }
}

const TIME_OF_DAY = /^\s*([01]?\d|2[0-3]):([0-5]\d)(?::([0-5]\d))?\s*$/

/**
 * The most recent occurrence of a time such as `14:05` or `14:05:30`; undefined = invalid input.
 */
export function lastTimeOfDay(text: string, nowMs: number): number | undefined {
  const [, hours, minutes, seconds = '0'] = TIME_OF_DAY.exec(text) ?? []
  if (hours === undefined) return undefined
  const time = new Date(nowMs)
  time.setHours(Number(hours), Number(minutes), Number(seconds), 0)
  if (time.getTime() > nowMs) time.setDate(time.getDate() - 1)
  return time.getTime()
}
