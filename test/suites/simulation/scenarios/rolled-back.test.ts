// Goal: two rolled-back members elect nobody but the leader that has their lost entries.
// Method: the followers miss a write, and get the marker that a rollback would have left.
import { expect, test } from 'vitest'
import { bytesFromLatin1 } from '../../../../src/base/bytes/latin1.js'
import { LostEntries } from '../../../../src/member/raft/lost-entries.js'
import { rememberRollback } from '../../../../src/server/datadir/rollback-marker.js'
import { PutRequest } from '../../../../src/wire/rpc.js'
import { DEFAULT_FLAGS } from '../recovery.js'
import { Scenario } from './scenario.js'

test.each([1, 2, 3])('a rolled-back majority waits for its leader (seed %i)', async (seed) => {
  const scenario = new Scenario(seed)
  const { cluster } = scenario
  const leader = await scenario.settled()
  const { raft, memberId } = leader
  if (raft === undefined || memberId === undefined) throw new Error('the leader is up')
  const { lastIndex, term } = raft
  const followers = cluster.nodes.filter((node) => node !== leader)
  for (const node of followers) node.kill('crash')
  await scenario.propose(leader, 'put', PutRequest.encode({ key: bytesFromLatin1('k') }))
  const lost = new LostEntries({ index: raft.lastIndex, term, leader: memberId }, lastIndex)
  leader.kill('crash')
  for (const node of followers) {
    rememberRollback({ ...DEFAULT_FLAGS, disk: node.disk }, lost, node.logPlace.log)
    node.disk.powerLoss()
    node.boot({ kind: 'restart' })
  }
  await scenario.wait(20_000_000)
  expect(cluster.leader?.name).toBeUndefined()
  leader.boot({ kind: 'restart' })
  await scenario.settled()
  for (const { member } of followers)
    expect(member?.store.range({ key: 'k', end: '' })).toMatchObject({ count: 1 })
})
