// Goal: a member survives any peer message, and logs what it drops. Method: an inbox with a fake
// Raft core and WAL.

import { beforeEach, expect, test } from 'vitest'
import { clusterId, logIndex, memberId, ZERO_TERM } from '../../../src/base/ids.js'
import { Membership } from '../../../src/core/membership/membership.js'
import { WAL_QUEUE_BYTES_MAX } from '../../../src/member/member-settings.js'
import { PeerInbox, type PeerInboxOptions } from '../../../src/member/raft/peer-inbox.js'
import type { RunState } from '../../../src/member/run-state.js'
import { Entry, Message } from '../../../src/wire/raftpb.js'
import { WireError } from '../../../src/wire/reader.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { optionsWith } from '../options-with.js'

const OTHER = memberId(0xabn)
let story: string[]
let log: MemoryLog
/** The error that the core throws, if set. */
let failure: Error | undefined
let world: { runState: RunState; wal: { queuedBytes: number } }
let parts: PeerInboxOptions
let inbox: PeerInbox
beforeEach(() => {
  story = []
  log = new MemoryLog()
  failure = undefined
  const member = { id: OTHER, peerUrls: ['http://o'], clientUrls: [], isLearner: false, name: '' }
  const stored = { members: [member], removed: [memberId(9n)], version: undefined }
  parts = optionsWith<PeerInboxOptions>({
    wal: { queuedBytes: 0 },
    log,
    settings: {},
    onFatal: (message, cause) => story.push(`${message}: ${cause}`),
    node: {
      term: ZERO_TERM,
      lastIndex: logIndex(0),
      findDivergence: () => undefined,
      step: ({ type }) => {
        if (failure !== undefined) throw failure
        story.push(String(type))
        return 'ok'
      },
      reportUnreachable: (id) => story.push(`unreachable ${id}`),
      reportSnapshot: (id, outcome) => story.push(`snapshot ${id} ${outcome}`),
    },
    loop: { follow: () => story.push('follow'), poke: () => story.push('poke') },
    onRemoved: () => story.push('removed'),
    removedAtStart: new Set([memberId(8n)]),
    current: { state: { membership: new Membership({ clusterId: clusterId(1n), stored }) } },
  })
  world = parts as unknown as typeof world
  inbox = new PeerInbox(parts)
})
const deliver = (type: Message['type']): void =>
  inbox.deliver(
    Message.create({ type, from: OTHER, entries: [Entry.create({ index: logIndex(1) })] }),
  )

test.each([
  ['MsgProp', []],
  ['MsgApp', [2]],
  ['MsgApp', [1, 3]],
  ['MsgApp', [1, 1]],
] as const)('a %s with the entries %j is dropped and logged', (type, indexes) => {
  const entries = indexes.map((index) => Entry.create({ index: logIndex(index) }))
  inbox.deliver(Message.create({ type, from: OTHER, entries }))
  expect(story).toEqual([])
  expect(log.lines).toMatchObject([{ message: expect.stringContaining('nonconsecutive') }])
})

test('a heartbeat that commits entries which the WAL has lost stops the member', () => {
  inbox.deliver(Message.create({ type: 'MsgHeartbeat', from: OTHER, commit: logIndex(3) }))
  expect(story).toEqual([expect.stringContaining('tocommit(3) is out of range [lastIndex(0)]')])
})

test('a late response to a request for a backend does not reach Raft', async () => {
  const late = Message.create({ type: 'MsgSnap', from: OTHER, reject: true })
  await expect(inbox.receiveSnapshot(late, (async function* () {})())).rejects.toThrow('requested')
  inbox.deliver(late)
  expect(story).toEqual([])
})

test('entries are dropped while too many bytes wait for the disk, other messages are not', () => {
  world.wal.queuedBytes = WAL_QUEUE_BYTES_MAX
  deliver('MsgApp')
  world.wal.queuedBytes++
  deliver('MsgApp')
  deliver('MsgHeartbeat')
  expect(story).toEqual(['MsgApp', 'follow', 'MsgHeartbeat', 'follow'])
  expect(log.lines).toEqual([
    {
      message: 'dropped entries from the leader: the WAL write queue is full',
      fields: { 'queued-bytes': WAL_QUEUE_BYTES_MAX + 1 },
    },
  ])
})

test.each([
  ['dropped while the unapplied ones fill the memory', 2001, 5, 9, []],
  ['accepted below that limit', 1000, 5, 9, ['MsgApp', 'follow']],
  ['accepted if no entry can be applied', 2001, 0, 9, ['MsgApp', 'follow']],
  ['accepted if they are the newest', 2001, 5, 1, ['MsgApp', 'follow']],
])('committed entries are %s', (_, payloadBytes, committed, commit, expected) => {
  Object.assign(parts, { settings: { logBytesMax: 1000 }, storage: { payloadBytes } })
  Object.assign(parts.node, { committed })
  Object.assign(parts.loop, { appliedIndex: 0 })
  const entries = [Entry.create({ index: logIndex(1) })]
  inbox.deliver(Message.create({ type: 'MsgApp', from: OTHER, entries, commit: logIndex(commit) }))
  expect(story).toEqual(expected)
})

test('an unreadable message is dropped, but other errors are rethrown', () => {
  failure = new WireError('unexpected EOF')
  deliver('MsgProp')
  expect(log.lines).toEqual([
    {
      message: 'dropped an unreadable message',
      fields: { 'remote-peer-id': 'ab', error: 'unexpected EOF' },
    },
  ])
  failure = new Error('ours')
  expect(() => deliver('MsgProp')).toThrow('ours')
})

test('a draining member ignores MsgTimeoutNow', () => {
  world.runState.setDraining(true)
  deliver('MsgTimeoutNow')
  expect(story).toEqual([])
  deliver('MsgApp')
  expect(story).toEqual(['MsgApp', 'follow'])
})

test('transport reports reach the Raft core until the member stops', () => {
  const all = (): void => {
    inbox.unreachable(OTHER)
    inbox.snapshotSent(OTHER, 'failure')
    inbox.removedFromCluster()
  }
  all()
  const told = ['unreachable 171', 'poke', 'snapshot 171 failure', 'poke', 'removed']
  expect(story).toEqual(told)
  expect(log.lines.map(({ message }) => message)).toEqual([
    'the member has been permanently removed from the cluster',
  ])
  world.runState.stop()
  all()
  deliver('MsgApp')
  expect([story, log.lines.length]).toEqual([told, 1])
})

test('the inbox knows current and removed members', () => {
  const ids = [OTHER, memberId(9n), memberId(8n), memberId(5n)]
  expect(ids.filter((id) => inbox.isMember(id))).toEqual([OTHER])
  expect(ids.filter((id) => inbox.isRemoved(id))).toEqual([9n, 8n])
})
