// Goal: a serializable read needs no login, and so no quorum, after an outage of all endpoints.
// Method: calls over a channel that records their tokens.
import { expect, test } from 'vitest'
import { Calls, type CallsOptions } from '../../src/client/calls.js'
import { METHODS } from '../../src/client/methods.js'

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
  expect([used, loginCount]).toEqual([['t.1', 't.1'], 1])
  await calls.unary(METHODS.range, {}, {})
  expect(used.at(-1)).not.toBe('t.1')
})
