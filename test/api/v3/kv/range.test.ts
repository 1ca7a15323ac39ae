// Goal: a response that exceeds the memory budget equals one that fits, and is read only as fast as
// its client consumes it. Method: a member with a response budget of a few kilobytes, called
// through gRPC and JSON.

import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { lengthOf } from '../../../../src/api/v3/kv/large-range.js'
import { ResponseMemoryBudget } from '../../../../src/api/v3/kv/response-memory-budget.js'
import type { Part } from '../../../../src/base/bytes/buffer-pool.js'
import { revision } from '../../../../src/base/ids.js'
import { MemoryBudget } from '../../../../src/base/scheduling/memory-budget.js'
import { STATUS } from '../../../../src/net/grpc/status.js'
import type { ChunkedResponse } from '../../../../src/ports/rpc.js'
import * as rpc from '../../../../src/wire/rpc.js'
import { type LocalGateway, startLocalGateway } from '../../gateway/local-gateway.js'

const ROOM_BYTES = 300_000
const RANGE = {
  path: '/etcdserverpb.KV/Range',
  request: rpc.RangeRequest,
  response: rpc.RangeResponse,
}
const PUT = { path: '/etcdserverpb.KV/Put', request: rpc.PutRequest, response: rpc.PutResponse }
const ALL = { key: Buffer.from('k'), rangeEnd: Buffer.from('l') }
const KEYS = 2500

const memory = new MemoryBudget(3_000_000)
const room = new ResponseMemoryBudget(ROOM_BYTES, memory)
let gateway: LocalGateway
let firstRevision = 0
const storedValue = (at: number): string => `${at}-`.repeat((at % 400) + 1)
const keyOf = (at: number): string => `k${String(at).padStart(5, '0')}`

beforeAll(async () => {
  gateway = await startLocalGateway({ onError: (error) => expect(error).toBeUndefined() }, room)
  const { channel } = gateway.local
  for (let at = 0; at < KEYS; at++) {
    const put = { key: Buffer.from(keyOf(at)), value: Buffer.from(storedValue(at)) }
    const { header } = await channel.unary(PUT, rpc.PutRequest.create(put))
    firstRevision ||= header?.revision ?? 0
  }
})
afterAll(() => gateway.stop())

const range = (more: Partial<rpc.RangeRequest> = {}): Promise<rpc.RangeResponse> =>
  gateway.local.channel.unary(RANGE, rpc.RangeRequest.create({ ...ALL, ...more }))

const shown = ({ kvs }: rpc.RangeResponse): readonly string[] =>
  kvs.map(({ key, value }) => `${Buffer.from(key)}=${Buffer.from(value)}`)

test('returns all keys of a range that exceeds the response budget', async () => {
  const answer = await range()
  expect(shown(answer)).toEqual(
    Array.from({ length: KEYS }, (_, at) => `${keyOf(at)}=${storedValue(at)}`),
  )
  expect([answer.count, answer.more, answer.header?.revision]).toEqual([
    ...[KEYS, false, firstRevision + KEYS - 1],
  ])
})

test('a streamed range honours limit, revision and keysOnly', async () => {
  const limited = await range({ limit: 2000 })
  expect([limited.kvs.length, limited.count, limited.more]).toEqual([2000, KEYS, true])
  expect((await range({ limit: KEYS })).more).toBe(false)
  const older = await range({ revision: revision(firstRevision + 2199) })
  expect([older.kvs.length, older.count]).toEqual([2200, 2200])
  expect(shown(await range({ keysOnly: true }))).toEqual(
    Array.from({ length: KEYS }, (_, at) => `${keyOf(at)}=`),
  )
  const pastKeys = await range({ keysOnly: true, revision: revision(firstRevision + 2199) })
  expect(pastKeys.kvs).toHaveLength(2200)
})

test('a sorted range with a limit succeeds although all its keys exceed the budget', async () => {
  const sorted = { sortTarget: 'VALUE', sortOrder: 'DESCEND', limit: 5 } as const
  const wanted = Array.from({ length: KEYS }, (_, at) => `${storedValue(at)} ${keyOf(at)}`)
    .sort()
    .reverse()
    .slice(0, 5)
    .map((line) => line.split(' ').reverse().join('='))
  const answer = await range(sorted)
  expect(shown(answer)).toEqual(wanted)
  expect([answer.more, answer.count]).toEqual([true, KEYS])
  const keys = await range({ ...sorted, keysOnly: true })
  expect(shown(keys)).toEqual(wanted.map((line) => line.replace(/=.*/, '=')))
  expect(room.isFull).toBe(false)
})

