// Goal: a lagging follower gets its entries from the leader's WAL, and a snapshot whenever that is
// impossible or worse. Method: members on a virtual clock and in-memory disks, whose Raft logs keep
// two entries; a follower is cut off during some writes.
import { expect, test, vi } from 'vitest'
import type { CompositionSettings } from '../../../src/member/compose/member-composition.js'
import { ClusterVersionSetRequest } from '../../../src/wire/raft-request.js'
import { AlarmRequest, DeleteRangeRequest } from '../../../src/wire/rpc.js'
import { type Host, linesOf, MemberGroup, TICK_MS } from '../member-group.js'

const VALUE = Buffer.alloc(1000)
const NOT_IN_WAL = 'the WAL does not have all missing entries'
const TOO_LARGE = 'the missing entries are larger than a snapshot'

/** Member 0 leads, and member 2 is cut off. A WAL segment holds about 15 writes. */
async function withAbsentFollower(settings: Partial<CompositionSettings> = {}, count = 3) {
  const group = await MemberGroup.start(count, {
    settings: { catchUpEntries: 2, catchesUpFromWal: true, snapshotCount: 10, ...settings },
  })
  let written = 0
  const write = async (writes: number, at = 0): Promise<void> => {
    for (let left = writes; left > 0; left--)
      expect(await group.put(at, `key${written++}`, { value: VALUE })).toBe('applied')
  }
  await write(5)
  const [leader, follower] = [group.host(0), group.host(2)]
  follower.isCutOff = true
  /** Reconnects a follower, and returns the number of snapshots that it has installed. */
  const catchUp = async (withinMs = 1000, host = follower): Promise<number> => {
    host.isCutOff = false
    await group.advance(withinMs)
    expect(host.member.appliedIndex).toBe(group.host(1).member.appliedIndex)
    expect(host.member.store.currentRevision).toBe(group.host(1).member.store.currentRevision)
    return linesOf(host, 'applied snapshot').length
  }
  return { group, leader, follower, write, catchUp }
}

const reasonsOf = (leader: Host) =>
  linesOf(leader, 'a follower cannot catch up from the WAL, and needs a snapshot').map(
    (fields) => fields?.reason,
  )

const segmentsOf = ({ disk }: Host) => disk.list('member/wal').filter((name) => /wal$/.test(name))

/** Makes each read of the WAL take this long. */
function delayReads(group: MemberGroup, { disk }: Host, delayMs: number): () => Promise<void> {
  const read = disk.readIntoAsync.bind(disk)
  let held: { dueMs: number; resume: () => void } | undefined
  vi.spyOn(disk, 'readIntoAsync').mockImplementation((...request) => {
    expect(held).toBeUndefined()
    held = { dueMs: group.nowMs + delayMs, resume: () => read(...request) }
  })
  return async () => {
    await group.advance(TICK_MS)
    const due = held
    if (due === undefined || due.dueMs > group.nowMs) return
    held = undefined
    due.resume()
    await group.settle()
  }
}

/** Reconnects the follower, and lets time pass until its log grows. */
async function untilFirstEntries(follower: Host, tick: () => Promise<void>): Promise<void> {
  const { lastIndex } = follower.member
  follower.isCutOff = false
  for (let count = 0; count < 30 && follower.member.lastIndex === lastIndex; count++) await tick()
  expect(follower.member.lastIndex).toBeGreaterThan(lastIndex)
}

test('a follower gets entries of several segments, and no snapshot', async () => {
  const { leader, write, catchUp } = await withAbsentFollower()
  await write(40)
  expect(await catchUp()).toBe(0)
  expect(linesOf(leader, 'a follower has caught up from the WAL')).toHaveLength(1)
})

test('a leader that has restarted sends the entries of its earlier run', async () => {
  const { group, write, catchUp } = await withAbsentFollower()
  await write(40)
  for (const at of [0, 1]) await group.restart(at)
  await group.advance(3000)
  expect(await catchUp()).toBe(0)
})

test('a deposed leader skips its uncommitted entries with one rejection', async () => {
  const { group, leader, follower, write, catchUp } = await withAbsentFollower()
  follower.isCutOff = false
  leader.isCutOff = true
  for (let count = 0; count < 20; count++) await group.put(0, 'lost')
  await group.advance(4000)
  await write(40, 1)
  const delivered = [1, 2].map((at) => vi.spyOn(group.host(at).events, 'deliver'))
  expect(await catchUp(1000, leader)).toBe(0)
  const rejections = delivered
    .flatMap(({ mock }) => mock.calls)
    .filter(([{ type, reject }]) => type === 'MsgAppResp' && reject)
  expect(rejections.length).toBeLessThanOrEqual(2)
})

test('two followers share one read at a time', async () => {
  const { group, leader, follower, write, catchUp } = await withAbsentFollower({}, 5)
  const other = group.host(3)
  other.isCutOff = true
  await write(40)
  const tick = delayReads(group, leader, TICK_MS)
  for (const host of [follower, other]) host.isCutOff = false
  for (let count = 0; count < 40; count++) await tick()
  expect([await catchUp(), await catchUp(0, other)]).toEqual([0, 0])
})

test('segments stay while they are being read, and are purged afterwards', async () => {
  const { group, leader, follower, write, catchUp } = await withAbsentFollower({ walFilesMax: 3 })
  await write(25)
  const tick = delayReads(group, leader, TICK_MS)
  follower.isCutOff = false
  await tick()
  await write(40)
  expect(segmentsOf(leader).length).toBeGreaterThan(3)
  for (let count = 0; count < 30; count++) await tick()
  expect(await catchUp(30_000)).toBe(0)
  expect(segmentsOf(leader)).toHaveLength(3)
})

