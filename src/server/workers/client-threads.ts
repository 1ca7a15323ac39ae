import { failureText } from '../../base/failure-text.js'
import { builtProgram } from '../../platform/built-program.js'
import { setTimeout } from '../../platform/timers.js'
import type { Log } from '../../ports/log.js'
import {
  ClientThreadHandle,
  type NewConnection,
  type ThreadService,
} from './client-thread-handle.js'
import {
  allocateMetricsMemory,
  SharedCallMetrics,
  type SharedCallMetricsOptions,
} from './shared-call-metrics.js'

/** Backoff before a failed thread is replaced. It doubles with each further failure. */
const RESTART_BACKOFF_MS = 1000
const RESTART_BACKOFF_MS_MAX = 300_000
/** On demand: connections per thread, the main thread included, before another thread starts. */
export const CONNECTIONS_PER_THREAD = 8
/** On demand: a thread exits after this long without a connection. */
const IDLE_TIMEOUT_MS = 60_000
/** Minimum interval between two warnings about lost connections, ms. */
const LOST_WARNING_INTERVAL_MS = 60_000

export interface ClientThreadsOptions {
  /** The number of threads; with `isOnDemand`, the maximum. */
  readonly count: number
  /** Threads run only while there are many connections. */
  readonly isOnDemand: boolean
  readonly log: Log
  /** The worker's entry point. Default: the one from the build. */
  readonly program?: URL
  /** Default IDLE_TIMEOUT_MS. */
  readonly idleTimeoutMs?: number
}

/** A slot for a thread: free → running → free, or after a failure running → backoff → free. */
type Slot = ClientThreadHandle | 'free' | 'backoff'

/**
 * The pool of worker threads that serve client connections. Each connection goes to the thread with
 * the fewest. If a thread fails, its connections close and a new thread replaces it.
 * On demand, the first few connections stay on the main thread, because a worker adds latency to
 * each request and uses memory.
 */
export class ClientThreads {
  readonly #options: ClientThreadsOptions
  readonly #program: URL
  readonly #slots: Slot[]
  #service: ThreadService | undefined
  #counts: SharedCallMetricsOptions[] = []
  /** On demand: open connections that the main thread serves. */
  #mainThreadCount = 0
  #isStopping = false
  #restartBackoffMs = RESTART_BACKOFF_MS
  #lostCount = 0
  #lostWarnedMs = Number.NEGATIVE_INFINITY

  constructor(options: ClientThreadsOptions) {
    this.#options = options
    this.#program = options.program ?? builtProgram('client-thread')
    this.#slots = new Array<Slot>(options.count).fill('free')
    if (!options.isOnDemand) for (const at of this.#slots.keys()) this.#start(at)
  }

  /** The threads that are running or starting. */
  get running(): readonly ClientThreadHandle[] {
    return this.#slots.filter((slot) => typeof slot !== 'string')
  }

  /**
   * Starts serving, and resolves when the threads accept connections. Returns the metrics of each
   * slot. `buckets` are the upper bounds of their duration histograms.
   */
  async serve(
    service: ThreadService,
    buckets: readonly number[],
  ): Promise<readonly SharedCallMetrics[]> {
    this.#service = service
    // A thread may still be exiting when its successor starts.
    service.memory?.budget.allowThreads(2 * this.#slots.length)
    const paths = service.methods.map(({ path }) => path)
    this.#counts = this.#slots.map(() => ({
      paths,
      buckets,
      memory: allocateMetricsMemory(paths, buckets),
    }))
    for (const at of this.#slots.keys()) this.#serve(at)
    await Promise.all(this.running.map(({ settled }) => settled))
    return this.#counts.map((counts) => new SharedCallMetrics(counts))
  }

  /** Passes a connection to a worker thread, or serves it on the main thread. */
  take(connection: NewConnection): void {
    if (this.#options.isOnDemand && this.#mainThreadCount < CONNECTIONS_PER_THREAD) {
      this.#mainThreadCount++
      connection.socket.once('close', () => this.#mainThreadCount--)
      connection.serveOnMainThread()
      return
    }
    const thread = this.#choose()
    if (thread === undefined) connection.serveOnMainThread()
    else thread.take(connection)
  }

  /** Tells clients to make new calls elsewhere. */
  stopAccepting(): void {
    this.#isStopping = true
    for (const thread of this.running) thread.stopAccepting()
  }

  /** Resolves when the calls in flight have finished and their responses have been written. */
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
    if (chosen !== undefined && chosen.connectionCount < CONNECTIONS_PER_THREAD) return chosen
    const free = this.#slots.indexOf('free')
    return (free < 0 ? undefined : this.#start(free)) ?? chosen
  }

  #serve(at: number): void {
    const [slot, counts] = [this.#slots[at], this.#counts[at]]
    if (typeof slot !== 'object' || this.#service === undefined || counts === undefined) return
    slot.serve(this.#service, counts)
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
    this.#slots[at] = thread
    this.#serve(at)
    if (this.#options.isOnDemand) this.#stopWhenIdle(at, thread)
    return thread
  }

  #stopWhenIdle(at: number, thread: ClientThreadHandle): void {
    const takenBefore = thread.takenCount
    const check = (): void => {
      if (this.#isStopping || this.#slots[at] !== thread) return
      if (thread.connectionCount > 0 || thread.takenCount > takenBefore) {
        this.#stopWhenIdle(at, thread)
        return
      }
      this.#slots[at] = 'free'
      void thread.close()
    }
    setTimeout(check, this.#options.idleTimeoutMs ?? IDLE_TIMEOUT_MS).unref()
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
    this.#slots[at] = 'backoff'
    const replace = (): void => {
      this.#slots[at] = 'free'
      if (!this.#options.isOnDemand) this.#start(at)
    }
    setTimeout(replace, this.#restartBackoffMs).unref()
    this.#restartBackoffMs = Math.min(this.#restartBackoffMs * 2, RESTART_BACKOFF_MS_MAX)
  }
}
