import type { ErrorCode } from '../../base/errors.js'
import { type MemberId, NO_MEMBER } from '../../base/ids.js'
import type { SoftState } from '../../core/raft/raw-node.js'

/** Called when a wait ends; without a failure, the awaited member is the leader. */
export type LeadershipDone = (failure: ErrorCode | undefined) => void

interface Waiter {
  readonly target: MemberId
  readonly deadlineMs: number
  readonly done: LeadershipDone
  readonly isFutile: () => boolean
}

const never = (): boolean => false

/** What a new soft state changed. */
export interface LeadershipChange {
  readonly isOtherLeader: boolean
  /** This member has lost leadership. */
  readonly isDemoted: boolean
}

/**
 * The current leader as this member sees it, and the callers that wait for a leadership transfer.
 * The fields are read for every request; only `onSoftState` writes them.
 */
export class Leadership {
  /** NO_MEMBER if there is no leader. */
  leaderId: MemberId
  /** Whether this member is the leader. */
  isLeader: boolean
  /** When the latest leader was first seen, monotonic ms; -Infinity before the first one. */
  electedMs = Number.NEGATIVE_INFINITY
  changesSeen = 0
  #waiters: Waiter[] = []
  /** Whether `expire` may have work. Read-only for other classes. */
  isAwaited = false

  constructor({ lead, role }: SoftState) {
    this.leaderId = lead
    this.isLeader = role === 'leader'
  }

  onSoftState({ lead, role }: SoftState, nowMs: number): LeadershipChange {
    const isOtherLeader = this.leaderId !== lead
    const isDemoted = this.isLeader && role !== 'leader'
    this.leaderId = lead
    this.isLeader = role === 'leader'
    if (isOtherLeader) {
      if (lead !== NO_MEMBER) {
        this.changesSeen++
        this.electedMs = nowMs
      }
      const reached = this.#waiters.filter(({ target }) => target === lead)
      this.#waiters = this.#waiters.filter(({ target }) => target !== lead)
      for (const { done } of reached) done(undefined)
    }
    return { isOtherLeader, isDemoted }
  }

  /**
   * Waits until `target` is the leader. Fails at `deadlineMs`, or when `isFutile`, which is called
   * on each tick, returns true.
   */
  waitFor(
    target: MemberId,
    deadlineMs: number,
    done: LeadershipDone,
    isFutile: () => boolean = never,
  ): void {
    this.#waiters.push({ target, deadlineMs, done, isFutile })
    this.isAwaited = true
  }

  expire(nowMs: number): void {
    this.isAwaited = this.#waiters.length > 0
    if (!this.isAwaited) return
    const late = this.#waiters.filter(
      ({ deadlineMs, isFutile }) => deadlineMs <= nowMs || isFutile(),
    )
    this.#waiters = this.#waiters.filter((waiter) => !late.includes(waiter))
    for (const { done } of late) done('TIMEOUT_LEADER_TRANSFER')
  }
}
