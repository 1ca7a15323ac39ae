// Goal: RangeStream delivers the whole range in bounded chunks, also to a slow client. It neither
// blocks a compaction nor continues in a compacted or replaced store. Method: call the handler with
// a local store and a fake call.

import { expect, test } from 'vitest'
import { ClientVersionCounts } from '../../../../src/api/v3/client-version-counts.js'
import { CHUNK_BYTES } from '../../../../src/api/v3/kv/chunk-reader.js'
import { rangeStreamMethod } from '../../../../src/api/v3/kv/range-stream.js'
import { ResponseMemoryBudget } from '../../../../src/api/v3/kv/response-memory-budget.js'
import type { ServiceContext } from '../../../../src/api/v3/method.js'
import { type Part, unpooled } from '../../../../src/base/bytes/buffer-pool.js'
import { bytesFromLatin1 } from '../../../../src/base/bytes/latin1.js'
import { revision } from '../../../../src/base/ids.js'
import { MemoryBudget } from '../../../../src/base/scheduling/memory-budget.js'
import type { MvccStore } from '../../../../src/core/mvcc/mvcc-store.js'
import { eventLoopScheduler } from '../../../../src/platform/system.js'
import { RangeRequest, RangeStreamResponse } from '../../../../src/wire/rpc.js'
import { closed, openFixture, put, remove } from '../../../store/backend/store-fixture.js'
import { worksUntil } from '../local-member.js'
import { OPEN_ACCESS } from '../open-access.js'

const KEYS = 40
const keyOf = (at: number): string => `key${String(at).padStart(4, '0')}`

/** Accepts one response at a time, and applies backpressure until it is read. */
class SlowCall {
  readonly keys: string[] = []
  readonly parts: RangeStreamResponse[] = []
  ending = ''
  isCancelled = false
  queuedBytes = 0
  #onDrain: (() => void) | undefined

