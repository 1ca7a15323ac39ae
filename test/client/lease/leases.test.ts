/**
 * Tests client leases against an in-process member, through a relay that cuts or counts
 * connections.
 */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { METHODS } from '../../../src/client/methods.js'
import { connect, type SimpleClient } from '../../../src/client/simple-client.js'
import type { ClientChannel } from '../../../src/net/grpc/client-channel.js'
import { startTcpRelay, type TcpRelay } from '../tcp-relay.js'
import { CALL_TIMEOUT_MS, startMember, type TestMember } from '../test-member.js'

let member: TestMember
let relay: TcpRelay
let direct: SimpleClient

beforeAll(async () => {
  member = await startMember()
  relay = await startTcpRelay(member.url)
  direct = connect({ endpoints: [member.url], timeoutMs: CALL_TIMEOUT_MS })
})
afterAll(async () => {
  await direct.close()
  await relay.stop()
  await member.stop()
})

const lossOf = (lost: AbortSignal): Promise<void> =>
  new Promise((resolve) => lost.addEventListener('abort', () => resolve()))

test('a lease is lost if its first renewal gets no response', async () => {
  const client = connect({ endpoints: [relay.url] })
  const lease = await client.lease(2)
  relay.setHung(true)
  await lossOf(lease.lost)
  expect(lease.lost.reason).toMatchObject({ message: expect.stringContaining('renewed in time') })
  relay.setHung(false)
  await client.close()
})

test('a lock is lost with its lease, and another client acquires it', async () => {
  const client = connect({ endpoints: [relay.url] })
  const one = await client.lock('cut off', { ttlSeconds: 2 })
  relay.setHung(true)
  const two = await direct.lock('cut off')
  expect(one.lost.aborted).toBe(true)
  expect(two.lost.aborted).toBe(false)
  relay.setHung(false)
  // Releasing a lost lock does not throw, so it is safe in a `finally`.
  await one.release()
  await Promise.all([two.release(), client.close()])
})

test('all leases of a client are renewed over one stream', async () => {
  const client = member.etcd().client()
  const { rpc } = client
  let streams = 0
  const counting: ClientChannel = {
    unary: (method, request, options) => rpc.call(method, request, options),
    stream: (method, options) => {
      if (method.path === METHODS.leaseKeepAlive.path) streams += 1
      return rpc.stream(method, options)
    },
  }
  const counted = connect({ transport: counting, timeoutMs: CALL_TIMEOUT_MS })
  const leases = await Promise.all(Array.from({ length: 150 }, () => counted.lease(60)))
  const renewed = leases.map(async ({ id }) => {
    for await (const { ID } of counted.rpc.keepAlive(id)) return ID
    return undefined
  })
  expect(await Promise.all(renewed)).toEqual(leases.map(({ id }) => id))
  expect(streams).toBe(1)
  await Promise.all(leases.map((lease) => lease.revoke()))
  await Promise.all([counted.close(), client.close()])
})

test('concurrent keepAliveOnce calls for one lease share one request', async () => {
  const { id } = await direct.lease(60)
  let questions = 0
  const counting: ClientChannel = {
    unary: (method, request, options) => direct.rpc.call(method, request, options),
    stream: (method, options) => {
      const stream = direct.rpc.stream(method, options)
      const send = (request: Parameters<typeof stream.send>[0]): Promise<void> => {
        questions += 1
        return stream.send(request)
      }
      return { ...stream, send }
    },
  }
  const counted = connect({ transport: counting, timeoutMs: CALL_TIMEOUT_MS })
  const answers = Array.from({ length: 20 }, () => counted.rpc.keepAliveOnce(id))
  for (const { ID, TTL } of await Promise.all(answers)) expect([ID, TTL]).toEqual([id, 60])
  expect(questions).toBe(1)
  const ending = new AbortController()
  const given = counted.rpc.keepAliveOnce(id, { signal: ending.signal })
  ending.abort()
  await expect(given).rejects.toThrow('context canceled')
  await counted.close()
})
