/**
 * Runs bcrypt on worker threads, so that it does not block heartbeats and other clients. Threads
 * start on demand and exit when idle: most members never check a password. If there are users, one
 * thread is kept, because starting one takes half as long as a hash.
 */

import { availableParallelism } from 'node:os'
import { Worker } from 'node:worker_threads'
import { isCallerGone, type WaitingCaller } from '../../base/caller-gone.js'
import { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import type {
  CheckOutcome,
  HashOutcome,
  PasswordFailure,
  Passwords,
} from '../../ports/passwords.js'
import { builtProgram } from '../built-program.js'
import { setTimeout } from '../timers.js'
import { PasswordCache } from './password-cache.js'

/** Thread limit. One CPU core is also left to the main thread. */
const PASSWORD_THREADS_MAX = 4
/** Queue limit, about half a minute of work for one thread. Further jobs are rejected. */
const PASSWORDS_WAITING_MAX = 256
/** How long an idle thread is kept, ms. */
const PASSWORD_THREAD_IDLE_MS = 30_000
/** bcrypt uses only this many UTF-8 bytes, and Go rejects longer passwords. */
export const PASSWORD_BYTES_MAX = 72

/** A login that waits for an identical check, without its password, bytes. */
const SHARED_CHECK_BYTES = 2048

/** A job for a worker, which responds with the hash or with whether the password matches. */
export type PasswordJob =
  | { readonly kind: 'hash'; readonly password: string; readonly cost: number }
  | { readonly kind: 'check'; readonly password: string; readonly hash: string }

type Result = { readonly kind: 'result'; readonly value: unknown } | PasswordFailure

interface PendingJob {
  readonly job: PasswordJob
  readonly done: (result: Result) => void
  readonly caller: WaitingCaller | undefined
}

export interface PasswordThreadsOptions {
  /** bcrypt's cost, 4 to 31; each step doubles the time. etcd's v2 API uses 10. */
  readonly cost: number
  /** Default: the number of CPU cores minus one, from 1 to PASSWORD_THREADS_MAX. */
  readonly threadsMax?: number
  /** Default PASSWORDS_WAITING_MAX. */
  readonly waitingMax?: number
  /** How long an idle thread is kept, ms. Default PASSWORD_THREAD_IDLE_MS. */
  readonly idleMs?: number
  /** Whether to keep one thread even when idle. Default: no. */
  readonly isKept?: () => boolean
  /** Bounds the logins that wait for an identical check. Default: unlimited. */
  readonly memoryBudget?: MemoryBudget
  /** The worker's program. Default: the bundled one. */
  readonly program?: URL
}

/** A worker thread with its current job or its idle timer. */
class Thread {
  readonly worker: Worker
  current: PendingJob | undefined
  idleTimer: NodeJS.Timeout | undefined

  constructor(program: URL) {
    this.worker = new Worker(program)
  }
}

export class PasswordThreads implements Passwords {
  readonly #cost: number
  readonly #threadsMax: number
  readonly #waitingMax: number
  readonly #idleMs: number
  readonly #isKept: () => boolean
  readonly #program: URL
  readonly #budget: MemoryBudget
  readonly #threads = new Set<Thread>()
  #waiting: PendingJob[] = []
  readonly #cache = new PasswordCache()
  /** The callbacks of each check in flight, by digest. Identical checks share one job. */
  readonly #checksInFlight = new Map<string, ((result: Result) => void)[]>()
  #isClosed = false

  constructor(options: PasswordThreadsOptions) {
    const spare = Math.max(1, availableParallelism() - 1)
    this.#cost = options.cost
    this.#threadsMax = options.threadsMax ?? Math.min(PASSWORD_THREADS_MAX, spare)
    this.#waitingMax = options.waitingMax ?? PASSWORDS_WAITING_MAX
    this.#idleMs = options.idleMs ?? PASSWORD_THREAD_IDLE_MS
    this.#isKept = options.isKept ?? (() => false)
    this.#budget = options.memoryBudget ?? new MemoryBudget()
    this.#program = options.program ?? builtProgram('password-worker')
  }

  /** How many threads there are now. */
  get threadCount(): number {
    return this.#threads.size
  }

  /** Starts the permanent thread, if one is kept, so that the first password need not wait. */
  prepare(): void {
    if (!this.#isClosed && this.#threads.size === 0 && this.#isKept())
      this.#startIdleTimer(this.#start())
  }

  /** A view of the same pool that hashes at another cost. */
  withCost(cost: number): Passwords {
    return {
      hash: (password, done, caller) => this.#hash(password, cost, done, caller),
      check: (hash, password, done) => this.check(hash, password, done),
    }
  }

  hash(password: string, done: (outcome: HashOutcome) => void, caller?: WaitingCaller): void {
    this.#hash(password, this.#cost, done, caller)
  }

  #hash(
    password: string,
    cost: number,
    done: (outcome: HashOutcome) => void,
    caller?: WaitingCaller,
  ): void {
    if (Buffer.byteLength(password) > PASSWORD_BYTES_MAX) {
      setImmediate(done, { kind: 'too-long' })
      return
    }
    const onResult = (result: Result): void =>
      done(result.kind === 'result' ? { kind: 'hash', hash: String(result.value) } : result)
    this.#enqueue({ kind: 'hash', password, cost }, onResult, caller)
  }

  check(hash: string, password: string, done: (outcome: CheckOutcome) => void): void {
    const digest = this.#cache.digestOf(hash, password)
    const respond = (result: Result): void =>
      done(result.kind === 'result' ? { kind: 'checked', isRight: result.value === true } : result)
    const bytes = SHARED_CHECK_BYTES + password.length
    const waiters = this.#checksInFlight.get(digest)
    if (this.#cache.has(digest)) setImmediate(respond, { kind: 'result', value: true })
    else if (waiters === undefined) {
      const all = [respond]
      this.#checksInFlight.set(digest, all)
      this.#enqueue({ kind: 'check', password, hash }, (result) => {
        this.#checksInFlight.delete(digest)
        this.#budget.release('requests', (all.length - 1) * bytes)
        if (result.kind === 'result' && result.value === true) this.#cache.add(digest)
        for (const one of all) one(result)
      })
    } else if (this.#budget.tryReserve('requests', bytes)) waiters.push(respond)
    else setImmediate(respond, { kind: 'busy' })
  }

  /** Stops all threads, and fails the pending jobs. */
  async close(): Promise<void> {
    this.#isClosed = true
    const threads = [...this.#threads]
    const waiting = this.#waiting.splice(0)
    for (const thread of threads) this.#removeThread(thread, 'closed')
    for (const { done } of waiting) done({ kind: 'failed', reason: 'closed' })
    await Promise.all(threads.map(({ worker }) => worker.terminate()))
  }

  #enqueue(job: PasswordJob, done: (result: Result) => void, caller?: WaitingCaller): void {
    this.#dropCancelled()
    if (this.#isClosed) setImmediate(done, { kind: 'failed', reason: 'closed' })
    else if (this.#waiting.length >= this.#waitingMax) setImmediate(done, { kind: 'busy' })
    else {
      this.#waiting.push({ job, done, caller })
      this.#dispatch()
    }
  }

  /** Jobs whose callers have left give up their slots in the queue and are not run. */
  #dropCancelled(): void {
    this.#waiting = this.#waiting.filter(({ caller, done }) => {
      if (!isCallerGone(caller)) return true
      setImmediate(done, { kind: 'failed', reason: 'request cancelled' })
      return false
    })
  }

  /** Assigns queued jobs to idle or new threads. */
  #dispatch(): void {
    this.#dropCancelled()
    while (this.#waiting.length > 0) {
      const idle = [...this.#threads].find(({ current }) => current === undefined)
      if (idle === undefined && this.#threads.size >= this.#threadsMax) return
      const thread = idle ?? this.#start()
      const next = this.#waiting.shift()
      clearTimeout(thread.idleTimer)
      thread.current = next
      thread.worker.postMessage(next?.job)
    }
  }

  #start(): Thread {
    const thread = new Thread(this.#program)
    thread.worker.unref()
    thread.worker.on('message', (value: unknown) => this.#finish(thread, value))
    thread.worker.once('error', (error) => this.#removeThread(thread, error.message))
    thread.worker.once('exit', (code) => this.#removeThread(thread, `ended with ${code}`))
    this.#threads.add(thread)
    return thread
  }

  #finish(thread: Thread, value: unknown): void {
    const finished = thread.current
    thread.current = undefined
    this.#dispatch()
    if (thread.current === undefined) this.#startIdleTimer(thread)
    finished?.done({ kind: 'result', value })
  }

  /** Stops the thread after the idle timeout, unless it is the one that is kept. */
  #startIdleTimer(thread: Thread): void {
    thread.idleTimer = setTimeout(() => {
      if (this.#threads.size === 1 && this.#isKept()) {
        this.#startIdleTimer(thread)
        return
      }
      this.#threads.delete(thread)
      void thread.worker.terminate()
    }, this.#idleMs).unref()
  }

  /** Fails the job of a thread that has exited. The next job gets another thread. */
  #removeThread(thread: Thread, reason: string): void {
    if (!this.#threads.delete(thread)) return
    clearTimeout(thread.idleTimer)
    const { current } = thread
    thread.current = undefined
    if (!this.#isClosed) this.#dispatch()
    current?.done({ kind: 'failed', reason })
  }
}
