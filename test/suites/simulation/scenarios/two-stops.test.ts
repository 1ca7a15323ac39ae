import { expect, test } from 'vitest'
import { bytesFromLatin1 } from '../../../../src/base/bytes/latin1.js'
import { PutRequest } from '../../../../src/wire/rpc.js'
import type { SimulatedNode } from '../node.js'
import { drawFirst } from '../options.js'
import { PLAIN_WORLD } from '../world-options.js'
import { Scenario } from './scenario.js'

const PUT = PutRequest.encode({ key: bytesFromLatin1('k'), value: bytesFromLatin1('v') })
const WRITE_EVERY_US = 7000

/** Stops a member as a signal does: its process exits at the end. */
const stop = (node: SimulatedNode): void => {
  node.member?.life.stop(() => node.defer(0, () => node.kill('crash')))
}

// Goal: a leader does not transfer leadership to a member that is also stopping, and every write
// through the others succeeds. Method: five members under load; the leader and one other are
// stopped at the same time.
test.each([
  27, 28, 51,
])('no write fails when two of five members stop at once, seed %d', async (seed) => {
  const { member, network } = drawFirst(seed)
  const scenario = new Scenario(seed, {
    world: PLAIN_WORLD,
    memberCount: 5,
    member: { ...member, catchUpEntries: 5000 },
    network: { ...network, delayMeanUs: 500, lossPerMille: 0, duplicatePerMille: 0 },
  })
  const leader = await scenario.settled()
  const [other, ...staying] = scenario.cluster.nodes.filter((node) => node !== leader)
  if (other === undefined) throw new Error('there are five')
  const outcomes: string[] = []
  let written = 0
  const { queue } = scenario.world
  const writeUntil = async (endUs: number): Promise<void> => {
    for (let atUs = queue.nowUs; atUs < endUs; atUs += WRITE_EVERY_US) {
      await scenario.until('the next write', () => queue.nowUs >= atUs)
      for (const node of staying) {
        written++
        node.member?.propose('put', PUT, ({ kind }) => outcomes.push(kind))
      }
    }
  }
  const startUs = queue.nowUs
  await writeUntil(startUs + 100_000)
  stop(leader)
  stop(other)
  await writeUntil(startUs + 1_500_000)
  await scenario.until('all answers', () => outcomes.length === written)
  expect(outcomes.filter((kind) => kind !== 'applied')).toEqual([])
})
