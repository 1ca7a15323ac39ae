// Goal: a Range that is read while it is sent survives whatever one in memory would, and never looks
// complete with a wrong row. Method: pause a client after one chunk, and then change the backend.
import { expect, test, vi } from 'vitest'
import { ResponseMemoryBudget } from '../../../../src/api/v3/kv/response-memory-budget.js'
import { type Part, unpooled } from '../../../../src/base/bytes/buffer-pool.js'
import { errors } from '../../../../src/base/errors.js'
import { logIndex } from '../../../../src/base/ids.js'
import {
  READ_AHEAD_MS_MAX,
  replaceEngine,
} from '../../../../src/member/compose/engine-lifecycle.js'
import type { ChunkedResponse, RpcFailure } from '../../../../src/ports/rpc.js'
import { stagedName } from '../../../../src/store/backend/engine-names.js'
import { buildEngine } from '../../../../src/store/backend/open-engine.js'
import { RangeRequest, RangeResponse } from '../../../../src/wire/rpc.js'
import { closed, flushed } from '../../../store/backend/store-fixture.js'
import { worksUntil } from '../local-member.js'
import { ListedStore } from './listed-store.js'

const KEYS = 24
const VALUE_BYTES = 50_000
/** Enough for the rest of one list, but not of two. */
const BUDGET_BYTES = KEYS * VALUE_BYTES

async function filled(keys = KEYS, valueBytes = VALUE_BYTES): Promise<ListedStore> {
  const listed = await new ListedStore(new ResponseMemoryBudget(BUDGET_BYTES)).replaceBackend()
  for (let at = 0; at < keys; at++) listed.put(at, valueBytes)
  await flushed(listed.opened.backend)
  return listed
}

/** Begins a list and reads its first chunk. `rest` resolves to 'intact', 'wrong' or the error. */
async function pausedList(listed: ListedStore, limit = 0) {
  const { request, response } = listed.list(limit)
  const chunks = await new Promise<ChunkedResponse>((resolveChunks, reject) => {
    const receiver = { resolve: reject, reject, resolveChunks }
    const encoded = RangeRequest.encode(request)
    listed.channel.unaryWithCallbacks('/etcdserverpb.KV/Range', encoded, {}, receiver)
  })
  const received: Uint8Array[] = []
  const readChunk = async (): Promise<string | undefined> => {
    const chunk = await new Promise<readonly Part[] | RpcFailure>((done) => chunks.next(done))
    if ('status' in chunk) return chunk.message
    received.push(...chunk.map(unpooled))
    if (chunk.length > 0) return undefined
    const whole = Buffer.concat(received)
    const isIntact = whole.length === chunks.length && whole.equals(RangeResponse.encode(response))
    return isIntact ? 'intact' : 'wrong'
  }
  const rest = async (): Promise<string> => {
    const ending = await readChunk()
    if (ending === undefined) return rest()
    chunks.close()
    return ending
  }
  await readChunk()
  return { rest, received, close: () => chunks.close() }
}

async function rewriteAndCompact(listed: ListedStore): Promise<void> {
  for (let at = 0; at < KEYS; at++) listed.put(at, 10)
  await listed.compact()
  expect(listed.opened.backend.sizeBytes).toBeLessThan(VALUE_BYTES)
}

test('a paused list reads no further rows, and reserves no memory', async () => {
  const listed = await filled()
  const reads = vi.spyOn(listed.opened.files, 'readSync')
  const list = await pausedList(listed)
  await new Promise(setImmediate)
  expect([reads.mock.calls.length, listed.budget.available(1e9)]).toEqual([5, BUDGET_BYTES])
  expect([await list.rest(), reads.mock.calls.length]).toEqual(['intact', KEYS])
})

test('a limit applies to a range that is measured in several steps', async () => {
  const listed = await filled(2100, 500)
  for (const limit of [2099, 2100]) {
    const list = await pausedList(listed, limit)
    expect(await list.rest()).toBe('intact')
  }
})

