import { type ErrorCode, errors } from '../../base/errors.js'
import { idToHex, type MemberId } from '../../base/ids.js'
import { type ClusterMember, isStarted } from '../../core/membership/cluster-member.js'
import { HEALTH_INTERVAL_MS } from '../../core/membership/reconfiguration.js'
import type { CurrentState } from '../current-state.js'
import type { MemberOptions } from '../member-options.js'
import type { Leadership } from '../raft/leadership.js'
import type { MembershipService } from './membership-service.js'

/** Interval between checks of the learners, ms. It is also the lag that counts as caught up. */
const CHECK_INTERVAL_MS = 1000

export interface LearnerPromoterOptions
  extends Pick<MemberOptions, 'log' | 'network' | 'node' | 'settings'> {
  readonly current: Pick<CurrentState, 'state'>
  readonly leadership: Pick<Leadership, 'isLeader'>
  readonly members: Pick<MembershipService, 'promote'>
}

/**
 * Promotes learners that have caught up, one at a time, while this member is the leader. Exists
 * only if `--auto-promote-learners` is set.
 */
export class LearnerPromoter {
  readonly #options: LearnerPromoterOptions
  #nextCheckMs = 0
  /** The commit index at the previous check; undefined if this member was not the leader then. */
  #previousCommit: number | undefined
  #isPromoting = false
  /** The last failure that was logged, so that it is not repeated. */
  #loggedFailure = ''

  constructor(options: LearnerPromoterOptions) {
    this.#options = options
  }

  tick(nowMs: number): void {
    if (nowMs < this.#nextCheckMs) return
    this.#nextCheckMs = nowMs + CHECK_INTERVAL_MS
    const { current, leadership, node } = this.#options
    const wantedIndex = this.#previousCommit
    this.#previousCommit = leadership.isLeader ? node.committed : undefined
    if (!leadership.isLeader || wantedIndex === undefined || this.#isPromoting) return
    // The check of a manual promotion allows a lag of a tenth of all entries ever written.
    const hasCaughtUp = (id: MemberId): boolean =>
      (node.status().progress.get(id)?.match ?? 0) >= wantedIndex
    const learner = current.state.membership
      .learners()
      .find((one) => this.#isCandidate(one, nowMs) && hasCaughtUp(one.id))
    if (learner !== undefined) this.#promote(learner)
  }

  /** A learner's name is known only once it has started, and a voter that is down costs quorum. */
  #isCandidate(learner: ClusterMember, nowMs: number): boolean {
    const { network, settings } = this.#options
    if (!isStarted(learner) || settings.permanentLearners.includes(learner.name)) return false
    const sinceMs = network.activeSinceMs(learner.id)
    return sinceMs !== undefined && sinceMs < nowMs - HEALTH_INTERVAL_MS
  }

  #promote({ id, name }: ClusterMember): void {
    const { log, members } = this.#options
    const fields = { 'promoted-member-id': idToHex(id), name }
    const onFailure = (code: ErrorCode): void => {
      const failure = `${id} ${code}`
      // With `--join`, or by an operator's command, the learner may have been promoted first.
      if (code === 'MEMBER_NOT_LEARNER' || failure === this.#loggedFailure) return
      this.#loggedFailure = failure
      log.warn('failed to promote a learner automatically; retrying', {
        ...fields,
        error: errors[code].message,
      })
    }
    this.#isPromoting = true
    members.promote(id, (outcome) => {
      this.#isPromoting = false
      if (outcome.kind === 'failed') onFailure(outcome.code)
      else log.info('automatically promoted a learner that has caught up', fields)
    })
  }
}
