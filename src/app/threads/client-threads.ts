import { failureText } from '../../base/failure-text.js'
import { builtProgram } from '../../platform/built-program.js'
import { setTimeout } from '../../platform/timers.js'
import type { Log } from '../../ports/log.js'
import { type Arrival, ClientThreadHandle, type ThreadService } from './client-thread-handle.js'
import { countsMemory, SharedCounts, type SharedCountsOptions } from './shared-counts.js'

/** Before a thread that failed is replaced, ms; twice as long after each further failure. */
const RESTART_PAUSE_MS = 1000
const RESTART_PAUSE_MS_MAX = 300_000
/** On demand: connections that each thread, the member's too, gets before one more starts. */
export const CONNECTIONS_EACH = 8
/** On demand: a thread that had no connection for so long ends, ms. */
const UNUSED_MS = 60_000
/** Minimum interval between two warnings about lost connections, ms. */
const LOST_WARNING_INTERVAL_MS = 60_000

export interface ClientThreadsOptions {
  /** With `isOnDemand` the most that run. */
  readonly count: number
  /** Threads run only while there are many connections. */
  readonly isOnDemand: boolean
  readonly log: Log
  /** Default: the one that the build made. */
  readonly program?: URL
  /** Default UNUSED_MS. */
  readonly unusedMs?: number
}

/** A place for a thread: free → taken → free, or by a failure taken → pausing → free. */
type Place = ClientThreadHandle | 'free' | 'pausing'

/**
 * The threads that serve clients' connections. Each connection goes to the thread with the fewest.
 * A thread that fails takes its connections with it; another takes its place.
 *
 * On demand, few connections stay with the member's thread: they would wait longer for each answer,
 * and a thread takes memory.
 */
export class ClientThreads {
  readonly #options: ClientThreadsOptions
  readonly #program: URL
  readonly #places: Place[]
  #service: ThreadService | undefined
  #counts: SharedCountsOptions[] = []
  /** Open connections that were left to the member's thread on demand. */
  #keptCount = 0
  #isStopping = false
  #restartPauseMs = RESTART_PAUSE_MS
  #lostCount = 0
  #lostWarnedMs = Number.NEGATIVE_INFINITY

  constructor(options: ClientThreadsOptions) {
    this.#options = options
    this.#program = options.program ?? builtProgram('client-thread')
    this.#places = new Array<Place>(options.count).fill('free')
    if (!options.isOnDemand) for (const at of this.#places.keys()) this.#start(at)
  }

  /** The threads that run, or are starting. */
  get running(): readonly ClientThreadHandle[] {
    return this.#places.filter((place) => typeof place !== 'string')
  }

  /**
   * Begins to serve; resolves when the threads take connections. The result has what each counts,
   * with a bucket for durations up to each bound.
   */
  async serve(
    service: ThreadService,
    buckets: readonly number[],
  ): Promise<readonly SharedCounts[]> {
    this.#service = service
    const paths = service.methods.map(({ path }) => path)
    this.#counts = this.#places.map(() => ({
      paths,
      buckets,
      memory: countsMemory(paths, buckets),
    }))
    for (const at of this.#places.keys()) this.#serve(at)
    await Promise.all(this.running.map(({ settled }) => settled))
    return this.#counts.map((counts) => new SharedCounts(counts))
  }

  /** Has a connection served: by a thread, or else by its `serveHere`. */
  take(arrival: Arrival): void {
    if (this.#options.isOnDemand && this.#keptCount < CONNECTIONS_EACH) {
      this.#keptCount++
      arrival.socket.once('close', () => this.#keptCount--)
      arrival.serveHere()
      return
    }
    const thread = this.#choose()
    if (thread === undefined) arrival.serveHere()
    else thread.take(arrival)
  }

  /** Has clients make new calls elsewhere. */
  refuseNew(): void {
    this.#isStopping = true
    for (const thread of this.running) thread.refuseNew()
  }

  /** Resolves when the calls under way have finished, and their answers have left. */
  async drain(graceMs: number, writingMs: number): Promise<void> {
    this.#isStopping = true
    await Promise.all(this.running.map((thread) => thread.drain(graceMs, writingMs)))
  }

  async close(): Promise<void> {
    this.#isStopping = true
    await Promise.all(this.running.map((thread) => thread.close()))
  }

  #choose(): ClientThreadHandle | undefined {
    let chosen: ClientThreadHandle | undefined
    for (const thread of this.running) {
      if (chosen === undefined || thread.connectionCount < chosen.connectionCount) chosen = thread
    }
    if (chosen !== undefined && chosen.connectionCount < CONNECTIONS_EACH) return chosen
    const free = this.#places.indexOf('free')
    return (free < 0 ? undefined : this.#start(free)) ?? chosen
  }

  #serve(at: number): void {
    const [place, counts] = [this.#places[at], this.#counts[at]]
    if (typeof place !== 'object' || this.#service === undefined || counts === undefined) return
    place.serve(this.#service, counts)
  }

  #start(at: number): ClientThreadHandle | undefined {
    if (this.#isStopping) return undefined
    let thread: ClientThreadHandle
    try {
      thread = new ClientThreadHandle(this.#program, {
        onEnd: (reason) => this.#onFailure(at, reason),
        onLost: (reason) => this.#onLost(reason),
      })
    } catch (error) {
      this.#onFailure(at, error)
      return undefined
    }
    this.#places[at] = thread
    this.#serve(at)
    if (this.#options.isOnDemand) this.#endWhenUnused(at, thread)
    return thread
  }

  #endWhenUnused(at: number, thread: ClientThreadHandle): void {
    const takenBefore = thread.takenCount
    const look = (): void => {
      if (this.#isStopping || this.#places[at] !== thread) return
      if (thread.connectionCount > 0 || thread.takenCount > takenBefore) {
        this.#endWhenUnused(at, thread)
        return
      }
      this.#places[at] = 'free'
      void thread.close()
    }
    setTimeout(look, this.#options.unusedMs ?? UNUSED_MS).unref()
  }

  #onLost(reason: string): void {
    this.#lostCount++
    const nowMs = performance.now()
    if (nowMs - this.#lostWarnedMs < LOST_WARNING_INTERVAL_MS) return
    this.#lostWarnedMs = nowMs
    this.#options.log.warn(
      'closed a connection that could not be passed to a client thread; raise the open-file limit',
      { error: reason, 'connections-lost': this.#lostCount },
    )
  }

  #onFailure(at: number, reason: unknown): void {
    this.#options.log.error('a client thread failed; its connections are closed', {
      error: failureText(reason),
    })
    this.#places[at] = 'pausing'
    const replace = (): void => {
      this.#places[at] = 'free'
      if (!this.#options.isOnDemand) this.#start(at)
    }
    setTimeout(replace, this.#restartPauseMs).unref()
    this.#restartPauseMs = Math.min(this.#restartPauseMs * 2, RESTART_PAUSE_MS_MAX)
  }
}
