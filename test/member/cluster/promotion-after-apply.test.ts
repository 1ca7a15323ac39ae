// Goal: a leader evaluates a promotion against all committed entries, because another member may
// already have acknowledged them. Method: in-memory members; the leader's apply is blocked while a
// follower adds the learner.
import { expect, test, vi } from 'vitest'
import type { MembershipOutcome } from '../../../src/member/cluster/membership-service.js'
import { MemberGroup, wordOf } from '../member-group.js'

async function behindItsFollower() {
  const group = await MemberGroup.start(3)
  await group.advance(100)
  const [leader, follower] = [group.host(0).member, group.host(1).member]
  const isOverloaded = vi.spyOn(leader.backend, 'isOverloaded', 'get').mockReturnValue(true)
  const flushes: ((failure: undefined) => void)[] = []
  const flush = vi.spyOn(leader.backend, 'flush').mockImplementation((_, done) => {
    if (done !== undefined) flushes.push(done)
  })
  const learner = follower.members.newMember(['http://m3:2380'], true)
  const added = await group.outcome<MembershipOutcome>((done) =>
    follower.members.add(learner, done),
  )
  expect([wordOf(added), leader.membership.member(learner.id)]).toEqual(['changed', undefined])
  const outcomes: string[] = []
  leader.members.promote(learner.id, (outcome) => outcomes.push(wordOf(outcome)))
  await group.settle()
  const catchUp = async (): Promise<void> => {
    isOverloaded.mockRestore()
    flush.mockRestore()
    for (const done of flushes) done(undefined)
    await group.settle()
  }
  return { group, leader, outcomes, catchUp }
}

test('a learner that the leader has not applied yet is not reported as unknown', async () => {
  const { outcomes, catchUp } = await behindItsFollower()
  expect(outcomes).toEqual([])
  await catchUp()
  expect(outcomes).toEqual(['LEARNER_NOT_READY'])
})

test('a leader whose apply stays blocked times out, and counts the failure', async () => {
  const { group, leader, outcomes } = await behindItsFollower()
  await group.advance(10_000)
  expect(outcomes).toEqual(['TIMEOUT_WAIT_APPLIED'])
  expect([...leader.members.promotions.failures]).toEqual([['TIMEOUT_WAIT_APPLIED', 1]])
})

test('a leader that is deposed meanwhile forwards the promotion to its successor', async () => {
  const { group, leader, outcomes, catchUp } = await behindItsFollower()
  group.host(0).isCutOff = true
  await group.advance(3000)
  group.host(0).isCutOff = false
  await group.advance(500)
  await catchUp()
  expect([outcomes, leader.isLeader]).toEqual([['LEARNER_NOT_READY'], false])
  expect(leader.members.promotions.failures.size).toBe(0)
})
