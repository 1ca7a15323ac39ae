// Goal: a call relayed through a client thread gets the same response as a direct call. Method: the
// echo service behind a link, and a grpc-js client.
import { afterEach, beforeEach, expect, test } from 'vitest'
import { parseEndpoint } from '../../../src/client/transport/endpoint.js'
import { NetworkChannel } from '../../../src/client/transport/network-channel.js'
import type { RpcMethod } from '../../../src/ports/rpc.js'
import { CallDispatcher } from '../../../src/server/workers/call-dispatcher.js'
import { CallRelay } from '../../../src/server/workers/call-relay.js'
import type { Codec } from '../../../src/wire/codec.js'
import { PlayedCall } from '../../api/v3/played-call.js'
import {
  EchoState,
  echoMethods,
  Note,
  type NoteValue,
  type RunningServer,
  startEchoServer,
} from '../../net/grpc/echo-service.js'
import { until } from '../../support/until.js'
import { linkPair } from './link-pair.js'

const called = (name: string) => ({
  path: `/test.Echo/${name}`,
  request: Note as Codec<unknown, NoteValue>,
  response: Note as unknown as Codec<NoteValue, never>,
})

let state: EchoState
let errors: unknown[]
let server: RunningServer
let channel: NetworkChannel

beforeEach(async () => {
  state = new EchoState()
  errors = []
  const methods = echoMethods(state)
  const links = linkPair(
    {
      thread: (head, bytes, start, end) => void relay.onFrame(head, bytes, start, end),
      member: (head, bytes, start, end) => void dispatcher.onFrame(head, bytes, start, end),
    },
    1 << 16,
  )
  const relay = new CallRelay(links.thread, methods)
  const dispatcher = new CallDispatcher({
    link: links.member,
    methods,
    onError: (error: unknown) => errors.push(error),
  })
  server = await startEchoServer({ methods: relay.methods })
  channel = new NetworkChannel([parseEndpoint(`127.0.0.1:${server.port}`)], {
    connectionTo: () => ({
      tls: undefined,
      attemptTimeoutMs: 10_000,
      keepAliveTimeMs: 0,
      keepAliveWhenIdle: false,
      keepAliveTimeoutMs: 0,
    }),
    requestBytesMax: 1 << 24,
    responseBytesMax: 1 << 24,
  })
})
afterEach(async () => {
  channel.close()
  await server.close()
})

async function countsOf(responses: AsyncIterable<NoteValue>): Promise<(number | undefined)[]> {
  const counts: (number | undefined)[] = []
  for await (const { count } of responses) counts.push(count)
  return counts
}

test('unary calls relay responses, metadata and errors', async () => {
  const ask = (note: NoteValue, metadata = {}) => channel.unary(called('Unary'), note, { metadata })
  expect(await ask({ text: 'x', count: 3 })).toMatchObject({ text: 'x', count: 3 })
  const metadata = { 'x-note': 'plain', 'x-note-bin': '/w==' }
  expect(await ask({ text: 'meta' }, metadata)).toMatchObject({ text: 'plain|\xff' })
  expect((await ask({ text: 'big', count: 3_000_000 })).blob).toHaveLength(3_000_000)
  await expect(ask({ text: 'fail' })).rejects.toMatchObject({ message: 'no such note: ä%\n' })
  await expect(ask({ text: 'throw' })).rejects.toMatchObject({ message: 'internal error' })
  expect(errors).toHaveLength(1)
  const many = Array.from({ length: 300 }, (_, count) => ask({ count }, { 'x-at': `${count}` }))
  expect((await Promise.all(many)).map(({ count }) => count)).toEqual(many.map((_, at) => at))
})

test('a deadline or client cancellation cancels the relayed call', async () => {
  // Connect first, so that the deadline cannot pass before the call is sent.
  await channel.unary(called('Unary'), {}, {})
  const late = channel.unary(called('Unary'), { text: 'wait' }, { timeoutMs: 50 })
  await expect(late).rejects.toMatchObject({ message: 'context deadline exceeded' })
  await until(() => state.cancelled === 1)
  const leaving = new AbortController()
  const left = channel.unary(called('Unary'), { text: 'wait' }, { signal: leaving.signal })
  await until(() => state.lastCall?.isCancelled === false)
  leaving.abort()
  await expect(left).rejects.toThrow()
  await until(() => state.cancelled === 2)
  expect(await channel.unary(called('Unary'), { text: 'next' })).toMatchObject({ text: 'next' })
})

test('streams are relayed in both directions, with backpressure from a slow client', async () => {
  const sum = channel.stream(called('Sum'))
  for (const count of [1, 2, 3]) await sum.send({ count })
  await sum.end()
  expect(await countsOf(sum.responses)).toEqual([6])
  const chat = channel.stream(called('Chat'))
  await chat.send({ text: 'encoded', blob: new Uint8Array(5000) })
  expect((await chat.responses.next()).value).toMatchObject({ text: 'shared' })
  await chat.end()
  expect((await chat.responses.next()).done).toBe(true)
  const count = channel.stream(called('Count'))
  await count.send({ count: 300, blob: new Uint8Array(10_000) })
  await count.end()
  await until(() => state.drained > 0)
  expect(await countsOf(count.responses)).toHaveLength(300)
})

test('a call cancelled while the ring buffer is full never reaches the member', async () => {
  const handled: unknown[] = []
  const handle = (note: NoteValue): void => void handled.push(note.count)
  const methods = [{ ...called('Unary'), kind: 'unary', handle }] as unknown as RpcMethod[]
  const links = linkPair({
    thread: (head, bytes, start, end) => void relay.onFrame(head, bytes, start, end),
    member: (head, bytes, start, end) => void dispatcher.onFrame(head, bytes, start, end),
  })
  const relay = new CallRelay(links.thread, methods)
  const dispatcher = new CallDispatcher({ link: links.member, methods, onError: () => undefined })
  const [method] = relay.methods
  const origin = { connection: { socket: {} }, headers: { fields: [] } }
  const calls = [1, 2, 3, 4].map((count) => {
    const call = Object.assign(new PlayedCall(Note), origin)
    const request = Note.encode({ count, blob: new Uint8Array(100_000) })
    if (method?.kind === 'unary') method.handle(request, call, request)
    return call
  })
  calls[2]?.cancel()
  await until(() => handled.includes(4))
  expect(handled).toEqual([1, 2, 4])
})
