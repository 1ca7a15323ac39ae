import { buggify, mark } from '../base/buggify.js'
import type { ErrorCode } from '../base/errors.js'
import { goDuration } from '../base/go-duration.js'
import { type LogIndex, NO_MEMBER } from '../base/ids.js'
import { invariant } from '../base/invariant.js'
import type { Leadership } from './leadership.js'
import type { MemberOptions } from './member-options.js'
import { requestTimeoutMs } from './member-settings.js'
import type { RaftLoop } from './raft-loop.js'
import type { RunState } from './run-state.js'
import type { SnapshotExchange } from './snapshot-exchange.js'

/**
 * Called once the state here is at least as new as when the read began, or with why that cannot be
 * known.
 */
export type ReadDone = (failure: ErrorCode | undefined) => void

interface Read {
  readonly done: ReadDone
  readonly deadlineMs: number
}

interface Round {
  /** One for each time that the question was put. An answer to any of them counts. */
  readonly contexts: Uint8Array[]
  readonly reads: Read[]
  /** When the question was last put to the leader; it is repeated each READ_RETRY_MS. */
  askedMs: number
  /** Set by the answer: reads run once applied reaches it. */
  index: LogIndex | undefined
}

/** Repeats of an unanswered question. */
const READ_RETRY_MS = 500
/** Rounds that wait to be applied; more than this and new reads wait for the oldest. */
const ANSWERED_ROUNDS_MAX = 1024

export interface ReadsOptions
  extends Pick<MemberOptions, 'clock' | 'log' | 'node' | 'requestIds' | 'settings' | 'tracer'> {
  readonly runState: Pick<RunState, 'isStopped'>
  readonly leadership: Pick<Leadership, 'leaderId'>
  readonly loop: Pick<RaftLoop, 'appliedIndex' | 'noteInput' | 'poke'>
  readonly exchange: Pick<SnapshotExchange, 'isReplacing'>
}

/**
 * Linearizable reads by read index (thesis 6.4). One question at a time is under way to the leader;
 * every read that arrives meanwhile shares the next one.
 */
export class Reads {
  readonly #options: ReadsOptions
  /** Questions to the leader that took long. */
  slowCount = 0
  /** Times at which reads ended without an answer in time. */
  failedCount = 0
  #queued: Read[] = []
  #asking: Round | undefined
  readonly #answered: Round[] = []
  /** Whether `tick` has something to look at. Written here alone. */
  areWaiting = false

  constructor(options: ReadsOptions) {
    this.#options = options
  }

  get waitingCount(): number {
    let count = this.#queued.length + (this.#asking?.reads.length ?? 0)
    for (const round of this.#answered) count += round.reads.length
    return count
  }

  /** Runs `done` once the state here is at least as new as now anywhere in the cluster. */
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

  /** Asks the leader for all queued reads together, unless a question is under way already. */
  submit(): void {
    if (this.#queued.length === 0) return
    const { clock, leadership, node, requestIds } = this.#options
    const isFull = this.#answered.length >= ANSWERED_ROUNDS_MAX
    if (this.#asking !== undefined || leadership.leaderId === NO_MEMBER || isFull) {
      this.#options.loop.noteInput()
      return
    }
    const context = requestIds.nextBytes()
    const askedMs = clock.monotonicMs()
    this.#asking = { contexts: [context], reads: this.#queued, askedMs, index: undefined }
    this.#queued = []
    node.readIndex(context)
  }

  /** The leader's answer. Answers to questions given up are ignored. */
  onAnswer(context: Uint8Array, index: LogIndex): void {
    const round = this.#asking
    if (round === undefined || !round.contexts.some((asked) => equal(asked, context))) return
    round.index = index
    this.#asking = undefined
    this.#answered.push(round)
    const { exchange, loop } = this.#options
    // There is no state to read while it is being replaced.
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

  /** Repeats a question without answer and fails the reads that are late. */
  tick(nowMs: number): void {
    const round = this.#asking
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
      // A leader of an older etcd takes a late confirmation of a context for one of its repetition.
      // It may then answer other reads after it was deposed (etcd issue 20418).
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
      if (left.length === 0) this.#asking = undefined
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
      ...(this.#asking?.reads ?? []),
      ...this.#answered.flatMap((round) => round.reads),
    ]
    this.#queued = []
    this.#asking = undefined
    this.#answered.length = 0
    for (const read of all) read.done(code)
  }

  /** The leader changed: who was asked may not answer, so what was asked is failed as etcd does. */
  onLeaderChange(): void {
    const round = this.#asking
    if (round === undefined) return
    this.#asking = undefined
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
