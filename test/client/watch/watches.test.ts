/** Tests many watches of one client, against an in-process member with a low stream limit. */
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { revision } from '../../../src/base/ids.js'
import { Calls } from '../../../src/client/calls.js'
import { METHODS } from '../../../src/client/methods.js'
import { connect, type SimpleClient } from '../../../src/client/simple-client.js'
import { Watch } from '../../../src/client/watch/watch.js'
import { WatchGroup } from '../../../src/client/watch/watch-group.js'
import type { ClientChannel } from '../../../src/net/grpc/client-channel.js'
import type { WatchRequest, WatchResponse } from '../../../src/wire/rpc.js'
import { CALL_TIMEOUT_MS, startMember, type TestMember } from '../test-member.js'

const utf8 = (text: string): Uint8Array => Buffer.from(text, 'utf8')
const textOf = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString()

let member: TestMember
let client: SimpleClient

beforeAll(async () => {
  member = await startMember({ maxConcurrentStreams: 10 })
  client = connect({ endpoints: [member.url], timeoutMs: CALL_TIMEOUT_MS })
})
afterAll(async () => {
  await client.close()
  await member.stop()
})

/** The keys of a watch's first events. */
async function keysOf(watch: Watch, count: number): Promise<string[]> {
  const keys: string[] = []
  for await (const { events } of watch) {
    keys.push(...events.map(({ kv }) => textOf(kv?.key)))
    if (keys.length >= count) break
  }
  return keys
}

/**
 * Wraps the member to count watch streams and assign its own watch ids, as etcd's gRPC proxy does.
 */
function throughProxy(): { readonly channel: ClientChannel; readonly streams: () => number } {
  const { rpc } = client
  let streams = 0
  const unnumbered = (request: WatchRequest): WatchRequest =>
    request.createRequest === undefined
      ? request
      : { ...request, createRequest: { ...request.createRequest, watchId: 0 } }
  const channel: ClientChannel = {
    unary: (method, request, options) => rpc.call(method, request, options),
    stream: (method, options) => {
      const stream = rpc.stream(method, options)
      if (method.path !== METHODS.watch.path) return stream
      streams += 1
      const send = (request: unknown) => stream.send(unnumbered(request as WatchRequest) as never)
      return { ...stream, send }
    },
  }
  return { channel, streams: () => streams }
}

test("watches beyond the server's stream limit do not block other calls", async () => {
  const watches = Array.from({ length: 120 }, (_, at) => client.watch(`many/${at}`))
  await Promise.all(watches.map((watch) => watch.ready()))
  await client.txn({ do: watches.map((_, at) => ({ put: `many/${at}`, value: String(at) })) })
  const values = watches.map(async (watch) => {
    for await (const { value } of watch) return value
    return undefined
  })
  expect(await Promise.all(values)).toEqual(watches.map((_, at) => String(at)))
})

test('each watch gets its own events if a proxy assigns the watch ids', async () => {
  const { channel, streams } = throughProxy()
  const behind = connect({ transport: channel, timeoutMs: CALL_TIMEOUT_MS })
  const names = Array.from({ length: 30 }, (_, at) => `numbered/${at}`)
  const watches = names.map((name) => behind.rpc.watch({ key: utf8(name) }))
  // Cancelling a watch before its creation response must not shift the ids of the others.
  watches[7]?.cancel()
  const left = names.filter((_, at) => at !== 7)
  const staying = watches.filter((_, at) => at !== 7)
  await Promise.all(staying.map((watch) => watch.created()))
  await client.txn({ do: names.map((put) => ({ put, value: '' })) })
  const seen = await Promise.all(staying.map((watch) => keysOf(watch, 1)))
  expect(seen).toEqual(left.map((name) => [name]))
  expect(streams()).toBe(1)
  await behind.close()
})

