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
import type { ShutdownStep } from './thread-messages.js'

/** Backoff before a failed thread is replaced. It doubles with each further failure. */
const RESTART_BACKOFF_MS = 1000
const RESTART_BACKOFF_MS_MAX = 300_000
/** Minimum interval between two warnings about lost connections, ms. */
const LOST_WARNING_INTERVAL_MS = 60_000

export interface ClientThreadsOptions {
  readonly count: number
  readonly log: Log
  /** `--memory-limit`. Default: the container's limit. */
  readonly memoryLimitBytes?: number
  /** The worker's entry point. Default: the one from the build. */
  readonly program?: URL
}

/**
 * The pool of worker threads that serve client connections. Each connection goes to the thread with
 * the fewest. If a thread fails, its connections close and a new thread replaces it.
 */
export class ClientThreads {
  readonly #options: ClientThreadsOptions
  readonly #program: URL
  /** The thread of each slot; undefined while a failed thread waits for its replacement. */
  readonly #slots: (ClientThreadHandle | undefined)[]
  #service: ThreadService | undefined
  #counts: SharedCallMetricsOptions[] = []
  #isStopping = false
  #restartBackoffMs = RESTART_BACKOFF_MS
  #lostCount = 0
  #lostWarnedMs = Number.NEGATIVE_INFINITY

  constructor(options: ClientThreadsOptions) {
    this.#options = options
    this.#program = options.program ?? builtProgram('client-thread')
    this.#slots = Array.from({ length: options.count }, () => undefined)
    for (const at of this.#slots.keys()) this.#start(at)
  }

  /** The threads that are running or starting. */
  get running(): readonly ClientThreadHandle[] {
    return this.#slots.filter((slot) => slot !== undefined)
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
    this.#options.log.info('started client threads', { 'client-threads': this.running.length })
    return this.#counts.map((counts) => new SharedCallMetrics(counts))
  }

  /** Passes a connection to a worker thread, or to the main thread if no worker is ready. */
  take(connection: NewConnection): void {
    const thread = this.#choose()
    if (thread === undefined) connection.serveOnMainThread()
    else thread.take(connection)
  }

  /** Call this when `isActive` of the drain state has changed. */
  onDrainStateChange(): void {
    for (const thread of this.running) thread.onDrainStateChange()
  }

  /** Runs a step in all threads, within `limitMs`. Resolves with whether any has bounded calls. */
  async runShutdownStep(step: ShutdownStep, limitMs = 0): Promise<boolean> {
    this.#isStopping = true
    const reports = this.running.map((thread) => thread.runShutdownStep(step, limitMs))
    return (await Promise.all(reports)).includes(true)
  }

  async close(): Promise<void> {
    this.#isStopping = true
    await Promise.all(this.running.map((thread) => thread.close()))
  }

  #choose(): ClientThreadHandle | undefined {
    let chosen: ClientThreadHandle | undefined
    for (const thread of this.running) {
      if (!thread.isServing) continue
      if (chosen === undefined || thread.connectionCount < chosen.connectionCount) chosen = thread
    }
    return chosen
  }

  #serve(at: number): void {
    const [slot, counts] = [this.#slots[at], this.#counts[at]]
    if (slot === undefined || this.#service === undefined || counts === undefined) return
    slot.serve(this.#service, counts)
  }

  #start(at: number): void {
    if (this.#isStopping) return
    try {
      this.#slots[at] = new ClientThreadHandle(this.#program, this.#options.memoryLimitBytes ?? 0, {
        onEnd: (reason) => this.#onFailure(at, reason),
        onLost: (reason) => this.#onLost(reason),
      })
    } catch (error) {
      this.#onFailure(at, error)
    }
    this.#serve(at)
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
    this.#slots[at] = undefined
    setTimeout(() => this.#start(at), this.#restartBackoffMs).unref()
    this.#restartBackoffMs = Math.min(this.#restartBackoffMs * 2, RESTART_BACKOFF_MS_MAX)
  }
}
