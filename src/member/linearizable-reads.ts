import type { ErrorCode } from '../base/errors.js'
import { buggify, mark } from '../base/fault-injection/buggify.js'
import { goDuration } from '../base/format/go-duration.js'
import { type LogIndex, NO_MEMBER } from '../base/ids.js'
import { invariant } from '../base/invariant.js'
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
}

interface Round {
  /** One context per attempt of the ReadIndex request. A response to any of them counts. */
  readonly contexts: Uint8Array[]
  readonly reads: Read[]
  /** When the request was last sent; it is retried every READ_RETRY_MS. */
  askedMs: number
  /** Set by the response. The reads run once the applied index reaches it. */
  index: LogIndex | undefined
}

/** Retry interval of an unanswered ReadIndex request, ms. */
const READ_RETRY_MS = 500
/** Maximum number of rounds that wait for their index to be applied; further reads stay queued. */
const ANSWERED_ROUNDS_MAX = 1024

export interface LinearizableReadsOptions
  extends Pick<MemberOptions, 'clock' | 'log' | 'node' | 'requestIds' | 'settings' | 'tracer'> {
  readonly runState: Pick<RunState, 'isStopped'>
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
  #queued: Read[] = []
  #inFlight: Round | undefined
  readonly #answered: Round[] = []
  /** Whether `tick` may have work. Read-only for other classes. */
  areWaiting = false

  constructor(options: LinearizableReadsOptions) {
    this.#options = options
  }

  get waitingCount(): number {
    let count = this.#queued.length + (this.#inFlight?.reads.length ?? 0)
    for (const round of this.#answered) count += round.reads.length
    return count
  }

  /** Queues a linearizable read. `nowMs` is the current time, if the caller has already read it. */
  linearize(done: ReadDone, nowMs?: number): void {
    const { clock, loop, settings, tracer } = this.#options
    const { isStopped } = this.#options.runState
    if (isStopped) {
      done('STOPPED')
      return
    }
    const deadlineMs = (nowMs ?? clock.monotonicMs()) + requestTimeoutMs(settings)
    this.#queued.push({ done: tracer === undefined ? done : tracer.reading(done), deadlineMs })
    this.areWaiting = true
    loop.noteInput()
    loop.poke()
  }

  /** Sends one ReadIndex request for all queued reads, unless one is already in flight. */
  submit(): void {
    if (this.#queued.length === 0) return
    const { clock, leadership, node, requestIds } = this.#options
    const isFull = this.#answered.length >= ANSWERED_ROUNDS_MAX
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
    this.#answered.push(round)
    const { exchange, loop } = this.#options
    // The state cannot be read while a snapshot is being installed.
    if (!exchange.isReplacing) this.onApplied(loop.appliedIndex)
  }

  /** Runs the reads whose index has been applied. */
  onApplied(applied: LogIndex): void {
    for (;;) {
      const round = this.#answered[0]
      if (round === undefined) return
      invariant(round.index !== undefined, 'an answered round has an index')
      if (round.index > applied) return
      this.#answered.shift()
      for (const read of round.reads) read.done(undefined)
    }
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
      const left = this.#expire(round.reads, nowMs, 'TIMEOUT')
      round.reads.length = 0
      round.reads.push(...left)
      if (left.length === 0) this.#inFlight = undefined
    }
    for (const answered of this.#answered) {
      const left = this.#expire(answered.reads, nowMs, 'TIMEOUT_WAIT_APPLIED')
      answered.reads.length = 0
      answered.reads.push(...left)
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
    for (const read of all) read.done(code)
  }

  /**
   * The former leader may never respond, so the reads of the request in flight fail, as in etcd.
   */
  onLeaderChange(): void {
    const round = this.#inFlight
    if (round === undefined) return
    this.#inFlight = undefined
    for (const read of round.reads) read.done('LEADER_CHANGED')
  }

  #expire(reads: readonly Read[], nowMs: number, code: ErrorCode): Read[] {
    const late = reads.filter((read) => read.deadlineMs <= nowMs)
    if (late.length === 0) return [...reads]
    this.failedCount++
    for (const read of late) read.done(code)
    return reads.filter((read) => read.deadlineMs > nowMs)
  }
}

function equal(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false
  for (let at = 0; at < a.length; at++) if (a[at] !== b[at]) return false
  return true
}
