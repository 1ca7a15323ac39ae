// Goal: an in-process call behaves like one over a socket, in all call kinds, metadata, failures,
// cancellation, deadlines and backpressure. Method: call the echo service without sockets.
import { beforeEach, describe, expect, test } from 'vitest'
import { MemoryChannel } from '../../../src/net/grpc/memory-channel.js'
import type { GrpcStatus } from '../../../src/ports/rpc.js'
import type { Codec } from '../../../src/wire/codec.js'
import { EchoState, echoMethods, Note, type NoteValue } from './echo-service.js'

const called = (name: string) => ({
  path: `/test.Echo/${name}`,
  request: Note as Codec<unknown, NoteValue>,
  response: Note as unknown as Codec<NoteValue, never>,
})
const UNARY = called('Unary')
const COUNT = called('Count')
const CHAT = called('Chat')

let state: EchoState
let errors: unknown[]
let statuses: GrpcStatus[]
let channel: MemoryChannel
beforeEach(() => {
  state = new EchoState()
  errors = []
  statuses = []
  channel = new MemoryChannel({
    methods: echoMethods(state),
    limits: { sendQueueBytesMax: 1000 },
    onError: (error) => errors.push(error),
    observer: {
      started: () => undefined,
      received: () => undefined,
      sent: () => undefined,
      handled: (_method, status) => statuses.push(status),
    },
  })
})

async function countsOf(responses: AsyncIterable<NoteValue>): Promise<(number | undefined)[]> {
  const counts: (number | undefined)[] = []
  for await (const { count } of responses) counts.push(count)
  return counts
}
/** Lets all pending callbacks run. */
const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

describe('unary', () => {
  test('a request gets a response, and metadata reaches the handler', async () => {
    expect(await channel.unary(UNARY, { text: 'x', count: 3 })).toMatchObject({
      text: 'x',
      count: 3,
    })
    const metadata = { 'x-note': 'plain', 'x-note-bin': '\xff' }
    expect(await channel.unary(UNARY, { text: 'meta' }, { metadata })).toMatchObject({
      text: 'plain|\xff',
    })
    expect(statuses).toEqual([0, 0])
  })

  test('a failure rejects with its status and text', async () => {
    await expect(channel.unary(UNARY, { text: 'fail' })).rejects.toMatchObject({
      status: 5,
      message: 'no such note: ä%\n',
    })
    await expect(channel.unary(UNARY, { text: 'throw' })).rejects.toMatchObject({
      status: 13,
      message: 'internal error',
    })
    expect(errors).toHaveLength(1)
    await expect(channel.unary(called('Nothing'), {})).rejects.toMatchObject({
      status: 12,
      message: 'unknown method Nothing for service test.Echo',
    })
  })

  test('a signal cancels, before the call or during it', async () => {
    const controller = new AbortController()
    const { signal } = controller
    const answer = channel.unary(UNARY, { text: 'wait' }, { signal })
    controller.abort()
    await expect(answer).rejects.toMatchObject({ status: 1, message: 'context canceled' })
    expect([state.cancelled, state.lastCall?.isCancelled]).toEqual([1, true])
    await expect(channel.unary(UNARY, { text: 'x' }, { signal })).rejects.toMatchObject({
      status: 1,
    })
    expect(state.cancelled).toBe(1)
  })

  test('a deadline ends the call on both sides', async () => {
    await expect(channel.unary(UNARY, { text: 'wait' }, { timeoutMs: 1 })).rejects.toMatchObject({
      status: 4,
      message: 'context deadline exceeded',
    })
    expect([state.cancelled, statuses]).toEqual([1, [4]])
  })
})

describe('streams', () => {
  test("responses arrive in order, followed by the handler's status", async () => {
    const stream = channel.stream(COUNT)
    await stream.send({ count: 3 })
    expect(await countsOf(stream.responses)).toEqual([1, 2, 3])
    const failing = channel.stream(COUNT)
    await failing.send({ count: 1, text: 'fail' })
    expect((await failing.responses.next()).value).toMatchObject({ count: 1 })
    await expect(failing.responses.next()).rejects.toMatchObject({ status: 9 })
  })

  test('a client stream gets one response', async () => {
    const stream = channel.stream(called('Sum'))
    for (const count of [1, 2, 3]) await stream.send({ count })
    await stream.end()
    expect(await countsOf(stream.responses)).toEqual([6])
  })

  test('a handler stops sending until its responses are read', async () => {
    const stream = channel.stream(COUNT)
    await stream.send({ count: 100, blob: new Uint8Array(100) })
    await settled()
    expect([state.drained, statuses]).toEqual([1, []])
    expect(await countsOf(stream.responses)).toHaveLength(100)
    expect(state.drained).toBeGreaterThan(5)
  })

  test('requests wait while their responses are not read', async () => {
    const stream = channel.stream(CHAT)
    await stream.send({ text: 'encoded', blob: new Uint8Array(2000) })
    let isTaken = false
    const second = stream.send({ text: 'second' }).then(() => {
      isTaken = true
    })
    await settled()
    expect([isTaken, state.seen]).toEqual([false, ['encoded']])
    expect((await stream.responses.next()).value).toMatchObject({ text: 'shared' })
    await second
    expect((await stream.responses.next()).value).toMatchObject({ text: 'second' })
    await stream.end()
    expect((await stream.responses.next()).done).toBe(true)
  })

  test('leaving the response iterator cancels the call and unblocks both sides', async () => {
    const stream = channel.stream(CHAT)
    await stream.send({ text: 'big', blob: new Uint8Array(2000) })
    const held = stream.send({ text: 'never' })
    for await (const { text } of stream.responses) {
      expect(text).toBe('big')
      break
    }
    await held
    expect([state.cancelled, statuses]).toEqual([1, [1]])
    await stream.send({ text: 'late' })
    expect(state.seen).not.toContain('late')
  })
})
