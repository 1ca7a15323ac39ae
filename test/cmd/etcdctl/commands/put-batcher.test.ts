// Goal: make-mirror's first copy writes every key once and in order, within the destination's
// limits. Method: an in-process member with low limits, and puts of mixed sizes.
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { EtcdClient } from '../../../../src/client/client.js'
import { ClientError } from '../../../../src/client/client-error.js'
import { METHODS } from '../../../../src/client/methods.js'
import { PutBatcher } from '../../../../src/cmd/etcdctl/commands/make-mirror/put-batcher.js'
import { PutRequest, RangeRequest } from '../../../../src/wire/rpc.js'
import { startMember, type TestMember } from '../../../client/test-member.js'

let member: TestMember
let client: EtcdClient
beforeAll(async () => {
  member = await startMember({ maxTxnOps: 10, maxRequestBytes: 10_000 })
  client = new EtcdClient({ endpoints: [member.url] })
})
afterAll(async () => {
  await client.close()
  await member.stop()
})

async function write(prefix: string, sizes: readonly number[], opsMax: number) {
  const batcher = new PutBatcher(client, opsMax)
  const puts = sizes.map((size, at) =>
    PutRequest.create({ key: Buffer.from(`${prefix}${100 + at}`), value: new Uint8Array(size) }),
  )
  while (puts.length > 0) puts.splice(0, await batcher.writeSome(puts))
  const range = { key: Buffer.from(prefix), rangeEnd: Buffer.from(`${prefix}z`) }
  const { kvs } = await client.call(METHODS.range, RangeRequest.create(range))
  expect(kvs.map(({ value, version }) => [value.length, version])).toEqual(
    sizes.map((size) => [size, 1]),
  )
  const revisions = kvs.map(({ modRevision }) => modRevision)
  expect(revisions).toEqual(revisions.toSorted((a, b) => a - b))
  return new Set(revisions).size
}

const SMALL: readonly number[] = Array(32).fill(1)

test('transactions shrink until they are within the operation limit', async () => {
  expect(await write('a', SMALL, 128)).toBe(4)
  expect(await write('b', SMALL, 0)).toBe(4)
})

test('with one operation per transaction, each key gets its own revision', async () => {
  expect(await write('c', SMALL, 1)).toBe(32)
})

test('transactions shrink until they are within the request limit', async () => {
  await write('d', [...SMALL, 4000, 4000, 4000, 9900, 1, 9900, ...SMALL], 128)
})

test('a put that is too large by itself fails', async () => {
  await expect(write('e', [1, 11_000], 128)).rejects.toThrow('request is too large')
})

test("a proxy's limit and a rate limit are met, and a quota fails", async () => {
  const rejectOnce = (status: 2 | 8, message: string) =>
    vi.spyOn(client, 'call').mockRejectedValueOnce(new ClientError({ status, message }))
  const limit = 'etcdserver: tenant a has reached its limit of'
  rejectOnce(2, 'unexpected HTTP status code received from server: 413; transport')
  expect(await write('f', SMALL, 8)).toBe(8)
  rejectOnce(8, `${limit} 8 writes per second`)
  expect(await write('g', SMALL, 8)).toBe(4)
  rejectOnce(8, `${limit} 7 writes per second`)
  expect(await write('h', SMALL, 8)).toBe(8)
  rejectOnce(8, `${limit} 7 keys`)
  await expect(write('i', SMALL, 8)).rejects.toThrow('7 keys')
})
