// Goal: no request, response or watch event that crosses to a client thread has a wrong byte,
// although they share pooled buffers. Method: seeded clients write, read, watch, pause and cancel
// through rings of several sizes. Released buffers are overwritten, and every byte is compared.
import { setImmediate as nextIteration } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import {
  acquirePart,
  bytesOf,
  overwriteReleasedBuffers,
} from '../../../src/base/bytes/buffer-pool.js'
import { MemoryBudget } from '../../../src/base/scheduling/memory-budget.js'
import { parseEndpoint } from '../../../src/client/transport/endpoint.js'
import { NetworkChannel } from '../../../src/client/transport/network-channel.js'
import type { RpcMethod, StreamCall, UnaryCall } from '../../../src/ports/rpc.js'
import { CallDispatcher } from '../../../src/server/workers/call-dispatcher.js'
import { CallRelay } from '../../../src/server/workers/call-relay.js'
import type { Codec } from '../../../src/wire/codec.js'
import { claimPadding, PADDED_BYTES_MIN } from '../../../src/wire/padded-buffer.js'
import { Note, type NoteValue, startEchoServer } from '../../net/grpc/echo-service.js'
import { createRandom, pick } from '../../suites/crash/random.js'
import { testSeed } from '../../support/test-seed.mjs'
import { until } from '../../support/until.js'
import { linkPair } from './link-pair.js'

overwriteReleasedBuffers()

/** On both sides of the limits of a body, a batch of frames, and each size of the pool. */
const SIZES = [0, 230, 4080, 16_350, 32_740, 65_500, 70_630, 141_290, 282_600, 600_000]
const WRITERS = 6
const WATCHERS = 5
const WRITES = 60

const random = createRandom(testSeed())
const called = (name: string) => ({
  path: `/test.Echo/${name}`,
  request: Note as Codec<unknown, NoteValue>,
  response: Note as unknown as Codec<NoteValue, never>,
})

/** No two values are equal, at any offset. */
const uniqueValue = (count: number, length: number): Buffer => Buffer.alloc(length, `${count}.`)
const isSame = (one: Uint8Array | undefined, other: Uint8Array): boolean =>
  Buffer.compare(one ?? new Uint8Array(0), other) === 0

async function pause(iterationsMax: number): Promise<void> {
  for (let left = random(iterationsMax); left > 0; left--) await nextIteration()
}

/** Keeps each request, returns it in a pooled buffer, and sends it to all watchers. */
class Store {
  readonly requests: Uint8Array[] = []
  readonly watchers = new Map<StreamCall<unknown>, string>()
  readonly methods = [
    {
      ...called('Put'),
      kind: 'unary',
      inParts: (bytes: Uint8Array) => {
        const part = acquirePart(bytes.length)
        bytesOf(part).set(bytes)
        return [part]
      },
      handle: (_note: unknown, call: UnaryCall<unknown>, bytes: Uint8Array) => {
        this.requests.push(bytes)
        const shared = [bytes]
        for (const [watcher, text] of this.watchers)
          watcher.sendEncoded(text === '' ? shared : [Note.encode({ text }), bytes])
        call.reply(bytes)
      },
    },
    {
      ...called('Watch'),
      kind: 'bidi-stream',
      handle: (call: StreamCall<unknown>) => {
        call.onCancel(() => this.watchers.delete(call))
        const onRequest = ({ text = '' }: NoteValue) => void this.watchers.set(call, text)
        return { onRequest, onRequestsEnd: () => undefined }
      },
    },
  ] as unknown as RpcMethod[]
}

