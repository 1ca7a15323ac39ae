import { runAbortable } from '../../base/aborted-by-failure.js'
import { setInterval, setTimeout } from '../../platform/timers.js'
import type { Scheduler } from '../../ports/clock.js'

/**
 * The timers of one server, which can all be cancelled without exiting the process. Periodic tasks
 * with the same interval share one timer, because each timer that fires costs CPU time.
 */
export class ServerTimers implements Scheduler {
  readonly #intervals: NodeJS.Timeout[] = []
  /** Periodic tasks by interval, ms. */
  readonly #periodic = new Map<number, (() => void)[]>()
  readonly #delays = new Set<NodeJS.Timeout>()
  readonly #scheduler: Pick<Scheduler, 'soon' | 'next'>
  /** Work that the running periodic tasks have deferred; undefined while none runs. */
  #deferred: (() => void)[] | undefined
  #isClosed = false

  constructor(scheduler: Pick<Scheduler, 'soon' | 'next'>) {
    this.#scheduler = scheduler
  }

  /** Work scheduled by a periodic task runs right after it, since there is no I/O to wait for. */
  soon(work: () => void): void {
    if (this.#deferred === undefined) this.#scheduler.soon(() => runAbortable(work))
    else this.#deferred.push(work)
  }

  next(work: () => void): void {
    if (this.#deferred === undefined) this.#scheduler.next(() => runAbortable(work))
    else this.#deferred.push(work)
  }

  later(delayMs: number, work: () => void): () => void {
    if (this.#isClosed) return () => undefined
    const timer = setTimeout(() => {
      this.#delays.delete(timer)
      runAbortable(work)
    }, delayMs)
    this.#delays.add(timer)
    return () => {
      this.#delays.delete(timer)
      clearTimeout(timer)
    }
  }

  /** Runs `work` every `intervalMs` until `close`. The first run may come earlier. */
  every(intervalMs: number, work: () => void): void {
    if (this.#isClosed) return
    const known = this.#periodic.get(intervalMs)
    if (known !== undefined) {
      known.push(work)
      return
    }
    const works = [work]
    this.#periodic.set(intervalMs, works)
    this.#intervals.push(setInterval(() => this.#run(works), intervalMs))
  }

  /** Cancels all timers and ignores new ones. */
  close(): void {
    this.#isClosed = true
    for (const timer of this.#intervals) clearInterval(timer)
    for (const timer of this.#delays) clearTimeout(timer)
    this.#delays.clear()
  }

  #run(works: readonly (() => void)[]): void {
    const deferred: (() => void)[] = []
    this.#deferred = deferred
    try {
      for (const work of works) if (!this.#isClosed) runAbortable(work)
    } finally {
      this.#deferred = undefined
    }
    for (const work of deferred) runAbortable(work)
  }
}
