import { invariant } from '../../base/invariant.js'
import type { Clock } from '../../ports/clock.js'
import type { Message } from '../../wire/raftpb.js'

/** How long a notice may be kept back, ms. */
export const NOTICE_HOLD_MS = 3
/** After too many were kept back in vain, so many leave at once: a client may wait for each. */
export const PROMPT_NOTICES = 100
/** A smaller share of the latest notices is kept back in vain for pauses of a busy machine. */
const VAIN_SHARE_MAX = 0.2
/** How much the latest notice that was kept back counts in that share. */
const LATEST_WEIGHT = 1 / 16

export interface CommitNoticesOptions {
  readonly clock: Clock
  /** Hands an append to the peer's stream; `nowMs` is the present time. */
  readonly send: (message: Message, nowMs: number) => void
}

/**
 * Appends without entries bring a follower the commit index. With one write after the other each
 * would cost the leader and its follower a message there and one back, a fifth of a millisecond
 * before the next append says the same. So while writes follow each other closely, a notice is
 * kept back until that append replaces it, for NOTICE_HOLD_MS at most. Raft allows for it: a notice
 * that is replaced is a message that was lost (Raft §5.3: appends carry the commit index).
 *
 * A follower that forwarded a proposal gets its notices at once, until all that it was sent since
 * is committed. The answer to a read goes behind the notice like every other message.
 *
 * States: empty ↔ holding one notice. Order per peer is kept: whatever does not replace the notice
 * is sent behind it.
 */
export class CommitNotices {
  readonly #options: CommitNoticesOptions
  #held: Message | undefined
  #heldAtMs = 0
  #timer: NodeJS.Timeout | undefined
  /** Whether the latest notice was followed closely by an append that says the same. */
  #isSteady = false
  #noticedAtMs = Number.NEGATIVE_INFINITY
  #promptCount = 0
  /** Of the latest notices that were kept back, those that no append replaced. */
  #vainShare = VAIN_SHARE_MAX
  /** How far the last proposal of the follower has come. */
  #proposal: 'arrived' | 'sent' | 'committed' = 'committed'

  constructor(options: CommitNoticesOptions) {
    this.#options = options
  }

  /** Sends an append, or keeps it back when it has nothing but a commit index. */
  offer(message: Message, nowMs: number): void {
    invariant(message.type === 'MsgApp', 'notices are appends')
    const held = this.#held
    if (held !== undefined) {
      if (replaces(message, held)) this.#vainShare *= 1 - LATEST_WEIGHT
      else this.flush()
      this.#held = undefined
    }
    if (message.entries.length > 0) {
      this.#isSteady = nowMs - this.#noticedAtMs <= NOTICE_HOLD_MS
      if (this.#proposal === 'arrived') this.#proposal = 'sent'
      this.#options.send(message, nowMs)
      return
    }
    this.#noticedAtMs = nowMs
    if (!this.#isSteady || this.#proposal !== 'committed' || this.#promptCount > 0) {
      if (this.#promptCount > 0) this.#promptCount--
      if (this.#proposal === 'sent' && message.commit >= message.index) this.#proposal = 'committed'
      this.#options.send(message, nowMs)
      return
    }
    this.#held = message
    this.#heldAtMs = nowMs
    this.#timer ??= setTimeout(() => this.#onTimer(), NOTICE_HOLD_MS)
  }

  /** The follower forwarded a proposal, whose client waits until it is committed there. */
  onProposal(): void {
    this.#proposal = 'arrived'
  }

  /** Sends the notice that is kept back: something else is about to be sent. */
  flush(): void {
    const held = this.#held
    if (held === undefined) return
    this.#held = undefined
    this.#options.send(held, this.#options.clock.monotonicMs())
  }

  /** Sends what is kept back and ends the timer. */
  stop(): void {
    this.flush()
    clearTimeout(this.#timer)
    this.#timer = undefined
  }

  #onTimer(): void {
    this.#timer = undefined
    if (this.#held === undefined) return
    const leftMs = this.#heldAtMs + NOTICE_HOLD_MS - this.#options.clock.monotonicMs()
    if (leftMs > 0) {
      this.#timer = setTimeout(() => this.#onTimer(), leftMs)
      return
    }
    this.#vainShare += (1 - this.#vainShare) * LATEST_WEIGHT
    if (this.#vainShare > VAIN_SHARE_MAX) this.#promptCount = PROMPT_NOTICES
    this.flush()
  }
}

/** Whether a follower that gets this append needs the notice no more. */
function replaces(message: Message, notice: Message): boolean {
  return (
    message.term === notice.term && message.index >= notice.index && message.commit >= notice.commit
  )
}
