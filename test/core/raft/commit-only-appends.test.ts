// Goal: a follower omits the response to a commit-only MsgApp, but a leader that needs a response
// still gets one. Method: Raft cores with manual message delivery.
import { expect, test } from 'vitest'
import { HandGroup } from './hand-group.js'
import { bytes, ONE, THREE, TWO } from './one-core.js'

const led = (responds: boolean): HandGroup =>
  HandGroup.led({ voters: [ONE, TWO, THREE], options: { respondsToCommitOnly: responds } })

test.each([
  [true, 4],
  [false, 2],
])('with commit-only responses %s, a write takes %i MsgAppResp messages', (responds, count) => {
  const group = led(responds)
  group.core(ONE).propose([bytes('a')])
  expect(group.settle().filter(({ type }) => type === 'MsgAppResp')).toHaveLength(count)
  expect([ONE, TWO, THREE].map((id) => group.core(id).committed)).toEqual([3, 3, 3])
})

test('a lost acknowledgement is repeated after the next heartbeat', () => {
  const group = led(false)
  group.core(ONE).propose([bytes('a')])
  group.deliver(group.take(ONE))
  group.take(THREE)
  group.settle()
  const matchOfThree = () => group.core(ONE).status().progress.get(THREE)?.match
  expect([matchOfThree(), group.core(THREE).committed]).toEqual([2, 3])
  group.core(ONE).tick()
  group.settle()
  expect(matchOfThree()).toBe(3)
})

test('a probed follower returns to the replicate state while commits continue', () => {
  const group = led(false)
  group.core(ONE).propose([bytes('a')])
  group.deliver(group.take(ONE))
  group.deliver(group.take(THREE))
  group.core(ONE).reportUnreachable(THREE)
  group.settle()
  group.core(ONE).tick()
  group.settle()
  expect(group.core(ONE).status().progress.get(THREE)).toMatchObject({
    state: 'replicate',
    match: 3,
  })
})
