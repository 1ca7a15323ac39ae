// Goal: a call that needs no quorum needs no login either, after an outage of all endpoints.
// Method: calls over a channel that records their tokens.
import { expect, test } from 'vitest'
import { Calls, type CallsOptions } from '../../src/client/calls.js'
import { METHODS } from '../../src/client/methods.js'
import { PutRequest, RangeRequest, RequestOp } from '../../src/wire/rpc.js'

test('only a call that needs a quorum logs in again', async () => {
  const used: unknown[] = []
  let [loginCount, outageMs] = [0, 0]
  const unary = async (method: unknown, _: unknown, options: { metadata: { token: string } }) =>
    method === METHODS.authenticate
      ? { token: `t.${++loginCount}` }
      : used.push(options.metadata.token)
  const calls = new Calls({
    channel: { unary },
    network: { connected: async () => outageMs },
    endpoints: () => ['a'],
    user: { name: 'ann', password: 'secret' },
    closing: new AbortController().signal,
  } as unknown as CallsOptions)
  await calls.unary(METHODS.range, {}, {})
  outageMs = Number.POSITIVE_INFINITY
  await calls.unary(METHODS.range, { serializable: true }, {})
  await calls.unary(METHODS.status, {}, {})
  await calls.unary(METHODS.memberList, {}, {})
  const success = [RequestOp.create({ requestRange: RangeRequest.create({ serializable: true }) })]
  await calls.unary(METHODS.txn, { success }, {})
  expect([new Set(used), loginCount]).toEqual([new Set(['t.1']), 1])
  await calls.unary(METHODS.range, {}, {})
  await calls.unary(METHODS.memberList, { linearizable: true }, {})
  await calls.unary(
    METHODS.txn,
    { success, failure: [RequestOp.create({ requestPut: PutRequest.create({}) })] },
    {},
  )
  expect(new Set(used).size).toBe(4)
})