test.each([
  ['a compaction and a merge', rewriteAndCompact, errors.COMPACTED],
  ['a snapshot', (listed: ListedStore) => listed.replaceBackend(), errors.STOPPED],
])('paused lists outlast %s, as many as fit the budget', async (_, change, error) => {
  const listed = await filled()
  const { store } = listed.opened
  const [first, second] = [await pausedList(listed), await pausedList(listed)]
  await change(listed)
  expect([await first.rest(), await second.rest()]).toEqual(['intact', error.message])
  expect([listed.budget.isIdle, store.openReadCount, listed.failures]).toEqual([true, 0, []])
})

test('a paused list that does not fit alongside another one reads ahead when that has ended', async () => {
  const listed = await filled()
  const { store } = listed.opened
  const [first, second] = [await pausedList(listed), await pausedList(listed)]
  listed.put(0, 10)
  store.compact(store.currentRevision)
  for (let check = 0; check < 2; check++) expect(store.revokeHolds('idle-watchers')).toBe(0)
  expect(await first.rest()).toBe('intact')
  await rewriteAndCompact(listed)
  expect(await second.rest()).toBe('intact')
})

test('a paused list outlasts a compaction although a later response has taken the budget', async () => {
  const listed = await filled()
  const list = await pausedList(listed)
  listed.budget.reserve(BUDGET_BYTES)
  await rewriteAndCompact(listed)
  expect(await list.rest()).toBe('intact')
})

test('a list that is cancelled while it reads ahead releases the backend and its memory', async () => {
  const listed = await filled()
  const list = await pausedList(listed)
  const closing = closed(listed.opened.backend)
  expect(listed.budget.available(1e9)).toBeLessThan(BUDGET_BYTES)
  await new Promise(setImmediate)
  list.close()
  await closing
  expect([listed.budget.isIdle, listed.failures]).toEqual([true, []])
})

test('a snapshot waits for a list that reads ahead only until its deadline', async () => {
  const listed = await filled()
  const { engines, opened } = listed
  await buildEngine(engines, stagedName(logIndex(7)), async () => undefined)
  const list = await pausedList(listed)
  const later = vi.fn((_delayMs: number, _work: () => void) => () => undefined)
  const replaced = replaceEngine(engines, opened.backend, logIndex(7), { later })
  const [delayMs, onDeadline] = later.mock.calls[0] ?? []
  onDeadline?.()
  await replaced
  expect([delayMs, await list.rest()]).toEqual([READ_AHEAD_MS_MAX, errors.STOPPED.message])
  expect([listed.budget.available(1e9), listed.failures]).toEqual([BUDGET_BYTES, []])
})

test('on a slow disk, rows are read off the main thread, also during a compaction', async () => {
  const listed = await filled()
  const { files } = listed.opened
  Object.assign(files, { isReadBudgetSpent: true })
  const direct = vi.spyOn(files, 'tryRead')
  const list = await pausedList(listed)
  await rewriteAndCompact(listed)
  expect([await list.rest(), direct.mock.calls.length]).toEqual(['intact', 0])
})

test.each([
  'before',
  'while',
])('a corrupt row is not sent, and fails the backend %s it closes', async (when) => {
  const listed = await filled()
  const { backend, files } = listed.opened
  const list = await pausedList(listed)
  const [id = 0] = files.list().keys()
  listed.engines.disk.overwrite(files.pathOf(id), 12.5 * VALUE_BYTES, Buffer.from('corrupt'))
  let ending: string | undefined
  void list.rest().then((given) => {
    ending = given
  })
  if (when === 'before') await worksUntil('the backend fails', () => listed.failures.length > 0)
  await new Promise((done) => backend.close(done))
  expect(String(listed.failures)).toContain('has a wrong checksum')
  expect([ending, Buffer.concat(list.received).includes('corrupt')]).toEqual([undefined, false])
})
