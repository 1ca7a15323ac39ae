import { mark } from '../base/buggify.js'
import { NO_MEMBER } from '../base/ids.js'
import type { Message } from '../wire/raftpb.js'
import type { Leadership } from './leadership.js'
import type { MemberOptions } from './member-options.js'
import { requestTimeoutMs } from './member-settings.js'
import type { RaftLoop } from './raft-loop.js'

/** Bytes of payload that wait; one more message that goes beyond is dropped. */
const WAITING_BYTES_MAX = 64 * 1024 * 1024
/** Bytes of payload put into one message: a stream between members holds so many messages only. */
const JOINED_BYTES_MAX = 1024 * 1024
/** Where the log in memory has a limit: no more than this share of it. */
const WAITING_SHARE = 0.5

interface Waiting {
  readonly message: Message
  readonly bytes: number
  readonly deadlineMs: number
}

export interface ForwardedProposalsOptions extends Pick<MemberOptions, 'clock' | 'settings'> {
  readonly leadership: Pick<Leadership, 'leaderId'>
  readonly loop: Pick<RaftLoop, 'noteInput'>
  /** Passes a message to Raft; returns false if Raft dropped its proposals. */
  readonly step: (message: Message) => boolean
}

/**
 * Proposals of other members that raft does not take: they were sent to a leader that hands over,
 * or leads no more. Raft would drop them, and their clients wait until the request times out. Here
 * they wait, oldest first, until raft appends them or passes them on to the next leader.
 *
 * Each goes to raft until it is taken once, and is forgotten then. So none is made twice.
 */
export class ForwardedProposals {
  readonly #options: ForwardedProposalsOptions
  readonly #bytesMax: number
  #waiting: Waiting[] = []
  #bytes = 0

  constructor(options: ForwardedProposalsOptions) {
    this.#options = options
    const { logBytesMax = Number.POSITIVE_INFINITY } = options.settings
    this.#bytesMax = Math.min(WAITING_BYTES_MAX, logBytesMax * WAITING_SHARE)
  }

  /** Messages that wait. */
  get count(): number {
    return this.#waiting.length
  }

  /** Keeps a message that raft dropped; false = there is no room. */
  add(message: Message): boolean {
    let bytes = 0
    for (const { data } of message.entries) bytes += data.length
    if (this.#bytes + bytes > this.#bytesMax) return false
    mark('member/forwarded-waits')
    const { clock, settings } = this.#options
    const deadlineMs = clock.monotonicMs() + requestTimeoutMs(settings)
    this.#waiting.push({ message, bytes, deadlineMs })
    this.#bytes += bytes
    this.#options.loop.noteInput()
    return true
  }

  /** Gives raft what waits, as far as it takes it, in few messages. */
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
      this.#forget(count)
    }
  }

  /** How many of the oldest go together. A change of membership, which may be bad, goes alone. */
  #joinedCount(): number {
    const areNormal = ({ message }: Waiting): boolean =>
      message.entries.every(({ type }) => type === 'EntryNormal')
    const isAlone = !this.#waiting.slice(0, 1).every(areNormal)
    let bytes = 0
    const end = this.#waiting.findIndex((waiting, at) => {
      bytes += waiting.bytes
      return at > 0 && (isAlone || bytes > JOINED_BYTES_MAX || !areNormal(waiting))
    })
    return end < 0 ? this.#waiting.length : end
  }

  /** Lets go of those whose clients have given up. */
  expire(nowMs: number): void {
    if (this.#waiting.length === 0) return
    const inTime = this.#waiting.findIndex(({ deadlineMs }) => deadlineMs > nowMs)
    this.#forget(inTime < 0 ? this.#waiting.length : inTime)
  }

  /** The oldest `count` wait no more. */
  #forget(count: number): void {
    for (const { bytes } of this.#waiting.splice(0, count)) this.#bytes -= bytes
  }
}
