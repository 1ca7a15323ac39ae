// Goal: a write whose caller has left is never proposed, and a later write of the same connection cannot overtake one
// that was already forwarded. Method: whole members in memory, with simulated time and a network that the test controls.
import { expect, test } from 'vitest'
import { ANONYMOUS } from '../../../src/core/auth/authorize.js'
import type { Member } from '../../../src/member/member.js'
import type { Message } from '../../../src/wire/raftpb.js'
import { DeleteRangeRequest, PutRequest, PutResponse } from '../../../src/wire/rpc.js'
import { V2Request } from '../../../src/wire/v2-request.js'
import { PlayedCall } from '../../api/v3/played-call.js'
import { MemberGroup, TICK_MS, wordOf } from '../member-group.js'

const LARGE = 'x'.repeat(20_000)
const start = (count: number): Promise<MemberGroup> =>
  MemberGroup.start(count, { settings: { requestBytesMax: 100_000 } })

/** Begins a put. Its `outcome` is 'waiting' until it ends. */
function put(member: Member, value: string, remoteAddress = 'one:1', key = 'k') {
  const call = Object.assign(new PlayedCall(PutResponse), { remoteAddress, outcome: 'waiting' })
  const encoded = PutRequest.encode({ key: Buffer.from(key), value: Buffer.from(value) })
  const done = (outcome: { kind: string }): void => {
    call.outcome = wordOf(outcome)
  }
  member.propose('put', encoded, done, ANONYMOUS, call)
  return call
}

/** Three members. Member 1 has forwarded a put, which is delayed in the network and then cancelled. */
async function withDelayedPut(delayedMax = 1) {
  const group = await start(3)
  const { events } = group.host(0)
  const deliver = events.deliver.bind(events)
  const delayed: Message[] = []
  events.deliver = (message) => {
    if (message.type === 'MsgProp' && delayed.length < delayedMax) delayed.push(message)
    else deliver(message)
  }
  const { member } = group.host(1)
  const first = put(member, 'cancelled')
  await group.settle()
  first.cancel()
  return { group, member, first, arrive: (at = 0) => delayed.slice(at, at + 1).map(deliver) }
}

test('a cancelled large put does not follow the next small put into the Raft log', async () => {
  const group = await start(1)
  const { member } = group.host(0)
  const before = member.lastIndex
  const first = put(member, LARGE)
  first.cancel()
  const second = put(member, 'next')
  await group.settle()
  expect([first.outcome, second.outcome]).toEqual(['CANCELED', 'applied'])
  expect([member.lastIndex - before, member.pendingProposalCount]).toEqual([1, 0])
})

test('cancelled writes are skipped among many that wait, and the others are applied', async () => {
  const group = await start(1)
  const { member } = group.host(0)
  const calls = Array.from({ length: 300 }, (_, at) =>
    put(member, at % 2 ? LARGE : 's', `c:${at % 7}`),
  )
  for (const call of calls.filter((_, at) => at % 3 > 0)) call.cancel()
  await group.settle()
  const expected = calls.map((_, at) => (at % 3 > 0 ? 'CANCELED' : 'applied'))
  expect(calls.map(({ outcome }) => outcome)).toEqual(expected)
  expect(member.counts.proposalsFailed).toBe(200)
})

test('without a leader, cancelled v3, v2 and membership requests end at the next tick', async () => {
  const group = await start(3)
  const host = group.host(1)
  const { member } = host
  host.isCutOff = true
  await group.advance(2500)
  expect(member.leaderId).toBe(0n)
  const before = member.lastIndex
  const call = put(member, 'v3')
  const outcomes: string[] = []
  const done = (outcome: { kind: string }): void => void outcomes.push(wordOf(outcome))
  member.proposeV2(V2Request.create({ Method: 'PUT', Path: '/1/k', Val: 'v2' }), done, call)
  member.members.update(member.id, ['http://elsewhere:2380'], done, call)
  await group.advance(TICK_MS)
  call.cancel()
  await group.advance(TICK_MS)
  expect([call.outcome, ...outcomes]).toEqual(['CANCELED', 'CANCELED', 'CANCELED'])
  expect(member.pendingProposalCount).toBe(0)
  host.isCutOff = false
  await group.advance(1000)
  expect([member.leaderId !== 0n, member.lastIndex]).toEqual([true, before])
})

test('only later writes of the same connection wait for a cancelled write that was forwarded', async () => {
  const { group, member, first, arrive } = await withDelayedPut()
  const [small, large, dropped] = [put(member, 's'), put(member, LARGE), put(member, 'd')]
  const other = put(member, 'other', 'other:1')
  dropped.cancel()
  await group.advance(2000)
  const outcomes = () => [first, small, large, dropped, other].map(({ outcome }) => outcome)
  expect(outcomes()).toEqual(['waiting', 'waiting', 'waiting', 'CANCELED', 'applied'])
  arrive()
  await group.settle()
  expect(outcomes()).toEqual(['applied', 'applied', 'applied', 'CANCELED', 'applied'])
})

test('the wait for a forwarded write that was lost ends when that write times out', async () => {
  const { group, member, first } = await withDelayedPut()
  await group.advance(1000)
  const second = put(member, 'next')
  await group.advance(6000)
  expect([first.outcome, second.outcome]).toEqual(['TIMEOUT', 'applied'])
})

test('a cancelled write that was lost with its leader does not delay failover', async () => {
  const { group, member, first } = await withDelayedPut()
  group.host(0).isCutOff = true
  const second = put(member, 'next')
  await group.advance(3000)
  expect([first.outcome, second.outcome]).toEqual(['waiting', 'applied'])
})

test('a write waits for every cancelled write that it conflicts with, and for no other', async () => {
  const { group, member, arrive } = await withDelayedPut(2)
  const second = put(member, 'cancelled', 'one:1', 'l')
  await group.settle()
  second.cancel()
  const deletion = { remoteAddress: 'one:1', outcome: 'waiting' }
  const both = DeleteRangeRequest.encode({ key: Buffer.from('k'), rangeEnd: Buffer.from('m') })
  const done = (outcome: { kind: string }): void => {
    deletion.outcome = wordOf(outcome)
  }
  member.propose('deleteRange', both, done, ANONYMOUS, deletion)
  const calls = [deletion, put(member, 'v', 'one:1', 'l'), put(member, 'v', 'one:1', 'm')]
  const outcomes = async () => {
    await group.advance(TICK_MS)
    return calls.map(({ outcome }) => outcome)
  }
  expect(await outcomes()).toEqual(['waiting', 'waiting', 'applied'])
  arrive(1)
  expect(await outcomes()).toEqual(['waiting', 'applied', 'applied'])
  arrive(0)
  expect(await outcomes()).toEqual(['applied', 'applied', 'applied'])
})
