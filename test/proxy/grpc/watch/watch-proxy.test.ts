// Goal: watches through the proxy continue after a half-close, as on a member. Method: call the
// proxy's handler with a fake client and cluster.

import { expect, test, vi } from 'vitest'
import { revision } from '../../../../src/base/ids.js'
import { MemoryBudget } from '../../../../src/base/scheduling/memory-budget.js'
import type { EtcdClient } from '../../../../src/client/client.js'
import { Feed } from '../../../../src/client/lease/feed.js'
import type { RequestListener } from '../../../../src/ports/rpc.js'
import { KeyNamespace } from '../../../../src/proxy/grpc/upstream/key-namespace.js'
import { WatchBroadcasts } from '../../../../src/proxy/grpc/watch/watch-broadcasts.js'
import {
  type WatchProxyOptions,
  watchProxyMethod,
} from '../../../../src/proxy/grpc/watch/watch-proxy.js'
import { Event, KeyValue } from '../../../../src/wire/mvccpb.js'
import * as rpc from '../../../../src/wire/rpc.js'
import { PlayedCall } from '../../../api/v3/played-call.js'

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

/** A fake upstream watch, whose responses the test supplies. */
class PlayedWatch {
  isCancelled = false
  readonly #responses = new Feed<rpc.WatchResponse>(100)
  readonly #created: Promise<rpc.WatchResponse>
  #onCreated: (response: rpc.WatchResponse) => void = () => undefined

  constructor() {
    this.#created = new Promise((resolve) => {
      this.#onCreated = resolve
    })
  }

  created(): Promise<rpc.WatchResponse> {
    return this.#created
  }
  onStoreReset(): void {}
  cancel(): void {
    this.isCancelled = true
    this.#responses.end()
  }
  [Symbol.asyncIterator](): AsyncIterator<rpc.WatchResponse> {
    return this.#responses[Symbol.asyncIterator]()
  }
  async respond(at: number, init: Parameters<typeof rpc.WatchResponse.create>[0]): Promise<void> {
    const header = rpc.ResponseHeader.create({ revision: revision(at) })
    const response = rpc.WatchResponse.create({ ...init, header })
    if (response.created) this.#onCreated(response)
    if (!response.created || response.canceled) this.#responses.push(response)
    // Events are forwarded one iteration after they have arrived.
    await turn().then(turn)
  }
}

/** A watch of `a` through the proxy, which the cluster confirms at revision 5. */
async function watch(
  init: Parameters<typeof rpc.WatchCreateRequest.create>[0] = {},
  agent = '',
  budgetBytes?: number,
) {
  const stream = new PlayedWatch()
  const upstream = vi.fn((_request: { prevKv: boolean }) => stream)
  const options = {
    broadcasts: new WatchBroadcasts({
      client: { endpoints: [], watch: upstream } as unknown as EtcdClient,
      namespace: new KeyNamespace(new Uint8Array(0)),
      metrics: { watchersShared: () => undefined, responsesShared: () => undefined } as never,
    }),
    members: { mayRead: () => Promise.resolve() },
    budget: new MemoryBudget(budgetBytes),
    leader: { guard: () => () => undefined },
  } as unknown as WatchProxyOptions
  const method = watchProxyMethod(options) as unknown as {
    handle: (call: unknown) => RequestListener<rpc.WatchRequest>
  }
  const call = new PlayedCall(rpc.WatchResponse, { 'user-agent': agent })
  const listener = method.handle(call)
  const createRequest = rpc.WatchCreateRequest.create({ ...init, key: Buffer.from('a') })
  listener.onRequest(rpc.WatchRequest.create({ createRequest }))
  await turn()
  await stream.respond(5, { created: true })
  return { call, listener, stream, upstream, budget: options.budget }
}

test('events continue after a half-close, and a cancel closes the upstream stream', async () => {
  const { call, listener, stream } = await watch()
  listener.onRequestsEnd()
  await turn()
  const kv = KeyValue.create({ key: Buffer.from('a'), modRevision: revision(6) })
  await stream.respond(6, { events: [Event.create({ kv })] })
  expect([call.ending, call.responses.map(({ events }) => events.length)]).toEqual(['', [0, 1]])
  expect(stream.isCancelled).toBe(false)
  call.cancel()
  expect(stream.isCancelled).toBe(true)
})

test('a watch from a future revision gets no progress notification before that revision', async () => {
  const { call, stream } = await watch({ startRevision: revision(8), progressNotify: true })
  for (const at of [6, 7, 8]) await stream.respond(at, {})
  expect(call.responses.map(({ header }) => header?.revision)).toEqual([5, 8])
})

test('previous values are requested only for the watches that want them', async () => {
  const { listener, upstream } = await watch()
  upstream.mockReturnValue(new PlayedWatch())
  for (const prevKv of [false, true, true]) {
    const init = { key: Buffer.from('a'), startRevision: revision(6), prevKv }
    const createRequest = rpc.WatchCreateRequest.create(init)
    listener.onRequest(rpc.WatchRequest.create({ createRequest }))
  }
  await turn()
  expect(upstream.mock.calls.map(([{ prevKv }]) => prevKv)).toEqual([false, true])
})

