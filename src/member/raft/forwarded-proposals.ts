import { mark, threshold } from '../../base/fault-injection/buggify.js'
import { NO_MEMBER } from '../../base/ids.js'
import { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import type { Message } from '../../wire/raftpb.js'
import type { MemberOptions } from '../member-options.js'
import { requestTimeoutMs } from '../member-settings.js'
import type { Leadership } from './leadership.js'
import type { RaftLoop } from './raft-loop.js'

/**
 * Maximum payload of a merged message. Merging helps because a peer stream limits its message
 * count.
 */
const JOINED_BYTES_MAX = 1024 * 1024

interface Waiting {
  readonly message: Message
  readonly bytes: number
  readonly deadlineMs: number
}

export interface ForwardedProposalsOptions
  extends Pick<MemberOptions, 'clock' | 'memoryBudget' | 'settings'> {
  readonly leadership: Pick<Leadership, 'leaderId'>
  readonly loop: Pick<RaftLoop, 'noteInput'>
  /** Passes a message to Raft; returns false if Raft dropped its proposals. */
  readonly step: (message: Message) => boolean
}

/**
 * Queues proposals that other members forwarded to a leader that is transferring its leadership or
 * has lost it. Raft would drop them, and their clients would wait for the request timeout. They
 * stay here, oldest first, until Raft appends them or forwards them to the next leader.
 *
 * A proposal leaves the queue as soon as Raft accepts it, so none is applied twice.
 */
export class ForwardedProposals {
  readonly #options: ForwardedProposalsOptions
  readonly #budget: MemoryBudget
  #waiting: Waiting[] = []

  constructor(options: ForwardedProposalsOptions) {
    this.#options = options
    this.#budget = options.memoryBudget ?? new MemoryBudget()
  }

  /** Number of queued messages. */
  get count(): number {
    return this.#waiting.length
  }

  /** Queues a message that Raft dropped; returns false if the memory budget is used up. */
  add(message: Message): boolean {
    let bytes = 0
    for (const { data } of message.entries) bytes += data.length
    if (!this.#budget.tryReserve('proposals', bytes)) return false
    mark('member/forwarded-waits')
    const { clock, settings } = this.#options
    const deadlineMs = clock.monotonicMs() + requestTimeoutMs(settings)
    this.#waiting.push({ message, bytes, deadlineMs })
    this.#options.loop.noteInput()
    return true
  }

  /** Merges the queued proposals into few messages and passes them to Raft until it drops one. */
  submit(): void {
    if (this.#waiting.length === 0) return
    this.#submitSome()
    if (this.#waiting.length > 0) this.#options.loop.noteInput()
  }

  #submitSome(): void {
    const { leadership, step } = this.#options
    if (leadership.leaderId === NO_MEMBER) return
    for (let [first] = this.#waiting; first !== undefined; [first] = this.#waiting) {
      const count = this.#joinedCount()
      const joined = this.#waiting.slice(0, count)
      const entries = joined.flatMap(({ message }) => message.entries)
      if (!step({ ...first.message, entries })) return
      this.#removeOldest(count)
    }
  }

  /**
   * How many of the oldest messages to merge. A membership change may be invalid, so it goes alone.
   */
  #joinedCount(): number {
    const areNormal = ({ message }: Waiting): boolean =>
      message.entries.every(({ type }) => type === 'EntryNormal')
    const isAlone = !this.#waiting.slice(0, 1).every(areNormal)
    let bytes = 0
    const end = this.#waiting.findIndex((waiting, at) => {
      bytes += waiting.bytes
      return (
        at > 0 &&
        (isAlone ||
          bytes > threshold('member/forwarded-bytes', JOINED_BYTES_MAX) ||
          !areNormal(waiting))
      )
    })
    return end < 0 ? this.#waiting.length : end
  }

  /** Drops the messages whose requests have timed out. */
  expire(nowMs: number): void {
    if (this.#waiting.length === 0) return
    const inTime = this.#waiting.findIndex(({ deadlineMs }) => deadlineMs > nowMs)
    this.#removeOldest(inTime < 0 ? this.#waiting.length : inTime)
  }

  #removeOldest(count: number): void {
    for (const { bytes } of this.#waiting.splice(0, count)) this.#budget.release('proposals', bytes)
  }
}
