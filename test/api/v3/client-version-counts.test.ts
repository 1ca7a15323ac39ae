// Goal: calls, including rejected ones, are counted by kind and client API version, in bounded
// memory. Method: a method on a leaderless member, and the counters alone.
import { expect, test } from 'vitest'
import { ClientVersionCounts } from '../../../src/api/v3/client-version-counts.js'
import { kvMethods } from '../../../src/api/v3/kv/kv-service.js'
import { ResponseMemoryBudget } from '../../../src/api/v3/kv/response-memory-budget.js'
import type { ServiceContext } from '../../../src/api/v3/method.js'
import type { UnaryMethod } from '../../../src/ports/rpc.js'
import { PutRequest, PutResponse } from '../../../src/wire/rpc.js'
import { PlayedCall } from './played-call.js'

const listed = (requests: ClientVersionCounts): string[] =>
  requests.series().map((one) => `${one.type} ${one.client_api_version} ${one.count}`)

test('a put that requires a leader is counted even if it is rejected', () => {
  const clientRequests = new ClientVersionCounts()
  const member = { isServing: true, isLearner: false, leaderId: 0n }
  const methods = kvMethods({
    member,
    clientRequests,
    responseBudget: new ResponseMemoryBudget(),
  } as unknown as ServiceContext)
  const put = methods.find(({ path }) => path.endsWith('/Put')) as unknown as UnaryMethod<
    PutRequest,
    never
  >
  const call = new PlayedCall(PutResponse, { hasleader: 'true', 'client-api-version': '3.5' })
  put.handle(PutRequest.create({}), call, new Uint8Array(0))
  expect(call.ending).toBe('14 etcdserver: no leader')
  expect(listed(clientRequests)).toEqual(['unary 3.5 1'])
})

test('versions beyond the first hundred are counted as unknown', () => {
  const requests = new ClientVersionCounts()
  const add = (version?: string) => requests.add('stream', { metadata: () => version })
  for (let at = 0; at < 150; at++) add(`v${at}`)
  add('v0')
  add()
  const all = listed(requests)
  expect(all).toHaveLength(101)
  expect([all[0], all.at(-1)]).toEqual(['stream v0 2', 'stream unknown 51'])
})

test('an overlong version is counted as unknown', () => {
  const requests = new ClientVersionCounts()
  requests.add('unary', { metadata: () => '3'.repeat(1_000_000) })
  expect(listed(requests)).toEqual(['unary unknown 1'])
})
