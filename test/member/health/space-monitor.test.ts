// Goal: a member reacts to its own and its peers' free space without flapping. Method: member 1 of
// three, on a fake disk that is low on space below 400 bytes and has a headroom of 100 bytes.
import { expect, test, vi } from 'vitest'
import { logIndex, memberId, term } from '../../../src/base/ids.js'
import { createMessage } from '../../../src/core/raft/message.js'
import { SpaceMonitor } from '../../../src/member/health/space-monitor.js'
import type { Entry, Message } from '../../../src/wire/raftpb.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { optionsWith } from '../options-with.js'

const [SELF, PEER, OTHER] = [memberId(1n), memberId(2n), memberId(3n)]
const ELECTION_TICKS = 10
const BACKEND_BYTES = 500

function start(leaderId = SELF) {
  const usage = { freeBytes: 1000, totalBytes: 4000 }
  const [log, onSnapshotReleased] = [new MemoryLog(), vi.fn()]
  const monitor = new SpaceMonitor(
    optionsWith<ConstructorParameters<typeof SpaceMonitor>[0]>({
      id: SELF,
      log,
      node: { term: term(1) },
      settings: { electionTicks: ELECTION_TICKS },
      wal: { queuedBytes: 0 },
      space: {
        usage,
        lowBytes: 400,
        headroomBytes: 100,
        borrowedBytes: 0,
        reserveDeficitBytes: 0,
        isWaiting: false,
        tick: () => {},
        measure: () => usage,
        makeAvailable: (bytes) => bytes <= usage.freeBytes,
        snapshotBudgetBytes: () => Math.max(0, usage.freeBytes - 100),
      },
      current: {
        confState: { voters: [SELF, PEER, OTHER] },
        state: { backend: { pendingBytes: 0, sizeBytes: BACKEND_BYTES } },
      },
      leadership: { isLeader: leaderId === SELF, leaderId },
      proposedBytes: () => 0,
      onSnapshotReleased,
    }),
  )
  const tickWith = (freeBytes: number, ticks = 1) => {
    usage.freeBytes = freeBytes
    for (let tick = 0; tick < ticks; tick++) monitor.tick()
    return monitor
  }
  const messages = () => log.lines.map(({ message }) => message)
  return { monitor, tickWith, messages, onSnapshotReleased }
}

const message = (type: Message['type'], fields: Partial<Message> = {}) =>
  createMessage({ type, from: PEER, to: SELF, term: term(1), ...fields })

function append(bytes: number) {
  const data = new Uint8Array(bytes)
  const entry: Entry = { type: 'EntryNormal', term: term(1), index: logIndex(1), data }
  return message('MsgApp', { entries: [entry] })
}

test('a disk stays low on space until it has one headroom more than the threshold', () => {
  const { tickWith, messages } = start()
  const isLow = [400, 399, 499, 500].map((bytes) => tickWith(bytes).isLow)
  expect(isLow).toEqual([false, true, true, false])
  expect(messages()).toEqual([
    'the disk is nearly full; free some space',
    'the disk has enough free space again',
  ])
})

test('a follower is full from within its headroom until it has twice as much, but no leader', () => {
  const fullAt = (leaderId: typeof SELF) => {
    const { tickWith } = start(leaderId)
    return [100, 99, 199, 200].map((bytes) => tickWith(bytes).isFull)
  }
  expect(fullAt(PEER)).toEqual([false, true, true, false])
  expect([...fullAt(SELF), ...fullAt(memberId(0n))]).not.toContain(true)
})

test('a leader rejects growth while the voters with space are no quorum', () => {
  const { monitor, tickWith } = start()
  expect(tickWith(399).rejectsGrowth).toBe(false)
  monitor.onMessage(message('MsgHeartbeatResp', { reject: true, rejectHint: logIndex(1) }))
  expect([monitor.rejectsGrowth, monitor.spaceOf(PEER)]).toEqual([true, 'low'])
  expect(monitor.annotate(message('MsgHeartbeat'))).toMatchObject({ reject: true })
  monitor.onMessage(message('MsgHeartbeatResp', { rejectHint: logIndex(1000) }))
  expect([monitor.rejectsGrowth, monitor.spaceOf(PEER)]).toEqual([false, 'ample'])
  // Followers that have fallen silent do not count.
  expect(tickWith(399, ELECTION_TICKS + 1).rejectsGrowth).toBe(true)
})

test('a leader in its headroom does not rely on followers that report nothing', () => {
  const { monitor, tickWith } = start()
  const report = (fields: Partial<Message>) => {
    for (const from of [PEER, OTHER])
      monitor.onMessage(message('MsgHeartbeatResp', { from, ...fields }))
  }
  report({})
  expect(monitor.spaceOf(PEER)).toBe('unknown')
  expect([399, 99].map((bytes) => tickWith(bytes).rejectsGrowth)).toEqual([false, true])
  report({ rejectHint: logIndex(1000) })
  expect(monitor.rejectsGrowth).toBe(false)
})

test("a follower rejects growth for one election timeout after the leader's heartbeat", () => {
  const { monitor, tickWith } = start(PEER)
  monitor.onMessage(message('MsgHeartbeat', { reject: true }))
  expect(tickWith(1000, ELECTION_TICKS).rejectsGrowth).toBe(true)
  expect(tickWith(1000).rejectsGrowth).toBe(false)
})

test('a full follower drops entries after a grace period, unless the cluster needs them', () => {
  const { monitor, tickWith } = start(PEER)
  expect(tickWith(99).dropsEntries(append(10))).toBe(false)
  expect(monitor.dropsEntries(append(50))).toBe(true)
  expect(tickWith(99, 5).dropsEntries(append(10))).toBe(true)
  expect(monitor.dropsEntries(message('MsgApp'))).toBe(false)
  monitor.onMessage(message('MsgHeartbeat', { reject: true }))
  expect(monitor.dropsEntries(append(10))).toBe(false)
})

test('a snapshot is held back until the follower reports space for it', () => {
  const [leader, follower] = [start(), start(PEER)]
  const report = (freeBytes: number) => {
    const response = follower.tickWith(freeBytes).annotate(message('MsgHeartbeatResp'))
    leader.monitor.onMessage(response as Message)
    leader.tickWith(1000)
  }
  report(BACKEND_BYTES + 99)
  expect(leader.monitor.holdsSnapshot(PEER)).toBe(true)
  const heartbeat = leader.monitor.annotate(message('MsgHeartbeat', { to: PEER }))
  follower.monitor.onMessage(heartbeat as Message)
  expect(follower.monitor.isFull).toBe(true)
  report(BACKEND_BYTES + 99)
  expect(leader.onSnapshotReleased).not.toHaveBeenCalled()
  report(BACKEND_BYTES + 100)
  expect(leader.onSnapshotReleased.mock.calls).toEqual([[PEER]])
  expect(leader.monitor.holdsSnapshot(PEER)).toBe(false)
})
