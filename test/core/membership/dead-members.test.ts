// Goal: a dead member is removed only if no member has heard from it, the others are healthy, and a
// replacement is already a voter. Method: the decision function on the leader's view of a cluster;
// m1 is the leader.
import { expect, test } from 'vitest'
import { type MemberId, memberId } from '../../../src/base/ids.js'
import type { ClusterMember } from '../../../src/core/membership/cluster-member.js'
import {
  combineSilences,
  encodeSilenceReport,
  parseSilenceReport,
  planReplacement,
  type Silence,
  type SilenceReport,
} from '../../../src/core/membership/dead-members.js'

const id = (number: number): MemberId => memberId(BigInt(number))
const member = (number: number, isLearner = false): ClusterMember => ({
  id: id(number),
  name: `m${number}`,
  isLearner,
  peerUrls: [`http://m${number}:2380`],
  clientUrls: [`http://m${number}:2379`],
})
const members = (count: number): ClusterMember[] =>
  Array.from({ length: count }, (_, at) => member(at + 1))

const heard = (silentMs: number, voterCount: number): Silence => ({
  silentMs,
  voterCount,
  wasHeard: true,
})
const neverHeard = (silentMs: number, voterCount: number): Silence => ({
  silentMs,
  voterCount,
  wasHeard: false,
})
const report = (silences: Record<number, Silence>, isJoinWaiting = false): SilenceReport => ({
  silences: new Map(Object.entries(silences).map(([number, one]) => [id(Number(number)), one])),
  isJoinWaiting,
})

/** The leader's decision as a short string; the members in `away` are not connected to it. */
function decide(
  all: readonly ClusterMember[],
  away: readonly number[],
  ...reports: readonly SilenceReport[]
): string {
  const decided = planReplacement({
    members: all,
    deadAfterMs: 60_000,
    permanentLearners: ['m9'],
    reports,
    isHealthy: (one) => !away.includes(Number(one)),
  })
  switch (decided.kind) {
    case 'none':
      return 'none'
    case 'remove':
      return `remove ${decided.member.name}`
    default:
      return `${decided.member.name} stays: ${decided.why}`
  }
}

const NO_SUCCESSOR = 'no other member has taken its place'
const UNSETTLED = 'another member is not connected'

test.each([
  [
    'all members are connected',
    decide(members(3), [], report({ 2: heard(0, 3), 3: heard(0, 3) })),
    'none',
  ],
  [
    'the member was seen within the timeout',
    decide(members(4), [2], report({ 2: heard(59_999, 3) })),
    'none',
  ],
  [
    'the dead member has no replacement',
    decide(members(3), [2], report({ 2: heard(60_000, 3) })),
    `m2 stays: ${NO_SUCCESSOR}`,
  ],
  [
    'the replacement is a voter',
    decide(members(4), [2], report({ 2: heard(60_000, 3) })),
    'remove m2',
  ],
  [
    'the replacement is still a learner',
    decide([...members(3), member(4, true)], [2], report({ 2: heard(60_000, 3) })),
    `m2 stays: ${NO_SUCCESSOR}`,
  ],
  [
    'another member is also disconnected',
    decide(members(4), [2, 3], report({ 2: heard(60_000, 3) })),
    `m2 stays: ${UNSETTLED}`,
  ],
  [
    'the remaining members are not a quorum',
    decide(members(4), [2, 3], report({ 2: heard(60_000, 3), 3: heard(70_000, 3) })),
    `m3 stays: ${UNSETTLED}`,
  ],
  [
    'two of five are dead, and one was replaced',
    decide(members(6), [2, 3], report({ 2: heard(80_000, 5), 3: heard(70_000, 5) })),
    'remove m2',
  ],
  [
    'the second dead member waits for its own replacement',
    decide(
      [...members(6).filter(({ name }) => name !== 'm2')],
      [3],
      report({ 3: heard(70_000, 5) }),
    ),
    `m3 stays: ${NO_SUCCESSOR}`,
  ],
  [
    'another member still reaches it, so this is a partition',
    decide(members(4), [2], report({ 2: heard(90_000, 3) }), report({ 2: heard(0, 4) })),
    'none',
  ],
  [
    'a recently started leader uses the reports of other members',
    decide(members(4), [2], report({ 2: neverHeard(1000, 4) }), report({ 2: heard(60_000, 3) })),
    'remove m2',
  ],
  [
    'a dead learner stays while no one wants to join',
    decide([...members(3), member(4, true)], [4], report({ 4: heard(60_000, 3) })),
    `m4 stays: ${NO_SUCCESSOR}`,
  ],
  [
    'a dead learner blocks another member from joining',
    decide(
      [...members(3), member(4, true)],
      [4],
      report({ 4: heard(60_000, 3) }),
      report({}, true),
    ),
    'remove m4',
  ],
])('%s', (_what, decided, expected) => {
  expect(decided).toBe(expected)
})

test('combined reports use the most recent contact, or else the longest observation', () => {
  const joint = (...silences: readonly Silence[]): Silence | undefined =>
    combineSilences(
      id(2),
      silences.map((silence) => report({ 2: silence })),
    )
  expect(joint()).toBeUndefined()
  expect(joint(heard(9000, 3), heard(5000, 4), neverHeard(70_000, 5))).toEqual(heard(5000, 4))
  expect(joint(neverHeard(1000, 4), neverHeard(8000, 3), neverHeard(5000, 5))).toEqual(
    neverHeard(8000, 3),
  )
})

test('a silence report round-trips through JSON, and malformed ones are rejected', () => {
  const full = report({ 2: heard(12.5, 3), 3: neverHeard(0, 4) }, true)
  expect(parseSilenceReport(encodeSilenceReport(full))).toEqual(full)
  const broken = [
    '',
    'null',
    '[]',
    '{"members":3}',
    '{"members":[{"id":"x"}]}',
    '{"members":[null]}',
  ]
  for (const text of [...broken, '{"members":[{"id":"a","silentMs":"1","voterCount":3}]}'])
    expect(parseSilenceReport(text)).toBeUndefined()
})

test('a silence report may list at most 1,000 members', () => {
  const silence = { id: 'a', silentMs: 1, voterCount: 3 }
  const parse = (count: number) =>
    parseSilenceReport(JSON.stringify({ members: Array(count).fill(silence) }))
  expect([parse(1000)?.silences.size, parse(1001)]).toEqual([1, undefined])
})

test('a dead voter is removed first only if permanent learners keep its replacement out', () => {
  const decideWith = (all: readonly ClusterMember[], isJoinWaiting = true): string =>
    decide(all, [3], report({ 3: heard(60_000, 5) }, isJoinWaiting))
  const stays = 'm3 stays: no other member has taken its place'
  expect(decideWith([...members(3), member(9, true)])).toBe('remove m3')
  expect(decideWith([...members(3), member(9, true)], false)).toBe(stays)
  expect(decideWith([...members(3), member(9, true), member(8, true)])).toBe(stays)
  expect(decideWith([...members(4), member(9, true)])).toBe(stays)
  expect(decideWith(members(3))).toBe(stays)
})
