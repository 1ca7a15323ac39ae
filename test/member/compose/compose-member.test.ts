// Goal: a member's parts work together for saving, sending and installing snapshots, purging files,
// and watches. Method: in-memory members with a fake clock.

import { expect, test, vi } from 'vitest'
import { V2Store } from '../../../src/core/v2store/store.js'
import type { MembershipOutcome } from '../../../src/member/cluster/membership-service.js'
import type { StartPoint } from '../../../src/member/compose/start-point.js'
import { Message, Snapshot } from '../../../src/wire/raftpb.js'
import { diskError } from '../../store/wal/memory-disk.js'
import { type SystemErrorName, systemError } from '../../support/system-errors.js'
import { linesOf, MemberGroup, observedOf, restart } from '../member-group.js'
import { withMemory } from '../memory-monitor.js'
import { TestClient } from '../watch/test-client.js'

const revisionsOf = (client: TestClient) =>
  client.take().flatMap(({ events }) => events.map(({ kv }) => kv?.modRevision))

test('a lagging member gets the state, the membership and missed events from a snapshot', async () => {
  const group = await MemberGroup.start(3, { settings: { catchUpEntries: 1 } })
  const [leader, behind] = [group.host(0), group.host(2)]
  const { members } = leader.member
  const change = (begin: (done: (outcome: MembershipOutcome) => void) => void) =>
    group.outcome(begin)
  const [gone, come] = ['http://gone:1', 'http://come:1'].map((url) =>
    members.newMember([url], true),
  )
  if (gone === undefined || come === undefined) throw new Error('there are two')
  await change((done) => members.add(gone, done))
  await group.put(0, 'a')
  const client = new TestClient(behind.member.hub)
  client.create({ key: 'a', end: 'z' })
  behind.isCutOff = true
  await change((done) => members.remove(gone.id, done))
  await change((done) => members.add(come, done))
  for (const key of 'bcd') await group.put(0, key)
  const index = leader.member.appliedIndex
  behind.isCutOff = false
  await group.advance(200)
  expect(behind.member).toMatchObject({ appliedIndex: index, currentRevision: 5, isServing: true })
  expect([...behind.peers.keys()].sort()).toEqual(
    [leader.member.id, group.host(1).member.id, come.id].sort(),
  )
  expect(behind.member.snapshot().metadata.confState.learners).toEqual([come.id])
  expect([revisionsOf(client), behind.member.store.counts.puts]).toEqual([[3, 4, 5], 1])
  const incoming = { 'incoming-leader-snapshot-index': index, 'incoming-leader-snapshot-term': 2 }
  expect(linesOf(behind, 'applied snapshot')).toEqual([
    { ...incoming, 'current-snapshot-index': index, 'current-applied-index': index },
  ])
  expect(observedOf(behind, 'worked').map(([work]) => work)).toEqual([
    'received-snapshot-sync',
    'received-snapshot',
  ])
  expect(observedOf(leader, 'worked')).toEqual([['store-snapshot', 0]])
  expect(await group.put(2, 'e')).toBe('applied')
  const restarted = await group.restart(2)
  expect(linesOf(restarted, 'recovered v2 store from snapshot')).toMatchObject([
    { 'snapshot-index': index },
  ])
  expect(restarted.member.currentRevision).toBe(6)
})

test('a restart replays the WAL, and applies nothing twice', async () => {
  const group = await MemberGroup.start(1)
  const { members } = group.host(0).member
  for (const key of 'aa') await group.put(0, key)
  for (const url of ['http://x:1', 'http://y:1'])
    await group.outcome((done) => members.add(members.newMember([url], true), done))
  const refused = 'Validation on configuration change failed'
  expect(linesOf(group.host(0), refused)).toHaveLength(1)
  const host = await group.restart(0)
  expect(host.member).toMatchObject({ isLeader: true, term: 3, currentRevision: 3 })
  expect(host.member.membership.members()).toHaveLength(2)
  expect([linesOf(host, refused), linesOf(host, 'recovered v2 store from snapshot')]).toEqual([
    [],
    [],
  ])
})

test('surplus WAL and snapshot files are purged every 30 s', async () => {
  const settings = { snapshotCount: 2, walFilesMax: 2, snapshotFilesMax: 1 }
  const group = await MemberGroup.start(1, { settings })
  for (let at = 0; at < 12; at++) await group.put(0, 'a', { value: new Uint8Array(9000) })
  const counts = () =>
    ['wal', 'snap'].map((name) => group.host(0).disk.list(`member/${name}`).length)
  group.nowMs = 29_800
  await group.advance(100)
  // WAL segments are also purged after each snapshot.
  expect(counts()[1]).toBeGreaterThan(2)
  await group.advance(100)
  expect(counts()).toEqual([2, 1])
})

