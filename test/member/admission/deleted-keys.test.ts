// Goal: a deletion that does not fit into memory is rejected before it is proposed, in any form.
// Method: an in-memory member with the keys a to f, and a memory check that allows two keys.
import { expect, test } from 'vitest'
import type { Revision } from '../../../src/base/ids.js'
import { MemoryBudget } from '../../../src/base/scheduling/memory-budget.js'
import { ANONYMOUS } from '../../../src/core/auth/authorise.js'
import type { ProposalOutcome } from '../../../src/member/raft/pending-proposals.js'
import * as rpc from '../../../src/wire/rpc.js'
import { PlayedCall } from '../../api/v3/played-call.js'
import { MemberGroup, wordOf } from '../member-group.js'

const range = (key: string, end = '') => ({ key: Buffer.from(key), rangeEnd: Buffer.from(end) })
const del = (key: string, end?: string) =>
  rpc.RequestOp.create({ requestDeleteRange: rpc.DeleteRangeRequest.create(range(key, end)) })
const get = (key: string, end: string, revision = 0) =>
  rpc.RequestOp.create({
    requestRange: rpc.RangeRequest.create({ ...range(key, end), revision: revision as Revision }),
  })
const nest = (operation: rpc.RequestOp) =>
  rpc.RequestOp.create({ requestTxn: rpc.TxnRequest.create({ failure: [operation] }) })
const small = get('b', 'c')

async function start() {
  const counts: number[] = []
  const checkDeletionFits = (countKeys: () => number): number | undefined => {
    const count = countKeys()
    counts.push(count)
    return count > 2 ? 2 : undefined
  }
  const group = await MemberGroup.start(1, { ports: { checkDeletionFits } })
  for (const key of 'abcdef') await group.propose(0, 'put', rpc.PutRequest.encode(range(key)))
  return { group, counts, member: group.host(0).member }
}

test('the error says how many keys fit, and that many can be deleted', async () => {
  const { group, member } = await start()
  const { appliedIndex } = member
  const deleteUpTo = (end: string) =>
    group.outcome<ProposalOutcome>((done) =>
      member.propose('deleteRange', rpc.DeleteRangeRequest.encode(range('a', end)), done),
    )
  expect(await deleteUpTo('d')).toMatchObject({
    code: 'DELETION_TOO_LARGE',
    message: expect.stringContaining('raise the memory limit, or delete about 2 keys'),
  })
  expect(member.appliedIndex).toBe(appliedIndex)
  expect(wordOf(await deleteUpTo('c'))).toBe('applied')
  expect(member.store.countNow('a', 'z')).toBe(4)
})

test.each([
  ['a range without an end', { success: [del('c', '\0')] }, 4],
  ['separate ranges', { success: [del('e', 'z'), del('a', 'c')] }, 4],
  ['overlapping ranges', { success: [del('b', 'd'), del('a', 'c'), del('a', 'b')] }, 3],
  ['a repeated range', { success: [del('a', 'c'), del('a', 'c')] }, 2],
  ['an inverted range', { success: [del('a', 'b'), del('e', 'c'), del('e', 'z')] }, 3],
  ['two branches', { success: [del('a', 'b')], failure: [del('c', 'e')] }, 2],
  ['a nested branch', { success: [del('a', 'b'), nest(del('c', 'e'))] }, 3],
  ['a read', { success: [del('z'), get('a', 'z')] }, 0],
])('counts the keys of a transaction with %s', async (_title, txn, count) => {
  const { group, counts } = await start()
  const outcome = await group.propose(0, 'txn', rpc.TxnRequest.encode(txn))
  expect([counts, outcome]).toEqual([[count], count > 2 ? 'DELETION_TOO_LARGE' : 'applied'])
})

test('once the headroom is low, only a deletion outside a transaction is accepted', async () => {
  const ports = { isShortOfMemory: () => true, isHeadroomLow: () => true }
  const group = await MemberGroup.start(1, { ports })
  expect([
    await group.propose(0, 'txn', rpc.TxnRequest.encode({ success: [del('a')] })),
    await group.propose(0, 'deleteRange', rpc.DeleteRangeRequest.encode(range('a'))),
  ]).toEqual(['TOO_MANY_REQUESTS', 'applied'])
})