test('an unread watch blocks no other watch, and misses no event', async () => {
  const slow = client.rpc.watch({ key: utf8('big/'), rangeEnd: utf8('big0') })
  const quick = client.rpc.watch({ key: utf8('big/'), rangeEnd: utf8('big0') })
  await Promise.all([slow.created(), quick.created()])
  const names = Array.from({ length: 24 }, (_, at) => `big/${String(at).padStart(2, '0')}`)
  const reading = keysOf(quick, names.length)
  // More than the client buffers for an unread watch.
  for (const name of names) await client.put(name, new Uint8Array(1 << 19))
  expect(await reading).toEqual(names)
  expect(await keysOf(slow, names.length)).toEqual(names)
})

test('a fragmented response is reassembled, alongside other watches', async () => {
  const since = await client.put('torn/0', new Uint8Array(700_000))
  for (const at of [1, 2, 3]) await client.put(`torn/${at}`, new Uint8Array(700_000))
  const other = client.rpc.watch({ key: utf8('beside') })
  const range = { key: utf8('torn/'), rangeEnd: utf8('torn0') }
  const torn = client.rpc.watch({ ...range, startRevision: revision(since), fragment: true })
  const responses: WatchResponse[] = []
  let count = 0
  for await (const response of torn) {
    responses.push(response)
    count += response.events.length
    if (count === 4) break
  }
  expect(responses.some(({ fragment }) => fragment)).toBe(false)
  await client.put('beside', '')
  expect(await keysOf(other, 1)).toEqual(['beside'])
})

test('a progress notification goes only to the watch that requested it', async () => {
  const [one, two] = [client.rpc.watch({ key: utf8('x') }), client.rpc.watch({ key: utf8('y') })]
  await one.requestProgress()
  for await (const { events, header } of one) {
    expect(events).toEqual([])
    expect(header?.revision).toBeGreaterThan(0)
    break
  }
  await client.put('y', '')
  expect(await keysOf(two, 1)).toEqual(['y'])
})

test('concurrent progress requests of a stream are sent as one', async () => {
  const watches = ['p', 'q', 'r'].map((key) => client.rpc.watch({ key: utf8(key) }))
  await Promise.all(watches.map((watch) => watch.created()))
  const encode = vi.spyOn(METHODS.watch.request, 'encode')
  onTestFinished(() => encode.mockRestore())
  const readers = watches.map((watch) => watch[Symbol.asyncIterator]())
  for (const round of [1, 2]) {
    await Promise.all(watches.map((watch) => watch.requestProgress()))
    await Promise.all(readers.map((reader) => reader.next()))
    expect(encode.mock.calls.filter(([request]) => request.progressRequest)).toHaveLength(round)
  }
  for (const watch of watches) watch.cancel()
})

test('watches beyond the per-stream limit use further streams', async () => {
  const { channel, streams } = throughProxy()
  const closing = new AbortController()
  const none = { user: undefined, token: undefined, loginTimeoutMs: undefined, log: undefined }
  const calls = new Calls({ ...none, channel, endpoints: () => [], closing: closing.signal })
  const host = { group: new WatchGroup(calls, {}, 2), closing: closing.signal }
  const names = ['room/1', 'room/2', 'room/3', 'room/4', 'room/5']
  const watches = names.map((name) => new Watch(host, { key: utf8(name) }, {}))
  await Promise.all(watches.map((watch) => watch.created()))
  expect(streams()).toBe(3)
  await client.txn({ do: names.map((put) => ({ put, value: '' })) })
  expect(await Promise.all(watches.map((watch) => keysOf(watch, 1)))).toEqual(
    names.map((name) => [name]),
  )
  expect(host.group.isIdle).toBe(true)
  closing.abort()
})

test('a rejected watch does not affect the others', async () => {
  const good = client.rpc.watch({ key: utf8('good') })
  const refused = client.rpc.watch({ key: utf8('b'), rangeEnd: utf8('a') })
  for await (const { canceled, created } of refused)
    expect([created, canceled]).toEqual([true, true])
  await good.created()
  await client.put('good', '')
  expect(await keysOf(good, 1)).toEqual(['good'])
})
