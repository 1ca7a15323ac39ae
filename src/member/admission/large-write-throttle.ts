import { isCallerGone } from '../../base/caller-gone.js'
import type { ErrorCode } from '../../base/errors.js'
import { invariant } from '../../base/invariant.js'
import { NO_CLIENT } from '../../base/scheduling/fair-queue.js'
import type { Clock, Scheduler } from '../../ports/clock.js'
import type { Log } from '../../ports/log.js'
import type { CallOrigin } from '../../ports/rpc.js'
import { CANCELLED, type Proposal, type ProposalOutcome } from '../raft/pending-proposals.js'

/** A client with more large writes in flight is throttled. Typical worker pools have fewer. */
export const THROTTLE_WRITES_MIN = 128
/**
 * Combined rate of all throttled clients while other clients write. At three times this rate, the
 * tail latency of the others more than doubles (the noisy-neighbour benchmark).
 */
export const THROTTLE_BYTES_PER_SECOND = 8 * 1024 * 1024
/** How long a client counts as active after a small write, ms. */
export const OTHERS_ACTIVE_MS = 1000
/** Maximum delay of a write, ms. With the rate above, it also bounds the bytes that are held. */
export const HELD_MS_MAX = 30_000
/** Maximum delay of a write as a fraction of the time until its deadline. */
const DEADLINE_SHARE = 0.5
/** Minimum interval between warnings, ms. */
const REPORT_MS = 60_000

type Done = Proposal['done']

/** A client's large write that is not a proposal yet. */
export interface LargeWrite {
  /** The user name, or else the connection's address. */
  readonly client: string
  readonly place: CallOrigin
  readonly bytes: number
  readonly done: Done
  /** Proposes the write with the given completion callback. */
  readonly propose: (done: Done) => void
}

interface Held {
  readonly write: LargeWrite
  readonly dueMs: number
  next: Held | undefined
}

export interface LargeWriteThrottleOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly scheduler: Pick<Scheduler, 'later'>
  readonly log: Pick<Log, 'warn'>
}

/**
 * Throttles clients that have hundreds of large writes in flight while other clients are writing.
 * Fair queuing is not enough: a small write would still wait for a saturated disk and garbage
 * collector. The request timeout of a held write starts when it is released. If a new write's
 * deadline leaves too little time to hold it, all held writes are released at once.
 */
export class LargeWriteThrottle {
  readonly #options: LargeWriteThrottleOptions
  /** Number of large writes in flight or held, by client. */
  readonly #counts = new Map<string, number>()
  #oldest: Held | undefined
  #newest: Held | undefined
  #cancelTimer: (() => void) | undefined
  /** The last two clients that made a small write, and when. */
  #writer = NO_CLIENT
  #writerMs = Number.NEGATIVE_INFINITY
  #formerWriter = NO_CLIENT
  #formerWriterMs = Number.NEGATIVE_INFINITY
  #reportedMs = Number.NEGATIVE_INFINITY
  /** Total size of the held writes. Read-only for other classes. */
  heldBytes = 0

  constructor(options: LargeWriteThrottleOptions) {
    this.#options = options
  }

  /** Records that a client proposed a small write. */
  onSmallWrite(client: string, nowMs: number): void {
    if (client !== this.#writer) {
      this.#formerWriter = this.#writer
      this.#formerWriterMs = this.#writerMs
      this.#writer = client
    }
    this.#writerMs = nowMs
  }

  /** Proposes a large write, at once or after a delay. */
  add(write: LargeWrite): void {
    const { client, place, bytes } = write
    const count = this.#counts.get(client) ?? 0
    this.#counts.set(client, count + 1)
    const nowMs = this.#options.clock.monotonicMs()
    if (count < THROTTLE_WRITES_MIN || !this.#areOthersActive(nowMs)) {
      this.#propose(write)
      return
    }
    const dueMs = (this.#newest?.dueMs ?? nowMs) + (bytes / THROTTLE_BYTES_PER_SECOND) * 1000
    const leftMs = (place.deadlineMs ?? Number.POSITIVE_INFINITY) - nowMs
    if (dueMs - nowMs <= Math.min(HELD_MS_MAX, leftMs * DEADLINE_SHARE)) {
      this.#hold({ write, dueMs, next: undefined }, nowMs)
      return
    }
    // Release all: otherwise the held writes would also queue behind every write that overtook
    // them.
    this.#release(Number.POSITIVE_INFINITY)
    this.#propose(write)
  }

  /** Fails the held writes whose callers have left. Takes time linear in the held writes. */
  dropCancelled(): void {
    const cancelled: LargeWrite[] = []
    let kept: Held | undefined
    for (let held = this.#oldest; held !== undefined; held = held.next) {
      if (!isCallerGone(held.write.place)) {
        kept = held
        continue
      }
      if (kept === undefined) this.#oldest = held.next
      else kept.next = held.next
      this.heldBytes -= held.write.bytes
      cancelled.push(held.write)
    }
    this.#newest = kept
    for (const write of cancelled) this.#end(write, CANCELLED)
  }

  /** Fails all held writes. */
  failAll(code: ErrorCode): void {
    this.#cancelTimer?.()
    this.#cancelTimer = undefined
    while (this.#oldest !== undefined) this.#end(this.#take(this.#oldest), { kind: 'failed', code })
  }

  #areOthersActive(nowMs: number): boolean {
    const isOther = (client: string, atMs: number): boolean =>
      nowMs - atMs < OTHERS_ACTIVE_MS && (this.#counts.get(client) ?? 0) < THROTTLE_WRITES_MIN
    return (
      isOther(this.#writer, this.#writerMs) || isOther(this.#formerWriter, this.#formerWriterMs)
    )
  }

  #hold(held: Held, nowMs: number): void {
    if (this.#newest === undefined) this.#oldest = held
    else this.#newest.next = held
    this.#newest = held
    this.heldBytes += held.write.bytes
    this.#cancelTimer ??= this.#options.scheduler.later(held.dueMs - nowMs, this.#onDue)
    if (nowMs - this.#reportedMs < REPORT_MS) return
    this.#reportedMs = nowMs
    this.#options.log.warn('throttling a client with many large writes in flight', {
      client: held.write.client,
      'writes-max': THROTTLE_WRITES_MIN,
      'bytes-per-second': THROTTLE_BYTES_PER_SECOND,
    })
  }

  readonly #onDue = (): void => {
    const nowMs = this.#options.clock.monotonicMs()
    this.#release(this.#areOthersActive(nowMs) ? nowMs : Number.POSITIVE_INFINITY)
  }

  /** Proposes the writes that are due by `untilMs`. */
  #release(untilMs: number): void {
    this.#cancelTimer?.()
    while (this.#oldest !== undefined && this.#oldest.dueMs <= untilMs) {
      const write = this.#take(this.#oldest)
      if (isCallerGone(write.place)) this.#end(write, CANCELLED)
      else this.#propose(write)
    }
    const next = this.#oldest
    this.#cancelTimer = next && this.#options.scheduler.later(next.dueMs - untilMs, this.#onDue)
  }

  #take({ write, next }: Held): LargeWrite {
    this.#oldest = next
    if (next === undefined) this.#newest = undefined
    this.heldBytes -= write.bytes
    return write
  }

  #propose(write: LargeWrite): void {
    write.propose((outcome) => this.#end(write, outcome))
  }

  #end({ client, done }: LargeWrite, outcome: ProposalOutcome): void {
    const count = this.#counts.get(client)
    invariant(count !== undefined, 'a large write ends once')
    if (count > 1) this.#counts.set(client, count - 1)
    else this.#counts.delete(client)
    done(outcome)
  }
}
