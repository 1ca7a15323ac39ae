// Goal: full disks cost clients as little as possible, and members recover without a restart. Method: another program
// takes the free space of some simulated disks. A member that exits fails the scenario.
import { expect, test } from 'vitest'
import { bytesFromLatin1 } from '../../../../src/base/bytes/latin1.js'
import { CompactionRequest, PutRequest } from '../../../../src/wire/rpc.js'
import type { SimulatedNode } from '../node.js'
import { drawFirst } from '../options.js'
import { PLAIN_WORLD } from '../world-options.js'
import { Scenario } from './scenario.js'

const SEED = 1
const SECOND_US = 1_000_000
const APPLIED = { kind: 'applied' }
const NO_SPACE = { kind: 'failed', code: 'NO_SPACE' }

async function started(memberCount: number) {
  const { disk, faults, member } = drawFirst(SEED)
  const scenario = new Scenario(SEED, {
    memberCount,
    world: PLAIN_WORLD,
    disk: { ...disk, stallPerMille: 0 },
    faults: { ...faults, 'disk-full': 1 },
    member: { ...member, catchUpEntries: 10, walSegmentBytes: 4096, walFilesMax: 100 },
  })
  const leader = await scenario.settled()
  await scenario.wait(SECOND_US)
  const put = (node: SimulatedNode, key = 'k') => {
    const request = { key: bytesFromLatin1(key), value: new Uint8Array(1000) }
    return scenario.propose(node, 'put', PutRequest.encode(request))
  }
  const followers = scenario.cluster.nodes.filter((node) => node !== leader)
  return { scenario, leader, followers, put }
}

test('a single member fills its disk, rejects puts, and resumes after a compaction', async () => {
  const { scenario, leader, put } = await started(1)
  leader.disk.fill(200_000)
  let outcome = await put(leader)
  for (let count = 0; count < 200 && outcome.kind === 'applied'; count++)
    outcome = await put(leader)
  expect(outcome).toEqual(NO_SPACE)
  expect(leader.member?.health.state).toBe('healthy')
  const compaction = CompactionRequest.encode({ revision: leader.member?.currentRevision })
  expect(await scenario.propose(leader, 'compaction', compaction)).toMatchObject(APPLIED)
  await scenario.until('there is space', () => leader.member?.space?.isLow === false)
  expect(await put(leader)).toMatchObject(APPLIED)
})

test('a member that is low on space deletes the WAL segments that it no longer needs', async () => {
  const { scenario, leader, put } = await started(1)
  for (let count = 0; count < 80; count++) await put(leader)
  leader.member?.snapshotNow()
  await scenario.wait(SECOND_US)
  leader.disk.fill(0)
  await scenario.until('the disk is low', () => leader.member?.space?.isLow === true)
  await scenario.until('there is space', () => leader.member?.space?.isLow === false)
  expect(await put(leader)).toMatchObject(APPLIED)
})

test('a full follower stops no write, and gets its snapshot once that fits', async () => {
  const { scenario, leader, followers, put } = await started(3)
  const [full] = followers as [SimulatedNode]
  full.disk.fill(0)
  for (let count = 0; count < 100; count++)
    expect(await put(leader, `k${count}`)).toMatchObject(APPLIED)
  await scenario.wait(5 * SECOND_US)
  // Enough for new entries, but not for a second backend.
  full.disk.fill(70_000)
  await scenario.wait(20 * SECOND_US)
  expect([full.member?.space?.isLow, full.member?.health.state]).toEqual([false, 'disk_full'])
  expect(full.engines.directories().names()).toEqual(['leveldb'])
  full.disk.free()
  expect(await scenario.settled()).toBe(leader)
  expect(await put(full)).toMatchObject(APPLIED)
})

test('a leader that is low on space hands over to a follower that has space', async () => {
  const { scenario, leader, followers, put } = await started(5)
  for (const node of [leader, ...followers.slice(1, 2)]) node.disk.fill(20_000)
  await scenario.until('a handover', () => followers.some(({ member }) => member?.isLeader))
  await scenario.wait(10 * SECOND_US)
  expect((await scenario.settled()).member?.space?.isLow).toBe(false)
  expect(await put(leader)).toMatchObject(APPLIED)
})

