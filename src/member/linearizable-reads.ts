import type { ErrorCode } from '../base/errors.js'
import { buggify, mark, threshold } from '../base/fault-injection/buggify.js'
import { goDuration } from '../base/format/go-duration.js'
import { type LogIndex, NO_MEMBER } from '../base/ids.js'
import { invariant } from '../base/invariant.js'
import { ALLOWANCE_MS } from '../base/scheduling/iteration-budget.js'
import { MemoryBudget } from '../base/scheduling/memory-budget.js'
import type { MemberOptions } from './member-options.js'
import { requestTimeoutMs } from './member-settings.js'
import type { Leadership } from './raft/leadership.js'
import type { RaftLoop } from './raft/raft-loop.js'
import type { RunState } from './run-state.js'
import type { SnapshotExchange } from './snapshot/snapshot-exchange.js'

/**
 * Called once this member has applied every entry that was committed when the read began, or with
 * an error.
 */
export type ReadDone = (failure: ErrorCode | undefined) => void

interface Read {
  readonly done: ReadDone
  readonly deadlineMs: number
  /** What it has reserved in the memory budget. */
  readonly bytes: number
  /** False if it only needs the response of a quorum. */
  readonly waitsForApply: boolean
}

interface Round {
  /** One context per attempt of the ReadIndex request. A response to any of them counts. */
  readonly contexts: Uint8Array[]
  reads: Read[]
  /** When the request was last sent; it is retried every READ_RETRY_MS. */
  askedMs: number
  /** Set by the response. The reads run once the applied index reaches it. */
  index: LogIndex | undefined
}

/** Retry interval of an unanswered ReadIndex request, ms. */
const READ_RETRY_MS = 500
/** Maximum number of rounds that wait for their index to be applied; further reads stay queued. */
const ANSWERED_ROUNDS_MAX = 1024
/** Heap size of a waiting read with its decoded request and callbacks, without the keys. */
const READ_BYTES = 512
/** Reads may always use this much, so that health checks and leases work during a shortage. */
const GUARANTEED_BYTES = 256 * 1024

export interface LinearizableReadsOptions
  extends Pick<
    MemberOptions,
    'clock' | 'log' | 'memoryBudget' | 'node' | 'requestIds' | 'scheduler' | 'settings' | 'tracer'
  > {
  readonly runState: Pick<RunState, 'isStopped' | 'isStopping'>
  readonly leadership: Pick<Leadership, 'leaderId'>
  readonly loop: Pick<RaftLoop, 'appliedIndex' | 'noteInput' | 'poke'>
  readonly exchange: Pick<SnapshotExchange, 'isReplacing'>
}

/**
 * Linearizable reads with ReadIndex (Raft thesis 6.4). At most one ReadIndex request is in flight;
 * all reads that arrive in the meantime share the next one.
 */
export class LinearizableReads {
  readonly #options: LinearizableReadsOptions
  /** Number of ReadIndex requests that had to be retried. */
  slowCount = 0
  /** Number of times that a group of reads timed out. */
  failedCount = 0
  readonly #memory: MemoryBudget
  #waitingCount = 0
  #queued: Read[] = []
  #inFlight: Round | undefined
  readonly #answered: Round[] = []
  /** Reads that are ready wait for the next event-loop iteration. */
  #hasYielded = false
  /** Whether `tick` may have work. Read-only for other classes. */
  areWaiting = false

  constructor(options: LinearizableReadsOptions) {
    this.#options = options
    this.#memory = options.memoryBudget ?? new MemoryBudget()
  }

  get waitingCount(): number {
    return this.#waitingCount
  }

  /**
   * Queues a linearizable read, or rejects it if too many are waiting. `nowMs` is the current time,
   * if the caller has already read it. `retainedBytes` is what `done` keeps of the request.
   */
  linearize(done: ReadDone, nowMs?: number, retainedBytes = 0): void {
    this.#enqueue(done, nowMs, READ_BYTES + retainedBytes, true)
  }

  /** Like `linearize`, but `done` is called without waiting for entries to be applied. */
  confirmQuorum(done: ReadDone): void {
    this.#enqueue(done, undefined, READ_BYTES, false)
  }

