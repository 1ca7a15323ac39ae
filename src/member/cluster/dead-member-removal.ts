import { errors } from '../../base/errors.js'
import { goDuration } from '../../base/format/go-duration.js'
import { idToHex, type MemberId } from '../../base/ids.js'
import type { ClusterMember } from '../../core/membership/cluster-member.js'
import {
  planReplacement,
  type Replacement,
  type Silence,
  type SilenceReport,
} from '../../core/membership/dead-members.js'
import { HEALTH_INTERVAL_MS } from '../../core/membership/reconfiguration.js'
import type { CurrentState } from '../current-state.js'
import type { MemberOptions } from '../member-options.js'
import type { Leadership } from '../raft/leadership.js'
import type { MembershipDone } from '../raft/membership-changes.js'
import type { RunState } from '../run-state.js'

/** Interval between checks of which members are connected, ms. */
const CHECK_INTERVAL_MS = 1000
/** Interval at which the leader collects silence reports while a member seems dead, ms. */
const COLLECT_INTERVAL_MS = 5000
/** How long a rejected join counts as waiting, ms. A joining member retries every 15 s. */
const JOIN_WAITS_MS = 30_000

interface Seen {
  readonly heardMs: number
  readonly wasHeard: boolean
  readonly voterCount: number
}

/** The report of a member that does not track silences: the members that are connected now. */
export function connectedReport({
  id: self,
  network,
  current,
}: Pick<DeadMembersOptions, 'current' | 'id' | 'network'>): SilenceReport {
  const { state } = current
  const voterCount = state.membership.votingMembers().length
  const silences = new Map<MemberId, Silence>()
  for (const { id } of state.membership.members()) {
    if (id === self || network.activeSinceMs(id) === undefined) continue
    silences.set(id, { silentMs: 0, wasHeard: true, voterCount })
  }
  return { silences, isJoinWaiting: false }
}

export interface DeadMembersOptions
  extends Pick<MemberOptions, 'clock' | 'id' | 'leaderCalls' | 'log' | 'network' | 'settings'> {
  readonly current: Pick<CurrentState, 'state'>
  readonly runState: Pick<RunState, 'isStopped'>
  readonly leadership: Pick<Leadership, 'isLeader'>
  /** Proposes the removal of a member, unless `isBack` returns true at that moment. */
  readonly removeUnless: (isBack: () => boolean, id: MemberId, done: MembershipDone) => void
}

/**
 * Tracks when each other member was last heard from. The leader removes a member that no one has
 * heard from for `replaceDeadAfterMs`, once a replacement has joined. Exists only if
 * `--replace-dead-members-after` is set.
 */
export class DeadMembers {
  readonly #options: DeadMembersOptions
  readonly #deadAfterMs: number
  readonly #seen = new Map<MemberId, Seen>()
  #nextCheckMs = 0
  #nextCollectMs = 0
  #joinRejectedMs = Number.NEGATIVE_INFINITY
  /** True from the request for reports until the resulting removal, if any, has completed. */
  #isDeciding = false
  /** The last reason that was logged, so that it is not repeated. */
  #loggedReason = ''
  /** Number of members that this member removed as the leader. */
  removedCount = 0
  /** Number of members that are dead now, as seen by this member. */
  deadCount = 0

  constructor(options: DeadMembersOptions, deadAfterMs: number) {
    this.#options = options
    this.#deadAfterMs = deadAfterMs
  }

  /** A join was rejected because the cluster has its maximum number of learners. */
  onJoinRejected(): void {
    this.#joinRejectedMs = this.#options.clock.monotonicMs()
  }