test('without a quorum that has space, every member rejects puts and compactions commit', async () => {
  const { scenario, leader, followers, put } = await started(3)
  await put(leader)
  for (const node of followers) node.disk.fill(0)
  await scenario.wait(5 * SECOND_US)
  for (const node of scenario.cluster.nodes) expect(await put(node)).toEqual(NO_SPACE)
  const compaction = CompactionRequest.encode({ revision: leader.member?.currentRevision })
  expect(await scenario.propose(leader, 'compaction', compaction)).toMatchObject(APPLIED)
  followers[0]?.disk.free()
  await scenario.until('puts resume', () => leader.member?.space?.rejectsGrowth === false)
  expect(await put(leader)).toMatchObject(APPLIED)
})

/** Whether any member rejects calls at some time in the next seconds. */
async function rejectsWithin(scenario: Scenario, seconds: number): Promise<boolean> {
  for (let tenths = 0; tenths < 10 * seconds; tenths++) {
    await scenario.wait(SECOND_US / 10)
    if (scenario.cluster.nodes.some(({ member }) => member?.health.shouldReject)) return true
  }
  return false
}

test.each([
  'follower',
  'leader',
])('a %s whose disk stays full rejects calls until it has space', async (role) => {
  const { scenario, leader, followers, put } = await started(3)
  const [follower, other] = followers as [SimulatedNode, SimulatedNode]
  const full = role === 'leader' ? leader : follower
  full.disk.fill(0)
  expect(await rejectsWithin(scenario, 2)).toBe(false)
  expect(await put(other)).toMatchObject(APPLIED)
  expect(await rejectsWithin(scenario, 2)).toBe(false)
  await scenario.until('it rejects', () => full.member?.health.shouldReject === true)
  full.disk.free()
  await scenario.until('it has space', () => full.member?.health.state !== 'disk_full')
  expect(full.member?.health.shouldReject).toBe(false)
  expect(await rejectsWithin(scenario, 10)).toBe(false)
})

test('a full follower rejects no call until it has missed a write', async () => {
  const { scenario, leader, followers, put } = await started(3)
  followers[0]?.disk.fill(0)
  expect(await rejectsWithin(scenario, 15)).toBe(false)
  await put(leader)
  expect(await rejectsWithin(scenario, 1)).toBe(true)
})

test('a follower whose disk is full for a second at a time rejects no call', async () => {
  const { scenario, leader, followers, put } = await started(3)
  const [full] = followers as [SimulatedNode]
  for (let round = 0; round < 8; round++) {
    full.disk.fill(0)
    await put(leader)
    await scenario.until('it is full', () => full.member?.health.state === 'disk_full')
    expect(await rejectsWithin(scenario, 1)).toBe(false)
    full.disk.free()
    await scenario.until('it has space', () => full.member?.health.state === 'healthy')
  }
})

test.each([
  [1, 1],
  [2, 1],
  [3, 2],
  [3, 3],
])('no member of %i rejects calls if %i disks are full, because no others can serve', async (count, fullCount) => {
  const { scenario, leader, followers } = await started(count)
  const full = [...followers, leader].slice(0, fullCount)
  // Not even the reserve helps, so a compaction has to wait.
  for (const { disk } of full) disk.isFull = true
  const compaction = CompactionRequest.encode({ revision: leader.member?.currentRevision })
  leader.member?.propose('compaction', compaction, () => undefined)
  await scenario.until('a member is unhealthy', () =>
    full.some(({ member }) => member?.health.state === 'disk_full'),
  )
  expect(await rejectsWithin(scenario, 15)).toBe(false)
})

test.each([
  ['the others are silent', (node: SimulatedNode) => node.pause()],
  ['all disks are full', (node: SimulatedNode) => node.disk.fill(0)],
])('a full follower stops rejecting calls when %s', async (_, fault) => {
  const { scenario, leader, followers, put } = await started(3)
  const [full] = followers as [SimulatedNode]
  full.disk.fill(0)
  await scenario.wait(2 * SECOND_US)
  await put(leader)
  await scenario.until('it rejects', () => full.member?.health.shouldReject === true)
  for (const node of [leader, ...followers.slice(1)]) fault(node)
  await scenario.wait(2 * SECOND_US)
  expect(await rejectsWithin(scenario, 15)).toBe(false)
})