test.each([
  'ASCEND',
  'DESCEND',
] as const)('streams in key order %s, with filters', async (sortOrder) => {
  const all = shown(await range())
  const at = (index: number) => revision(firstRevision + index)
  for (const [options, from, to, count] of [
    [{}, 0, KEYS, KEYS],
    [{ minModRevision: at(100), maxCreateRevision: at(2399) }, 100, 2400, KEYS],
    [{ minModRevision: at(100), revision: at(2399) }, 100, 2400, 2400],
  ] as const) {
    const expected = sortOrder === 'ASCEND' ? all.slice(from, to) : all.slice(from, to).reverse()
    for (const limit of [to - from - 1, to - from]) {
      const response = await range({ ...options, sortOrder, limit })
      expect(shown(response)).toEqual(expected.slice(0, limit))
      expect([response.more, response.count]).toEqual([limit < to - from, count])
    }
  }
})

test('a range with another sort target may use the whole memory budget', async () => {
  const { kvs } = await range({
    sortTarget: 'MOD',
    sortOrder: 'DESCEND',
    key: Buffer.from(keyOf(1500)),
  })
  expect([kvs.length, room.isIdle]).toEqual([1000, true])
})

test('a sorted range that exceeds the memory budget is rejected with a hint', async () => {
  await expect(range({ sortTarget: 'VALUE', sortOrder: 'ASCEND' })).rejects.toMatchObject({
    status: STATUS.RESOURCE_EXHAUSTED,
    message: expect.stringContaining('fewer keys'),
  })
  expect(room.isFull).toBe(false)
})

test('a member that is short of memory rejects only large sorted ranges', async () => {
  memory.setShortOfMemory(true)
  onTestFinished(() => memory.setShortOfMemory(false))
  const sortFrom = (at: number) =>
    range({ sortTarget: 'MOD', sortOrder: 'DESCEND', key: Buffer.from(keyOf(at)) })
  await expect(sortFrom(1500)).rejects.toMatchObject({ status: STATUS.RESOURCE_EXHAUSTED })
  expect((await sortFrom(2350)).kvs).toHaveLength(150)
  expect((await range()).kvs).toHaveLength(KEYS)
})

test("one client's ranges start one after another while other clients wait", async () => {
  const begin = vi.spyOn(room.scheduler, 'begin')
  onTestFinished(() => begin.mockRestore())
  let isBusy = true
  const other = (): void => void (isBusy && room.scheduler.add(other, 'other'))
  other()
  const answers = await Promise.all(
    [101, 100, 200].map((limit) => range({ limit, serializable: true })),
  )
  isBusy = false
  expect(answers.map(({ kvs }) => kvs.length)).toEqual([101, 100, 200])
  expect(begin).toHaveBeenCalledTimes(2)
})

test('a read-only transaction is streamed if it does not fit', async () => {
  const called = {
    path: '/etcdserverpb.KV/Txn',
    request: rpc.TxnRequest,
    response: rpc.TxnResponse,
  }
  const txn = (limit: number): Promise<rpc.TxnResponse> => {
    const requestRange = rpc.RangeRequest.create({ ...ALL, limit })
    const success = [rpc.RequestOp.create({ requestRange })]
    return gateway.local.channel.unary(called, rpc.TxnRequest.create({ success }))
  }
  expect((await txn(50)).responses[0]?.responseRange?.kvs).toHaveLength(50)
  const whole = (await txn(0)).responses[0]?.responseRange
  expect(whole && shown(whole)).toEqual(shown(await range()))
})

test('the JSON gateway streams a range that exceeds the budget', async () => {
  const answer = await fetch(`http://localhost:${gateway.port}/v3/kv/range`, {
    method: 'POST',
    body: JSON.stringify({ key: 'aw==', range_end: 'bA==' }),
  })
  expect(answer.headers.get('content-length')).toBeNull()
  const { kvs, count } = (await answer.json()) as { kvs: { value: string }[]; count: string }
  expect(count).toBe(String(KEYS))
  expect(kvs.map(({ value }) => atob(value))).toEqual(
    Array.from({ length: KEYS }, (_, at) => storedValue(at)),
  )
})

test('a stalled response is not read ahead, and releases its memory when closed', async () => {
  const pieces = await new Promise<ChunkedResponse>((resolve, reject) =>
    gateway.local.channel.unaryWithCallbacks(
      RANGE.path,
      rpc.RangeRequest.encode(ALL),
      {},
      {
        resolve: reject,
        reject,
        resolveChunks: resolve,
      },
    ),
  )
  const parts = await new Promise((resolve) => pieces.next(resolve))
  expect(lengthOf(parts as Part[])).toBeLessThan(pieces.length / 2)
  expect(gateway.local.member.store.openReadCount).toBe(1)
  pieces.close()
  expect(gateway.local.member.store.openReadCount).toBe(0)
})
