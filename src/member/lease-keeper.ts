import { buggify, mark } from '../base/buggify.js'
import type { ErrorCode } from '../base/errors.js'
import { passFailpoint } from '../base/failpoints.js'
import type { LeaseId } from '../base/ids.js'
import { exhaustive } from '../base/invariant.js'
import { type Caller, NOBODY } from '../core/auth/authorise.js'
import { ROOT_USER } from '../core/auth/v3-auth-state.js'
import {
  CHECKPOINT_BATCHES_PER_PASS_MAX,
  EXPIRED_PER_PASS_MAX,
  EXPIRY_PASS_MS,
} from '../core/lease/limits.js'
import { LeaseCheckpointRequest, LeaseRevokeRequest } from '../wire/rpc.js'
import type { CurrentState } from './current-state.js'
import type { Intake, ProposalDone } from './intake.js'
import type { Leadership } from './leadership.js'
import type { LeaseForwarder } from './lease-forwarder.js'
import type { MemberOptions } from './member-options.js'
import type { LeaseAnswer } from './member-parts.js'
import type { RaftLoop } from './raft-loop.js'
import type { Reads } from './reads.js'

/**
 * A member that was not ticked for so many intervals may have been succeeded without knowing it.
 */
const STALLED_TICKS = 3
/** With fewer revokes under way, the next pass need not wait for its time. */
const UNDER_WAY_LOW = EXPIRED_PER_PASS_MAX / 2
/** How long a keep-alive waits for the revoke of its lease, ms. */
const AWAIT_REVOKE_MS = 7000
/** Keep-alives of one lease that wait for its revoke; more are refused. */
const AWAITING_PER_LEASE_MAX = 1000

interface Awaiting {
  readonly deadlineMs: number
  readonly dones: Renewed[]
}

type Renewed = (
  outcome: LeaseAnswer | { readonly kind: 'failed'; readonly code: ErrorCode },
) => void

export interface LeaseKeeperOptions extends Pick<MemberOptions, 'clock' | 'node' | 'settings'> {
  readonly current: Pick<CurrentState, 'state'>
  readonly leadership: Pick<Leadership, 'isLeader'>
  readonly loop: Pick<RaftLoop, 'appliedIndex'>
  readonly intake: Pick<Intake, 'proposeAsLeader'>
  readonly reads: Pick<Reads, 'linearize'>
  readonly forwarder: Pick<LeaseForwarder, 'keepAlive'>
}

/** The leader's work on leases, pass by pass: revoking what ended, checkpoints, and renewals. */
export class LeaseKeeper {
  readonly #options: LeaseKeeperOptions
  /**
   * Keep-alives of leases that ended and whose revoke is under way, those that wait longest in
   * front.
   */
  readonly #awaiting = new Map<LeaseId, Awaiting>()
  #nextPassMs = 0
  #tickedMs = Number.NEGATIVE_INFINITY
  /** When this member last went on after it had stood still as the leader. */
  #resumedMs = Number.NEGATIVE_INFINITY
  /** When the last question was put to which a quorum said that this member leads. */
  #confirmedMs = Number.NEGATIVE_INFINITY
  /** Revokes that were proposed and have not ended. */
  #underWay = 0
  /** The last pass took as many leases as it may. */
  #hasMore = false
  /** Revokes proposed since the start. */
  expiredCount = 0
  /** How often this member ceased to lead. */
  #demotions = 0

  constructor(options: LeaseKeeperOptions) {
    this.#options = options
  }

