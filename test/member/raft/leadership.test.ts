// Goal: a member tracks its leader and the election time, and completes each wait for a leader
// once. Method: a sequence of soft states.
import { expect, test } from 'vitest'
import { memberId, NO_MEMBER } from '../../../src/base/ids.js'
import { Leadership } from '../../../src/member/raft/leadership.js'

const [SELF, SECOND, THIRD] = [memberId(1n), memberId(2n), memberId(3n)]

test('a new leader counts as a change, and losing leadership as a demotion', () => {
  const leadership = new Leadership({ lead: NO_MEMBER, role: 'follower' })
  const states = [
    [SELF, 'leader'],
    [SELF, 'leader'],
    [NO_MEMBER, 'follower'],
    [SECOND, 'follower'],
  ] as const
  const seen = states.map(([lead, role], nowMs) => {
    const { isOtherLeader, isDemoted } = leadership.onSoftState({ lead, role }, nowMs)
    return [isOtherLeader, isDemoted, leadership.changesSeen, leadership.electedMs]
  })
  expect(seen).toEqual([
    [true, false, 1, 0],
    [false, false, 1, 0],
    [true, true, 1, 0],
    [true, false, 2, 3],
  ])
})

test('a wait ends once: when its member leads, at its deadline, or when it cannot succeed', () => {
  const leadership = new Leadership({ lead: SELF, role: 'leader' })
  const ends: string[] = []
  const end = (name: string) => (failure: string | undefined) => ends.push(`${name} ${failure}`)
  expect([leadership.isLeader, leadership.isAwaited]).toEqual([true, false])
  leadership.waitFor(SECOND, 100, end('second'))
  leadership.waitFor(THIRD, 100, end('third'))
  leadership.waitFor(THIRD, 100, end('in vain'), () => true)
  leadership.onSoftState({ lead: SECOND, role: 'follower' }, 0)
  leadership.expire(99)
  expect(ends.splice(0)).toEqual(['second undefined', 'in vain TIMEOUT_LEADER_TRANSFER'])
  for (const nowMs of [100, 101]) leadership.expire(nowMs)
  expect([ends, leadership.isAwaited]).toEqual([['third TIMEOUT_LEADER_TRANSFER'], false])
})
