// Goal: proposals forwarded to a leader that is transferring or has lost leadership are neither
// lost nor duplicated. Method: a member's inbox on a real Raft core whose role the test changes;
// inspect its Raft log and outgoing messages.
import { expect, test } from 'vitest'
import {
  type MemberId,
  memberId,
  NO_MEMBER,
  term,
  ZERO_INDEX,
  ZERO_TERM,
} from '../../../src/base/ids.js'
import { MemoryBudget } from '../../../src/base/scheduling/memory-budget.js'
import { createMessage, type MessageType } from '../../../src/core/raft/message.js'
import { PeerInbox, type PeerInboxOptions } from '../../../src/member/raft/peer-inbox.js'
import type { Entry } from '../../../src/wire/raftpb.js'
import { LoopMember } from '../loop-group.js'
import { optionsWith } from '../options-with.js'

const [SELF, OTHER, NEXT] = [1n, 2n, 3n].map(memberId) as [MemberId, MemberId, MemberId]
const ELECTION_TICKS = 10
/** The context of a vote that follows a leadership transfer. */
const TRANSFER = new TextEncoder().encode('CampaignTransfer')
/** 5 s plus two election timeouts. */
const TIMEOUT_MS = 7000

/** A member that is transferring leadership, and its inbox. */
function handingOver(budgetBytes?: number) {
  const member = new LoopMember(1, [1, 2, 3])
  const warnings: string[] = []
  const clock = { ms: 0 }
  const parts = optionsWith<PeerInboxOptions>({
    node: member.node,
    wal: { queuedBytes: 0 },
    log: { warn: (text: string) => void warnings.push(text) },
    clock: { monotonicMs: () => clock.ms },
    settings: { electionTimeoutMs: 1000 },
    memoryBudget: new MemoryBudget(budgetBytes),
    leadership: {
      get leaderId() {
        return member.node.basicStatus().softState.lead
      },
    },
    loop: {
      noteInput: () => undefined,
      poke: () => member.loop.poke(),
      follow: () => member.loop.follow(),
    },
  })
  const inbox = new PeerInbox(parts)
  /** `terms`: how far the message's term is ahead of the current one. */
  const deliver = (type: MessageType, from: MemberId, terms = 0): void => {
    const fields = { type, to: SELF, context: TRANSFER }
    inbox.deliver(createMessage(fields, from, term(member.node.term + terms)))
    member.settle()
  }
  const propose = (text: string, type: Entry['type'] = 'EntryNormal'): void => {
    const data = new TextEncoder().encode(text)
    const entry = { type, term: ZERO_TERM, index: ZERO_INDEX, data }
    inbox.deliver(createMessage({ type: 'MsgProp', to: SELF, entries: [entry] }, OTHER))
    member.settle()
  }
  const submit = (): void => {
    inbox.submit()
    member.loop.run()
    member.settle()
  }
  member.campaign()
  member.settle()
  deliver('MsgPreVoteResp', OTHER, 1)
  deliver('MsgVoteResp', OTHER)
  expect(member.node.basicStatus().softState.role).toBe('leader')
  member.node.transferLeader(NEXT)
  /** The texts forwarded to the next leader, with their proposers. */
  const passedOn = (): unknown[] =>
    member.outbox
      .filter(({ type, to }) => type === 'MsgProp' && to === NEXT)
      .map(({ from, entries }) => [
        from,
        ...entries.map(({ data }) => Buffer.from(data).toString()),
      ])
  const logged = (): string[] => member.durable.map(({ data }) => Buffer.from(data).toString())
  return { member, inbox, clock, warnings, deliver, propose, submit, passedOn, logged }
}

test('held proposals go to the next leader once it is known, once and in order', () => {
  const { member, deliver, propose, submit, passedOn, logged } = handingOver()
  propose('during the transfer')
  submit()
  deliver('MsgVote', NEXT, 1)
  expect(member.node.basicStatus().softState.lead).toBe(NO_MEMBER)
  propose('without a leader')
  submit()
  expect(passedOn()).toEqual([])
  deliver('MsgHeartbeat', NEXT)
  submit()
  submit()
  expect(passedOn()).toEqual([[OTHER, 'during the transfer', 'without a leader']])
  expect(logged()).toEqual([''])
})

test('thousands of held proposals are batched, and a membership change is sent separately', () => {
  const { deliver, propose, submit, passedOn } = handingOver()
  for (let count = 0; count < 5000; count++) propose('x'.repeat(300))
  propose('change', 'EntryConfChange')
  propose('y')
  deliver('MsgHeartbeat', NEXT, 1)
  submit()
  const passed = passedOn() as string[][]
  expect(passed.map(({ length }) => length - 1)).toEqual([3495, 1505, 1, 1])
  expect(passed.at(-2)).toEqual([OTHER, 'change'])
})

test('a leader whose transfer timed out appends the held proposals once', () => {
  const { member, deliver, propose, submit, passedOn, logged } = handingOver()
  propose('a')
  propose('b')
  deliver('MsgHeartbeatResp', OTHER)
  for (let tick = 0; tick < ELECTION_TICKS; tick++) member.node.tick()
  submit()
  submit()
  expect(logged()).toEqual(['', 'a', 'b'])
  expect(passedOn()).toEqual([])
})

test('held proposals are dropped after the request timeout', () => {
  const { inbox, clock, deliver, propose, submit, passedOn } = handingOver()
  propose('old')
  clock.ms = 1
  propose('young')
  inbox.expire(TIMEOUT_MS)
  deliver('MsgHeartbeat', NEXT, 1)
  submit()
  expect(passedOn()).toEqual([[OTHER, 'young']])
})

test('proposals beyond the limit are dropped and logged', () => {
  const { deliver, propose, submit, passedOn, warnings } = handingOver(8)
  propose('1234')
  propose('5678')
  propose('9')
  expect(warnings).toEqual(['dropped forwarded proposals: too many are waiting for a leader'])
  deliver('MsgHeartbeat', NEXT, 1)
  submit()
  expect(passedOn()).toEqual([[OTHER, '1234', '9']])
})