test("a cancellation has a compact revision for Python's clients", async () => {
  const { call, stream } = await watch({}, 'grpc-python/1.51.1')
  await stream.respond(9, { canceled: true, cancelReason: 'etcdserver: permission denied' })
  expect(call.responses.at(-1)).toMatchObject({ canceled: true, compactRevision: 6 })
})

function put(stream: PlayedWatch, at: number, valueBytes = 0): Promise<void> {
  const value = new Uint8Array(valueBytes)
  const kv = KeyValue.create({ key: Buffer.from('a'), modRevision: revision(at), value })
  return stream.respond(at, { events: [Event.create({ kv })] })
}

const revisionsOf = (responses: readonly rpc.WatchResponse[]) =>
  responses.flatMap(({ events }) => events.map(({ kv }) => kv?.modRevision))

test.each([
  'its client does not read',
  'output fills the whole budget',
])('a watch waits while %s, and then gets every event once', async (cause) => {
  const { call, stream, upstream, budget } = await watch({}, '', 32 << 20)
  const resumed = new PlayedWatch()
  upstream.mockReturnValue(resumed)
  await put(stream, 6, 2 << 20)
  const [queuedBytes, outputBytes] = cause.includes('budget') ? [0, 32 << 20] : [12 << 20, 12 << 20]
  Object.assign(call, { queuedBytes })
  budget.reserve('output', outputBytes)
  await put(stream, 20, 1 << 20)
  expect([revisionsOf(call.responses), stream.isCancelled]).toEqual([[6], true])

  Object.assign(call, { queuedBytes: 0 })
  budget.release('output', outputBytes)
  await expect.poll(() => upstream.mock.calls[1]?.[0]).toMatchObject({ startRevision: 20 })
  await resumed.respond(21, { created: true })
  for (const at of [20, 21]) await put(resumed, at, 1 << 20)
  expect([revisionsOf(call.responses), call.ending]).toEqual([[6, 20, 21], ''])
  expect(call.responses.filter(({ created }) => created)).toHaveLength(1)
  call.cancel()
  expect([resumed.isCancelled, budget.bytesOf('watches')]).toEqual([true, 0])
})

test.each([
  ['nothing unread, although output has exhausted the budget', 0, 22 << 20],
  ['a backlog that the budget can hold', 8 << 20, 8 << 20],
])('a stream with %s gets a large event', async (_, queuedBytes, outputBytes) => {
  const { call, stream, budget } = await watch({}, '', 32 << 20)
  Object.assign(call, { queuedBytes })
  budget.reserve('output', outputBytes)
  await put(stream, 6, 100_000)
  expect([revisionsOf(call.responses), stream.isCancelled]).toEqual([[6], false])
})

test.each([
  'etcdserver: invalid auth token',
  'etcdserver: revision of auth store is old',
])('a watch that cannot resume ends its stream with UNAVAILABLE: %s', async (cancelReason) => {
  const { call, stream, upstream, budget } = await watch({}, '', 32 << 20)
  const resumed = new PlayedWatch()
  upstream.mockReturnValue(resumed)
  budget.reserve('output', 32 << 20)
  await put(stream, 6, 100_000)
  // The budget stays exhausted, which does not delay a stream with nothing unread.
  budget.release('output', 10 << 20)
  await expect.poll(() => upstream.mock.calls).toHaveLength(2)
  await resumed.respond(6, { created: true, canceled: true, cancelReason })
  expect([call.responses.length, call.ending]).toEqual([1, `14 ${cancelReason}`])
})

test('a watch that is up to date does not join one that is catching up', async () => {
  const { listener, stream, upstream } = await watch()
  const lagging = new PlayedWatch()
  upstream.mockReturnValue(lagging)
  const init = { key: Buffer.from('a'), startRevision: revision(2) }
  listener.onRequest(
    rpc.WatchRequest.create({ createRequest: rpc.WatchCreateRequest.create(init) }),
  )
  await turn()
  await lagging.respond(5, { created: true })
  await put(stream, 6)
  expect([stream.isCancelled, lagging.isCancelled]).toEqual([false, false])
  await put(lagging, 6)
  expect([stream.isCancelled, lagging.isCancelled]).toEqual([false, true])
})

const create = (key: string): rpc.WatchRequest =>
  rpc.WatchRequest.create({
    createRequest: rpc.WatchCreateRequest.create({ key: Buffer.from(key) }),
  })

test('a burst of requests pauses its stream until they are served', async () => {
  const { call, listener, upstream, budget } = await watch()
  upstream.mockImplementation(() => new PlayedWatch())
  let isPaused = false
  Object.assign(call, {
    setRequestsPaused: (value: boolean) => {
      isPaused = value
    },
  })
  for (let at = 0; at < 5000; at++) listener.onRequest(create(`k${at}`))
  expect(isPaused).toBe(true)
  await turn()
  expect([isPaused, call.ending, upstream.mock.calls.length]).toEqual([false, '', 5001])
  call.cancel()
  expect([budget.bytesOf('requests'), budget.bytesOf('watches')]).toEqual([0, 0])
})

test('the memory budget rejects a watch', async () => {
  const { call, listener } = await watch({}, '', 100_000)
  listener.onRequest(create('k'.repeat(20_000)))
  await turn()
  expect(call.responses.at(-1)?.cancelReason).toContain('memory budget for watches')
})
