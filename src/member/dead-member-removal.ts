import { errors } from '../base/errors.js'
import { goDuration } from '../base/go-duration.js'
import { idToHex, type MemberId } from '../base/ids.js'
import type { ClusterMember } from '../core/membership/cluster-member.js'
import {
  planReplacement,
  type Replacement,
  type Silence,
  type SilenceReport,
} from '../core/membership/dead-members.js'
import { HEALTH_INTERVAL_MS } from '../core/membership/reconfiguration.js'
import type { CurrentState } from './current-state.js'
import type { Leadership } from './leadership.js'
import type { MemberOptions } from './member-options.js'
import type { MembershipDone } from './membership-changes.js'
import type { RunState } from './run-state.js'

/** Between two looks at who is connected, ms. */
const LOOK_MS = 1000
/** Between two questions of the leader to the others, as long as a member is dead, ms. */
const ASK_MS = 5000
/** So long a member that was turned away counts as one that waits: it asks each 15 s, ms. */
const JOIN_WAITS_MS = 30_000

interface Seen {
  readonly heardMs: number
  readonly wasHeard: boolean
  readonly voterCount: number
}

/** What a member says that keeps no notes: who is connected now. */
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
  extends Pick<MemberOptions, 'clock' | 'id' | 'leaderCalls' | 'log' | 'network'> {
  readonly current: Pick<CurrentState, 'state'>
  readonly runState: Pick<RunState, 'isStopped'>
  readonly leadership: Pick<Leadership, 'isLeader'>
  /** Proposes the removal of a member, unless `isBack` returns true at that moment. */
  readonly removeUnless: (isBack: () => boolean, id: MemberId, done: MembershipDone) => void
}

/**
 * Notes on each member when the others were last heard. The leader removes one that no one has
 * heard for `replaceDeadAfterMs`, once another has taken its place
 * (`--replace-dead-members-after`). Made only when that is set.
 */
export class DeadMembers {
  readonly #options: DeadMembersOptions
  readonly #deadAfterMs: number
  readonly #seen = new Map<MemberId, Seen>()
  #nextLookMs = 0
  #nextAskMs = 0
  #turnedAwayMs = Number.NEGATIVE_INFINITY
  /** From asking the others until what follows from it is applied. */
  #isDeciding = false
  /** What the log said last, so that it says it once. */
  #said = ''
  /** Members that this one removed as the leader. */
  removedCount = 0
  /** Those that are dead now, as this member knows. */
  deadCount = 0

  constructor(options: DeadMembersOptions, deadAfterMs: number) {
    this.#options = options
    this.#deadAfterMs = deadAfterMs
  }

  /** A member that wants to join found no place: the cluster has all learners that it may have. */
  joinTurnedAway(): void {
    this.#turnedAwayMs = this.#options.clock.monotonicMs()
  }

  report(): SilenceReport {
    const nowMs = this.#options.clock.monotonicMs()
    this.#look(nowMs)
    const silences = new Map<MemberId, Silence>()
    for (const [id, { heardMs, wasHeard, voterCount }] of this.#seen)
      silences.set(id, { silentMs: nowMs - heardMs, wasHeard, voterCount })
    return { silences, isJoinWaiting: nowMs - this.#turnedAwayMs < JOIN_WAITS_MS }
  }

  tick(nowMs: number): void {
    if (nowMs < this.#nextLookMs) return
    this.#nextLookMs = nowMs + LOOK_MS
    this.#look(nowMs)
    const { leadership } = this.#options
    const { isStopped } = this.#options.runState
    if (!leadership.isLeader || isStopped || this.#isDeciding || nowMs < this.#nextAskMs) return
    // One that this member never reached may have been silent for long: another one knows.
    const isAnySuspect = [...this.#seen.values()].some(({ heardMs, wasHeard }) =>
      wasHeard ? nowMs - heardMs >= this.#deadAfterMs : heardMs < nowMs,
    )
    if (!isAnySuspect) {
      this.#said = ''
      return
    }
    this.#nextAskMs = nowMs + ASK_MS
    this.#isDeciding = true
    this.#askOthers((reports) => this.#decide(reports))
  }

  #look(nowMs: number): void {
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

  /** `done` gets the reports, or undefined when a member that is connected did not answer. */
  #askOthers(done: (reports: readonly SilenceReport[] | undefined) => void): void {
    const { id: self, leaderCalls, network } = this.#options
    const { state } = this.#options.current
    const others = state.membership
      .members()
      .filter(({ id }) => id !== self && network.activeSinceMs(id) !== undefined)
    leaderCalls.silences(others, (answers) => {
      const reports: SilenceReport[] = [this.report()]
      for (const answer of answers) {
        if (answer === 'silent') return done(undefined)
        // Members of etcd cannot say whom they hear.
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
    const next = planReplacement({ members, deadAfterMs: this.#deadAfterMs, reports, isHealthy })
    if (next.kind === 'remove') this.#remove(next.member, next.silentMs)
    else {
      this.#explain(next)
      this.#isDeciding = false
    }
  }

  #explain(next: Exclude<Replacement, { kind: 'remove' }>): void {
    const said = next.kind === 'none' ? '' : `${next.member.id} ${next.why}`
    if (said !== '' && said !== this.#said && next.kind === 'stay') {
      this.#options.log.warn('a dead member stays in the cluster', {
        ...fieldsOf(next.member),
        reason: next.why,
        advice: 'start another member with --join, or this one again',
      })
    }
    this.#said = said
  }

  #remove(member: ClusterMember, silentMs: number): void {
    const { log, network, removeUnless } = this.#options
    const fields = { ...fieldsOf(member), 'silent-for': goDuration(Math.floor(silentMs)) }
    log.warn('removing a dead member: another one has taken its place', fields)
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
