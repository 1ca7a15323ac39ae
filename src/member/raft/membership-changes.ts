import { isCallerGone, type WaitingCaller } from '../../base/caller-gone.js'
import type { ErrorCode } from '../../base/errors.js'
import { mark } from '../../base/fault-injection/buggify.js'
import type { MemberId } from '../../base/ids.js'
import { NO_MEMBER, type RequestId } from '../../base/ids.js'
import type { ConfChange } from '../../wire/raftpb.js'
import type { MemberOptions } from '../member-options.js'
import type { Leadership } from './leadership.js'
import type { PendingProposals } from './pending-proposals.js'
import { CANCELLED } from './pending-proposals.js'
import type { RaftLoop } from './raft-loop.js'

/** Maximum number of pending changes; more are rejected. Raft accepts only one at a time. */
const CHANGES_MAX = 100
/** Election timeouts for which a change waits for a leader. */
const LEADERLESS_TIMEOUTS = 3

/** The result of a membership change. */
export type MembershipOutcome =
  | { readonly kind: 'changed' }
  | { readonly kind: 'failed'; readonly code: ErrorCode }
export type MembershipDone = (outcome: MembershipOutcome) => void

/** A membership change to propose; `context` is the JSON payload of its ConfChange. */
export interface ProposedChange {
  readonly type: ConfChange['type']
  readonly nodeId: MemberId
  readonly context: string
  /** Called before each attempt; returns why the change must not be proposed now, if at all. */
  readonly refusal?: () => ErrorCode | undefined
  /** Once this client has left, the change is neither proposed nor repeated. */
  readonly client?: WaitingCaller | undefined
}

interface Change {
  readonly confChange: ConfChange
  readonly refusal: () => ErrorCode | undefined
  readonly client: WaitingCaller | undefined
  readonly startedMs: number
  /** When Raft last accepted the change; undefined if it has not yet. */
  proposedMs: number | undefined
}

export interface MembershipChangesOptions extends Pick<MemberOptions, 'node' | 'settings'> {
  readonly leadership: Pick<Leadership, 'leaderId'>
  readonly loop: Pick<RaftLoop, 'poke'>
  readonly proposals: Pick<PendingProposals, 'get' | 'settle'>
}

/**
 * Proposes membership changes and retries them. Raft loses a change when the leader fails, drops it
 * during a leadership transfer, and replaces it with an empty entry while another change is
 * unapplied. A change therefore waits for a leader, and is proposed again after an election
 * timeout. That is safe for adding, promoting and removing, where a second entry has no effect. An
 * update is proposed only once, because a repeat could undo a later update.
 */
export class MembershipChanges {
  readonly #options: MembershipChangesOptions
  readonly #open = new Map<RequestId, Change>()
  /** Whether `submit` has work. Read-only for other classes. */
  areOpen = false

  constructor(options: MembershipChangesOptions) {
    this.#options = options
  }

  get isFull(): boolean {
    return this.#open.size >= CHANGES_MAX
  }

  /** Adds a change. Its proposal must already be registered in `PendingProposals`. */
  add(change: ProposedChange, id: RequestId, context: Uint8Array, nowMs: number): void {
    const { type, nodeId, client, refusal = () => undefined } = change
    const confChange = { id, type, nodeId, context }
    this.#open.set(id, { confChange, refusal, client, startedMs: nowMs, proposedMs: undefined })
    this.areOpen = true
    this.submit(nowMs)
  }

  /** Proposes the changes that are due. Called for each new change and on each tick. */
  submit(nowMs: number): void {
    for (const [id, change] of this.#open) {
      if (this.#options.proposals.get(id) === undefined) this.#open.delete(id)
      else if (isCallerGone(change.client)) this.#cancel(id, change)
      else if (this.#options.leadership.leaderId === NO_MEMBER)
        this.#endWithoutLeader(id, change, nowMs)
      else if (this.#isDue(change, nowMs)) this.#propose(id, change, nowMs)
    }
    this.areOpen = this.#open.size > 0
  }

  /** A change that Raft has taken may still be applied, so it waits for its outcome. */
  #cancel(id: RequestId, { proposedMs }: Change): void {
    this.#open.delete(id)
    if (proposedMs === undefined) this.#options.proposals.settle(id, CANCELLED)
  }

  #endWithoutLeader(id: RequestId, { startedMs, proposedMs }: Change, nowMs: number): void {
    const untilMs = startedMs + LEADERLESS_TIMEOUTS * this.#options.settings.electionTimeoutMs
    if (proposedMs !== undefined || nowMs < untilMs) return
    this.#options.proposals.settle(id, { kind: 'failed', code: 'NO_LEADER' })
  }

  #isDue({ confChange, proposedMs }: Change, nowMs: number): boolean {
    if (proposedMs === undefined) return true
    const isRepeatable = confChange.type !== 'ConfChangeUpdateNode'
    return isRepeatable && nowMs >= proposedMs + this.#options.settings.electionTimeoutMs
  }

  #propose(id: RequestId, change: Change, nowMs: number): void {
    const { confChange, proposedMs } = change
    const refusal = change.refusal()
    if (refusal !== undefined) {
      // An earlier attempt may still be applied, so fail only if there was none.
      if (proposedMs === undefined)
        this.#options.proposals.settle(id, { kind: 'failed', code: refusal })
      return
    }
    if (this.#options.node.proposeConfChange(confChange) !== 'ok') return
    if (proposedMs !== undefined) mark('member/change-again')
    change.proposedMs = nowMs
    this.#options.loop.poke()
  }
}
