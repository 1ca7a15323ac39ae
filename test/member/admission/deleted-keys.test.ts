// Goal: a deletion that does not fit into memory is rejected before it is proposed, in any form.
// Method: an in-memory member with the keys a to f, and a memory check that allows two keys.
import { expect, test } from 'vitest'
import type { ProposalOutcome } from '../../../src/member/raft/pending-proposals.js'
import * as rpc from '../../../src/wire/rpc.js'
import { MemberGroup, wordOf } from '../member-group.js'

const range = (key: string, end = '') => ({ key: Buffer.from(key), rangeEnd: Buffer.from(end) })
const del = (key: string, end?: string) =>
  rpc.RequestOp.create({ requestDeleteRange: rpc.DeleteRangeRequest.create(range(key, end)) })
const nested = rpc.RequestOp.create({
  requestTxn: rpc.TxnRequest.create({ failure: [del('c', 'e')] }),
})
const read = rpc.RequestOp.create({ requestRange: rpc.RangeRequest.create(range('a', 'z')) })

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
  ['a nested branch', { success: [del('a', 'b'), nested] }, 3],
  ['a read', { success: [del('z'), read] }, 0],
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

// Watchers and returned keys take memory that the estimate omits.
test('a member that is short of memory accepts only a small deletion in a transaction', async () => {
  let isShort = false
  const group = await MemberGroup.start(1, { ports: { isShortOfMemory: () => isShort } })
  const { member } = group.host(0)
  const propose = (success: rpc.RequestOp[]) =>
    group.outcome<ProposalOutcome>((done) =>
      member.propose('txn', rpc.TxnRequest.encode({ success }), done),
    )
  const put = (key: string) =>
    rpc.RequestOp.create({ requestPut: rpc.PutRequest.create({ key: Buffer.from(key) }) })
  await propose([put('a')])
  for (let batch = 0; batch < 100; batch++)
    await propose(Array.from({ length: 100 }, (_, at) => put(`b${batch}/${at}`)))
  expect(member.store.countNow('a', 'c')).toBe(10_001)
  isShort = true
  expect(await propose([del('a', 'c')])).toMatchObject({
    code: 'DELETION_TOO_LARGE',
    message: expect.stringContaining('delete about 10000 keys'),
  })
  expect(wordOf(await propose([del('b', 'c')]))).toBe('applied')
  expect(member.store.countNow('a', 'c')).toBe(1)
})
