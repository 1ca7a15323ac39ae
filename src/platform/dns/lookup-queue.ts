import { setTimeout } from '../timers.js'

/** A lookup that takes longer than this is slow, ms. */
export const SLOW_LOOKUP_MS = 500
/** Names whose last lookup is remembered. Beyond that, the least recently used one is evicted. */
export const NAMES_MAX = 1000

interface LastLookup {
  /** Undefined after a failure. */
  readonly result: unknown
  readonly wasSlow: boolean
}

/**
 * Keeps slow names from delaying the others. The system resolver blocks one of a few threads for
 * each lookup, which cannot be cancelled. Concurrent lookups of one name are therefore merged, and
 * names that were slow the last time share a limited number of threads.
 */
export class LookupQueue {
  readonly #slowLookupsMax: number
  readonly #pending = new Map<string, Promise<unknown>>()
  readonly #last = new Map<string, LastLookup>()
  /** Starts the queued lookups of slow names, of which there is at most one per name. */
  readonly #waiting: (() => void)[] = []
  #slowCount = 0

  constructor(slowLookupsMax: number) {
    this.#slowLookupsMax = slowLookupsMax
  }

  /** The result of `lookup`, or of the pending lookup with the same `name`. */
  fresh<Result>(name: string, lookup: () => Promise<Result>): Promise<Result> {
    let pending = this.#pending.get(name)
    if (pending === undefined) {
      const wasSlow = this.#last.get(name)?.wasSlow === true
      const started = wasSlow ? this.#runSlow(name, lookup) : this.#run(name, lookup)
      pending = started.finally(() => this.#pending.delete(name))
      this.#pending.set(name, pending)
    }
    return pending as Promise<Result>
  }

  /**
   * Like `fresh`, but if the lookup is slow and the previous one succeeded, returns the previous
   * result.
   */
  freshOrLast<Result>(name: string, lookup: () => Promise<Result>): Promise<Result> {
    const last = this.#last.get(name)?.result as Result | undefined
    const fresh = this.fresh(name, lookup)
    if (last === undefined) return fresh
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => resolve(last), SLOW_LOOKUP_MS)
      void fresh.then(resolve, reject).finally(() => clearTimeout(timer))
    })
  }

  async #runSlow(name: string, lookup: () => Promise<unknown>): Promise<unknown> {
    if (this.#slowCount < this.#slowLookupsMax) this.#slowCount++
    else await new Promise<void>((start) => this.#waiting.push(start))
    try {
      return await this.#run(name, lookup)
    } finally {
      const next = this.#waiting.shift()
      if (next === undefined) this.#slowCount--
      else next()
    }
  }

  async #run(name: string, lookup: () => Promise<unknown>): Promise<unknown> {
    const startedMs = performance.now()
    let result: unknown
    try {
      result = await lookup()
      return result
    } finally {
      this.#last.delete(name)
      this.#last.set(name, { result, wasSlow: performance.now() - startedMs > SLOW_LOOKUP_MS })
      const [oldest = ''] = this.#last.keys()
      if (this.#last.size > NAMES_MAX) this.#last.delete(oldest)
    }
  }
}