async function serve(ringBytes: number) {
  const store = new Store()
  const budget = new MemoryBudget()
  const errors: unknown[] = []
  const frameCounts = { withBody: 0 }
  const links = linkPair(
    {
      thread: (header, ...payload) => {
        if (header.body !== undefined) frameCounts.withBody++
        relay.onFrame(header, ...payload)
      },
      member: (...frame) => void dispatcher.onFrame(...frame),
    },
    ringBytes,
  )
  const { methods } = store
  const relay = new CallRelay(links.thread, methods)
  const onError = (error: unknown): void => void errors.push(error)
  const dispatcher = new CallDispatcher({ link: links.member, methods, onError })
  const memory = { budget, elementsMax: 100, reservesRequest: () => true }
  const server = await startEchoServer({ methods: relay.methods, memory })
  const connect = (): NetworkChannel => {
    const channel = new NetworkChannel([parseEndpoint(`127.0.0.1:${server.port}`)], {
      connectionTo: () => ({
        tls: undefined,
        attemptTimeoutMs: 60_000,
        keepAliveTimeMs: 0,
        keepAliveWhenIdle: false,
        keepAliveTimeoutMs: 0,
      }),
      requestBytesMax: 1 << 24,
      responseBytesMax: 1 << 24,
    })
    onTestFinished(() => channel.close())
    return channel
  }
  onTestFinished(() => server.close())
  const watch = async (text: string) => {
    const { size } = store.watchers
    const cancelling = new AbortController()
    const stream = connect().stream(called('Watch'), { signal: cancelling.signal })
    await stream.send({ text })
    await until(() => store.watchers.size > size)
    return { text, responses: stream.responses, cancel: () => cancelling.abort() }
  }
  return { store, budget, errors, frameCounts, connect, watch }
}

test.each([1 << 14, 1 << 20])('every byte crosses a ring of %i bytes', async (ringBytes) => {
  const { store, budget, errors, connect, watch } = await serve(ringBytes)
  const watchers = []
  for (let at = 0; at < WATCHERS; at++) watchers.push(await watch(at < 3 ? `watcher ${at}` : ''))
  const sent = new Map<number | undefined, Buffer>()
  // The first watcher remains alone, and then owns the pooled buffers of its events.
  const watching = watchers.map(async ({ text, responses, cancel }, at) => {
    const eventCount = at === 0 ? WRITES : random(WRITES / 2)
    for (let seen = 0; seen < eventCount; seen++) {
      const event = (await responses.next()).value as NoteValue
      const { count } = Note.decode(store.requests[seen] as Uint8Array)
      expect([event.text, event.count]).toEqual([text, count])
      expect(isSame(event.blob, sent.get(count) as Buffer)).toBe(true)
      await pause(20)
    }
    cancel()
  })
  const channels = [connect(), connect()]
  const writing = Array.from({ length: WRITERS }, async () => {
    while (store.requests.length < WRITES) {
      const count = sent.size + 1
      const blob = uniqueValue(count, pick(random, SIZES) + random(60))
      sent.set(count, blob)
      const cancelling = new AbortController()
      const { signal } = cancelling
      const reply = pick(random, channels).unary(called('Put'), { count, blob }, { signal })
      if (random(5) === 0) void pause(10).then(() => cancelling.abort())
      const echoed = await reply.catch((error) => {
        if (!signal.aborted) throw error
      })
      if (echoed !== undefined) expect(isSame(echoed.blob, blob)).toBe(true)
    }
  })
  await Promise.all([...watching, ...writing])
  for (const request of store.requests) {
    const { count, blob } = Note.decode(request)
    expect(isSame(blob, sent.get(count) as Buffer)).toBe(true)
    // A large request becomes its Raft entry without another copy.
    expect(claimPadding(request) !== undefined).toBe(request.length >= PADDED_BYTES_MIN)
  }
  await expect.poll(() => budget.bytesOf('output')).toBe(0)
  expect(errors).toEqual([])
})

test('a large event crosses once for watchers with different ids', async () => {
  const { frameCounts, connect, watch } = await serve(1 << 20)
  const watchers = [await watch('first'), await watch('second'), await watch('third')]
  const blob = uniqueValue(1, 200_000)
  await connect().unary(called('Put'), { blob }, {})
  for (const { text, responses, cancel } of watchers) {
    const event = (await responses.next()).value as NoteValue
    expect([event.text, isSame(event.blob, blob)]).toEqual([text, true])
    cancel()
  }
  // The other frame is the response to the writer.
  expect(frameCounts.withBody).toBe(2)
})
