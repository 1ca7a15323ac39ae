// Goal: messages from other terms and members do not disrupt a member that has a leader, and update
// any other member. Method: step one member of three with constructed messages, and check its
// output.
import { describe, expect, test } from 'vitest'
import { logIndex, type MemberId, term } from '../../../src/base/ids.js'
import {
  createMessage,
  isEmptySnapshot,
  type MessageType,
  type RaftMessage,
} from '../../../src/core/raft/message.js'
import { RawNode } from '../../../src/core/raft/raw-node.js'
import { PENDING_READS_MAX, ReadOnlyQueue } from '../../../src/core/raft/read-only.js'
import { bytes, configOf, ONE, run, storageWith, THREE, TWO } from './one-core.js'

type Fields = Partial<Parameters<typeof createMessage>[0]>

/** A member of three in term 5, with the leader TWO unless `isAlone`. */
function memberInTerm5(config: Parameters<typeof configOf>[1] = {}, isAlone = false) {
  const storage = storageWith([ONE, TWO, THREE])
  const core = new RawNode(configOf(storage, config))
  const take = (type: MessageType, from: MemberId, at: number, more: Fields = {}): string[] => {
    const message = createMessage({ type, from, to: ONE, term: term(at), ...more })
    expect(core.step(message)).toBe('ok')
    const sent: RaftMessage[] = []
    while (core.hasReady()) {
      const ready = core.ready()
      if (ready.hardState !== undefined) storage.setHardState(ready.hardState)
      storage.append(ready.entries)
      sent.push(...ready.messages)
      core.advance()
    }
    return sent.map(({ type: kind, to, term: own, reject }) =>
      [kind, `to ${to} in ${own}`, ...(reject ? ['refused'] : [])].join(' '),
    )
  }
  take('MsgHeartbeat', TWO, 5)
  if (isAlone) core.forgetLeader()
  const where = () => {
    const { hardState, softState } = core.basicStatus()
    return [hardState.term, softState.lead, softState.role]
  }
  return { core, storage, take, where }
}

const upToDate = { index: logIndex(1), logTerm: term(1) }

describe('a vote', () => {
  test.each<MessageType>([
    'MsgVote',
    'MsgPreVote',
  ])('%s of a later term is ignored within the lease of a leader', (type) => {
    const { core, take, where } = memberInTerm5({ checkQuorum: true })
    expect(take(type, THREE, 6, upToDate)).toEqual([])
    expect(where()).toEqual([5, TWO, 'follower'])
    // A leadership transfer overrides the lease, and without a leader there is no lease.
    if (type === 'MsgVote') {
      const context = bytes('CampaignTransfer')
      expect(take(type, THREE, 6, { ...upToDate, context })).toEqual(['MsgVoteResp to 3 in 6'])
      return
    }
    core.forgetLeader()
    expect(take(type, THREE, 6, upToDate)).toEqual(['MsgPreVoteResp to 3 in 6'])
    expect(where()).toEqual([5, 0n, 'follower'])
  })

  test('of an earlier term is rejected if it is a pre-vote, and otherwise ignored', () => {
    const { take, where } = memberInTerm5()
    expect(take('MsgPreVote', THREE, 4, upToDate)).toEqual(['MsgPreVoteResp to 3 in 5 refused'])
    expect(take('MsgVote', THREE, 4, upToDate)).toEqual([])
    expect(where()).toEqual([5, TWO, 'follower'])
  })
})

test.each([
  [{}, []],
  [{ checkQuorum: true }, ['MsgAppResp to 3 in 5']],
  [{ preVote: true }, ['MsgAppResp to 3 in 5']],
])('a stale leader learns the newer term, depending on %j', (config, answer) => {
  const { take, where } = memberInTerm5(config)
  for (const type of ['MsgApp', 'MsgHeartbeat'] as const)
    expect(take(type, THREE, 4)).toEqual(answer)
  expect(where()).toEqual([5, TWO, 'follower'])
})

test.each<[MessageType, boolean]>([
  ['MsgApp', true],
  ['MsgHeartbeat', true],
  ['MsgSnap', true],
  ['MsgAppResp', false],
])('%s of a later term advances the term; its sender becomes the leader: %s', (type, isLeader) => {
  const { take, where } = memberInTerm5()
  take(type, THREE, 7)
  expect(where()).toEqual([7, isLeader ? THREE : 0n, 'follower'])
})

