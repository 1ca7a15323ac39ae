import { invariant } from '../../base/invariant.js'
import type { Entropy } from '../../ports/clock.js'
import { PROGRESS_INTERVAL_MS_MIN } from './watch-limits.js'
import type { WatcherStream } from './watcher.js'

/** Forces the next run, in which a new stream gets its period. */
const AT_ONCE = Number.NEGATIVE_INFINITY
const NEVER = Number.POSITIVE_INFINITY

/**
 * Schedules progress notifications for idle watchers. Each stream's period is the interval plus up
 * to 10% jitter, so that streams that were opened together do not notify together.
 */
export class ProgressSchedule {
  readonly #intervalMs: number
  readonly #entropy: Entropy
  readonly #streams = new Set<WatcherStream>()
  /** No stream is due before this time. */
  #dueMs = NEVER

  constructor(options: Readonly<{ intervalMs: number; entropy: Entropy }>) {
    this.#intervalMs = Math.max(options.intervalMs, PROGRESS_INTERVAL_MS_MIN)
    this.#entropy = options.entropy
  }

  /** Registers one more watcher of the stream that wants progress notifications. */
  add(stream: WatcherStream): void {
    stream.progressCount++
    if (stream.progressCount > 1) return
    this.#streams.add(stream)
    if (stream.progressPeriodMs === 0) this.#dueMs = AT_ONCE
    else this.#dueMs = Math.min(this.#dueMs, stream.progressDueMs)
  }

  /** Unregisters one such watcher. */
  remove(stream: WatcherStream): void {
    stream.progressCount--
    invariant(stream.progressCount >= 0, 'a watcher with progress notifications is counted')
    if (stream.progressCount === 0) this.#streams.delete(stream)
    if (this.#streams.size === 0) this.#dueMs = NEVER
  }

  /** Milliseconds until `run` has work. */
  nextInMs(nowMs: number): number {
    return this.#dueMs === NEVER ? NEVER : Math.max(this.#dueMs - nowMs, 0)
  }

  /**
   * On every stream that is due, notifies the watchers that they have all events up to `revision`.
   * Returns false if none was due. Linear in the number of streams if one is due, otherwise
   * constant.
   */
  run(nowMs: number, revision: number): boolean {
    if (this.#dueMs > nowMs) return false
    this.#dueMs = NEVER
    for (const stream of this.#streams) {
      if (stream.progressPeriodMs === 0) {
        const tenth = Math.max(Math.floor(this.#intervalMs / 10), 1)
        stream.progressPeriodMs = this.#intervalMs + this.#entropy.below(tenth)
        stream.progressDueMs = nowMs + stream.progressPeriodMs
      } else if (stream.progressDueMs <= nowMs) {
        stream.progressDueMs = nowMs + stream.progressPeriodMs
        notifyIdleWatchers(stream, revision)
      }
      this.#dueMs = Math.min(this.#dueMs, stream.progressDueMs)
    }
    return true
  }
}

/** As in etcd, a watcher that received an event during the last period is skipped once. */
function notifyIdleWatchers(stream: WatcherStream, revision: number): void {
  for (const watcher of stream.watchers()) {
    if (!watcher.settings.wantsProgress) continue
    if (watcher.isQuiet && watcher.isSyncedAt(revision) && !stream.isBlocked) {
      stream.sendProgress(watcher.id)
    }
    watcher.isQuiet = true
  }
}