  report(): SilenceReport {
    const nowMs = this.#options.clock.monotonicMs()
    this.#checkConnections(nowMs)
    const silences = new Map<MemberId, Silence>()
    for (const [id, { heardMs, wasHeard, voterCount }] of this.#seen)
      silences.set(id, { silentMs: nowMs - heardMs, wasHeard, voterCount })
    return { silences, isJoinWaiting: nowMs - this.#joinRejectedMs < JOIN_WAITS_MS }
  }

  tick(nowMs: number): void {
    if (nowMs < this.#nextCheckMs) return
    this.#nextCheckMs = nowMs + CHECK_INTERVAL_MS
    this.#checkConnections(nowMs)
    const { leadership } = this.#options
    const { isStopped } = this.#options.runState
    if (!leadership.isLeader || isStopped || this.#isDeciding || nowMs < this.#nextCollectMs) return
    // A member that this one never reached may have been silent for long; only the others know.
    const isAnySuspect = [...this.#seen.values()].some(({ heardMs, wasHeard }) =>
      wasHeard ? nowMs - heardMs >= this.#deadAfterMs : heardMs < nowMs,
    )
    if (!isAnySuspect) {
      this.#loggedReason = ''
      return
    }
    this.#nextCollectMs = nowMs + COLLECT_INTERVAL_MS
    this.#isDeciding = true
    this.#collectReports((reports) => this.#decide(reports))
  }

  #checkConnections(nowMs: number): void {
    const { id: self, network } = this.#options
    const { state } = this.#options.current
    const { membership } = state
    const now = membership.votingMembers().length
    let deadCount = 0
    for (const id of this.#seen.keys())
      if (membership.member(id) === undefined) this.#seen.delete(id)
    for (const { id } of membership.members()) {
      if (id === self) continue
      const known = this.#seen.get(id)
      if (network.activeSinceMs(id) !== undefined) {
        this.#seen.set(id, { heardMs: nowMs, wasHeard: true, voterCount: now })
      } else if (known === undefined) {
        this.#seen.set(id, { heardMs: nowMs, wasHeard: false, voterCount: now })
      } else {
        if (now < known.voterCount) this.#seen.set(id, { ...known, voterCount: now })
        if (nowMs - known.heardMs >= this.#deadAfterMs) deadCount++
      }
    }
    this.deadCount = deadCount
  }

  /** `done` gets the reports, or undefined if a connected member did not respond. */
  #collectReports(done: (reports: readonly SilenceReport[] | undefined) => void): void {
    const { id: self, leaderCalls, network } = this.#options
    const { state } = this.#options.current
    const others = state.membership
      .members()
      .filter(({ id }) => id !== self && network.activeSinceMs(id) !== undefined)
    leaderCalls.silences(others, (answers) => {
      const reports: SilenceReport[] = [this.report()]
      for (const answer of answers) {
        if (answer === 'silent') return done(undefined)
        // Members that run etcd cannot report silences.
        if (answer !== 'unable') reports.push(answer)
      }
      done(reports)
    })
  }

  #decide(reports: readonly SilenceReport[] | undefined): void {
    const { clock, id: self, leadership, network } = this.#options
    const { state } = this.#options.current
    const { isStopped } = this.#options.runState
    if (reports === undefined || isStopped || !leadership.isLeader) {
      this.#isDeciding = false
      return
    }
    const nowMs = clock.monotonicMs()
    const isHealthy = (id: MemberId): boolean => {
      const sinceMs = id === self ? Number.NEGATIVE_INFINITY : network.activeSinceMs(id)
      return sinceMs !== undefined && sinceMs < nowMs - HEALTH_INTERVAL_MS
    }
    const members = state.membership.members()
    const deadAfterMs = this.#deadAfterMs
    const { permanentLearners } = this.#options.settings
    const next = planReplacement({ members, deadAfterMs, permanentLearners, reports, isHealthy })
    if (next.kind === 'remove') this.#remove(next.member, next.silentMs)
    else {
      this.#explain(next)
      this.#isDeciding = false
    }
  }

  #explain(next: Exclude<Replacement, { kind: 'remove' }>): void {
    const reason = next.kind === 'none' ? '' : `${next.member.id} ${next.why}`
    if (reason !== '' && reason !== this.#loggedReason && next.kind === 'stay') {
      this.#options.log.warn('a dead member stays in the cluster', {
        ...fieldsOf(next.member),
        reason: next.why,
        advice: 'start a replacement with --join, or restart the dead member',
      })
    }
    this.#loggedReason = reason
  }

  #remove(member: ClusterMember, silentMs: number): void {
    const { log, network, removeUnless } = this.#options
    const fields = { ...fieldsOf(member), 'silent-for': goDuration(Math.floor(silentMs)) }
    log.warn('removing a dead member: another one takes its place', fields)
    const isBack = (): boolean => network.activeSinceMs(member.id) !== undefined
    removeUnless(isBack, member.id, (outcome) => {
      this.#isDeciding = false
      if (outcome.kind === 'changed') this.removedCount++
      else
        log.warn('the dead member was not removed', {
          ...fields,
          error: errors[outcome.code].message,
        })
    })
  }
}

const fieldsOf = ({ id, name, peerUrls }: ClusterMember) => ({
  'dead-member-id': idToHex(id),
  name,
  'peer-urls': peerUrls,
})