test.each<[MessageType, MessageType]>([
  ['MsgApp', 'MsgAppResp'],
  ['MsgHeartbeat', 'MsgHeartbeatResp'],
  ['MsgSnap', 'MsgAppResp'],
])('a candidate follows the winner of its term, and responds to %s', (type, answer) => {
  const { core, storage, take, where } = memberInTerm5({}, true)
  core.campaign()
  run(core, storage)
  expect(where()).toEqual([6, 0n, 'candidate'])
  expect(take('MsgTimeoutNow', THREE, 6)).toEqual([])
  expect(where()).toEqual([6, 0n, 'candidate'])
  expect(take(type, THREE, 6)).toEqual([`${answer} to 3 in 6`])
  expect(where()).toEqual([6, THREE, 'follower'])
})

test('ignored messages are logged with the reason', () => {
  const lines: string[] = []
  const write = (text: () => string): void => void lines.push(text())
  const logger = { debug: write, info: write, warning: write, error: write }
  const { core, take } = memberInTerm5({
    checkQuorum: true,
    readOnlyOption: 'lease-based',
    logger,
  })
  lines.length = 0
  take('MsgVote', THREE, 6, upToDate)
  core.forgetLeader()
  expect(lines).toEqual([
    expect.stringMatching(
      /ignored MsgVote from 3 .*: lease is not expired \(remaining ticks: 10\)$/,
    ),
    'ignoring MsgForgetLeader due to ReadOnlyLeaseBased',
  ])
})

test('forgetLeader is ignored with lease-based reads', () => {
  const { core, where } = memberInTerm5({ checkQuorum: true, readOnlyOption: 'lease-based' })
  core.forgetLeader()
  expect(where()).toEqual([5, TWO, 'follower'])
})

test('a snapshot counts as installed even if the term changed during the write', () => {
  const storage = storageWith([ONE, TWO, THREE])
  const core = new RawNode(configOf(storage, { asyncStorageWrites: true }))
  const { confState } = storage.initialState()
  const metadata = { confState, index: logIndex(10), term: term(5) }
  const snapshot = { data: bytes(''), metadata }
  core.step(createMessage({ type: 'MsgSnap', from: TWO, to: ONE, term: term(5), snapshot }))
  const responses = core.ready().messages.flatMap((message) => message.responses ?? [])
  storage.applySnapshot(snapshot)
  core.step(createMessage({ type: 'MsgHeartbeat', from: THREE, to: ONE, term: term(6) }))
  for (const response of responses) if (response.to === ONE) core.step(response)
  expect(core.status().applied).toBe(10)
})

test('a missing snapshot and one at index 0 are empty', () => {
  const { confState } = { confState: storageWith([ONE]).initialState().confState }
  const at = (index: number) => ({
    data: bytes(''),
    metadata: { confState, index: logIndex(index), term: term(1) },
  })
  expect([undefined, at(0), at(1)].map(isEmptySnapshot)).toEqual([true, true, false])
})

describe('reads that wait for a heartbeat round', () => {
  const read = (context: string): RaftMessage =>
    createMessage({
      type: 'MsgReadIndex',
      entries: [{ type: 'EntryNormal', term: term(0), index: logIndex(0), data: bytes(context) }],
    })

  const add = (queue: ReadOnlyQueue, index: number): Uint8Array => {
    queue.add(read('same'), logIndex(index), ONE)
    return queue.lastPendingContext()
  }

  test('are released up to the one whose round was confirmed', () => {
    const queue = new ReadOnlyQueue()
    const [, second, third] = [add(queue, 1), add(queue, 2), add(queue, 3)]
    expect(queue.acknowledge(TWO, bytes('same'))).toBeUndefined()
    expect(queue.acknowledge(TWO, Uint8Array.of(...second, 0))).toBeUndefined()
    expect([...(queue.acknowledge(TWO, second)?.keys() ?? [])]).toEqual([ONE, TWO])
    expect(queue.takeUpTo(second).map(({ index }) => index)).toEqual([1, 2])
    expect(queue.takeUpTo(second)).toEqual([])
    expect(queue.takeUpTo(third).map(({ index }) => index)).toEqual([3])
    expect(queue.lastPendingContext()).toEqual(bytes(''))
    expect(add(queue, 4)).not.toEqual(third)
  })

  test('are bounded', () => {
    const queue = new ReadOnlyQueue()
    for (let at = 0; at < PENDING_READS_MAX; at++) add(queue, 1)
    expect(queue.takeUpTo(add(queue, 2)).map(({ index }) => index)).not.toContain(2)
    expect(queue.lastPendingContext()).toEqual(bytes(''))
  })
})
