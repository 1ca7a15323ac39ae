// Goal: responses without new information have only their intended effect. Method: step a leader or
// follower of three with constructed messages, and check its output.
import { expect, test } from 'vitest'
import { logIndex, type MemberId, memberId, term } from '../../../src/base/ids.js'
import { createMessage, type MessageType } from '../../../src/core/raft/message.js'
import { RawNode } from '../../../src/core/raft/raw-node.js'
import { bytes, configOf, ONE, storageWith, THREE, TWO } from './one-core.js'

type Fields = Partial<Parameters<typeof createMessage>[0]>

function memberOfThree() {
  const storage = storageWith([ONE, TWO, THREE])
  const core = new RawNode(configOf(storage))
  /** The messages that the core sends, after its local work is processed. */
  const sent = (): string[] => {
    const messages: string[] = []
    while (core.hasReady()) {
      const ready = core.ready()
      if (ready.hardState !== undefined) storage.setHardState(ready.hardState)
      storage.append(ready.entries)
      for (const { type, to, index } of ready.messages)
        messages.push(`${type} to ${to} at ${index}`)
      core.advance()
    }
    return messages
  }
  const take = (type: MessageType, from: MemberId, more: Fields = {}): string[] => {
    core.step(createMessage({ type, from, to: ONE, term: core.term, ...more }))
    return sent()
  }
  return { core, sent, take }
}

/** The leader's term starts at index 2, which TWO has acknowledged. */
function leaderOfThree() {
  const member = memberOfThree()
  member.core.campaign()
  member.sent()
  member.take('MsgVoteResp', TWO)
  // THREE has not responded yet, and gets no message until it does.
  expect(member.take('MsgAppResp', TWO, { index: logIndex(2) })).toEqual(['MsgApp to 2 at 2'])
  return member
}

test('a MsgAppResp that commits nothing triggers a MsgApp to its sender only', () => {
  const { core, take } = leaderOfThree()
  expect(core.committed).toBe(2)
  expect(take('MsgAppResp', THREE, { index: logIndex(2) })).toEqual(['MsgApp to 3 at 2'])
  expect(take('MsgAppResp', THREE, { index: logIndex(2) })).toEqual([])
})

test('an unreachable member returns to the replicate state when it responds', () => {
  const { core, take } = leaderOfThree()
  const stateOfTwo = () => core.status().progress.get(TWO)?.state
  core.reportUnreachable(TWO)
  expect(stateOfTwo()).toBe('probe')
  take('MsgAppResp', TWO, { index: logIndex(2) })
  expect(stateOfTwo()).toBe('replicate')
})

test('a snapshot whose configuration lacks this member is neither installed nor acknowledged', () => {
  const { core, take } = memberOfThree()
  const entry = {
    type: 'EntryNormal',
    term: term(5),
    index: logIndex(2),
    data: bytes('x'),
  } as const
  const append = { term: term(5), index: logIndex(1), logTerm: term(1), entries: [entry] }
  expect(take('MsgApp', TWO, append)).toEqual(['MsgAppResp to 2 at 2'])
  const { confState } = storageWith([TWO, THREE]).initialState()
  const metadata = { confState, index: logIndex(9), term: term(5) }
  const snapshot = { data: bytes(''), metadata }
  expect(take('MsgSnap', TWO, { snapshot })).toEqual(['MsgAppResp to 2 at 1'])
  expect(core.committed).toBe(1)
})

test('messages from an unknown member are rejected, and it gets entries as soon as it is added', () => {
  const { core, sent } = leaderOfThree()
  const four = memberId(4n)
  const answer = createMessage({ type: 'MsgHeartbeatResp', from: four, to: ONE, term: core.term })
  expect(core.step(answer)).toEqual({ kind: 'refused', reason: 'peer-not-found' })
  const change = { id: 0n, type: 'ConfChangeAddNode', nodeId: four, context: bytes('') } as const
  core.applyConfChange(change)
  expect(sent()).toEqual(['MsgApp to 4 at 1'])
  expect(core.step(answer)).toBe('ok')
})
