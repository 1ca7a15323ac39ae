import { expect, test } from 'vitest'
import { joinAsVoter } from './joining-member.js'
import { Scenario } from './scenario.js'

// Goal: a member that lost its disk rejoins exactly once and becomes a voter, even if the leader
// dies during the join. Method: the steps of `--join` on simulated members; the leader crashes
// after a random delay, and restarts later.
test.each([3, 17, 40, 41])('a lost member joins during an election, seed %d', async (seed) => {
  const scenario = new Scenario(seed)
  const { queue } = scenario.world
  const leader = await scenario.settled()
  const lost = scenario.cluster.nodes.find((node) => node !== leader)
  if (lost === undefined) throw new Error('there are three')
  const oldId = lost.memberId
  lost.wipe()
  queue.after((seed % 10) * 700_000, () => {
    leader.kill('crash')
    queue.after(1_500_000, () => leader.boot({ kind: 'restart' }))
  })
  expect(await joinAsVoter(scenario, lost)).not.toBe(oldId)
  await scenario.until('all know that it votes', () =>
    scenario.cluster.nodes.every(
      ({ member: each }) =>
        each?.membership.members().length === 3 && each.membership.learners().length === 0,
    ),
  )
  await scenario.settled()
})
