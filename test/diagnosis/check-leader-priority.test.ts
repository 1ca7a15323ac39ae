// Goal: doctor and the console list the priorities, and say why the preferred member does not lead.
// Method: three members, of which m1 leads, with given metrics.
import { expect, test } from 'vitest'
import { checkLeaderPriority, prioritiesText } from '../../src/diagnosis/check-leader-priority.js'
import type { Examination } from '../../src/diagnosis/examination.js'
import { MemberMetrics } from '../../src/diagnosis/member-metrics.js'
import { optionsWith } from '../member/options-with.js'

const priority = (value: number): string => `etcd_server_leader_priority ${value}\n`
const pending = (reason: string): string =>
  `${priority(0)}etcd_server_leader_handover_pending{member="3",reason="${reason}"} 1\n`

const examined = (...pages: readonly (string | undefined)[]): Examination =>
  optionsWith<Examination>({
    observations: pages.map((page, at) => ({
      member: { ID: BigInt(at + 1) },
      name: `m${at + 1}`,
      endpoint: `http://m${at + 1}`,
      status: page === undefined ? undefined : { leader: 1n },
      metrics: page === undefined ? undefined : new MemberMetrics(page),
    })) as never,
  })

test('equal priorities are neither listed nor reported', () => {
  const examination = examined(priority(0), priority(0), '')
  expect(prioritiesText(examination.observations)).toBeUndefined()
  expect(checkLeaderPriority(examination)).toEqual([])
})

test('a preferred member that is down is reported without a command', () => {
  const examination = examined(pending('unreachable'), priority(1), undefined)
  expect(prioritiesText(examination.observations)).toBe(
    'Leader priorities: m1 0, m2 1, m3 unknown.',
  )
  const [finding] = checkLeaderPriority(examination)
  expect([finding?.about, finding?.commands]).toEqual(['m3', undefined])
  expect(finding?.what).toContain('it does not respond to the leader')
})

test('after a move-leader, the finding has the command that moves leadership back', () => {
  const [finding] = checkLeaderPriority(examined(pending('moved'), priority(0), priority(2)))
  expect(finding?.commands).toEqual(['etcdctl --endpoints http://m1 move-leader 3'])
})
