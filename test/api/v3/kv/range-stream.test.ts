// Goal: a range comes in parts that make up the whole, also to a client that takes its time; and a stream does not read
// on in a store that a received snapshot has replaced. Method: the method itself, over a store and a client that are
// here.
import { expect, test } from 'vitest'
import { OPEN_ACCESS } from '../../../../src/api/v3/auth/access-rules.js'
import { ClientVersionCounts } from '../../../../src/api/v3/client-version-counts.js'
import { rangeStreamMethod } from '../../../../src/api/v3/kv/range-stream.js'
import { ResponseMemoryBudget } from '../../../../src/api/v3/kv/response-memory-budget.js'
import type { ServiceContext } from '../../../../src/api/v3/method.js'
import { bytesFromLatin1 } from '../../../../src/base/bytes/latin1.js'
import { KeyValue } from '../../../../src/wire/mvccpb.js'
import { RangeRequest, RangeStreamResponse } from '../../../../src/wire/rpc.js'
import { closed, type Fixture, openFixture, put } from '../../../store/backend/store-fixture.js'

const KEYS = 40

/** Takes one response at a time, and asks for the next. */
class SlowCall {
  readonly keys: string[] = []
  readonly parts: RangeStreamResponse[] = []
  ending = ''
  isCancelled = false
  #onDrain: (() => void) | undefined

  send(response: Parameters<typeof RangeStreamResponse.encode>[0]): boolean {
    const part = RangeStreamResponse.decode(RangeStreamResponse.encode(response))
    this.parts.push(part)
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
  /** Reads what is there, and gives the answer some turns. */
  async read(): Promise<void> {
    this.#onDrain?.()
    for (let turn = 0; turn < 10; turn++) await new Promise((resolve) => setImmediate(resolve))
  }
}

async function begin(
  more: Parameters<typeof RangeRequest.create>[0] = {},
  valueAt: (at: number) => string = () => 'value',
): Promise<{ call: SlowCall; backend: Fixture['backend'] }> {
  const { store, backend } = await openFixture()
  for (let at = 0; at < KEYS; at++) put(store, `key${String(at).padStart(2, '0')}`, valueAt(at))
  const auth = { isEnabled: false, revision: 1 }
  const member = { store, auth, isServing: true, leaderId: 1n, isLearner: false, header: headerAt }
  // Parts of about twenty key-values.
  const requestBytesMax = 20 * KeyValue.encode({ key: bytesFromLatin1('key00') }).length
  const clientRequests = new ClientVersionCounts()
  const context = {
    member,
    access: OPEN_ACCESS,
    clientRequests,
    requestBytesMax,
    responseBudget: new ResponseMemoryBudget(1e6),
  } as unknown as ServiceContext
  const call = new SlowCall()
  const range = { key: bytesFromLatin1('key'), rangeEnd: bytesFromLatin1('kez') }
  const { handle } = rangeStreamMethod(context) as {
    handle: (request: RangeRequest, call: unknown) => void
  }
  handle(RangeRequest.create({ ...range, serializable: true, ...more }), call)
  await call.read()
  return { call, backend }
}

const headerAt = (revision: number) => ({ clusterId: 1n, memberId: 2n, revision, raftTerm: 3 })

test('a range comes in parts, the last of which has the header and the count', async () => {
  const { call } = await begin()
  expect([call.parts.length, call.ending]).toEqual([1, ''])
  for (let reads = 0; reads < KEYS && call.ending === ''; reads++) await call.read()
  expect(call.ending).toBe('ended')
  expect(call.keys).toEqual([...call.keys].sort())
  expect(new Set(call.keys).size).toBe(KEYS)
  const headers = call.parts.map(({ rangeResponse }) => rangeResponse?.header?.revision)
  expect(headers.filter((revision) => revision !== undefined)).toEqual([KEYS + 1])
  expect(call.parts.at(-1)?.rangeResponse?.count).toBe(KEYS)
})

test('a stream ends when the store that it reads was replaced', async () => {
  const { call, backend } = await begin()
  const { length } = call.keys
  await closed(backend)
  await call.read()
  expect([call.ending, call.keys.length]).toEqual(['etcdserver: server stopped', length])
})

test('a sort target without an order sorts the whole list, as for Range', async () => {
  const { call } = await begin({ sortTarget: 'VALUE' }, (at) => String(KEYS - at).padStart(2, '0'))
  expect(call.keys).toEqual([...call.keys].sort().reverse())
  expect([call.keys.length, call.parts.length > 1, call.ending]).toEqual([KEYS, true, 'ended'])
  const few = await begin({ sortTarget: 'MOD', limit: 3 })
  const { count, more } = few.call.parts[0]?.rangeResponse ?? {}
  expect([few.call.keys.length, count, more]).toEqual([3, KEYS, true])
})

test('other orders than that of the keys are refused', async () => {
  const { call } = await begin({ sortOrder: 'ASCEND' })
  expect(call.keys[0]).toBe('key00')
  for (const more of [
    { sortOrder: 'DESCEND' },
    { sortOrder: 'ASCEND', sortTarget: 'MOD' },
  ] as const) {
    const { call: refused } = await begin(more)
    expect(refused.ending).toBe('RangeStream does not support custom sort orders')
  }
})
