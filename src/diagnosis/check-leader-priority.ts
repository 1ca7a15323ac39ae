/** Reports a member that `--leader-priority` prefers, but that does not lead. */
import { idToHex } from '../base/ids.js'
import { PENDING_REASONS } from '../base/leader-preference.js'
import { type Examination, isVoter, type Observation } from './examination.js'
import type { Finding } from './finding.js'
import type { MemberMetrics } from './member-metrics.js'
import { etcdctl } from './suggestion.js'

const REASONS = new Map<string, string>(Object.entries(PENDING_REASONS))
/**
 * The reasons for a pending handover that end by themselves, while the preferred member is able to
 * lead.
 */
const TEMPORARY = ['moved', 'stabilizing', 'backoff']

/** A member's `--leader-priority`; undefined if it is down or has no such flag. */
export const leaderPriorityOf = (metrics: MemberMetrics | undefined): number | undefined =>
  metrics?.value('etcd_server_leader_priority')

/** A sentence that lists the priorities; undefined unless a member has a priority. */
export function prioritiesText(
  members: readonly Pick<Observation, 'metrics' | 'name'>[],
): string | undefined {
  if (!members.some(({ metrics }) => leaderPriorityOf(metrics))) return undefined
  const textOf = ({ metrics, name }: (typeof members)[number]): string =>
    `${name} ${leaderPriorityOf(metrics) ?? 'unknown'}`
  return `Leader priorities: ${members.map(textOf).join(', ')}.`
}

export function checkLeaderPriority(examination: Examination): readonly Finding[] {
  const voters = examination.observations.filter(isVoter)
  const leader = voters.find(({ member, status }) => status?.leader === member.ID)
  if (leader?.metrics === undefined) return []
  const finding = (preferred: Observation, why: string, remedy: string): Finding => ({
    severity: 'advice',
    about: preferred.name,
    what: `It has a higher --leader-priority than the leader ${leader.name}, but ${why}.`,
    remedy,
  })
  const moveTo = ({ member }: Observation): readonly string[] => [
    etcdctl(examination, ['move-leader', idToHex(member.ID)], { at: [leader] }),
  ]
  if (leaderPriorityOf(leader.metrics) === undefined) {
    const priority = ({ metrics }: Observation): number => leaderPriorityOf(metrics) ?? 0
    const [best] = voters.toSorted((a, b) => priority(b) - priority(a))
    if (best === undefined || priority(best) === 0) return []
    const why = 'the leader runs etcd, which ignores priorities'
    return [{ ...finding(best, why, 'move leadership'), commands: moveTo(best) }]
  }
  const { member = '', reason = '' } =
    leader.metrics.samples('etcd_server_leader_handover_pending')[0]?.labels ?? {}
  const preferred = voters.find((one) => idToHex(one.member.ID) === member)
  if (preferred === undefined) return []
  const why = REASONS.get(reason) ?? reason
  if (!TEMPORARY.includes(reason))
    return [finding(preferred, why, 'check its server log; it takes over once it has recovered')]
  const remedy = 'wait for the handover, or move leadership now'
  return [{ ...finding(preferred, why, remedy), commands: moveTo(preferred) }]
}
