/** Decides which dead member the leader removes in favour of its replacement. Pure functions. */
import { idToHex, type MemberId, memberId } from '../../base/ids.js'
import type { ClusterMember } from './cluster-member.js'
import { hasVoterVacancy, quorumOf } from './reconfiguration.js'

/** One member's observation of how long another member has been unreachable. */
export interface Silence {
  /** 0 = it is connected. */
  readonly silentMs: number
  /**
   * If false, the reporter has never reached it, and `silentMs` counts from the reporter's startup.
   */
  readonly wasHeard: boolean
  /** The lowest voter count since the silence began, which is the cluster size to maintain. */
  readonly voterCount: number
}

/** One member's observations of the others. */
export interface SilenceReport {
  readonly silences: ReadonlyMap<MemberId, Silence>
  /** Whether a joining member was recently rejected because the cluster had no capacity for it. */
  readonly isJoinWaiting: boolean
}

interface ReplacementView {
  readonly members: readonly ClusterMember[]
  /** A member is dead if no other has heard from it for this long. */
  readonly deadAfterMs: number
  /** The names in `--permanent-learners`. */
  readonly permanentLearners: readonly string[]
  /** The reports of the leader and of all members that responded. */
  readonly reports: readonly SilenceReport[]
  /** Whether this member has been connected for long enough; true for the leader itself. */
  readonly isHealthy: (id: MemberId) => boolean
}

/** Why a dead member is not removed. */
type StayReason = 'no other member has taken its place' | 'another member is not connected'

export type Replacement =
  | { readonly kind: 'none' }
  | { readonly kind: 'stay'; readonly member: ClusterMember; readonly why: StayReason }
  | { readonly kind: 'remove'; readonly member: ClusterMember; readonly silentMs: number }

/**
 * Combines all reports about a member. If any reporter has heard from it, the most recent contact
 * counts; otherwise the longest silence does. Undefined if no report mentions it.
 */
export function combineSilences(
  id: MemberId,
  reports: readonly SilenceReport[],
): Silence | undefined {
  const known = reports.flatMap(({ silences }) => silences.get(id) ?? [])
  const heard = known.filter(({ wasHeard }) => wasHeard)
  const [first, ...others] = heard.length > 0 ? heard : known
  return others.reduce((best, one) => {
    const isBetter = best?.wasHeard
      ? one.silentMs < best.silentMs
      : one.silentMs > (best?.silentMs ?? 0)
    return isBetter ? one : best
  }, first)
}

interface Dead {
  readonly member: ClusterMember
  readonly silence: Silence
}

/**
 * Decides the next step. A dead voter is removed only if the cluster stays as large as it was when
 * that member was last heard from, which means that its replacement already votes. One failure
 * therefore never weakens the quorum further. All voters that are not dead must be connected and
 * form a quorum. A dead learner has no vote, and is removed when a joining member is rejected for
 * lack of capacity. If permanent learners take up that capacity, the dead voter is removed first,
 * so that its replacement can join as a voter.
 */
export function planReplacement(view: ReplacementView): Replacement {
  const { members, deadAfterMs, permanentLearners, reports, isHealthy } = view
  const dead = members
    .flatMap((member): readonly Dead[] => {
      const silence = combineSilences(member.id, reports)
      const isDead = silence !== undefined && silence.silentMs >= deadAfterMs
      return isDead && !isHealthy(member.id) ? [{ member, silence }] : []
    })
    .sort((one, other) => other.silence.silentMs - one.silence.silentMs)
  const [longest] = dead
  if (longest === undefined) return { kind: 'none' }
  const stay = (why: StayReason): Replacement => ({ kind: 'stay', member: longest.member, why })
  const isDead = ({ id }: ClusterMember): boolean => dead.some(({ member }) => member.id === id)
  const voters = members.filter(({ isLearner }) => !isLearner)
  const others = voters.filter((voter) => !isDead(voter))
  if (others.length < quorumOf(voters.length) || !others.every(({ id }) => isHealthy(id)))
    return stay('another member is not connected')
  const isJoinWaiting = reports.some((report) => report.isJoinWaiting)
  const isJoinBlocked =
    isJoinWaiting &&
    !hasVoterVacancy(members) &&
    members.some(({ isLearner }) => isLearner) &&
    members.every(({ isLearner, name }) => !isLearner || permanentLearners.includes(name))
  const next = dead.find(({ member, silence }) =>
    member.isLearner ? isJoinWaiting : isJoinBlocked || voters.length > silence.voterCount,
  )
  return next === undefined
    ? stay('no other member has taken its place')
    : { kind: 'remove', member: next.member, silentMs: next.silence.silentMs }
}

/** Maximum number of members in a report; more than any cluster has. */
const REPORTED_MAX = 1000

/** A report as JSON, with ids as hexadecimal strings. */
export const encodeSilenceReport = ({ silences, isJoinWaiting }: SilenceReport): string =>
  JSON.stringify({
    members: [...silences].map(([id, silence]) => ({ id: idToHex(id), ...silence })),
    isJoinWaiting,
  })

/** Returns undefined if the report is invalid. */
export function parseSilenceReport(text: string): SilenceReport | undefined {
  try {
    const read = JSON.parse(text) as { members?: unknown; isJoinWaiting?: unknown } | null
    const members = read?.members
    if (!Array.isArray(members) || members.length > REPORTED_MAX) return undefined
    const silences = new Map<MemberId, Silence>()
    for (const { id, silentMs, wasHeard, voterCount } of members as Record<string, unknown>[]) {
      if (typeof id !== 'string' || !/^[0-9a-f]{1,16}$/.test(id)) return undefined
      if (typeof silentMs !== 'number' || typeof voterCount !== 'number') return undefined
      silences.set(memberId(BigInt(`0x${id}`)), {
        silentMs,
        wasHeard: wasHeard === true,
        voterCount,
      })
    }
    return { silences, isJoinWaiting: read?.isJoinWaiting === true }
  } catch {
    return undefined
  }
}
