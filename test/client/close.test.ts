// Goal: after close(), a write has `isUnsent` only if no member can have applied it. Method: close
// the client at each stage of a write to a real member, over each transport.
import { Client, credentials } from '@grpc/grpc-js'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { overGrpcJs } from '../../src/client/grpc-js.js'
import { METHODS } from '../../src/client/methods.js'
import {
  connect,
  type SimpleClient,
  type SimpleClientOptions,
} from '../../src/client/simple-client.js'
import { startTcpRelay } from './tcp-relay.js'
import { CALL_TIMEOUT_MS, startMember, type TestMember } from './test-member.js'

const CLOSED = { code: 'CANCELED', message: 'grpc: the client connection is closing' }

let member: TestMember
let observer: SimpleClient
beforeAll(async () => {
  member = await startMember()
  observer = member.etcd().client({ timeoutMs: CALL_TIMEOUT_MS })
})
afterAll(() => member.stop())

function overGrpc(url: string, options: SimpleClientOptions): SimpleClient {
  const channel = new Client(new URL(url).host, credentials.createInsecure())
  onTestFinished(() => channel.close())
  return connect({ ...options, transport: overGrpcJs(channel) })
}

/** Starts a Lock call, which writes its key and then waits. Resolves once the key exists. */
async function startAppliedWrite(client: SimpleClient, name: string, isIdempotent = false) {
  await observer.lock(name)
  const { ID: lease } = await observer.rpc.call(METHODS.leaseGrant, { TTL: 600 })
  const request = { name: Buffer.from(name), lease }
  const failure = client.rpc
    .call(METHODS.lock, request, { isIdempotent })
    .catch((error: unknown) => error)
  await expect.poll(() => observer.count({ prefix: `${name}/` })).toBe(2)
  return { failure }
}

describe.each<[string, (options: SimpleClientOptions) => SimpleClient]>([
  ['the network', (options) => connect({ ...options, endpoints: member.url })],
  ['grpc-js', (options) => overGrpc(member.url, options)],
  ['an embedded member', (options) => member.etcd().client(options)],
])('over %s', (name, clientOf) => {
  test('a write that was applied is not marked as unsent', async () => {
    const client = clientOf({})
    const { failure } = await startAppliedWrite(client, name)
    await client.close()
    expect(await failure).toMatchObject({ ...CLOSED, isUnsent: false })
  })

  test.each([
    ['without', {}],
    ['with', { user: 'ann', password: 'secret' }],
  ])('a write %s a login that has not started is not sent', async (_, user) => {
    const client = clientOf(user)
    const failureOf = (): Promise<unknown> =>
      client.put('late', 'value').catch((error: unknown) => error)
    const early = failureOf()
    await client.close()
    for (const failure of [await early, await failureOf()])
      expect(failure).toMatchObject({ ...CLOSED, isUnsent: true })
    expect(await observer.get('late')).toBeUndefined()
  })
})

test('a write that waits for its retry is not marked as unsent', async () => {
  const relay = await startTcpRelay(member.url)
  onTestFinished(relay.stop)
  let failedAttempts = 0
  const ignore = (): void => undefined
  const warn = (): void => void failedAttempts++
  const log = { isDebugEnabled: false, debug: ignore, info: ignore, warn, error: ignore }
  const client = connect({ endpoints: relay.url, log })
  const { failure } = await startAppliedWrite(client, 'retried', true)
  await relay.setOpen(false)
  await expect.poll(() => failedAttempts).toBeGreaterThan(0)
  await client.close()
  expect(await failure).toMatchObject({ ...CLOSED, isUnsent: false })
})