/** A member that is short of memory, with the key a and 1,000 keys from b to c. */
async function startFull(memberCount = 1, memoryBudget = new MemoryBudget()) {
  let isShort = false
  const ports = { isShortOfMemory: () => isShort, memoryBudget }
  const group = await MemberGroup.start(memberCount, { ports })
  const { member } = group.host(0)
  const propose = (txn: Partial<rpc.TxnRequest>) =>
    group.outcome<ProposalOutcome>((done) =>
      member.propose('txn', rpc.TxnRequest.encode(txn), done),
    )
  const put = (key: string) =>
    rpc.RequestOp.create({ requestPut: rpc.PutRequest.create({ key: Buffer.from(key) }) })
  await propose({ success: [put('a')] })
  for (let batch = 0; batch < 10; batch++)
    await propose({ success: Array.from({ length: 100 }, (_, at) => put(`b${batch}/${at}`)) })
  expect(member.store.countNow('a', 'c')).toBe(1001)
  isShort = true
  /** Begins a transaction. Its `outcome` is 'waiting' until it ends. */
  const begin = (txn: Partial<rpc.TxnRequest>) => {
    const call = Object.assign(new PlayedCall(rpc.TxnResponse), { outcome: 'waiting' })
    const done = (outcome: ProposalOutcome): void => {
      call.outcome = wordOf(outcome)
    }
    member.propose('txn', rpc.TxnRequest.encode(txn), done, ANONYMOUS, call)
    return call
  }
  return { group, member, propose, begin }
}

// Watchers and returned keys take memory that the estimate omits.
test('a member that is short of memory accepts only a small deletion in a transaction', async () => {
  const { member, propose } = await startFull()
  expect(await propose({ success: [del('a', 'c')] })).toMatchObject({
    code: 'DELETION_TOO_LARGE',
    message: expect.stringContaining('delete about 1000 keys'),
  })
  expect(wordOf(await propose({ success: [del('b', 'c')] }))).toBe('applied')
  expect(member.store.countNow('a', 'c')).toBe(1)
})

test.each([
  ['a small range', { success: [del('a'), small] }, 'applied'],
  ['a small range in each branch', { success: [del('a'), small], failure: [small] }, 'applied'],
  ['a large range', { success: [del('a')], failure: [get('a', '\0')] }, 'TOO_MANY_REQUESTS'],
  ['a small range twice', { success: [del('a'), small, small] }, 'TOO_MANY_REQUESTS'],
  ['a key at a past revision', { success: [del('a'), get('a', '', 2)] }, 'applied'],
  ['a range at a past revision', { success: [del('a'), get('x', 'y', 2)] }, 'TOO_MANY_REQUESTS'],
  ['a nested large range', { success: [del('a'), nest(get('a', 'c'))] }, 'TOO_MANY_REQUESTS'],
])('a member that is short of memory checks a deletion with %s', async (_title, txn, outcome) => {
  const { member, propose } = await startFull()
  expect(wordOf(await propose(txn))).toBe(outcome)
  expect(member.store.countNow('a', 'b')).toBe(outcome === 'applied' ? 0 : 1)
})

test('the transactions in flight share the limit of 1,000 keys until they are applied', async () => {
  const { group, begin } = await startFull()
  const calls = [
    begin({ success: [del('b0', 'b6')] }),
    begin({ success: [del('b5', 'c')] }),
    begin({ success: [del('a'), get('b5', 'c')] }),
    begin({ success: [del('b6', 'b9')] }),
    begin({ success: [del('b8', 'b9')] }),
    begin({ success: [del('b9', 'c')] }),
  ]
  await group.settle()
  const [applied, rejected] = ['applied', 'TOO_MANY_REQUESTS']
  const expected = [applied, rejected, applied, applied, applied, rejected]
  expect(calls.map(({ outcome }) => outcome)).toEqual(expected)
  const retry = begin({ success: [del('b9', 'c')] })
  await group.settle()
  expect(retry.outcome).toBe(applied)
})

test('a transaction of 1,000 keys in flight blocks neither single keys nor plain deletions', async () => {
  const { group, begin } = await startFull()
  const large = begin({ success: [del('b', 'c')] })
  // As Kubernetes deletes an object.
  const compare = [rpc.Compare.create({ key: Buffer.from('a') })]
  const singles = Array.from({ length: 1001 }, () =>
    begin({ compare, success: [del('a')], failure: [get('a', '')] }),
  )
  expect(begin({ success: [del('a', 'c')] }).outcome).toBe('DELETION_TOO_LARGE')
  const plain = rpc.DeleteRangeRequest.encode(range('a', 'c'))
  expect(await group.propose(0, 'deleteRange', plain)).toBe('applied')
  expect(new Set([large, ...singles].map(({ outcome }) => outcome))).toEqual(new Set(['applied']))
})

test('a transaction that is rejected, cancelled or timed out releases its keys', async () => {
  const budget = new MemoryBudget(1024 ** 2)
  const { group, begin } = await startFull(3, budget)
  const deleteAll = () => begin({ success: [del('b', 'c')] })

  budget.reserve('proposals', 1024 ** 2)
  expect(deleteAll().outcome).toBe('TOO_MANY_REQUESTS')
  budget.release('proposals', 1024 ** 2)

  const cancelled = deleteAll()
  cancelled.cancel()
  await group.settle()
  expect(cancelled.outcome).toBe('CANCELED')

  group.host(0).isCutOff = true
  const lost = deleteAll()
  await group.advance(8000)
  expect(lost.outcome).toContain('TIMEOUT')
  expect(deleteAll().outcome).toBe('waiting')
})
