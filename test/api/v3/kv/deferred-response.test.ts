// Goal: a response whose reads were deferred is byte for byte the response that reading at once gives, and its client
// can neither exhaust memory nor block a compaction. Method: a member in memory with a small response budget. The
// expected response comes from a second MVCC store that reads without any limit.

import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { messageText } from '../../../../src/api/gateway/json-response.js'
import { ResponseMemoryBudget } from '../../../../src/api/v3/kv/response-memory-budget.js'
import { type Part, unpooled } from '../../../../src/base/bytes/buffer-pool.js'
import { errors } from '../../../../src/base/errors.js'
import { revision } from '../../../../src/base/ids.js'
import { MemoryBudget } from '../../../../src/base/scheduling/memory-budget.js'
import { runAtOnce } from '../../../../src/base/scheduling/sliced-work.js'
import { applyTxn } from '../../../../src/core/mvcc/txn/txn-request.js'
import { STATUS } from '../../../../src/net/grpc/status.js'
import type { ChunkedResponse, RpcFailure } from '../../../../src/ports/rpc.js'
import * as rpc from '../../../../src/wire/rpc.js'
import { bytes, openFixture, put } from '../../../store/backend/store-fixture.js'
import { type LocalGateway, startLocalGateway } from '../../gateway/local-gateway.js'
import { called, worksUntil } from '../local-member.js'

const TXN = called('KV/Txn', rpc.TxnRequest, rpc.TxnResponse)
const PUT = called('KV/Put', rpc.PutRequest, rpc.PutResponse)
const RANGE = called('KV/Range', rpc.RangeRequest, rpc.RangeResponse)
const DELETE = called('KV/DeleteRange', rpc.DeleteRangeRequest, rpc.DeleteRangeResponse)
const COMPACT = called('KV/Compact', rpc.CompactionRequest, rpc.CompactionResponse)
/** A status that no client retries. npm's `etcd3` repeats a write after most others. */
const DATA_LOSS = 15
const ALL = { key: bytes('k'), rangeEnd: bytes('l') }
const KEYS = 30
const keyOf = (at: number): string => `k${10 + at}`
const valueAt = (at: number): string => `${(at * 7) % 10}`.repeat(at % 3 === 0 ? 60_000 : at)

const rangeOp = (more = {}) =>
  rpc.RequestOp.create({ requestRange: rpc.RangeRequest.create({ ...ALL, ...more }) })
const putOp = (key: string, more = {}) =>
  rpc.RequestOp.create({
    requestPut: rpc.PutRequest.create({ key: bytes(key), value: bytes('new'), ...more }),
  })
const deleteOp = (key: string, end = '') =>
  rpc.RequestOp.create({
    requestDeleteRange: { key: bytes(key), rangeEnd: bytes(end), prevKv: true },
  })
const txnOp = (...success: rpc.RequestOp[]) =>
  rpc.RequestOp.create({ requestTxn: rpc.TxnRequest.create({ success }) })

let memory: MemoryBudget
let gateway: LocalGateway
beforeEach(async () => {
  memory = new MemoryBudget()
  const budget = new ResponseMemoryBudget(300_000, memory)
  gateway = await startLocalGateway({ onError: (error) => expect(error).toBeUndefined() }, budget)
  for (let at = 0; at < KEYS; at++) {
    await gateway.local.channel.unary(PUT, { key: bytes(keyOf(at)), value: bytes(valueAt(at)) })
  }
})
afterEach(async () => {
  const { store } = gateway.local.member
  const leaked = [store.openReadCount, memory.bytesOf('responses')]
  await gateway.stop()
  expect(leaked).toEqual([0, 0])
})

/** Every kind of read, before, between and after the changes that it must or must not see. */
const MIXED = rpc.TxnRequest.create({
  success: [
    rangeOp({ limit: 2 }),
    rangeOp(),
    putOp(keyOf(0), { prevKv: true }),
    putOp('k', { prevKv: true }),
    rangeOp({ keysOnly: true }),
    txnOp(rangeOp({ limit: 4 }), deleteOp(keyOf(3), keyOf(20)), txnOp(rangeOp()), txnOp()),
    deleteOp(keyOf(21)),
    deleteOp('none'),
    rangeOp({ countOnly: true }),
    rangeOp({ rangeEnd: bytes('') }),
    rangeOp({ key: bytes('z'), rangeEnd: bytes('a') }),
    rangeOp({ revision: revision(9), limit: 5 }),
    rangeOp({ sortOrder: 'DESCEND', sortTarget: 'MOD', limit: 2 }),
    rangeOp({ minModRevision: revision(KEYS + 1) }),
    putOp(keyOf(24), { prevKv: true, ignoreValue: true, value: bytes('') }),
    deleteOp(keyOf(25), 'l'),
    rangeOp(),
  ],
})

