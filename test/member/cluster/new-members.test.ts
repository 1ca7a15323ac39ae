// Goal: learners can be promoted through any member, and dead members are detected. Method:
// in-memory members with a fake clock.
import { expect, test } from 'vitest'
import { idToHex } from '../../../src/base/ids.js'
import type { MembershipOutcome } from '../../../src/member/cluster/membership-service.js'
import { linesOf, MemberGroup, wordOf } from '../member-group.js'

const changed = async (
  group: MemberGroup,
  begin: (done: (outcome: MembershipOutcome) => void) => void,
) => wordOf(await group.outcome(begin))

test.each([
  ['the leader', 1],
  ['the learner, which asks the leader', 1],
  ['the learner, by a proposal of its own', 0],
])('a learner is promoted through %s', async (way, successes) => {
  const group = await MemberGroup.start(1)
  const leader = group.host(0).member
  const host = await group.addLearner()
  const { member } = host
  expect([member.isLearner, [...host.peers.keys()]]).toEqual([true, [leader.id]])
  const outcome = await changed(group, (done) => {
    if (successes === 0) member.members.promoteSelf(done)
    else (way === 'the leader' ? leader : member).members.promote(member.id, done)
  })
  expect([outcome, member.isLearner, leader.members.promotions.successes]).toEqual([
    'changed',
    false,
    successes,
  ])
  expect(linesOf(host, 'promote member')).toMatchObject([
    { 'promoted-member-id': idToHex(member.id) },
  ])
  expect(await group.put(1, 'a')).toBe('applied')
})

test('with the strict check a voter is added only when the others have been connected for five seconds', async () => {
  const group = await MemberGroup.start(2, { settings: { strictReconfigCheck: true } })
  const { members } = group.host(0).member
  const voter = members.newMember(['http://x:1', 'http://y:1'], false)
  const refusal = 'UNHEALTHY_CLUSTER'
  expect([
    members.refusalToAdd(voter),
    await changed(group, (done) => members.add(voter, done)),
  ]).toEqual([refusal, refusal])
  expect(group.host(0).log.lines.at(-1)?.fields['requested-member-add']).toContain(
    'PeerURLs:[http://x:1 http://y:1]',
  )
  group.nowMs = 5001
  expect(members.refusalToAdd(voter)).toBeUndefined()
})

test('the same peer URL gets a different id one second later', async () => {
  const group = await MemberGroup.start(1)
  const ids = [0, 999, 1000].map((nowMs) => {
    group.nowMs = nowMs
    return group.host(0).member.members.newMember(['http://x:1'], true).id
  })
  expect([ids[0] === ids[1], ids[1] === ids[2]]).toEqual([true, false])
})

test('a member counts as dead after the timeout, and a rejected join counts as waiting', async () => {
  const group = await MemberGroup.start(3, { settings: { replaceDeadAfterMs: 2000 } })
  const [leader, follower] = [group.host(0).member, group.host(1).member]
  await group.advance(100)
  group.host(2).isCutOff = true
  await group.advance(1900)
  expect(leader.counts.deadMembers).toBe(0)
  await group.advance(100)
  expect(leader.counts).toMatchObject({ deadMembers: 1, deadMembersRemoved: 0 })
  const { members } = leader
  const [first, second] = [
    members.newMember(['http://x:1'], true),
    members.newMember(['http://y:1'], true),
  ]
  const waiting = () => [leader, follower].map((member) => member.silenceReport().isJoinWaiting)
  await changed(group, (done) => members.add(first, done))
  expect([members.refusalToAdd(first), waiting()]).toEqual(['MEMBER_EXISTS', [false, false]])
  expect([members.refusalToAdd(second), waiting()]).toEqual(['TOO_MANY_LEARNERS', [true, false]])
  await changed(group, (done) => members.add(second, done))
  expect(waiting()).toEqual([true, true])
  group.nowMs += 30_000
  expect(waiting()).toEqual([false, false])
})

test('a member is lost only if no member is connected to it', async () => {
  const group = await MemberGroup.start(3)
  const [asked, target] = [group.host(1).member, group.host(2)]
  const verdict = () => new Promise((done) => asked.members.checkLost(target.member.id, done))
  expect(await verdict()).toBe('INVITE_MEMBER_ALIVE')
  target.isCutOff = true
  expect(await verdict()).toBe('UNHEALTHY_CLUSTER')
  group.nowMs = 5001
  expect(await verdict()).toBeUndefined()
  const silences = new Map([[target.member.id, { silentMs: 0, wasHeard: true, voterCount: 3 }]])
  group.host(0).member.silenceReport = () => ({ silences, isJoinWaiting: false })
  expect(await verdict()).toBe('INVITE_MEMBER_ALIVE')
})
