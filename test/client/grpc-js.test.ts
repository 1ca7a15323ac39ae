/** The client behaves the same over `@grpc/grpc-js` as over its own transport. */
import { Client, credentials } from '@grpc/grpc-js'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { overGrpcJs } from '../../src/client/grpc-js.js'
import { METHODS } from '../../src/client/methods.js'
import { connect, type SimpleClient } from '../../src/client/simple-client.js'
import { CALL_TIMEOUT_MS, startMember, type TestMember } from './test-member.js'

let member: TestMember
let channel: Client
let etcd: SimpleClient

beforeAll(async () => {
  member = await startMember()
  channel = new Client(new URL(member.url).host, credentials.createInsecure())
  etcd = connect({ transport: overGrpcJs(channel), timeoutMs: CALL_TIMEOUT_MS })
})
afterAll(async () => {
  await etcd.close()
  channel.close()
  await member.stop()
})

test('puts, gets and watches', async () => {
  const changes = etcd.watch('greeting')
  await changes.ready()
  await etcd.put('greeting', 'hello')
  expect((await etcd.get('greeting'))?.value).toBe('hello')
  for await (const { type, value } of changes) {
    expect([type, value]).toEqual(['put', 'hello'])
    break
  }
})

test("rejects with the server's error, and on timeout", async () => {
  const refused = etcd.rpc.call(METHODS.put, { value: Buffer.from('1') })
  const text = 'etcdserver: key is not provided'
  await expect(refused).rejects.toMatchObject({ name: 'ClientError', status: 3, goText: text })
  const lock = await etcd.lock('held')
  const { ID: lease } = await etcd.rpc.call(METHODS.leaseGrant, { TTL: 60 })
  const wait = { name: Buffer.from('held'), lease }
  const late = etcd.rpc.call(METHODS.lock, wait, { timeoutMs: 50 })
  await expect(late).rejects.toMatchObject({ status: 4, goText: 'context deadline exceeded' })
  const aborted = etcd.rpc.call(METHODS.lock, wait, { signal: AbortSignal.timeout(50) })
  await expect(aborted).rejects.toMatchObject({ status: 1, goText: 'context canceled' })
  await lock.release()
})

test('a call that reached no server is marked as unsent', async () => {
  const closed = new Client('127.0.0.1:1', credentials.createInsecure())
  const call = overGrpcJs(closed).unary(METHODS.range, { key: Buffer.from('a') })
  await expect(call).rejects.toMatchObject({ status: 14, isUnsent: true })
  closed.close()
})
