import { expect, test } from 'vitest'
import { bytesFromLatin1 } from '../../../../src/base/bytes/latin1.js'
import { PutRequest } from '../../../../src/wire/rpc.js'
import { PLAIN_WORLD } from '../world-options.js'
import { Scenario } from './scenario.js'

const PUT = PutRequest.encode({ key: bytesFromLatin1('k'), value: bytesFromLatin1('v') })
/** Between the call that adds the member and its start, virtual microseconds. */
const UNTIL_START_US = 5_000_000
/** The time within which a write must then complete, in virtual microseconds. */
const PAUSE_US = 1_000_000
/** A stalled disk alone could take longer than that. */
const DISK = { latencyMeanUs: 10_000, stallPerMille: 0 }

// Goal: a single-member cluster that adds a second member keeps its leader, and accepts writes
// again once that member runs. Method: add the member, start a write that waits for it, and start
// the member some seconds later.
test.each([
  1, 2, 3,
])('a second member joins a waiting leader without an election, seed %d', async (seed) => {
  const scenario = new Scenario(seed, { memberCount: 1, world: PLAIN_WORLD, disk: DISK })
  const { cluster, world } = scenario
  const leader = await scenario.settled()
  const { member } = leader
  if (member === undefined) throw new Error('the leader is up')
  const { term } = member
  const second = cluster.addNode()
  const added = member.members.newMember(second.peerUrls, false)
  let change = ''
  leader.run(leader.incarnation, () =>
    member.members.add(added, ({ kind }) => {
      change = kind
    }),
  )
  await scenario.until('the second member is known', () => change !== '')
  const addedUs = world.queue.nowUs
  await scenario.until('its start', () => world.queue.nowUs >= addedUs + UNTIL_START_US)
  const outcomes: string[] = []
  leader.run(leader.incarnation, () =>
    member.propose('put', PUT, ({ kind }) => outcomes.push(kind)),
  )
  second.memberId = added.id
  const remotes = member.membership.members().filter(({ id }) => id !== added.id)
  second.boot({ kind: 'join', id: added.id, clusterId: member.clusterId, remotes })
  await scenario.until('the second member runs', () => second.isUp)
  const upUs = world.queue.nowUs
  await scenario.until('the write is answered', () => outcomes.length > 0)
  expect(outcomes).toEqual(['applied'])
  expect(world.queue.nowUs - upUs).toBeLessThan(PAUSE_US)
  expect([member.isLeader, member.term]).toEqual([true, term])
  await scenario.settled()
})
