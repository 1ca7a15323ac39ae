// Goal: a dead member is replaced despite concurrent failures, and the number of voters never
// drops. Method: simulated members that replace dead ones after 20 virtual seconds; a script
// crashes, partitions and restarts them.
import { expect, test } from 'vitest'
import type { SimulatedNode } from '../node.js'
import { drawFirst } from '../options.js'
import { joinAsVoter } from './joining-member.js'
import { Scenario } from './scenario.js'

const DEAD_AFTER_MS = 20_000

interface Setting {
  readonly scenario: Scenario
  readonly leader: SimulatedNode
  readonly others: readonly SimulatedNode[]
  readonly sleep: (ms: number) => Promise<void>
  /** The members' machines according to the current leader; `+` marks a voter. */
  readonly places: () => string
}

async function begin(seed: number, memberCount = 3): Promise<Setting> {
  const member = { ...drawFirst(seed).member, replaceDeadAfterMs: DEAD_AFTER_MS }
  const scenario = new Scenario(seed, { memberCount, member })
  const { cluster, world } = scenario
  const leader = await scenario.settled()
  const others = cluster.nodes.filter((node) => node !== leader)
  const sleep = (ms: number): Promise<void> => {
    const passed = new Promise<void>((resolve) => world.queue.after(ms * 1000, resolve))
    return scenario.settle('time', passed)
  }
  const places = (): string => {
    const members = cluster.leader?.member?.membership.members() ?? []
    const shown = members.map(({ peerUrls, isLearner }) => {
      const place = cluster.nodes.find((node) => node.peerUrls[0] === peerUrls[0])?.place
      return `${place}${isLearner ? '' : '+'}`
    })
    return shown.sort().join(' ')
  }
  return { scenario, leader, others, sleep, places }
}

const votersOf = ({ cluster }: Scenario): number =>
  cluster.foremost?.membership.votingMembers().length ?? 0

/** The places of the machines that are voters at the end. */
const all = (...nodes: readonly (SimulatedNode | undefined)[]): string =>
  nodes
    .map((node) => `${node?.place}+`)
    .sort()
    .join(' ')

test.each([
  1, 5, 12,
])('a replacement joins and is promoted before the dead member is removed, seed %d', async (seed) => {
  const { scenario, leader, others, sleep, places } = await begin(seed)
  const [dead, other] = others
  dead?.kill('crash')
  // The cluster keeps its size until a replacement joins.
  await sleep(1.5 * DEAD_AFTER_MS)
  expect(places()).toBe(all(leader, ...others))
  const next = scenario.cluster.addNode()
  await joinAsVoter(scenario, next)
  let fewest = Number.POSITIVE_INFINITY
  await scenario.until('the dead member goes', () => {
    fewest = Math.min(fewest, votersOf(scenario))
    return places() === all(leader, other, next)
  })
  expect(fewest).toBe(3)
})

test.each([
  2, 7,
])('replacement completes if the leader changes after the new member joined, seed %d', async (seed) => {
  const { scenario, leader, others, places } = await begin(seed)
  const [dead, other] = others
  dead?.kill('crash')
  const next = scenario.cluster.addNode()
  await joinAsVoter(scenario, next)
  // Two of four are left until the leader returns, with its in-memory state reset.
  leader.kill('crash')
  scenario.world.queue.after(3_000_000, () => leader.boot({ kind: 'restart' }))
  await scenario.until('the dead member goes', () => places() === all(leader, other, next))
})

test('a member that returns in time stays, and one that returns later is removed', async () => {
  const { scenario, leader, others, sleep, places } = await begin(3)
  const [late, other] = others
  if (late === undefined) throw new Error('there are three')
  late.kill('crash')
  const next = scenario.cluster.addNode()
  await joinAsVoter(scenario, next)
  late.boot({ kind: 'restart' })
  await sleep(1.5 * DEAD_AFTER_MS)
  expect(places()).toBe(all(leader, ...others, next))
  // Now it is down for longer. There were four voters when it was last seen, so it needs a
  // replacement again.
  late.kill('crash')
  await sleep(1.5 * DEAD_AFTER_MS)
  expect(places()).toBe(all(leader, ...others, next))
  const fifth = scenario.cluster.addNode()
  await joinAsVoter(scenario, fifth)
  await scenario.until('it goes', () => places() === all(leader, other, next, fifth))
  late.mayBeRemoved = true
  late.boot({ kind: 'restart' })
  await scenario.until('it learns that it is out', () => late.isDown)
  expect(places()).toBe(all(leader, other, next, fifth))
})

test('two dead members of five are replaced one at a time', async () => {
  const { scenario, leader, others, places } = await begin(4, 5)
  const [first, second, ...healthy] = others
  first?.kill('crash')
  second?.kill('power-loss')
  const next = [scenario.cluster.addNode(), scenario.cluster.addNode()] as const
  await joinAsVoter(scenario, next[0])
  await scenario.until('one goes', () => votersOf(scenario) === 5)
  await joinAsVoter(scenario, next[1])
  await scenario.until('both are gone', () => places() === all(leader, ...healthy, ...next))
})

test('a member that only the leader cannot reach is not dead', async () => {
  const { scenario, leader, others, sleep, places } = await begin(6)
  const next = scenario.cluster.addNode()
  const [far] = others
  if (far === undefined) throw new Error('there are three')
  const { network } = scenario.cluster
  network.cut(leader.place, far.place)
  network.cut(far.place, leader.place)
  await joinAsVoter(scenario, next)
  await sleep(2 * DEAD_AFTER_MS)
  expect(places()).toBe(all(leader, ...others, next))
  network.healAll()
  await scenario.settled()
})