  tick(nowMs = this.#options.clock.monotonicMs()): void {
    const { leadership, settings } = this.#options
    const { state } = this.#options.current
    const { lessor } = state
    // After a pause timers run before sockets are read: the tick must not make it forgotten.
    const isLate = nowMs - this.#tickedMs > STALLED_TICKS * settings.tickMs
    if (isLate && leadership.isLeader && Number.isFinite(this.#tickedMs)) this.#resumedMs = nowMs
    this.#tickedMs = nowMs
    if (this.#awaiting.size > 0) this.#expireAwaiting(nowMs)
    if (!lessor.isPrimary || nowMs < this.#nextPassMs) return
    this.#nextPassMs = nowMs + EXPIRY_PASS_MS
    this.#pass(nowMs)
    for (let batch = 0; batch < CHECKPOINT_BATCHES_PER_PASS_MAX; batch++) {
      const checkpoints = lessor.dueCheckpoints(nowMs)
      if (checkpoints.length === 0) return
      this.#propose('leaseCheckpoint', LeaseCheckpointRequest.encode({ checkpoints }))
    }
  }

  /** Begins to revoke what has ended, up to a limit. */
  #pass(nowMs: number): void {
    const max = buggify('member/revoke-one') ? 1 : EXPIRED_PER_PASS_MAX
    const ended = this.#options.current.state.lessor.expired(nowMs, max)
    this.#hasMore = ended.length === max
    this.#revoke(ended)
  }

  /**
   * Where many leases end together, the next ones follow as soon as most of these are gone. After a
   * refusal they wait for the time of the next pass.
   */
  readonly #onRevokeEnded: ProposalDone = ({ kind }) => {
    this.#underWay--
    if (kind === 'failed' || !this.#hasMore || this.#underWay > UNDER_WAY_LOW) return
    mark('member/revokes-follow')
    this.#pass(this.#options.clock.monotonicMs())
  }

  /** As whom a leader changes leases by itself: the first user, while authentication is on. */
  #propose(
    operation: 'leaseRevoke' | 'leaseCheckpoint',
    encoded: Uint8Array,
    done: ProposalDone = () => undefined,
  ): void {
    const { intake } = this.#options
    const { state } = this.#options.current
    const { isEnabled, revision: authRevision } = state.auth
    const caller: Caller = isEnabled ? { username: ROOT_USER, authRevision } : NOBODY
    intake.proposeAsLeader(operation, encoded, done, caller)
  }

  /**
   * Whether this member leads, but must not speak for leases before `confirmLeadership`: it has not
   * applied the first entry of its term, or it stood still and may have a successor.
   */
  get isUnconfirmed(): boolean {
    const { clock, leadership, settings } = this.#options
    const { state } = this.#options.current
    if (!leadership.isLeader) return false
    if (!state.lessor.isPrimary || this.#confirmedMs < this.#resumedMs) return true
    return clock.monotonicMs() - this.#tickedMs > STALLED_TICKS * settings.tickMs
  }

  /**
   * Asks a quorum whether this member leads still, and waits until what is committed is applied.
   * `done` gets undefined = it leads, NOT_LEADER = it does not, or why that is not known.
   */
  confirmLeadership(done: (failure: ErrorCode | undefined) => void): void {
    const { clock, leadership, reads } = this.#options
    const askedMs = clock.monotonicMs()
    reads.linearize((failure) => {
      const outcome = leadership.isLeader ? failure : 'NOT_LEADER'
      if (outcome === undefined) this.#confirmedMs = askedMs
      done(outcome)
    })
  }

  /**
   * A leader that stood still may be one no more, and its successor may have renewed what it thinks
   * has ended. So a quorum is asked before anything is revoked (etcd issue 15247). An answer that
   * comes when it was deposed and elected again says nothing: every lease has its whole time anew.
   */
  #revoke(ended: readonly LeaseId[]): void {
    if (ended.length === 0) return
    const demotions = this.#demotions
    this.confirmLeadership((failure) => {
      const isSameLeadership = demotions === this.#demotions
      if (
        failure !== undefined ||
        !isSameLeadership ||
        !this.#options.current.state.lessor.isPrimary
      )
        return
      mark('member/leader-confirmed')
      for (const ID of ended) {
        this.expiredCount++
        this.#underWay++
        this.#propose('leaseRevoke', LeaseRevokeRequest.encode({ ID }), this.#onRevokeEnded)
      }
    })
  }

  /** Renews here when this member leads, else at the leader. */
  renew(id: LeaseId, done: Renewed): void {
    if (!this.isUnconfirmed) {
      this.#renew(id, done)
      return
    }
    this.confirmLeadership((failure) => {
      if (failure === undefined) this.#renew(id, done)
      else if (failure === 'NOT_LEADER') this.#options.forwarder.keepAlive(id, done)
      else done({ kind: 'failed', code: failure })
    })
  }

  #renew(id: LeaseId, done: Renewed): void {
    passFailpoint('beforeCheckpointInLeaseRenew', () => {
      if (this.#options.settings.isRenewalPatient === true) this.#renewWhenApplied(id, done)
      else this.#renewNow(id, done, false)
    })
  }

  /** What is committed now is applied first. */
  #renewWhenApplied(id: LeaseId, done: Renewed): void {
    const { loop, node, reads } = this.#options
    const renew = (failure: ErrorCode | undefined): void => {
      if (failure === undefined) this.#renewNow(id, done, true)
      else done({ kind: 'failed', code: failure })
    }
    if (loop.appliedIndex >= node.committed) renew(undefined)
    else reads.linearize(renew)
  }

  /** Unless it `hasWaited`, a lease that is not found may have been granted and not applied yet. */
  #renewNow(id: LeaseId, done: Renewed, hasWaited: boolean): void {
    const { clock, forwarder } = this.#options
    const { state } = this.#options.current
    const { lessor } = state
    const outcome = lessor.renew(id, clock.monotonicMs())
    switch (outcome) {
      case 'renewed':
        done({ kind: 'renewed', ttlSeconds: lessor.ttlOf(id) ?? 0 })
        return
      case 'renewed-uncheckpoint':
        this.#uncheckpoint(id, done)
        return
      case 'awaiting-revoke': {
        mark('member/lease-awaits-revoke')
        this.#await(id, done)
        return
      }
      case 'not-found':
        if (hasWaited) done({ kind: 'failed', code: 'LEASE_NOT_FOUND' })
        else this.#renewWhenApplied(id, done)
        return
      case 'not-primary':
        forwarder.keepAlive(id, done)
        return
      default:
        exhaustive(outcome)
    }
  }