  send(response: Parameters<typeof RangeStreamResponse.encode>[0]): boolean {
    return this.sendEncoded([RangeStreamResponse.encode(response)])
  }
  sendEncoded(parts: readonly Part[]): boolean {
    const encoded = Buffer.concat(parts.map(unpooled))
    const part = RangeStreamResponse.decode(encoded)
    this.parts.push(part)
    this.queuedBytes += encoded.length
    for (const { key } of part.rangeResponse?.kvs ?? []) this.keys.push(Buffer.from(key).toString())
    return false
  }
  end(): void {
    this.ending = 'ended'
  }
  fail({ message }: { message: string }): void {
    this.ending = message
  }
  onDrain(listener: () => void): void {
    this.#onDrain = listener
  }
  onCancel(): void {}
  metadata(): undefined {
    return undefined
  }
  /** Reads what is there, and waits until the stream is blocked again or has ended. */
  async read(): Promise<void> {
    const resume = this.#onDrain
    this.#onDrain = undefined
    if (resume !== undefined) this.queuedBytes = 0
    resume?.()
    await worksUntil('the stream waits', () => this.#onDrain !== undefined || this.ending !== '')
  }
  async readAll(): Promise<void> {
    while (this.ending === '') await this.read()
  }
}

const headerAt = (revision: number) => ({ clusterId: 1n, memberId: 2n, revision, raftTerm: 3 })

async function filled(valueAt: (at: number) => string = () => 'value', count = KEYS) {
  const fixture = await openFixture({ hashesCompactions: false })
  for (let at = 0; at < count; at++) put(fixture.store, keyOf(at), valueAt(at))
  return fixture
}

function open(
  { store }: { store: MvccStore },
  more: Parameters<typeof RangeRequest.create>[0] = {},
  responseBudget = new ResponseMemoryBudget(1e7),
  recorder: object = { nowMs: () => 0, rangeServed: () => undefined, readEnded: () => undefined },
): SlowCall {
  const auth = { isEnabled: false, revision: 1 }
  const member = { store, auth, isServing: true, leaderId: 1n, isLearner: false, header: headerAt }
  const context = {
    member: Object.assign(member, recorder),
    access: OPEN_ACCESS,
    clientRequests: new ClientVersionCounts(),
    responseBudget,
  } as unknown as ServiceContext
  const call = new SlowCall()
  const range = { key: bytesFromLatin1('key'), rangeEnd: bytesFromLatin1('kez') }
  const { handle } = rangeStreamMethod(context) as {
    handle: (request: RangeRequest, call: unknown) => void
  }
  handle(RangeRequest.create({ ...range, serializable: true, ...more }), call)
  return call
}

async function begin(...given: Parameters<typeof open>): Promise<SlowCall> {
  const call = open(...given)
  await call.read()
  return call
}

/** The number of key-values and the count of each message. */
const shape = ({ parts }: SlowCall) =>
  parts.map(({ rangeResponse }) => [rangeResponse?.kvs.length, rangeResponse?.count])

test('a range arrives in chunks, and the last one has the header and the count', async () => {
  const call = await begin(await filled())
  expect([call.parts.length, call.ending]).toEqual([1, ''])
  await call.readAll()
  expect(call.ending).toBe('ended')
  expect(call.keys).toEqual(Array.from({ length: KEYS }, (_, at) => keyOf(at)))
  const headers = call.parts.map(({ rangeResponse }) => rangeResponse?.header?.revision)
  expect(headers).toEqual([undefined, KEYS + 1])
  expect(call.parts.at(-1)?.rangeResponse?.count).toBe(KEYS)
})

test.each([
  ['in key order', {}],
  ['that is sorted', { sortTarget: 'MOD' }],
] as const)('a stream %s reports its latency, without the pauses of its client', async (_, more) => {
  const fixture = await filled(() => 'v'.repeat(50_000))
  let nowMs = 0
  const reports: unknown[] = []
  const recorder: Pick<ServiceContext['member'], 'nowMs' | 'rangeServed' | 'readEnded'> = {
    nowMs: () => nowMs,
    rangeServed: (_request, { key }, startedMs, { sent }) =>
      reports.push({ key, tookMs: nowMs - startedMs, count: sent?.count }),
    readEnded: (read, isSuccess) => reports.push({ read, isSuccess }),
  }
  const call = open(fixture, more, undefined, recorder)
  // The first read takes this long: the stream has not sent anything yet.
  expect(call.parts).toEqual([])
  nowMs += 7
  await call.read()
  expect(call.ending).toBe('')
  while (call.ending === '') {
    nowMs += 1000
    await call.read()
  }
  await begin(fixture, { ...more, revision: revision(1000) }, undefined, recorder)
  expect(reports).toEqual([
    { key: 'key', tookMs: 7, count: KEYS },
    { read: 'range', isSuccess: false },
  ])
})

test('large values after small ones do not make a large message', async () => {
  const call = await begin(await filled((at) => 'v'.repeat(at < 10 ? 1 : 50_000)))
  await call.readAll()
  const sizes = call.parts.map((part) => RangeStreamResponse.encode(part).length)
  expect(Math.max(...sizes)).toBeLessThan(CHUNK_BYTES)
  expect(call.keys).toHaveLength(KEYS)
})

test('the count comes with the last key, however many keys must be visited after it', async () => {
  const fixture = await filled(undefined, 2100)
  const past = revision(fixture.store.currentRevision)
  remove(fixture.store, keyOf(10), 'kez')
  const page = await begin(fixture, { limit: 15, revision: past })
  await page.readAll()
  expect(shape(page)).toEqual([
    [10, 0],
    [5, 2100],
  ])
  expect(page.parts[1]?.rangeResponse?.more).toBe(true)
  const beforeTombstones = await begin(fixture, { limit: 10, revision: revision(past - 2090) })
  expect(shape(beforeTombstones)).toEqual([[10, 10]])
  expect(shape(await begin(fixture))).toEqual([[10, 10]])
})

test('a single key, or a count-only range, takes one message', async () => {
  const fixture = await filled()
  const one = await begin(fixture, { key: bytesFromLatin1(keyOf(3)), rangeEnd: new Uint8Array() })
  expect([one.keys, shape(one)]).toEqual([[keyOf(3)], [[1, 1]]])
  const counted = await begin(fixture, { countOnly: true, limit: 1 })
  expect([shape(counted), counted.parts[0]?.rangeResponse?.more]).toEqual([[[0, KEYS]], false])
})

test('a stalled stream does not block a compaction, and then fails', async () => {
  const fixture = await filled()
  const { store } = fixture
  const call = await begin(fixture)
  put(store, keyOf(20), 'new')
  store.compact(store.currentRevision)
  expect(store.compactSome(1000)).toBe('done')
  await call.read()
  expect(call.ending).toBe('etcdserver: mvcc: required revision has been compacted')
})

test('a stream ends when the store that it reads was replaced', async () => {
  const fixture = await filled()
  const call = await begin(fixture)
  const { length } = call.keys
  await closed(fixture.backend)
  await call.read()
  expect([call.ending, call.keys.length]).toEqual(['etcdserver: server stopped', length])
})

test('a sort target without an order sorts the whole list, as for Range', async () => {
  const fixture = await filled((at) =>
    String(KEYS - at)
      .padStart(2, '0')
      .repeat(5000),
  )
  const call = await begin(fixture, { sortTarget: 'VALUE' })
  expect([call.parts.length, call.ending]).toEqual([1, ''])
  await call.readAll()
  expect(call.keys).toEqual([...call.keys].sort().reverse())
  expect([call.keys.length, call.ending]).toEqual([KEYS, 'ended'])
  const few = await begin(fixture, { sortTarget: 'MOD', limit: 3 })
  const { count, more } = few.parts[0]?.rangeResponse ?? {}
  expect([few.keys.length, count, more]).toEqual([3, KEYS, true])
})

test('sort orders other than ascending by key are rejected', async () => {
  const fixture = await filled()
  const call = await begin(fixture, { sortOrder: 'ASCEND' })
  expect(call.keys[0]).toBe(keyOf(0))
  for (const more of [
    { sortOrder: 'DESCEND' },
    { sortOrder: 'ASCEND', sortTarget: 'MOD' },
  ] as const) {
    const refused = await begin(fixture, more)
    expect(refused.ending).toBe('RangeStream does not support custom sort orders')
  }
})

test.each([
  'reads',
  'stalls',
  'stalls while others read',
])('a stream waits while a large value fills the value slots, until its client %s', async (does) => {
  const fixture = await filled(() => 'v'.repeat(600_000), 1)
  const timers = new Set<() => void>()
  const later = (_ms: number, work: () => void) => {
    timers.add(work)
    return () => void timers.delete(work)
  }
  const loop = { ...eventLoopScheduler, later }
  const memory = new MemoryBudget(3e6)
  const budget = new ResponseMemoryBudget(1e7, memory, { loop })
  // While memory is plentiful, a stalled stream delays no other.
  await begin(fixture, {}, budget)
  memory.reserve('output', 1.5e6)
  const first = await begin(fixture, {}, budget)
  const second = open(fixture, {}, budget)
  // A later stream with another budget overtakes it.
  await (await begin(fixture)).readAll()
  expect([first.keys.length, second.keys.length]).toEqual([1, 0])
  if (does === 'reads') await first.readAll()
  else if (does === 'stalls') for (const work of [...timers]) work()
  else
    for (let seconds = 0; seconds < 10; seconds++) {
      budget.onProgress()
      for (const work of [...timers]) if (timers.delete(work)) work()
    }
  await second.readAll()
  expect([second.keys.length, second.ending]).toEqual([1, 'ended'])
})

test.each([
  [1, 'ended'],
  [100, 'etcdserver: leader changed'],
])('after %i changes of the leader, a linearizable stream ends with "%s"', async (count, ending) => {
  let changesLeft = count
  const member = {
    nowMs: () => 0,
    rangeServed: () => undefined,
    readEnded: () => undefined,
    linearize: (done: (failure?: string) => void) =>
      done(changesLeft-- > 0 ? 'LEADER_CHANGED' : undefined),
  }
  const call = open(await filled(), { serializable: false }, undefined, member)
  await call.readAll()
  expect(call.ending).toBe(ending)
})
