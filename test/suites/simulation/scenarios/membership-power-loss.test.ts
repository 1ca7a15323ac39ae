import { expect, test } from 'vitest'
import { PLAIN_WORLD } from '../world-options.js'
import { Scenario } from './scenario.js'

/** A removal is rejected until the members have been connected for 5 s. */
const HEALTHY_US = 6_000_000

test.each([1, 2, 3])('an acknowledged removal survives a power failure, seed %d', async (seed) => {
  const scenario = new Scenario(seed, { memberCount: 2, world: PLAIN_WORLD })
  const { cluster, world } = scenario
  const survivor = await scenario.settled()
  const removed = cluster.nodes.find((node) => node !== survivor)
  const { member } = survivor
  const removedId = removed?.memberId
  if (member === undefined || removed === undefined || removedId === undefined)
    throw new Error('both members are up')
  const healthyUs = world.queue.nowUs + HEALTHY_US
  await scenario.until('a healthy cluster', () => world.queue.nowUs >= healthyUs)

  let outcome = ''
  survivor.run(survivor.incarnation, () =>
    member.members.remove(removedId, ({ kind }) => {
      outcome = kind
    }),
  )
  await scenario.until('the removal is acknowledged', () => outcome !== '')
  expect(outcome).toBe('changed')
  removed.kill('power-loss')
  survivor.kill('power-loss')
  cluster.heal(survivor)

  await scenario.until('the survivor leads on its own', () => survivor.member?.isLeader === true)
  expect(survivor.member?.membership.members().map(({ id }) => id)).toEqual([survivor.memberId])
})
