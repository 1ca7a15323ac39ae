// Goal: a handler sees the same call on every transport: HTTP/2, in-process, and relayed by a worker thread.
// Method: one set of cases for all three. The handlers only record their calls, and each case drives the call.
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { parseEndpoint } from '../../../src/client/transport/endpoint.js'
import { NetworkChannel } from '../../../src/client/transport/network-channel.js'
import type { CalledMethod, ClientStream } from '../../../src/net/grpc/client-channel.js'
import { MemoryChannel } from '../../../src/net/grpc/memory-channel.js'
import type {
  ChunkedResponse,
  GrpcStatus,
  RpcMethod,
  RpcObserver,
  StreamCall,
  UnaryCall,
} from '../../../src/ports/rpc.js'
import { CallDispatcher } from '../../../src/server/workers/call-dispatcher.js'
import { CallRelay } from '../../../src/server/workers/call-relay.js'
import type { Codec } from '../../../src/wire/codec.js'
import { linkPair } from '../../server/workers/link-pair.js'
import { until } from '../../support/until.js'
import { Note, type NoteValue, startEchoServer } from './echo-service.js'

type Called = CalledMethod<NoteValue, NoteValue>
type Stream = ClientStream<NoteValue, NoteValue>
type Call = UnaryCall<unknown> & StreamCall<unknown>

interface Server {
  readonly methods: readonly RpcMethod[]
  readonly observer: RpcObserver
  readonly onError: (error: unknown) => void
}

interface Transport {
  /** Only the server enforces `timeoutMs`. */
  open(called: Called, timeoutMs?: number): Stream
  /** The client disappears without cancelling its calls one by one. */
  disconnect(): void
  close(): Promise<void>
}

async function inProcess(server: Server): Promise<Transport> {
  const channel = new MemoryChannel(server)
  const connection = new AbortController()
  const { signal } = connection
  return {
    open: (called, timeoutMs) =>
      channel.stream(called, timeoutMs === undefined ? { signal } : { signal, timeoutMs }),
    disconnect: () => connection.abort(),
    close: async () => connection.abort(),
  }
}

