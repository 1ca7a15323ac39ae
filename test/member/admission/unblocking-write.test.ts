// Goal: a member that is short of memory admits exactly one small write after a large deletion, so
// that a compaction can free the tombstones. Method: an in-memory member with long keys.

import { expect, test } from 'vitest'
import * as rpc from '../../../src/wire/rpc.js'
import { MemberGroup } from '../member-group.js'
import { withMemory } from '../memory-monitor.js'

const BUSY = 'TOO_MANY_REQUESTS'

test.each([
  [50, 1, ['applied', BUSY, BUSY]],
  [50, 70_000, [BUSY, BUSY, BUSY]],
  [40, 1, [BUSY, BUSY, BUSY]],
])('after a deletion of %d keys, puts of %d bytes end as %j', async (count, bytes, expected) => {
  let isShort = false
  const group = await MemberGroup.start(1, { ports: withMemory({ shouldReject: () => isShort }) })
  const put = (key: string) =>
    group.propose(0, 'put', rpc.PutRequest.encode({ key: Buffer.from(key) }))
  for (let at = 0; at < count; at++) await put(`k${at}`.padEnd(3000))
  isShort = true
  const all = { key: Buffer.from('k'), rangeEnd: Buffer.from('l') }
  await group.propose(0, 'deleteRange', rpc.DeleteRangeRequest.encode(all))
  expect(await group.propose(0, 'leaseGrant', rpc.LeaseGrantRequest.encode({ TTL: 10 }))).toBe(BUSY)
  const key = 'a'.repeat(bytes)
  expect([...(await Promise.all([put(key), put(key)])), await put(key)]).toEqual(expected)
})

test('an admitted write that also deletes a range is not in flight with another deletion', async () => {
  let isShort = false
  const group = await MemberGroup.start(1, { ports: withMemory({ shouldReject: () => isShort }) })
  for (let at = 0; at < 50; at++) await group.put(0, `k${at}`.padEnd(3000))
  isShort = true
  const all = { key: Buffer.from('k'), rangeEnd: Buffer.from('l') }
  const deleteAll = () => group.propose(0, 'deleteRange', rpc.DeleteRangeRequest.encode(all))
  await deleteAll()
  const success = [
    rpc.RequestOp.create({ requestPut: rpc.PutRequest.create({ key: all.key }) }),
    rpc.RequestOp.create({ requestDeleteRange: rpc.DeleteRangeRequest.create(all) }),
  ]
  const { member } = group.host(0)
  const outcomes = [group.propose(0, 'txn', rpc.TxnRequest.encode({ success })), deleteAll()]
  expect(member.admissionMetrics.queuedCount).toBe(1)
  expect(await Promise.all(outcomes)).toEqual(['applied', 'applied'])
})
