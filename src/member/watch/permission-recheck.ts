import { RECHECKS_PER_PASS_MAX } from './watch-limits.js'
import type { Watcher, WatcherStream } from './watcher.js'

/**
 * Re-authorizes all watches after permissions were revoked. There may be 100,000, so it works in
 * batches. Callers must check `maySee` before they send an event, since a watch may not have been
 * reached yet.
 */
export class PermissionRecheck {
  readonly #streams: Iterable<WatcherStream>
  /** Incremented on each revocation. A watcher records the round of its last check. */
  #round = 0
  /** The round in which `#left` began. */
  #begunRound = 0
  #left: Iterator<Watcher> | undefined = undefined

  /** `streams` may change during the iteration. */
  constructor(streams: Iterable<WatcherStream>) {
    this.#streams = streams
  }

  /** Whether some watches have yet to be checked. */
  get isRunning(): boolean {
    return this.#left !== undefined
  }

  /** Marks a new watch as checked; it was authorized when it was created. */
  admit(watcher: Watcher): void {
    watcher.checkedRound = this.#round
  }

  /**
   * Permissions were revoked. A running scan continues rather than restarts, so that no watch
   * starves.
   */
  begin(): void {
    this.#round++
    if (this.#left === undefined) this.#beginRound()
  }

  /** Checks the next batch of watches, and cancels those that are no longer permitted. */
  pass(): void {
    for (let count = 0; count < RECHECKS_PER_PASS_MAX && this.#left !== undefined; count++) {
      const { value: watcher } = this.#left.next()
      if (watcher !== undefined) this.maySee(watcher)
      else if (this.#begunRound === this.#round) this.#left = undefined
      else this.#beginRound()
    }
  }

  /** Whether the watch is still permitted. If not, it is cancelled with the reason. */
  maySee(watcher: Watcher): boolean {
    if (watcher.checkedRound === this.#round) return true
    watcher.checkedRound = this.#round
    return watcher.stream.recheck(watcher)
  }

  #beginRound(): void {
    this.#begunRound = this.#round
    this.#left = watchersOf(this.#streams)
  }
}

function* watchersOf(streams: Iterable<WatcherStream>): Generator<Watcher, undefined> {
  for (const stream of streams) yield* stream.watchers()
  return undefined
}