async function expectedResponse(request: rpc.TxnRequest): Promise<Uint8Array> {
  const { store } = await openFixture()
  for (let at = 0; at < KEYS; at++) put(store, keyOf(at), valueAt(at))
  const begin = store.begin.bind(store)
  store.begin = () => {
    const transaction = begin()
    transaction.rangeWithin = (query) => transaction.range(query)
    return transaction
  }
  const outcome = runAtOnce(applyTxn(store, request, () => false))
  if (outcome.kind === 'failed') throw new Error(outcome.code)
  const header = gateway.local.member.header(outcome.result.revision)
  return rpc.TxnResponse.encode({ ...outcome.response, header })
}

const openChunks = (path: string, request: Uint8Array): Promise<ChunkedResponse> =>
  new Promise((resolveChunks, reject) =>
    gateway.local.channel.unaryWithCallbacks(
      path,
      request,
      {},
      { resolve: reject, reject, resolveChunks },
    ),
  )

const nextChunk = (chunks: ChunkedResponse): Promise<readonly Part[] | RpcFailure> =>
  new Promise((resolve) => chunks.next(resolve))

/** Reads to the end, and closes the response. */
async function readAll(chunks: ChunkedResponse): Promise<Buffer | RpcFailure> {
  const parts: Uint8Array[] = []
  for (;;) {
    const chunk = await nextChunk(chunks)
    if ('status' in chunk || chunk.length === 0) {
      chunks.close()
      return 'status' in chunk ? chunk : Buffer.concat(parts)
    }
    parts.push(...chunk.map(unpooled))
  }
}

/** Deletes all keys and compacts their history. */
async function compactAll(): Promise<void> {
  const { channel } = gateway.local
  const { header } = await channel.unary(DELETE, { key: bytes('\0'), rangeEnd: bytes('\0') })
  await channel.unary(COMPACT, { revision: header?.revision })
}

test('each read of a write transaction sees its own point in it, whatever happens later', async () => {
  const expected = await expectedResponse(MIXED)
  const chunks = await openChunks(TXN.path, rpc.TxnRequest.encode(MIXED))
  expect(memory.bytesOf('responses')).toBeLessThan(300_000)
  await compactAll()
  expect(chunks.length).toBe(expected.length)
  expect(Buffer.compare((await readAll(chunks)) as Buffer, expected)).toBe(0)
  await worksUntil('the compaction', () => !gateway.local.member.store.isCompacting)
})

test('the JSON gateway streams the same response', async () => {
  const expected = messageText(rpc.TxnResponse, await expectedResponse(MIXED))
  const body = messageText(rpc.TxnRequest, rpc.TxnRequest.encode(MIXED))
  const response = await fetch(`http://localhost:${gateway.port}/v3/kv/txn`, {
    method: 'POST',
    body,
  })
  expect(response.headers.get('content-length')).toBeNull()
  expect((await response.text()) === expected).toBe(true)
})

test('the previous key-values of a large deletion are streamed', async () => {
  const { kvs } = await gateway.local.channel.unary(RANGE, ALL)
  const request = rpc.DeleteRangeRequest.encode({ ...ALL, prevKv: true })
  const encoded = (await readAll(await openChunks(DELETE.path, request))) as Buffer
  const header = gateway.local.member.header(revision(KEYS + 2))
  const expected = rpc.DeleteRangeResponse.encode({ header, deleted: KEYS, prevKvs: kvs })
  expect(Buffer.compare(encoded, expected)).toBe(0)
})

test('writes return the previous key-value on a slow disk', async () => {
  const { channel, member } = gateway.local
  const { kvs } = await channel.unary(RANGE, { ...ALL, limit: 3 })
  vi.spyOn(member.backend.rows, 'isReadBudgetSpent', 'get').mockReturnValue(true)
  const written = await channel.unary(PUT, { key: bytes(keyOf(0)), prevKv: true })
  expect(written).toEqual({ header: member.header(revision(KEYS + 2)), prevKv: kvs[0] })
  const { prevKvs } = await channel.unary(DELETE, { key: bytes(keyOf(1)), prevKv: true })
  expect(prevKvs).toEqual([kvs[1]])
  const { responses } = await channel.unary(TXN, { success: [putOp(keyOf(2), { prevKv: true })] })
  expect(responses[0]?.responsePut?.prevKv).toEqual(kvs[2])
})

test('a put of a new key returns no previous key-value on a slow disk', async () => {
  const { channel, member } = gateway.local
  vi.spyOn(member.backend.rows, 'isReadBudgetSpent', 'get').mockReturnValue(true)
  const response = await channel.unary(PUT, { key: bytes('new'), prevKv: true })
  expect(response).toEqual({ header: member.header(revision(KEYS + 2)), prevKv: undefined })
})

