import { expect, test } from 'vitest'
import { bytesFromLatin1 } from '../../../../src/base/bytes/latin1.js'
import { CompactionRequest, PutRequest } from '../../../../src/wire/rpc.js'
import { PLAIN_WORLD } from '../world-options.js'
import { Scenario } from './scenario.js'

// Goal: a member that exceeds its own quota raises the alarm, even as a follower. Method: make one
// follower's backend count as nearly full, so that the next write fits on all other members.
const QUOTA_BYTES = 60_000
const VALUE_BYTES = 3000
const WRITES = 19

test('a follower that exceeds its quota raises a cluster-wide alarm', async () => {
  const scenario = new Scenario(1, { world: { ...PLAIN_WORLD, quotaBytes: QUOTA_BYTES } })
  const leader = await scenario.settled()
  const put = PutRequest.encode({
    key: bytesFromLatin1('k'),
    value: bytesFromLatin1(''.padEnd(VALUE_BYTES, 'v')),
  })
  for (let count = 0; count < WRITES; count++)
    expect(await scenario.propose(leader, 'put', put)).toMatchObject({ kind: 'applied' })
  const revision = leader.member?.currentRevision
  if (revision === undefined) throw new Error('the leader is up')
  await scenario.propose(leader, 'compaction', CompactionRequest.encode({ revision }))
  const { nodes } = scenario.cluster
  await scenario.until('the compaction is carried out', () =>
    nodes.every(({ member }) => member?.store.finishedCompactRevision === revision),
  )
  await scenario.settled()
  const [full] = nodes.filter((node) => node !== leader)
  const rows = full?.member?.backend.rows
  if (rows === undefined) throw new Error('the follower is up')
  rows.inUseBytes = QUOTA_BYTES - VALUE_BYTES
  expect(nodes.map(({ member }) => member?.hasCapacityFor(VALUE_BYTES))).toEqual(
    nodes.map((node) => node !== full),
  )
  expect(await scenario.propose(leader, 'put', put)).toMatchObject({ kind: 'applied' })
  await scenario.until('all know the alarm', () =>
    nodes.every(({ member }) => member?.state.alarms.isActive('NOSPACE') === true),
  )
  expect(
    leader.member?.state.alarms.list(0n as never, 'NONE').map(({ memberId }) => memberId),
  ).toEqual([full?.memberId])
  expect(await scenario.propose(leader, 'put', put)).toEqual({ kind: 'failed', code: 'NO_SPACE' })
})

/** One member whose compactions free no row during the test. */
async function withStalledCompactions() {
  const scenario = new Scenario(1, {
    memberCount: 1,
    world: { ...PLAIN_WORLD, quotaBytes: QUOTA_BYTES },
  })
  const node = await scenario.settled()
  const { member } = node
  if (member === undefined) throw new Error('the member is up')
  Object.assign(member.settings, { compactionSleepMs: 3_600_000, logBytesMax: QUOTA_BYTES })
  /** Puts and compacts until the member is full. Returns the backend size in quotas. */
  const fill = async (keyAt: (at: number) => string): Promise<number> => {
    for (let at = 0; at < 100 && member.hasCapacityFor(2 * VALUE_BYTES); at++) {
      const request = { key: bytesFromLatin1(keyAt(at)), value: new Uint8Array(VALUE_BYTES) }
      const outcome = await scenario.propose(node, 'put', PutRequest.encode(request))
      expect(outcome).toMatchObject({ kind: 'applied' })
      const revision = member.currentRevision
      await scenario.propose(node, 'compaction', CompactionRequest.encode({ revision }))
    }
    expect(member.alarms.isActive('NOSPACE')).toBe(false)
    const request = { key: bytesFromLatin1('last'), value: new Uint8Array(2 * VALUE_BYTES) }
    await scenario.propose(node, 'put', PutRequest.encode(request))
    await scenario.until('the alarm', () => member.alarms.isActive('NOSPACE'))
    return member.backend.inUseBytes / QUOTA_BYTES
  }
  return { fill }
}

test.each([
  ['live keys reach the quota while compactions are pending', (at: number) => `k${at}`, 1],
  ['compacted rows do not count', (at: number) => `k${Math.floor(at / 2)}`, 2],
  ['compacted rows count beyond one quota and one Raft log', () => 'k', 3],
])('%s', async (_title, keyAt, quotas) => {
  const { fill } = await withStalledCompactions()
  expect(Math.abs((await fill(keyAt)) - quotas)).toBeLessThan(0.15)
})
