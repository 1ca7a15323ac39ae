// Goal: a permanent learner does not block the replacement of a voter, and the cluster never has
// more learners than an etcd member would admit. Method: the steps of `--join` on simulated members.
import { expect, test } from 'vitest'
import { drawFirst } from '../options.js'
import { joinAsVoter, startLearner } from './joining-member.js'
import { Scenario } from './scenario.js'

async function withStandby(seed: number, replaceDeadAfterMs = 0) {
  const member = { ...drawFirst(seed).member, replaceDeadAfterMs, permanentLearners: ['m3'] }
  const scenario = new Scenario(seed, { member })
  const { cluster } = scenario
  await scenario.settled()
  await startLearner(scenario, cluster.addNode())
  const leader = await scenario.settled()
  const lost = cluster.nodes.find((node) => node !== leader)
  if (lost === undefined) throw new Error('there are three')
  const roles = (): string | undefined =>
    cluster.leader?.member?.membership
      .members()
      .map(({ name, isLearner }) => `${name}${isLearner ? '' : '+'}`)
      .sort()
      .join(' ')
  return { scenario, leader, lost, roles }
}

test.each([3, 17, 40, 41, 49])('a lost voter rejoins during an election, seed %d', async (seed) => {
  const { scenario, leader, lost, roles } = await withStandby(seed)
  const { queue } = scenario.world
  const oldId = lost.memberId
  lost.wipe()
  queue.after((seed % 10) * 700_000, () => {
    leader.kill('crash')
    queue.after(1_500_000, () => leader.boot({ kind: 'restart' }))
  })
  expect(await joinAsVoter(scenario, lost)).not.toBe(oldId)
  await scenario.settled()
  expect(roles()).toBe('m0+ m1+ m2+ m3')
})

test.each([1, 5])('a dead voter is replaced under a new name, seed %d', async (seed) => {
  const { scenario, lost, roles } = await withStandby(seed, 20_000)
  lost.kill('crash')
  await joinAsVoter(scenario, scenario.cluster.addNode())
  await scenario.until('the leader knows its name', () => roles()?.includes('m4') === true)
  expect(roles()).toBe('m0+ m1+ m2+ m3 m4+'.replace(`${lost.name}+ `, ''))
})
