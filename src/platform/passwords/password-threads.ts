/**
 * Runs bcrypt on worker threads, so that it does not block heartbeats and other clients. Threads
 * start on demand and exit when idle: most members never check a password. If there are users, one
 * thread is kept, because starting one takes half as long as a hash.
 */

import { availableParallelism } from 'node:os'
import type { Worker } from 'node:worker_threads'
import { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import type { CheckOutcome, HashOutcome, PasswordCaller, Passwords } from '../../ports/passwords.js'
import { builtProgram } from '../built-program.js'
import { startWorker } from '../start-worker.js'
import { setTimeout } from '../timers.js'
import { PasswordCache } from './password-cache.js'
import { type JobResult, PasswordQueue, type SharedJob } from './password-queue.js'

/** Thread limit. */
const PASSWORD_THREADS_MAX = 4
/** How long an idle thread is kept, ms. */
const PASSWORD_THREAD_IDLE_MS = 30_000
/** bcrypt uses only this many UTF-8 bytes, and Go rejects longer passwords. */
const PASSWORD_BYTES_MAX = 72

const CLOSED: JobResult = { kind: 'failed', reason: 'closed' }

/** One thread per CPU core, as in Go. Each has a heap, so with little memory there is one fewer. */
export const passwordThreadsMax = (hasMemory: boolean, cores = availableParallelism()): number =>
  Math.min(PASSWORD_THREADS_MAX, Math.max(1, hasMemory ? cores : cores - 1))

export interface PasswordThreadsOptions {
  /** bcrypt's cost, 4 to 31; each step doubles the time. etcd's v2 API uses 10. */
  readonly cost: number
  /** Default: 1. */
  readonly threadsMax?: number
  /** How long an idle thread is kept, ms. Default PASSWORD_THREAD_IDLE_MS. */
  readonly idleMs?: number
  /** Whether to keep one thread even when idle. Default: no. */
  readonly isKept?: () => boolean
  /** Bounds the requests that wait for a thread. Default: unlimited. */
  readonly memoryBudget?: MemoryBudget
  /** The worker's program. Default: the bundled one. */
  readonly program?: URL
}

/** A worker thread with its current job or its idle timer. */
class Thread {
  readonly worker: Worker
  current: SharedJob | undefined
  idleTimer: NodeJS.Timeout | undefined

  constructor(program: URL) {
    this.worker = startWorker(program)
  }
}

export class PasswordThreads implements Passwords {
  readonly #cost: number
  readonly #threadsMax: number
  readonly #idleMs: number
  readonly #isKept: () => boolean
  readonly #program: URL
  readonly #threads = new Set<Thread>()
  readonly #queue: PasswordQueue
  readonly #cache = new PasswordCache()
  #isClosed = false

  constructor(options: PasswordThreadsOptions) {
    this.#cost = options.cost
    this.#threadsMax = options.threadsMax ?? 1
    this.#idleMs = options.idleMs ?? PASSWORD_THREAD_IDLE_MS
    this.#isKept = options.isKept ?? (() => false)
    this.#queue = new PasswordQueue(options.memoryBudget ?? new MemoryBudget())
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
      check: (...check) => this.check(...check),
    }
  }

  hash(password: string, done: (outcome: HashOutcome) => void, caller?: PasswordCaller): void {
    this.#hash(password, this.#cost, done, caller)
  }

  #hash(
    password: string,
    cost: number,
    done: (outcome: HashOutcome) => void,
    caller?: PasswordCaller,
  ): void {
    if (Buffer.byteLength(password) > PASSWORD_BYTES_MAX) {
      setImmediate(done, { kind: 'too-long' })
      return
    }
    const onResult = (result: JobResult): void =>
      done(result.kind === 'result' ? { kind: 'hash', hash: String(result.value) } : result)
    this.#enqueue({ job: { kind: 'hash', password, cost }, digest: undefined }, caller, onResult)
  }

  check(
    hash: string,
    password: string,
    done: (outcome: CheckOutcome) => void,
    caller?: PasswordCaller,
  ): void {
    const digest = this.#cache.digestOf(hash, password)
    const respond = (result: JobResult): void =>
      done(result.kind === 'result' ? { kind: 'checked', isRight: result.value === true } : result)
    if (this.#cache.has(digest)) setImmediate(respond, { kind: 'result', value: true })
    else this.#enqueue({ job: { kind: 'check', password, hash }, digest }, caller, respond)
  }

  /** Stops all threads, and fails the pending jobs. */
  async close(): Promise<void> {
    this.#isClosed = true
    const threads = [...this.#threads]
    for (const thread of threads) this.#removeThread(thread, 'closed')
    for (let next = this.#queue.take(); next !== undefined; next = this.#queue.take())
      this.#queue.finish(next, CLOSED)
    await Promise.all(threads.map(({ worker }) => worker.terminate()))
  }

  #enqueue(...[request, caller, done]: Parameters<PasswordQueue['add']>): void {
    if (this.#isClosed) setImmediate(done, CLOSED)
    else {
      this.#queue.add(request, caller, done)
      this.#dispatch()
    }
  }

  /** Assigns queued jobs to idle or new threads. */
  #dispatch(): void {
    for (;;) {
      const idle = [...this.#threads].find(({ current }) => current === undefined)
      if (idle === undefined && this.#threads.size >= this.#threadsMax) return
      const next = this.#queue.take()
      if (next === undefined) return
      const thread = idle ?? this.#start()
      clearTimeout(thread.idleTimer)
      thread.current = next
      thread.worker.postMessage(next.job)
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
    if (finished === undefined) return
    if (value === true && finished.digest !== undefined) this.#cache.add(finished.digest)
    this.#queue.finish(finished, { kind: 'result', value })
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
    if (current !== undefined) this.#queue.finish(current, { kind: 'failed', reason })
  }
}