test('a new member gets a snapshot', async () => {
  const { group, leader, write, catchUp } = await withAbsentFollower()
  await write(10)
  const learner = await group.addLearner()
  expect(await catchUp(1000, learner)).toBe(1)
  expect(linesOf(leader, 'reading the WAL for a lagging follower')).toEqual([])
})

test('a follower gets a snapshot if its entries were purged', async () => {
  const { leader, write, catchUp } = await withAbsentFollower({ walFilesMax: 1 })
  await write(60)
  expect([await catchUp(), reasonsOf(leader)]).toEqual([1, [NOT_IN_WAL]])
})

test('a follower gets a snapshot if that is smaller', async () => {
  const { group, leader, write, catchUp } = await withAbsentFollower()
  await write(2)
  // These entries add nothing to the backend.
  for (let count = 0; count < 30; count++)
    await group.propose(0, 'deleteRange', DeleteRangeRequest.encode({ key: VALUE }))
  expect([await catchUp(), reasonsOf(leader)]).toEqual([1, [TOO_LARGE]])
})

test('a follower gets a snapshot once it has been sent as much under load', async () => {
  const { group, leader, follower, write, catchUp } = await withAbsentFollower({ walFilesMax: 0 })
  await write(20)
  const tick = delayReads(group, leader, TICK_MS)
  await untilFirstEntries(follower, tick)
  for (let round = 0; round < 6; round++) {
    for (let count = 0; count < 20; count++)
      await group.propose(0, 'deleteRange', DeleteRangeRequest.encode({ key: VALUE }))
    await tick()
  }
  expect([await catchUp(), reasonsOf(leader)]).toEqual([1, [TOO_LARGE]])
})

test('a follower gets nothing but a snapshot if a later segment is corrupt', async () => {
  const { leader, follower, write, catchUp } = await withAbsentFollower()
  await write(40)
  leader.disk.content(`member/wal/${segmentsOf(leader)[1]}`).bytes.fill(1, 5000, 5001)
  const deliver = vi.spyOn(follower.events, 'deliver')
  const { lastIndex } = follower.member
  expect([await catchUp(), reasonsOf(leader)]).toEqual([1, [expect.stringContaining('crc')]])
  expect(deliver.mock.calls.filter(([{ entries }]) => entries[0]?.index === lastIndex + 1)).toEqual(
    [],
  )
  expect(leader.endings).toEqual([])
})

test.each([
  ['hangs', Number.POSITIVE_INFINITY],
  ['is slow', 2000],
])('a follower gets a snapshot if the disk %s', async (_, delayMs) => {
  const { group, leader, follower, write, catchUp } = await withAbsentFollower()
  await write(60)
  const tick = delayReads(group, leader, delayMs)
  follower.isCutOff = false
  for (let count = 0; count < 70; count++) await tick()
  expect([await catchUp(), reasonsOf(leader)]).toEqual([1, ['reading the WAL is too slow']])
})

test('a follower gets a snapshot if it accepts no entries', async () => {
  const { group, leader, follower, write, catchUp } = await withAbsentFollower()
  await write(20)
  const { deliver } = follower.events
  const dropping = vi.spyOn(follower.events, 'deliver').mockImplementation((message) => {
    if (message.type !== 'MsgApp') deliver(message)
  })
  leader.events.unreachable(follower.member.id)
  follower.isCutOff = false
  await group.advance(31_000)
  dropping.mockRestore()
  expect([await catchUp(), reasonsOf(leader)]).toEqual([1, ['the follower accepts no entries']])
})

test('a follower that missed a downgrade gets a snapshot, also after restarts', async () => {
  const { group, write, catchUp } = await withAbsentFollower()
  await write(10)
  await group.propose(0, 'clusterVersionSet', ClusterVersionSetRequest.encode({ ver: '3.6.0' }))
  await write(20)
  for (const at of [0, 1]) await group.restart(at)
  await group.advance(3000)
  expect(await catchUp()).toBe(1)
  expect([0, 1].flatMap((at) => reasonsOf(group.host(at)))).toEqual([NOT_IN_WAL])
})

test.each([
  ['an alarm gets a snapshot', ['ACTIVATE', 'DEACTIVATE'], 1],
  ['only a listing of alarms gets entries', ['GET'], 0],
] as const)('a follower that missed %s', async (_, actions, snapshots) => {
  const { group, write, catchUp } = await withAbsentFollower()
  await write(10)
  for (const action of actions)
    await group.propose(0, 'alarm', AlarmRequest.encode({ action, alarm: 'NOSPACE' }))
  await write(20)
  expect(await catchUp()).toBe(snapshots)
})

test('a downgrade ends a catch-up that has begun', async () => {
  const { group, leader, follower, write, catchUp } = await withAbsentFollower()
  await write(60)
  const tick = delayReads(group, leader, TICK_MS)
  await untilFirstEntries(follower, tick)
  await group.propose(0, 'clusterVersionSet', ClusterVersionSetRequest.encode({ ver: '3.6.0' }))
  for (let count = 0; count < 30; count++) await tick()
  expect([await catchUp(), reasonsOf(leader)]).toEqual([1, [NOT_IN_WAL]])
})