  /**
   * The next leader gives a lease what its last checkpoint says. So a renewal holds only once the
   * log says that the lease is full again; a revoke may come before that.
   */
  #uncheckpoint(id: LeaseId, done: Renewed): void {
    const checkpoints = [{ ID: id, remaining_TTL: 0 }]
    this.#propose('leaseCheckpoint', LeaseCheckpointRequest.encode({ checkpoints }), (outcome) => {
      const ttlSeconds = this.#options.current.state.lessor.ttlOf(id)
      if (outcome.kind === 'failed') {
        const code = outcome.code === 'NOT_LEADER' ? 'NOT_PRIMARY_LESSOR' : outcome.code
        done({ kind: 'failed', code })
      } else if (ttlSeconds === undefined) done({ kind: 'failed', code: 'LEASE_NOT_FOUND' })
      else done({ kind: 'renewed', ttlSeconds })
    })
  }

  /** A revoke was applied. */
  onRevoked(id: LeaseId): void {
    const waiting = this.#awaiting.get(id)
    if (waiting === undefined) return
    this.#awaiting.delete(id)
    for (const done of waiting.dones) done({ kind: 'failed', code: 'LEASE_NOT_FOUND' })
  }

  /** This member leads no more: callers that wait ask the next leader. */
  onDemoted(): void {
    this.#demotions++
    for (const { dones } of this.#awaiting.values()) {
      for (const done of dones) done({ kind: 'failed', code: 'NOT_PRIMARY_LESSOR' })
    }
    this.#awaiting.clear()
  }

  #await(id: LeaseId, done: Renewed): void {
    const known = this.#awaiting.get(id)
    if (known === undefined) {
      const deadlineMs = this.#options.clock.monotonicMs() + AWAIT_REVOKE_MS
      this.#awaiting.set(id, { deadlineMs, dones: [done] })
    } else if (known.dones.length < AWAITING_PER_LEASE_MAX) known.dones.push(done)
    else done({ kind: 'failed', code: 'TOO_MANY_REQUESTS' })
  }

  /**
   * Without a quorum a revoke is never applied: no one waits for one longer than for a proposal.
   */
  #expireAwaiting(nowMs: number): void {
    for (const [id, { deadlineMs, dones }] of this.#awaiting) {
      if (deadlineMs > nowMs) return
      this.#awaiting.delete(id)
      for (const done of dones) done({ kind: 'failed', code: 'TIMEOUT' })
    }
  }
}