  #enqueue(done: ReadDone, nowMs: number | undefined, bytes: number, waitsForApply: boolean): void {
    const { clock, loop, settings, tracer } = this.#options
    const { isStopped } = this.#options.runState
    if (isStopped) {
      done('STOPPED')
      return
    }
    if (!this.#tryReserve(bytes)) {
      done('TOO_MANY_REQUESTS')
      return
    }
    this.#waitingCount++
    const deadlineMs = (nowMs ?? clock.monotonicMs()) + requestTimeoutMs(settings)
    const traced = tracer === undefined ? done : tracer.reading(done)
    this.#queued.push({ done: traced, deadlineMs, bytes, waitsForApply })
    this.areWaiting = true
    loop.noteInput()
    loop.poke()
  }

  /** Sends one ReadIndex request for all queued reads, unless one is already in flight. */
  submit(): void {
    if (this.#queued.length === 0) return
    const { clock, leadership, node, requestIds } = this.#options
    const isFull =
      this.#answered.length >= threshold('member/answered-read-rounds', ANSWERED_ROUNDS_MAX)
    if (this.#inFlight !== undefined || leadership.leaderId === NO_MEMBER || isFull) {
      this.#options.loop.noteInput()
      return
    }
    const context = requestIds.nextBytes()
    const askedMs = clock.monotonicMs()
    this.#inFlight = { contexts: [context], reads: this.#queued, askedMs, index: undefined }
    this.#queued = []
    node.readIndex(context)
  }

  /** Handles a ReadIndex response. Responses to abandoned requests are ignored. */
  onAnswer(context: Uint8Array, index: LogIndex): void {
    const round = this.#inFlight
    if (round === undefined || !round.contexts.some((asked) => equal(asked, context))) return
    round.index = index
    this.#inFlight = undefined
    const confirmed = round.reads.filter((read) => !read.waitsForApply)
    if (confirmed.length > 0) round.reads = round.reads.filter((read) => read.waitsForApply)
    if (round.reads.length > 0) this.#answered.push(round)
    for (const read of confirmed) this.#end(read, undefined)
    this.#runReady()
  }

  #runReady(): void {
    const { exchange, loop } = this.#options
    // The state cannot be read while a snapshot is being installed.
    if (!exchange.isReplacing) this.onApplied(loop.appliedIndex)
  }

  /** Runs the reads whose index has been applied, for a bounded time per event-loop iteration. */
  onApplied(applied: LogIndex): void {
    const { clock } = this.#options
    let untilMs: number | undefined
    while (!this.#hasYielded) {
      const round = this.#answered[0]
      if (round === undefined) return
      invariant(round.index !== undefined, 'a completed ReadIndex round has an index')
      if (round.index > applied) return
      this.#answered.shift()
      untilMs ??= clock.monotonicMs() + ALLOWANCE_MS.readyReads
      for (const [at, read] of round.reads.entries()) {
        if (clock.monotonicMs() > untilMs || (at > 0 && buggify('member/apply-one'))) {
          this.#yieldToEventLoop({ ...round, reads: round.reads.slice(at) })
          return
        }
        this.#end(read, undefined)
      }
    }
  }

  #yieldToEventLoop(rest: Round): void {
    this.#answered.unshift(rest)
    this.#hasYielded = true
    this.#options.scheduler.soon(() => {
      this.#hasYielded = false
      if (this.#options.runState.isStopped) this.failAll('STOPPED')
      else this.#runReady()
    })
  }

  /** Retries an unanswered ReadIndex request and fails the reads that have timed out. */
  tick(nowMs: number): void {
    const round = this.#inFlight
    if (round === undefined && this.#queued.length === 0 && this.#answered.length === 0) {
      this.areWaiting = false
      return
    }
    const isSlow = round !== undefined && nowMs - round.askedMs >= READ_RETRY_MS
    if (round !== undefined && (isSlow || buggify('member/ask-again'))) {
      mark('member/read-asked-again')
      round.askedMs = nowMs
      this.slowCount++
      this.#options.log.warn('waiting for ReadIndex response took too long, retrying', {
        'retry-timeout': goDuration(READ_RETRY_MS),
      })
      // Use a new context. An older etcd leader mistakes a late acknowledgement of a context for
      // one of its retry, and may then serve other reads after it was deposed (etcd issue 20418).
      const context = this.#options.requestIds.nextBytes()
      round.contexts.push(context)
      this.#options.node.readIndex(context)
      this.#options.loop.poke()
    }
    this.#queued = this.#expire(this.#queued, nowMs, 'TIMEOUT')
    if (round !== undefined) {
      round.reads = this.#expire(round.reads, nowMs, 'TIMEOUT')
      if (round.reads.length === 0) this.#inFlight = undefined
    }
    for (const answered of this.#answered) {
      answered.reads = this.#expire(answered.reads, nowMs, 'TIMEOUT_WAIT_APPLIED')
    }
  }

  failAll(code: ErrorCode): void {
    const all = [
      ...this.#queued,
      ...(this.#inFlight?.reads ?? []),
      ...this.#answered.flatMap((round) => round.reads),
    ]
    this.#queued = []
    this.#inFlight = undefined
    this.#answered.length = 0
    for (const read of all) this.#end(read, code)
  }

  /**
   * The former leader may never respond, so the reads of the request in flight fail, as in etcd.
   * A stopping member retries them, because its own leadership transfer must fail no call.
   */
  onLeaderChange(): void {
    const round = this.#inFlight
    if (round === undefined) return
    this.#inFlight = undefined
    if (this.#options.runState.isStopping) {
      this.#queued = [...round.reads, ...this.#queued]
      this.#options.loop.noteInput()
    } else for (const read of round.reads) this.#end(read, 'LEADER_CHANGED')
  }

  #tryReserve(bytes: number): boolean {
    const memory = this.#memory
    if (memory.bytesOf('reads') + bytes > GUARANTEED_BYTES) return memory.tryReserve('reads', bytes)
    memory.reserve('reads', bytes)
    return true
  }

  #end(read: Read, failure: ErrorCode | undefined): void {
    this.#waitingCount--
    this.#memory.release('reads', read.bytes)
    read.done(failure)
  }

  /** Fails the reads that have timed out, and returns the others. */
  #expire(reads: Read[], nowMs: number, code: ErrorCode): Read[] {
    const late = reads.filter((read) => read.deadlineMs <= nowMs)
    if (late.length === 0) return reads
    this.failedCount++
    for (const read of late) this.#end(read, code)
    return reads.filter((read) => read.deadlineMs > nowMs)
  }
}

function equal(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false
  for (let at = 0; at < a.length; at++) if (a[at] !== b[at]) return false
  return true
}
