/** Calls of the client against a member that runs in this process, over sockets and over memory. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { EtcdClient } from '../../src/client/client.js'
import type { ClientError } from '../../src/client/client-error.js'
import { METHODS } from '../../src/client/methods.js'
import { WatchCreateRequest } from '../../src/wire/rpc.js'
import { withEnoughTime } from '../support/with-enough-time.js'
import { startMember, type TestMember } from './test-member.js'

const utf8 = (text: string): Uint8Array => Buffer.from(text, 'utf8')

let member: TestMember
let client: EtcdClient

beforeAll(async () => {
  member = await startMember()
  client = new EtcdClient({ endpoints: [member.url] })
})
afterAll(async () => {
  await client.close()
  await member.stop()
})

describe('a call', () => {
  test('returns its response', async () => {
    await client.call(METHODS.put, { key: utf8('a'), value: utf8('1') })
    const { kvs } = await client.call(METHODS.range, { key: utf8('a') })
    expect(kvs.map(({ value }) => Buffer.from(value).toString())).toEqual(['1'])
  })

  test("rejects with the server's status and message", async () => {
    const refused = client.call(METHODS.put, { value: utf8('1') })
    await expect(refused).rejects.toMatchObject({
      name: 'ClientError',
      status: 3,
      message: 'etcdserver: key is not provided',
      goText: 'etcdserver: key is not provided',
    })
  })

  test('returns a response of many megabytes intact', async () => {
    const value = Buffer.alloc(1_000_000, 7)
    const keys = Array.from({ length: 12 }, (_, index) => utf8(`big/${index}`))
    await Promise.all(keys.map((key) => client.call(METHODS.put, { key, value })))
    const { kvs } = await client.call(METHODS.range, { key: utf8('big/'), rangeEnd: utf8('big0') })
    expect(kvs.length).toBe(12)
    expect(kvs.every((kv) => value.equals(kv.value))).toBe(true)
  })

  test('fails when it times out or is aborted', async () => {
    const { ID: lease } = await client.call(METHODS.leaseGrant, { TTL: 60 })
    await client.call(METHODS.lock, { name: utf8('held'), lease })
    const other = await client.call(METHODS.leaseGrant, { TTL: 60 })
    const wait = { name: utf8('held'), lease: other.ID }
    const late = client.call(METHODS.lock, wait, { timeoutMs: 50 })
    await expect(late).rejects.toMatchObject({ status: 4, goText: 'context deadline exceeded' })
    const signal = AbortSignal.timeout(50)
    const aborted = client.call(METHODS.lock, wait, { signal })
    await expect(aborted).rejects.toMatchObject({ status: 1, goText: 'context canceled' })
  })

  test('fails when no server can be reached in time, and says why', async () => {
    await withEnoughTime(async (scale) => {
      const lonely = new EtcdClient({ endpoints: ['127.0.0.1:1'] })
      const error = await lonely
        .call(METHODS.range, { key: utf8('a') }, { timeoutMs: 60 * scale })
        .catch((thrown: ClientError) => thrown)
      await lonely.close()
      expect(error).toMatchObject({ status: 4, goText: 'context deadline exceeded' })
      expect((error as ClientError).message).toContain(
        'dial tcp 127.0.0.1:1: connect: connection refused',
      )
    })
  })
})

describe('a stream', () => {
  test('sends requests and yields responses until the loop exits', async () => {
    const stream = client.stream(METHODS.watch)
    await stream.send({ createRequest: WatchCreateRequest.create({ key: utf8('w') }) })
    const values: string[] = []
    for await (const { created, events } of stream.responses) {
      if (created) await client.call(METHODS.put, { key: utf8('w'), value: utf8('seen') })
      for (const { kv } of events) values.push(Buffer.from(kv?.value ?? []).toString())
      if (values.length > 0) break
    }
    expect(values).toEqual(['seen'])
  })

  test('ends with its last response', async () => {
    const stream = client.stream(METHODS.snapshot)
    await stream.send({})
    await stream.end()
    let bytes = 0
    for await (const { blob } of stream.responses) bytes += blob.length
    expect(bytes).toBeGreaterThan(12_000_000)
  })
})