test('a purge that finds no free descriptor is retried, and any other failure is thrown', async () => {
  const settings = { snapshotCount: 2, snapshotFilesMax: 1 }
  const group = await MemberGroup.start(1, { settings })
  for (const key of 'abcdefgh') await group.put(0, key)
  const host = group.host(0)
  const purgeWith = (code: SystemErrorName | undefined) => {
    if (code !== undefined)
      vi.spyOn(host.disk, 'list').mockImplementationOnce((path) => {
        throw Object.assign(diskError('IO', path), { cause: systemError(code, 'scandir', path) })
      })
    group.nowMs = (Math.floor(group.nowMs / 30_000) + 1) * 30_000 - 100
    return group.advance(100)
  }
  await purgeWith('EMFILE')
  expect(linesOf(host, 'failed to purge old files; retrying later')).toHaveLength(1)
  expect(host.disk.list('member/snap').length).toBeGreaterThan(1)
  await purgeWith(undefined)
  expect(host.disk.list('member/snap')).toHaveLength(1)
  await expect(purgeWith('EIO')).rejects.toThrow('IO member/wal')
})

test('watchers catch up at once, get previous values, and progress when it is due', async () => {
  const group = await MemberGroup.start(1, { settings: { progressIntervalMs: 300 } })
  const host = group.host(0)
  const { member } = host
  for (const key of 'aa') await group.put(0, key)
  const client = new TestClient(member.hub)
  client.create({ key: 'a', from: 3, prevKv: true, progress: true })
  await group.settle()
  expect(client.take().at(-1)).toMatchObject({
    header: member.header(member.currentRevision),
    events: [{ kv: { modRevision: 3 }, prevKv: { modRevision: 2 } }],
  })
  await group.advance(500)
  expect(client.take()).toEqual([])
  await group.advance(100)
  expect(client.take()).toMatchObject([{ events: [], header: { revision: 3 } }])
  expect(observedOf(host, 'watchAnswered')).toEqual([[0]])
})

test('Raft messages are logged under their logger name, and debug lines only if enabled', async () => {
  const lines: string[] = []
  const writer =
    (level: string) =>
    (message: string, fields: { logger?: unknown } = {}) => {
      if (fields.logger === 'raft') lines.push(`${level} ${message}`)
    }
  const log = {
    debug: writer('debug'),
    info: writer('info'),
    warn: writer('warn'),
    error: writer('error'),
  }
  for (const isDebugEnabled of [false, true]) {
    lines.length = 0
    const group = await MemberGroup.start(2, { ports: { log: { ...log, isDebugEnabled } } })
    group.host(0).events.unreachable(group.host(1).member.id)
    group.host(1).isCutOff = true
    await group.advance(2000)
    expect(lines).toContainEqual(expect.stringMatching(/^info \w+ became leader at term 2/))
    expect(lines).toContainEqual(expect.stringMatching(/^info raft.node: \w+ lost leader/))
    expect(lines).toContainEqual(expect.stringMatching(/^warn \w+ stepped down to follower/))
    expect(lines.some((line) => /^debug \w+ failed to send message/.test(line))).toBe(
      isDebugEnabled,
    )
  }
})

test('a start frees memory before it loads the v2 snapshot, and does not retain the JSON', async () => {
  const rooms: number[] = []
  const group = await MemberGroup.start(1, {
    ports: withMemory({ beforeAllocating: (bytes) => rooms.push(bytes) }),
  })
  const data = group.host(0).member.state.v2.saveNoCopy()
  group.host(0).member.snapshotNow()
  await group.settle()
  let start: StartPoint | undefined
  await group.restart(0, (place) => {
    start = restart(place)
    return start
  })
  expect([rooms, start?.snapshot?.data.length]).toEqual([[data.length], 0])
})

const EMPTY_V2 = Buffer.from(new V2Store().saveNoCopy()).toString()

test.each([
  ['{"Root":{', 'unexpected end of JSON'],
  [EMPTY_V2.replace('"Value":""', '"Value":1'), 'Value is not a string'],
])('a received snapshot that could not be loaded is rejected: %#', async (json, reason) => {
  const group = await MemberGroup.start(1)
  const snapshot = Snapshot.create({ data: Buffer.from(json) })
  const body = { [Symbol.asyncIterator]: () => expect.fail('the body is stored') }
  const message = Message.create({ type: 'MsgSnap', snapshot })
  await expect(group.host(0).events.receiveSnapshot(message, body)).rejects.toThrow(reason)
})
