import { invariant } from '../../../base/invariant.js'
import type { Clock } from '../../../ports/clock.js'
import type { Message } from '../../../wire/raftpb.js'
import type { PeerTimers } from '../http/peer-timers.js'

/** Maximum delay of a commit update, ms. */
export const COMMIT_DELAY_MS = 3
/**
 * Number of updates sent without delay after too many delayed ones timed out: a client may be
 * waiting for each.
 */
export const UNDELAYED_UPDATES = 100
/** Up to this share of delayed updates may time out merely because a busy machine pauses. */
const TIMEOUT_SHARE_MAX = 0.2
/** Weight of the latest delayed update in the moving average of that share. */
const LATEST_WEIGHT = 1 / 16

export interface CommitCoalescerOptions {
  readonly clock: Clock
  readonly timers: Pick<PeerTimers, 'later'>
  /** Writes an append to the peer's stream; `nowMs` is the current time. */
  readonly send: (message: Message, nowMs: number) => void
}

/**
 * Coalesces commit updates (empty MsgApp messages that carry only the commit index) for one
 * follower. With sequential writes, each update would cost a message and its response, a fifth of a
 * millisecond before the next append carries the same commit index. So while writes follow each
 * other closely, an update is delayed until that append replaces it, for at most COMMIT_DELAY_MS.
 * This is safe: to Raft, a replaced update is a lost message (Raft §5.3: appends carry the commit
 * index).
 *
 * A follower that forwarded a proposal gets its updates without delay, until everything sent to it
 * since is committed.
 *
 * States: empty ↔ holding one update. Message order is preserved: any message that does not replace
 * the update, including a ReadIndex response, is sent after it.
 */
export class CommitCoalescer {
  readonly #options: CommitCoalescerOptions
  #held: Message | undefined
  #heldAtMs = 0
  #cancelTimer: (() => void) | undefined
  /** Whether the latest update was closely followed by an append that made it redundant. */
  #isSteady = false
  #lastUpdateMs = Number.NEGATIVE_INFINITY
  #undelayedLeft = 0
  /** Moving average of the share of delayed updates that timed out without being replaced. */
  #timeoutShare = TIMEOUT_SHARE_MAX
  /** Progress of the follower's last forwarded proposal. */
  #proposal: 'arrived' | 'sent' | 'committed' = 'committed'

  constructor(options: CommitCoalescerOptions) {
    this.#options = options
  }

  /** Sends an append, or delays it if it carries only a commit index. */
  offer(message: Message, nowMs: number): void {
    invariant(message.type === 'MsgApp', 'commit updates are appends')
    const held = this.#held
    if (held !== undefined) {
      if (replaces(message, held)) this.#timeoutShare *= 1 - LATEST_WEIGHT
      else this.flush()
      this.#held = undefined
    }
    if (message.entries.length > 0) {
      this.#isSteady = nowMs - this.#lastUpdateMs <= COMMIT_DELAY_MS
      if (this.#proposal === 'arrived') this.#proposal = 'sent'
      this.#options.send(message, nowMs)
      return
    }
    this.#lastUpdateMs = nowMs
    if (!this.#isSteady || this.#proposal !== 'committed' || this.#undelayedLeft > 0) {
      if (this.#undelayedLeft > 0) this.#undelayedLeft--
      if (this.#proposal === 'sent' && message.commit >= message.index) this.#proposal = 'committed'
      this.#options.send(message, nowMs)
      return
    }
    this.#held = message
    this.#heldAtMs = nowMs
    this.#cancelTimer ??= this.#options.timers.later(COMMIT_DELAY_MS, this.#onTimer)
  }

  /**
   * The follower forwarded a proposal. Its client waits until the follower learns of the commit.
   */
  onProposal(): void {
    this.#proposal = 'arrived'
  }

  /** Sends the delayed update, if any. Call before sending any other message. */
  flush(): void {
    const held = this.#held
    if (held === undefined) return
    this.#held = undefined
    this.#options.send(held, this.#options.clock.monotonicMs())
  }

  /** Sends the delayed update and clears the timer. */
  stop(): void {
    this.flush()
    this.#cancelTimer?.()
    this.#cancelTimer = undefined
  }

  readonly #onTimer = (): void => {
    this.#cancelTimer = undefined
    if (this.#held === undefined) return
    const leftMs = this.#heldAtMs + COMMIT_DELAY_MS - this.#options.clock.monotonicMs()
    if (leftMs > 0) {
      this.#cancelTimer = this.#options.timers.later(leftMs, this.#onTimer)
      return
    }
    this.#timeoutShare += (1 - this.#timeoutShare) * LATEST_WEIGHT
    if (this.#timeoutShare > TIMEOUT_SHARE_MAX) this.#undelayedLeft = UNDELAYED_UPDATES
    this.flush()
  }
}

/** Whether this append makes the commit update redundant. */
function replaces(message: Message, update: Message): boolean {
  return (
    message.term === update.term && message.index >= update.index && message.commit >= update.commit
  )
}