async function overHttp2(server: Server, grpcEncoding = 'identity'): Promise<Transport> {
  const running = await startEchoServer(server)
  const channel = new NetworkChannel([parseEndpoint(`127.0.0.1:${running.port}`)], {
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
  return {
    open: (called, timeoutMs) => {
      const timeout = timeoutMs === undefined ? {} : { 'grpc-timeout': `${timeoutMs}m` }
      return channel.stream(called, { metadata: { 'grpc-encoding': grpcEncoding, ...timeout } })
    },
    disconnect: () => {
      for (const socket of running.sockets) socket.destroy()
    },
    close: async () => {
      channel.close()
      await running.close()
    },
  }
}

function throughWorker({ methods, observer, onError }: Server): Promise<Transport> {
  const links = linkPair(
    {
      thread: (header, bytes, start, end) => void relay.onFrame(header, bytes, start, end),
      member: (header, bytes, start, end) => void dispatcher.onFrame(header, bytes, start, end),
    },
    1 << 20,
  )
  const relay = new CallRelay(links.thread, methods)
  const dispatcher = new CallDispatcher({ link: links.member, methods, onError })
  return overHttp2({ methods: relay.methods, observer, onError })
}

const called = (name: string): Called => ({
  path: `/test.Contract/${name}`,
  request: Note as Codec<unknown, NoteValue>,
  response: Note as unknown as Codec<NoteValue, never>,
})
const UNARY = called('Unary')
const BIDI = called('Bidi')
const PING = called('Ping')

const INTERNAL_ERROR = { status: 13, message: 'internal error' }
const BLOB = new Uint8Array(64 << 10)
/** Enough blobs to exceed all flow-control windows and queues between a client and a handler. */
const BLOB_COUNT = 400
const UNENCODABLE = {
  get text(): string {
    throw new Error('cannot be encoded')
  },
}

/** A response of `count` chunks that records how it is read. */
class Chunks implements ChunkedResponse {
  static readonly CHUNK = Note.encode({ blob: BLOB })
  readonly length: number
  remaining: number
  isClosed = false

  constructor(count: number) {
    this.remaining = count
    this.length = count * Chunks.CHUNK.length
  }

  next(done: (parts: readonly Uint8Array[]) => void): void {
    setImmediate(() => done(this.remaining-- > 0 ? [Chunks.CHUNK] : []))
  }

  close(): void {
    this.isClosed = true
  }
}

let transport: Transport
let calls: Call[]
/** What the handlers were told, in order: the text of each request, `half-close` and `cancel`. */
let events: string[]
let statuses: GrpcStatus[]
let errors: unknown[]

/** A request with the text `throw` makes the handler throw; one with `echo` is sent back. */
function recordingServer(): Server {
  calls = []
  events = []
  statuses = []
  errors = []
  const accept = (call: Call): void => {
    calls.push(call)
    call.onCancel(() => events.push('cancel'))
  }
  const onRequest = (note: NoteValue, call: Call): void => {
    events.push(note.text ?? '')
    if (note.text === 'throw') throw new Error('handler failed')
    if (note.text === 'echo') call.send(note)
  }
  const methods = [
    { ...PING, kind: 'unary', handle: (_note: NoteValue, call: Call) => call.reply({}) },
    {
      ...UNARY,
      kind: 'unary',
      inChunks: (response: unknown) => (response instanceof Chunks ? response : undefined),
      handle: (note: NoteValue, call: Call) => {
        accept(call)
        onRequest(note, call)
      },
    },
    {
      ...BIDI,
      kind: 'bidi-stream',
      handle: (call: Call) => {
        accept(call)
        return {
          onRequest: (note: NoteValue) => onRequest(note, call),
          onRequestsEnd: () => events.push('half-close'),
        }
      },
    },
  ] as unknown as RpcMethod[]
  const observer: RpcObserver = {
    started: () => undefined,
    received: () => undefined,
    sent: () => undefined,
    handled: ({ path }, status) => void (path === PING.path || statuses.push(status)),
  }
  return { methods, observer, onError: (error) => errors.push(error) }
}

async function readAll(stream: Stream): Promise<NoteValue[]> {
  const notes: NoteValue[] = []
  for await (const note of stream.responses) notes.push(note)
  return notes
}

/** Makes another call, so that everything sent before it has been processed. */
async function roundTrip(): Promise<void> {
  const stream = transport.open(PING)
  await stream.send({})
  await stream.end()
  await readAll(stream)
}

/** Returns `count()` once several round trips in a row have not changed it. */
async function onceStable(count: () => number): Promise<number> {
  for (;;) {
    const before = count()
    for (let trip = 0; trip < 5; trip++) await roundTrip()
    if (count() === before) return before
  }
}

/** Opens a call, and returns both of its sides once the handler has the request `first`. */
async function begin(method: Called, timeoutMs?: number): Promise<[Stream, Call]> {
  const index = calls.length
  const eventCount = events.length
  const stream = transport.open(method, timeoutMs)
  await stream.send({ text: 'first' })
  await until(() => events.length > eventCount)
  return [stream, calls[index] as Call]
}

afterEach(() => transport.close())

describe.each([
  ['HTTP/2', (server: Server) => overHttp2(server)],
  ['in-process', inProcess],
  ['worker thread', throughWorker],
])('%s', (_name, connect) => {
  beforeEach(async () => {
    transport = await connect(recordingServer())
  })

  test('a cancel before the response notifies the handler once, and drops the reply', async () => {
    const [stream, call] = await begin(UNARY)
    stream.cancel()
    await until(() => call.isCancelled)
    call.reply({ text: 'late' })
    await expect(readAll(stream)).rejects.toMatchObject({ status: 1 })
    await roundTrip()
    expect([events, statuses, errors]).toEqual([['first', 'cancel'], [1], []])
  })

  test('a cancel after the response does not reach the handler', async () => {
    const [stream, call] = await begin(UNARY)
    call.reply({ text: 'done' })
    expect((await stream.responses.next()).value).toMatchObject({ text: 'done' })
    stream.cancel()
    await roundTrip()
    expect([events, statuses, call.isCancelled]).toEqual([['first'], [0], false])
  })

  test('a deadline cancels the call on both sides', async () => {
    const stream = transport.open(BIDI, 30)
    await expect(readAll(stream)).rejects.toMatchObject({
      status: 4,
      message: 'context deadline exceeded',
    })
    await until(() => events.length > 0)
    expect([events, statuses, calls[0]?.isCancelled]).toEqual([['cancel'], [4], true])
    expect(calls[0]?.deadlineMs).toBeLessThan(Number.POSITIVE_INFINITY)
  })

  // Older versions of gRPC for Go send the retry of a write although its deadline has passed.
  test('a call without any time left does not reach its handler', async () => {
    const stream = transport.open(UNARY, 0)
    await stream.send({ text: 'late' })
    await stream.end()
    await expect(readAll(stream)).rejects.toMatchObject({ status: 4 })
    expect([events, statuses]).toEqual([[], [4]])
  })

  test('a half-close follows the requests, and the handler can still respond', async () => {
    const [stream, call] = await begin(BIDI)
    await stream.send({ text: 'second' })
    await stream.end()
    await until(() => events.includes('half-close'))
    call.send({ text: 'after' })
    call.end()
    expect(await readAll(stream)).toMatchObject([{ text: 'after' }])
    expect([events, statuses]).toEqual([['first', 'second', 'half-close'], [0]])
  })

  test('a unary call takes exactly one request', async () => {
    const empty = transport.open(UNARY)
    await empty.end()
    await expect(readAll(empty)).rejects.toThrow('received no request message')
    const [stream] = await begin(UNARY)
    await stream.send({ text: 'second' })
    await expect(readAll(stream)).rejects.toThrow('received multiple request messages')
    await roundTrip()
    expect(events).toEqual(['first', 'cancel'])
    expect(statuses).toEqual([13, 13])
  })

  test('a malformed request cancels the call after the responses sent before it', async () => {
    const encode = (note: NoteValue) => note.blob ?? Note.encode(note)
    const [stream, call] = await begin({ ...BIDI, request: { encode } })
    call.send({ text: 'before' })
    await stream.send({ blob: Uint8Array.of(0x0a, 5) })
    expect((await stream.responses.next()).value).toMatchObject({ text: 'before' })
    await expect(readAll(stream)).rejects.toThrow('grpc: error unmarshalling request')
    expect([events, statuses, errors]).toEqual([['first', 'cancel'], [13], []])
  })

  test('send returns false while the client does not read, and onDrain resumes', async () => {
    const [stream, call] = await begin(BIDI)
    let sent = 0
    const sendMore = (): void => {
      while (sent < BLOB_COUNT) if (!call.send({ count: ++sent, blob: BLOB })) return
      call.end()
    }
    call.onDrain(sendMore)
    sendMore()
    expect(await onceStable(() => sent)).toBeLessThan(BLOB_COUNT)
    expect(call.queuedBytes).toBeGreaterThan(0)
    const counts = (await readAll(stream)).map(({ count }) => count)
    expect(counts).toEqual(Array.from({ length: BLOB_COUNT }, (_, index) => index + 1))
    expect(statuses).toEqual([0])
  })

  test('requests pause while their responses are unread, and resume in order', async () => {
    const [stream, call] = await begin(BIDI)
    const sending = (async () => {
      for (let count = 1; count <= BLOB_COUNT; count++) {
        await stream.send({ text: 'echo', count, blob: BLOB })
      }
    })()
    expect(await onceStable(() => events.length)).toBeLessThan(BLOB_COUNT)
    for (let count = 1; count <= BLOB_COUNT; count++) {
      expect((await stream.responses.next()).value?.count).toBe(count)
    }
    await sending
    call.end()
    expect(await readAll(stream)).toEqual([])
  })

  test.each([UNARY, BIDI])('a handler of $path that throws fails the call', async (method) => {
    const stream = transport.open(method)
    await stream.send({ text: 'throw' })
    await expect(readAll(stream)).rejects.toMatchObject(INTERNAL_ERROR)
    expect([events, statuses]).toEqual([['throw'], [13]])
    expect(errors).toEqual([new Error('handler failed')])
  })

  test('a cancel listener that throws is reported', async () => {
    const [stream, call] = await begin(BIDI)
    call.onCancel(() => {
      throw new Error('listener failed')
    })
    stream.cancel()
    await until(() => call.isCancelled)
    expect([errors, statuses]).toEqual([[new Error('listener failed')], [1]])
  })

  test('a response that cannot be encoded fails the call', async () => {
    const [unary, unaryCall] = await begin(UNARY)
    unaryCall.reply(UNENCODABLE)
    await expect(readAll(unary)).rejects.toMatchObject(INTERNAL_ERROR)
    const [bidi, bidiCall] = await begin(BIDI)
    expect(bidiCall.send(UNENCODABLE)).toBe(true)
    await expect(readAll(bidi)).rejects.toMatchObject(INTERNAL_ERROR)
    expect(errors).toHaveLength(2)
  })

  test('send, end and fail after a cancel do nothing, not even to the next call', async () => {
    const [stream, cancelled] = await begin(BIDI)
    stream.cancel()
    await until(() => cancelled.isCancelled)
    await roundTrip()
    const [next, call] = await begin(BIDI)
    expect(cancelled.send({ text: 'late' })).toBe(true)
    expect(cancelled.sendEncoded([Note.encode({ text: 'late' })])).toBe(true)
    cancelled.end()
    cancelled.fail({ status: 5, message: 'late' })
    call.send({ text: 'own' })
    call.end()
    expect(await readAll(next)).toMatchObject([{ text: 'own' }])
    expect([statuses, errors]).toEqual([[1, 0], []])
  })

  test('a connection reset cancels every open call', async () => {
    const opened = [await begin(UNARY), await begin(BIDI)]
    transport.disconnect()
    await until(() => opened.every(([, call]) => call.isCancelled))
    for (const [stream] of opened) await expect(readAll(stream)).rejects.toThrow()
    expect(events).toEqual(['first', 'first', 'cancel', 'cancel'])
    expect(statuses).toEqual([1, 1])
  })

  test('a chunked response arrives as one message, and is closed', async () => {
    const [stream, call] = await begin(UNARY)
    const chunks = new Chunks(20)
    call.reply(chunks)
    expect((await readAll(stream)).map(({ blob }) => blob?.length)).toEqual([BLOB.length])
    expect([chunks.remaining, chunks.isClosed, statuses]).toEqual([-1, true, [0]])
  })

  test('a cancel closes a chunked response, whether it comes before or after the reply', async () => {
    const [stream, call] = await begin(UNARY)
    const [during, after] = [new Chunks(250), new Chunks(1)]
    call.reply(during)
    stream.cancel()
    await until(() => call.isCancelled)
    call.reply(after)
    expect([during.isClosed, after.isClosed, after.remaining]).toEqual([true, true, 1])
  })
})

test('a response that cannot be encoded also fails a call that uses gzip', async () => {
  transport = await overHttp2(recordingServer(), 'gzip')
  const [stream, call] = await begin(UNARY)
  call.reply(UNENCODABLE)
  await expect(readAll(stream)).rejects.toMatchObject(INTERNAL_ERROR)
  expect(errors).toHaveLength(1)
})
