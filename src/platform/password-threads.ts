/**
 * Passwords hashed by bcrypt on threads of their own, so that heartbeats and other clients do not
 * wait meanwhile. A thread is started when there is work for it and ended when there has been none
 * for a while: most members never check a password. Where there are users one thread stays, since a
 * start takes as long as half a hash.
 */

import { availableParallelism } from 'node:os'
import { Worker } from 'node:worker_threads'
import { isCallerGone, type WaitingCaller } from '../base/caller-gone.js'
import type { CheckOutcome, HashOutcome, PasswordFailure, Passwords } from '../ports/passwords.js'
import { builtProgram } from './built-program.js'
import { RightPasswords } from './right-passwords.js'
import { setTimeout } from './timers.js'

/** Threads at most; one processor is left to the member. */
export const PASSWORD_THREADS_MAX = 4
/** Passwords that wait for a thread; more are refused. They are worth half a minute of one. */
export const PASSWORDS_WAITING_MAX = 256
/** How long a thread is kept without work, ms. */
export const PASSWORD_THREAD_IDLE_MS = 30_000
/** What bcrypt looks at; Go refuses to hash more. Bytes of UTF-8. */
export const PASSWORD_BYTES_MAX = 72

/** What a thread is asked; it answers with the hash or with whether it is right. */
export type PasswordJob =
  | { readonly kind: 'hash'; readonly password: string; readonly cost: number }
  | { readonly kind: 'check'; readonly password: string; readonly hash: string }

type Result = { readonly kind: 'result'; readonly value: unknown } | PasswordFailure

interface Waiting {
  readonly job: PasswordJob
  readonly done: (result: Result) => void
  readonly caller: WaitingCaller | undefined
}

export interface PasswordThreadsOptions {
  /** bcrypt's cost, 4 to 31; each step doubles the time. etcd's v2 API uses 10. */
  readonly cost: number
  /** Default: one less than there are processors, from 1 to PASSWORD_THREADS_MAX. */
  readonly threadsMax?: number
  /** Default PASSWORDS_WAITING_MAX. */
  readonly waitingMax?: number
  /** How long a thread is kept without work, ms. Default PASSWORD_THREAD_IDLE_MS. */
  readonly idleMs?: number
  /** Whether one thread stays though there is no work. Default: none does. */
  readonly isKept?: () => boolean
  /** The thread's program. Default: the one that was built beside this module. */
  readonly program?: URL
}

/** One thread: starting and working, or idle until its timer ends it. */
class Thread {
  readonly worker: Worker
  current: Waiting | undefined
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
  readonly #threads = new Set<Thread>()
  #waiting: Waiting[] = []
  readonly #right = new RightPasswords()
  /** Who asks for a check that is under way already, by its digest. */
  readonly #sharing = new Map<string, ((result: Result) => void)[]>()
  #isClosed = false

  constructor(options: PasswordThreadsOptions) {
    const spare = Math.max(1, availableParallelism() - 1)
    this.#cost = options.cost
    this.#threadsMax = options.threadsMax ?? Math.min(PASSWORD_THREADS_MAX, spare)
    this.#waitingMax = options.waitingMax ?? PASSWORDS_WAITING_MAX
    this.#idleMs = options.idleMs ?? PASSWORD_THREAD_IDLE_MS
    this.#isKept = options.isKept ?? (() => false)
    this.#program = options.program ?? builtProgram('password-worker')
  }

  /** How many threads there are now. */
  get threadCount(): number {
    return this.#threads.size
  }

  /** Starts the thread that stays, if one is to stay: the first password need not wait for it. */
  prepare(): void {
    if (!this.#isClosed && this.#threads.size === 0 && this.#isKept()) this.#rest(this.#start())
  }

  /** The same threads, which hash at another cost. */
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
    this.#ask({ kind: 'hash', password, cost }, onResult, caller)
  }

  check(hash: string, password: string, done: (outcome: CheckOutcome) => void): void {
    const digest = this.#right.digestOf(hash, password)
    const answer = (result: Result): void =>
      done(result.kind === 'result' ? { kind: 'checked', isRight: result.value === true } : result)
    const sharing = this.#sharing.get(digest)
    if (this.#right.has(digest)) setImmediate(answer, { kind: 'result', value: true })
    else if (sharing === undefined) {
      const all = [answer]
      this.#sharing.set(digest, all)
      this.#ask({ kind: 'check', password, hash }, (result) => {
        this.#sharing.delete(digest)
        if (result.kind === 'result' && result.value === true) this.#right.add(digest)
        for (const one of all) one(result)
      })
    } else if (sharing.length < this.#waitingMax) sharing.push(answer)
    else setImmediate(answer, { kind: 'busy' })
  }

  /** Ends all threads; the callbacks that wait get a failure. */
  async close(): Promise<void> {
    this.#isClosed = true
    const threads = [...this.#threads]
    const waiting = this.#waiting.splice(0)
    for (const thread of threads) this.#lose(thread, 'closed')
    for (const { done } of waiting) done({ kind: 'failed', reason: 'closed' })
    await Promise.all(threads.map(({ worker }) => worker.terminate()))
  }

  #ask(job: PasswordJob, done: (result: Result) => void, caller?: WaitingCaller): void {
    this.#dropCancelled()
    if (this.#isClosed) setImmediate(done, { kind: 'failed', reason: 'closed' })
    else if (this.#waiting.length >= this.#waitingMax) setImmediate(done, { kind: 'busy' })
    else {
      this.#waiting.push({ job, done, caller })
      this.#advance()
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

  /** Gives what waits to threads that are idle, or new. */
  #advance(): void {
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
    thread.worker.once('error', (error) => this.#lose(thread, error.message))
    thread.worker.once('exit', (code) => this.#lose(thread, `ended with ${code}`))
    this.#threads.add(thread)
    return thread
  }

  #finish(thread: Thread, value: unknown): void {
    const finished = thread.current
    thread.current = undefined
    this.#advance()
    if (thread.current === undefined) this.#rest(thread)
    finished?.done({ kind: 'result', value })
  }

  /** Ends the thread if it gets no work, unless it is the one that stays. */
  #rest(thread: Thread): void {
    thread.idleTimer = setTimeout(() => {
      if (this.#threads.size === 1 && this.#isKept()) {
        this.#rest(thread)
        return
      }
      this.#threads.delete(thread)
      void thread.worker.terminate()
    }, this.#idleMs).unref()
  }

  /** A thread that ended takes its job with it; the next job gets another thread. */
  #lose(thread: Thread, reason: string): void {
    if (!this.#threads.delete(thread)) return
    clearTimeout(thread.idleTimer)
    const { current } = thread
    thread.current = undefined
    if (!this.#isClosed) this.#advance()
    current?.done({ kind: 'failed', reason })
  }
}