test('a write whose response does not fit fails with an error that says it was applied', async () => {
  const { channel, member } = gateway.local
  vi.spyOn(memory, 'fits').mockReturnValue(false)
  const sorted = rangeOp({ sortOrder: 'ASCEND', sortTarget: 'VALUE' })
  await expect(
    channel.unary(TXN, { success: [rangeOp(), putOp('a'), sorted] }),
  ).rejects.toMatchObject({
    status: DATA_LOSS,
    message: expect.stringMatching(/was applied.*\(revision 32\): the response does not fit/),
  })
  expect(member.store.countNow('a', '')).toBe(1)
  await expect(channel.unary(TXN, { success: [sorted] })).rejects.toMatchObject({
    status: STATUS.RESOURCE_EXHAUSTED,
  })
})

test.each([
  ['range', RANGE.path, rpc.RangeRequest.encode(ALL), errors.COMPACTED.grpc],
  [
    'read-only transaction',
    TXN.path,
    rpc.TxnRequest.encode({ success: [rangeOp()] }),
    errors.COMPACTED.grpc,
  ],
  [
    'write transaction',
    TXN.path,
    rpc.TxnRequest.encode({ success: [putOp('a'), rangeOp()] }),
    DATA_LOSS,
  ],
])('a compaction waits 30 s for a %s that shows no progress', async (_, path, request, status) => {
  const { member, advance } = gateway.local
  const chunks = await openChunks(path, request)
  const checks = vi.spyOn(member.store, 'revokeHolds')
  await compactAll()
  await worksUntil('the hash of the compaction', () => member.store.compactionHashes().length > 0)
  for (let seconds = 0; seconds < 30; seconds++) {
    await worksUntil('the next check', () => checks.mock.calls.length > seconds)
    expect(member.store.openReadCount).toBe(1)
    advance(1000)
  }
  await worksUntil('the compaction', () => !member.store.isCompacting)
  expect(await readAll(chunks)).toEqual({ status, message: expect.stringContaining('compacted') })
})

test('a compaction does not wait 30 s for a stalled list while writes are rejected', async () => {
  const { member, advance } = gateway.local
  const chunks = await openChunks(RANGE.path, rpc.RangeRequest.encode(ALL))
  const checks = vi.spyOn(member.store, 'revokeHolds')
  await compactAll()
  member.raiseNoSpace()
  await worksUntil('the alarm', () => member.alarms.isActive('NOSPACE'))
  await worksUntil('the hash of the compaction', () => member.store.compactionHashes().length > 0)
  // The checks run on a real timer, so the member's clock advances only after each of them.
  for (let seconds = 0; member.store.isCompacting; seconds++) {
    const isChecked = () => checks.mock.calls.length > seconds || !member.store.isCompacting
    await worksUntil('the next check', isChecked)
    advance(1000)
  }
  expect(checks).not.toHaveBeenCalledWith('all')
  expect(await readAll(chunks)).toMatchObject({ message: expect.stringContaining('compacted') })
})

test('a compaction waits for a client that keeps reading, but not forever', async () => {
  const { member, advance } = gateway.local
  const request = rpc.TxnRequest.encode({ success: Array.from({ length: 20 }, () => rangeOp()) })
  const chunks = await openChunks(TXN.path, request)
  const checks = vi.spyOn(member.store, 'revokeHolds')
  await compactAll()
  let seconds = 0
  for (; ; seconds++) {
    await worksUntil('the next check', () => checks.mock.calls.length > seconds)
    if ('status' in (await nextChunk(chunks))) break
    advance(1000)
  }
  chunks.close()
  expect(seconds).toBe(30)
})

test('a read-only transaction with many comparisons yields, and sees one revision', async () => {
  const { channel, member } = gateway.local
  const isOld = rpc.Compare.create({ ...ALL, target: 'VERSION', version: 1 })
  const hasValue = rpc.Compare.create({
    ...ALL,
    target: 'VALUE',
    result: 'NOT_EQUAL',
    value: bytes('new'),
  })
  const compare = [...Array.from({ length: 100 }, () => isOld), hasValue]
  const success = [rangeOp({ serializable: true, rangeEnd: bytes(keyOf(3)) })]
  const pending = channel.unary(TXN, { compare, success })
  const { store } = member
  expect(store.openReadCount).toBe(1)
  for (let at = 0; at < KEYS; at++) put(store, keyOf(at), 'new')
  store.compact(store.currentRevision)
  expect(store.compactSome(1000)).toBe('waiting')
  const { header, succeeded, responses } = await pending
  expect([header?.revision, succeeded]).toEqual([KEYS + 1, true])
  expect(responses[0]?.responseRange?.kvs.map(({ version }) => version)).toEqual([1, 1, 1])
  await worksUntil('the compaction', () => store.compactSome(1000) === 'done')
})
