// Goal: a member that has lost its data helps no leader that may lack its acknowledged entries.
// Method: single messages to a real Raft core with an empty log.
import { expect, test } from 'vitest'
import { logIndex, memberId, term } from '../../../src/base/ids.js'
import { MemoryStorage } from '../../../src/core/raft/memory-storage.js'
import { RawNode } from '../../../src/core/raft/raw-node.js'
import { Message } from '../../../src/wire/raftpb.js'

const SELF = memberId(1n)
const ELECTION_TICKS = 10

function emptyMember(otherVoters: readonly bigint[]) {
  const node = new RawNode({
    id: SELF,
    storage: new MemoryStorage(),
    electionTicks: ELECTION_TICKS,
    heartbeatTicks: 1,
    checkQuorum: true,
    randomBelow: () => 0,
    dataLoss: { otherVoters: otherVoters.map(memberId) },
  })
  /** Each sent message as "type from>to term". */
  const sent = (): string[] => {
    const { messages } = node.ready()
    node.advance()
    return messages.map((one) => `${one.type} ${one.from}>${one.to} ${one.term}`)
  }
  const receive = (type: Message['type'], from: bigint, ofTerm: number, commit = 0): string[] => {
    const sender = { from: memberId(from), to: SELF, term: term(ofTerm) }
    const reject = type === 'MsgPreVoteResp'
    node.step(Message.create({ type, ...sender, reject, commit: logIndex(commit) }))
    return sent()
  }
  const tick = (count = 1): string[] => {
    for (let at = 0; at < count; at++) node.tick()
    return sent()
  }
  return { node, receive, tick }
}

test.each([
  'MsgPreVote',
  'MsgVote',
] as const)('it grants a %s only once it has caught up', (type) => {
  const { node, receive } = emptyMember([2n, 3n])
  for (const voter of [2n, 3n]) receive('MsgPreVoteResp', voter, 4)
  expect(receive(type, 2n, 5)).toEqual([])
  node.reportCaughtUp()
  expect(receive(type, 2n, 5)).toEqual([`${type}Resp 1>2 5`])
})

test('one of two voters votes for the other, which has every committed entry', () => {
  const { receive } = emptyMember([2n])
  expect(receive('MsgVote', 3n, 5)).toEqual([])
  expect(receive('MsgVote', 2n, 5)).toEqual(['MsgVoteResp 1>2 5'])
})

test('it follows no leader of an earlier term than a majority of the other voters know', () => {
  const { receive, tick } = emptyMember([2n, 3n, 4n, 5n])
  expect(tick()).toHaveLength(4)
  for (const sender of [2n, 2n, 3n, 9n]) receive('MsgPreVoteResp', sender, 4)
  expect(receive('MsgHeartbeat', 2n, 4)).toEqual([])
  expect(tick(ELECTION_TICKS / 2)).toEqual(['MsgPreVote 1>4 1', 'MsgPreVote 1>5 1'])
  receive('MsgPreVoteResp', 4n, 6)
  expect(receive('MsgHeartbeat', 2n, 4)).toEqual(['MsgAppResp 1>2 6'])
  expect(receive('MsgHeartbeat', 4n, 6)).toEqual(['MsgHeartbeatResp 1>4 6'])
  expect(tick(5 * ELECTION_TICKS)).toEqual([])
})

test('a leader that remembers its lost entries is asked to hand over to a voter that responds', () => {
  const { receive, tick } = emptyMember([2n, 3n, 4n])
  for (const voter of [2n, 3n]) receive('MsgPreVoteResp', voter, 4)
  expect([receive('MsgHeartbeat', 2n, 4, 9), receive('MsgApp', 2n, 4)]).toEqual([[], []])
  expect(tick(ELECTION_TICKS)).toEqual(['MsgPreVote 1>3 1', 'MsgPreVote 1>4 1'])
  expect(receive('MsgPreVoteResp', 4n, 4)).toEqual(['MsgTransferLeader 4>2 4'])
  expect(receive('MsgPreVoteResp', 4n, 4)).toEqual([])
  expect(tick(5 * ELECTION_TICKS)).toEqual([])
  expect(receive('MsgHeartbeat', 4n, 5)).toEqual(['MsgHeartbeatResp 1>4 5'])
})
