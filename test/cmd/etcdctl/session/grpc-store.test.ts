// Goal: the bulk writer writes every key once and in order within a member's limits, and reports
// what it wrote. Method: an in-process member with low limits, and puts of mixed sizes.
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { EtcdClient } from '../../../../src/client/client.js'
import { ClientError } from '../../../../src/client/client-error.js'
import { METHODS } from '../../../../src/client/methods.js'
import { clientStore } from '../../../../src/cmd/etcdctl/session/grpc-store.js'
import { BulkWriter } from '../../../../src/key-restore/bulk-writer.js'
import type { Write } from '../../../../src/key-restore/key-store.js'
import { RangeRequest } from '../../../../src/wire/rpc.js'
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

const putsOf = (prefix: string, sizes: readonly number[]): Write[] =>
  sizes.map((size, at) => ({
    key: `${prefix}${100 + at}`,
    wanted: { value: 'x'.repeat(size), lease: 0n },
  }))

async function write(prefix: string, sizes: readonly number[], opsMax: number) {
  const store = { ...clientStore(client, { attemptsMax: 1 }), concurrency: 1 }
  await new BulkWriter<Write>(store, { countMax: opsMax }).write([putsOf(prefix, sizes)])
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
  expect(await write('b', SMALL, Infinity)).toBe(4)
})

test('with one operation per transaction, each key gets its own revision', async () => {
  expect(await write('c', SMALL, 1)).toBe(32)
})

test('transactions shrink until they are within the request limit', async () => {
  await write('d', [...SMALL, 4000, 4000, 4000, 9900, 1, 9900, ...SMALL], 128)
})

test('a put that is too large by itself fails', async () => {
  await expect(write('e', [1, 11_000], 128)).rejects.toThrow(
    /e101 is too large.*request is too large/,
  )
  await expect(write('e'.repeat(11_000), [1], 128)).rejects.toThrow(/^e{199}… is too large/)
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

test.each([
  ['j', 10, 1],
  ['k', 11, 2],
])('writing %s at once takes %i keys in %i transactions', async (prefix, count, expected) => {
  const onWritten = vi.fn()
  const store = clientStore(client, { attemptsMax: 1 })
  const writer = new BulkWriter<Write>(store, { countMax: 6, onWritten })
  await writer.writeAtOnce(putsOf(prefix, SMALL.slice(0, count)))
  expect([writer.written, onWritten.mock.calls.length]).toEqual([count, expected])
})

/** A store that loses the response to its first write. `meanwhile` runs before the next attempt. */
async function losingStore(meanwhile: () => Promise<unknown>) {
  const store = clientStore(client, { attemptsMax: 2 })
  await store.get(['x'])
  const call = client.call.bind(client)
  vi.spyOn(client, 'call').mockImplementationOnce(async (...request) => {
    await call(...request)
    await meanwhile()
    throw new ClientError({ status: 14, message: 'connection lost' })
  })
  return store
}

test('a lost deletion reports its own revision, although the key exists again', async () => {
  const put = () => client.call(METHODS.put, { key: Buffer.from('lost') })
  const seenRevision = (await put()).header?.revision ?? 0
  const store = await losingStore(put)
  const deletion = { key: 'lost', seenRevision, wanted: undefined }
  expect(await store.commit([deletion])).toBe(seenRevision + 1)
})

test('a lost write stays in doubt if its repetition is rejected', async () => {
  const denied = new ClientError({ status: 7, message: 'etcdserver: permission denied' })
  const store = await losingStore(async () =>
    vi.spyOn(client, 'call').mockRejectedValueOnce(denied),
  )
  const writer = new BulkWriter<Write>(store)
  await expect(writer.write([putsOf('l', [1, 1])])).rejects.toThrow('connection lost')
  expect([writer.written, writer.inDoubt.length]).toEqual([0, 2])
})
