// Goal: a member that was rolled back cannot help to lose acknowledged entries, and two histories are
// never joined. Method: single messages to a real Raft core, whose log has the terms 1, 2, 2 and 2.
import { expect, test } from 'vitest'
import { logIndex, memberId, NO_MEMBER, term } from '../../../src/base/ids.js'
import { MemoryStorage } from '../../../src/core/raft/memory-storage.js'
import { type RaftConfig, RawNode } from '../../../src/core/raft/raw-node.js'
import { lostEntries } from '../../../src/member/raft/lost-entries.js'
import { ConfState, Entry, Message } from '../../../src/wire/raftpb.js'

const [SELF, LEADER, OTHER] = [memberId(1n), memberId(2n), memberId(3n)]
const ROLLBACK = { index: logIndex(9), term: term(3), leader: LEADER }

/** A put of a one-byte key, with a request id in its header. */
const put = (id: number, key = 1) => Uint8Array.of(0x22, 3, 0x0a, 1, key, 0xa2, 6, 2, 8, id)
const entry = (index: number, ofTerm: number, data = put(index)) =>
  Entry.create({ index: logIndex(index), term: term(ofTerm), data })

/** Entry 1 is compacted, and entry 4 is not committed. */
function createNode(config: Partial<RaftConfig> = {}): RawNode {
  const storage = new MemoryStorage()
  const confState = ConfState.create({ voters: [SELF, LEADER, OTHER] })
  const metadata = { index: logIndex(1), term: term(1), confState }
  storage.applySnapshot({ data: new Uint8Array(0), metadata })
  storage.append([entry(2, 2), entry(3, 2), entry(4, 2)])
  storage.setHardState({ term: term(2), vote: NO_MEMBER, commit: logIndex(3) })
  const timing = { electionTicks: 10, heartbeatTicks: 1, randomBelow: () => 0 }
  return new RawNode({ id: SELF, storage, ...timing, ...config })
}

const append = (ofTerm: number, index: number, entries: readonly Entry[] = []) =>
  Message.create({
    type: 'MsgApp',
    from: LEADER,
    to: SELF,
    term: term(ofTerm),
    index: logIndex(index),
    logTerm: term(2),
    entries: [...entries],
  })

test.each([
  ['the last leader', LEADER, 3, 9, true],
  ['the last leader after its own rollback', LEADER, 3, 8, false],
  ['a follower, which may lack later acknowledged entries', OTHER, 3, 9, false],
  ['a long log of an earlier term', OTHER, 2, 20, false],
  ['a log of a later term', OTHER, 4, 10, true],
])('the vote of a rolled-back member for %s', (_, from, logTerm, index, isGranted) => {
  for (const type of ['MsgPreVote', 'MsgVote'] as const) {
    const node = createNode({ rollback: ROLLBACK })
    const last = { logTerm: term(logTerm), index: logIndex(index) }
    node.step(Message.create({ type, from, to: SELF, term: term(5), ...last }))
    expect(node.ready().messages).toMatchObject([{ to: from, reject: !isGranted }])
  }
})

test('a rolled-back member ignores an earlier leader, and campaigns only when caught up', () => {
  const node = createNode({ rollback: ROLLBACK })
  node.step(append(2, 4, [entry(5, 2)]))
  node.campaign()
  expect([node.lastIndex, node.term]).toEqual([4, 3])
  node.step(append(4, 4, [entry(5, 4)]))
  node.campaign()
  expect([node.lastIndex, node.term]).toEqual([5, 5])
})

test.each([
  ['a repeated entry', 2, entry(3, 2), false],
  ['a repeated entry that is compacted', 3, entry(1, 1), false],
  ['a replaced uncommitted entry', 3, entry(4, 3), false],
  ['an entry of a deposed leader', 1, entry(3, 1), false],
  ['a request that an export has rewritten', 3, entry(3, 2, put(3, 7)), false],
  ['a replaced committed entry', 3, entry(3, 3), true],
  ['a replaced compacted entry', 3, entry(1, 3), true],
  ['another request in an earlier term', 3, entry(4, 2, put(99)), true],
  ['a request id that the leader has used twice', 2, entry(3, 2, put(3, 7)), true],
])('whether %s shows another history', (_, ofTerm, sent, isDiverged) => {
  const found = lostEntries(createNode(), append(ofTerm, sent.index - 1, [sent]))
  expect(found?.name).toBe(isDiverged ? 'DivergedLog' : undefined)
})

test.each([
  [2, 4],
  [3, 3],
])('a lagging follower asks the leader of term %i to continue after entry %i', (ofTerm, hint) => {
  const node = createNode({ requestsOverlap: true })
  node.step(append(ofTerm, 9))
  expect(node.ready().messages).toMatchObject([{ reject: true, rejectHint: hint }])
})

test.each([
  ['a later leader, which may have more to send', 4, false],
  ['the leader that reported it', 3, true],
])('the vote after the reported entry has come from %s', (_, ofTerm, isGranted) => {
  const node = createNode({ rollback: { ...ROLLBACK, index: logIndex(5) } })
  node.step(append(ofTerm, 4, [entry(5, 3)]))
  node.step(Message.create({ type: 'MsgHeartbeat', from: LEADER, to: SELF, term: term(ofTerm) }))
  const last = { logTerm: term(3), index: logIndex(5) }
  node.step(Message.create({ type: 'MsgVote', from: OTHER, to: SELF, term: term(5), ...last }))
  expect(node.ready().messages.find(({ to }) => to === OTHER)?.reject).toBe(!isGranted)
})
