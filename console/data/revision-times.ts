import type { KeyStorage } from './kept-keys.js'
import type { Sighting } from './past-revision.js'

/** A moment, in milliseconds since 1970, and the revision that the cluster had then. */
type Sample = readonly [timeMs: number, revision: number]

const isSample = (value: unknown): value is Sample =>
  Array.isArray(value) && value.length === 2 && value.every(Number.isFinite)

const SAMPLE_EVERY_MS = 60_000
/** Two days with a sample each minute. */
const SAMPLES_MAX = 2880

/**
 * Which revision the cluster had when, as the page saw it while it was open in this browser.
 * Members know it better, but forget it when they stop.
 */
export class RevisionTimes {
  readonly #storage: KeyStorage
  readonly #name: string
  /** When this page noted or found the last sample: each answer of the member comes here. */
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
    // Another cluster is at this address now, or this one was restored.
    const kept = revision < lastRevision ? [] : samples
    try {
      const stored = [...kept, [timeMs, revision]].slice(-SAMPLES_MAX)
      this.#storage.setItem(this.#name, JSON.stringify(stored))
    } catch {
      // The browser keeps nothing for this page.
    }
  }

  /** What was noted, the oldest first. */
  sightings(): Sighting[] {
    return this.#read().map(([timeMs, revision]) => ({
      earliestMs: timeMs,
      latestMs: timeMs,
      revision,
    }))
  }
}

const TIME_OF_DAY = /^\s*([01]?\d|2[0-3]):([0-5]\d)(?::([0-5]\d))?\s*$/

/** The last moment at which a clock showed `14:05` or `14:05:30`; undefined = no such text. */
export function lastTimeOfDay(text: string, nowMs: number): number | undefined {
  const [, hours, minutes, seconds = '0'] = TIME_OF_DAY.exec(text) ?? []
  if (hours === undefined) return undefined
  const time = new Date(nowMs)
  time.setHours(Number(hours), Number(minutes), Number(seconds), 0)
  if (time.getTime() > nowMs) time.setDate(time.getDate() - 1)
  return time.getTime()
}
