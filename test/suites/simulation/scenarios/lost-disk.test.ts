// Goal: a member that lost its disk elects no lagging member, also after a restart in its catch-up.
// Method: one follower misses writes, the other loses its disk, and the leader stops halfway.
import { expect, test } from 'vitest'
import { bytesFromLatin1 } from '../../../../src/base/bytes/latin1.js'
import { PutRequest } from '../../../../src/wire/rpc.js'
import { drawFirst } from '../options.js'
import { Scenario } from './scenario.js'

const KEYS = 8
const appends = { messageBytesMax: 1, inflightMessagesMax: 1, inflightBytesMax: 1 }

test.each([1, 2, 3])('a half-filled member waits for the lost writes (seed %i)', async (seed) => {
  const member = { ...drawFirst(seed).member, snapshotCount: 10_000, catchUpEntries: 5000 }
  const scenario = new Scenario(seed, { member, replication: { appends } })
  const { cluster } = scenario
  await scenario.until('all have published', () =>
    cluster.nodes.every((one) => one.publishedIndex !== undefined),
  )
  const leader = await scenario.settled()
  const [lagging, empty] = cluster.nodes.filter((node) => node !== leader)
  if (!lagging || !empty?.memberId || !leader.member) throw new Error('three members are up')
  const { clusterId, membership, lastIndex } = leader.member
  const rejoin = { id: empty.memberId, clusterId, members: membership.members() }
  const deliver = lagging.events?.deliver
  if (lagging.events === undefined || deliver === undefined) throw new Error('it is up')
  // It votes and reports its term, but receives no entries.
  lagging.events.deliver = (message) => message.type !== 'MsgApp' && deliver(message)
  for (let at = 0; at < KEYS; at++)
    await scenario.propose(leader, 'put', PutRequest.encode({ key: bytesFromLatin1(`k${at}`) }))
  empty.wipe()
  leader.kill('crash')
  leader.boot({ kind: 'restart' })
  empty.memberId = rejoin.id
  empty.boot({ kind: 'rejoin', ...rejoin })
  await scenario.until('a part has arrived', () => (empty.storage?.lastIndex() ?? 0) >= lastIndex)
  leader.kill('crash')
  empty.kill('power-loss')
  empty.boot({ kind: 'restart' })
  await scenario.wait(20_000_000)
  expect(cluster.leader?.name).toBeUndefined()
  lagging.kill('crash')
  for (const node of [leader, lagging]) node.boot({ kind: 'restart' })
  await scenario.settled()
  for (const node of cluster.nodes) expect(node.member?.store.liveKeyCount).toBe(KEYS)
})
