// Goal: no client gets a wrong byte of a list or a get, although they share pooled buffers. Method:
// seeded clients on each transport read, pause, cancel and disconnect amid writes, compactions and
// snapshots. Released buffers are overwritten, and every byte is compared with a model.

import { once } from 'node:events'
import * as http from 'node:http'
import * as http2 from 'node:http2'
import * as net from 'node:net'
import { Duplex } from 'node:stream'
import { setImmediate as nextIteration } from 'node:timers/promises'
import * as tls from 'node:tls'
import { expect, onTestFinished, test } from 'vitest'
import { Gateway } from '../../../../src/api/gateway/json-gateway.js'
import { messageText } from '../../../../src/api/gateway/json-response.js'
import { errors } from '../../../../src/base/errors.js'
import { MemoryBudget } from '../../../../src/base/scheduling/memory-budget.js'
import { GrpcServer } from '../../../../src/net/grpc/server.js'
import type { RpcMethod } from '../../../../src/ports/rpc.js'
import { CallDispatcher } from '../../../../src/server/workers/call-dispatcher.js'
import { CallRelay } from '../../../../src/server/workers/call-relay.js'
import { RangeRequest, RangeResponse, RangeStreamResponse } from '../../../../src/wire/rpc.js'
import { linkPair } from '../../../server/workers/link-pair.js'
import { flushed } from '../../../store/backend/store-fixture.js'
import { createRandom, pick } from '../../../suites/crash/random.js'
import { testSeed } from '../../../support/test-seed.mjs'
import { worksUntil } from '../local-member.js'
import { type List, ListedStore } from './listed-store.js'

const KEYS = 60
/** On both sides of the limits of the cache, a frame, and each size of the pool. */
const VALUE_BYTES = [0, 900, 3950, 4100, 8000, 16_380, 32_740, 50_000, 70_650, 141_300]
const HUGE_VALUE_BYTES = 290_000
/** Each client continues until this many of its lists have succeeded. */
const LISTS_PER_CLIENT = 2
const PREFIX_BYTES = 5

const random = createRandom(testSeed())
/** Sometimes output takes so much of it that the sender uses smaller blocks. */
const budget = new MemoryBudget(100_000_000)
const memory = { budget, elementsMax: 100, reservesRequest: () => false }
/** A pre-shared key, so that TLS needs no certificate. */
const psk = Buffer.alloc(32, 1)
const ciphers = 'PSK+HIGH'

/** What a client has received, and '' for success, 'cancelled', or the server's error. */
interface Received {
  readonly messages: readonly Buffer[]
  readonly ending: string
}
type Client = (list: List) => Promise<string>

async function pause(iterationsMax: number): Promise<void> {
  for (let left = random(iterationsMax); left > 0; left--) await nextIteration()
}

async function listen(server: net.Server): Promise<{ host: string; port: number }> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  return { host: '127.0.0.1', port: (server.address() as net.AddressInfo).port }
}

/** Reads a socket in fits and starts, so that the server's writes back up. */
function unsteady(socket: net.Socket): Duplex {
  const duplex = new Duplex({
    read: () => undefined,
    write: (chunk, _encoding, done) => void socket.write(chunk, () => done()),
  })
  socket.on('error', () => undefined)
  socket.on('data', (chunk) => {
    duplex.push(chunk)
    if (random(20) > 0) return
    socket.pause()
    void pause(60).then(() => socket.resume())
  })
  return duplex
}

/** Sometimes pauses, and sometimes gives up with `cancel`. Resolves once the body has closed. */
async function readBody(body: http.IncomingMessage | Duplex, cancel: () => void): Promise<Buffer> {
  const chunks: Buffer[] = []
  let bytesLeft = random(4) === 0 ? random(2_000_000) : Number.POSITIVE_INFINITY
  body.on('error', () => undefined)
  body.on('data', (chunk: Buffer) => {
    chunks.push(chunk)
    bytesLeft -= chunk.length
    if (bytesLeft < 0) cancel()
    else if (random(50) === 0) {
      body.pause()
      void pause(100).then(() => body.resume())
    }
  })
  await new Promise((resolve) => body.on('close', resolve))
  return Buffer.concat(chunks)
}

/** A Range that has begun must not fail, and even an incomplete one has the right bytes. */
function checkRange(expected: Uint8Array, { messages: [got], ending }: Received): string {
  const length = ending === '' ? expected.length : (got?.length ?? 0)
  expect(Buffer.compare(got ?? Buffer.alloc(0), expected.subarray(0, length))).toBe(0)
  if (length > 0) expect(['', 'cancelled']).toContain(ending)
  return ending
}

function checkStream({ response }: List, { messages, ending }: Received): string {
  let from = 0
  for (const message of ending === 'cancelled' ? messages.slice(0, -1) : messages) {
    const to = from + (RangeStreamResponse.decode(message).rangeResponse?.kvs.length ?? 0)
    const rest = to === response.kvs.length ? response : {}
    const rangeResponse = RangeResponse.create({ ...rest, kvs: response.kvs.slice(from, to) })
    expect(Buffer.compare(message, RangeStreamResponse.encode({ rangeResponse }))).toBe(0)
    from = to
  }
  if (ending === '') expect(from).toBe(response.kvs.length)
  return ending
}

/** The methods as a client thread serves them. */
function relayed({ methods, onError }: ListedStore): readonly RpcMethod[] {
  const links = linkPair(
    {
      thread: (...frame) => void relay.onFrame(...frame),
      member: (...frame) => void dispatcher.onFrame(...frame),
    },
    1 << 20,
  )
  const relay = new CallRelay(links.thread, methods)
  const dispatcher = new CallDispatcher({ link: links.member, methods, onError })
  return relay.methods
}

/** Clients that share one connection, which they sometimes reset. */
async function grpcClient(
  listed: ListedStore,
  kind: 'TCP' | 'TLS',
  hasThread = false,
): Promise<Client> {
  const isTls = kind === 'TLS'
  const methods = hasThread ? relayed(listed) : listed.methods
  const grpc = new GrpcServer({ methods, memory, onError: listed.onError })
  onTestFinished(() => grpc.close())
  const address = await listen(
    isTls
      ? tls.createServer({ ciphers, pskCallback: () => psk }, (socket) =>
          grpc.handleConnection(socket),
        )
      : net.createServer((socket) => grpc.handleConnection(socket)),
  )
  const connect = () => {
    const pskCallback = () => ({ psk, identity: 'test' })
    const secure = { ...address, ciphers, pskCallback, checkServerIdentity: () => undefined }
    const socket = isTls ? tls.connect(secure) : net.connect(address)
    // With Nagle's algorithm, a request waits 40 ms for a delayed ACK. Its revision is then almost
    // always compacted, and the client may never get a list.
    socket.setNoDelay()
    const settings = { initialWindowSize: pick(random, [65_535, 1 << 20, 1 << 24]) }
    const createConnection = () => unsteady(socket)
    const session = http2.connect('http://localhost', { createConnection, settings })
    session.on('error', listed.onError).on('connect', () => session.setLocalWindowSize(1 << 24))
    const reset = (): void => {
      socket.destroy()
      session.destroy()
    }
    onTestFinished(reset)
    return { session, reset }
  }
  let connection = connect()
  return async (list) => {
    if (connection.session.destroyed) connection = connect()
    const { session, reset } = connection
    const method = pick(random, ['Range', 'RangeStream'])
    const path = `/etcdserverpb.KV/${method}`
    const call = session.request({
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
    })
    let ending = 'cancelled'
    const onStatus = (headers: http2.IncomingHttpHeaders): void => {
      if ('grpc-status' in headers) ending = decodeURIComponent(`${headers['grpc-message'] ?? ''}`)
    }
    const request = RangeRequest.encode(list.request)
    call.on('response', onStatus).on('trailers', onStatus)
    call.end(Buffer.concat([Uint8Array.of(0, 0, 0, 0, request.length), request]))
    const cancel = random(6) === 0 ? reset : () => call.destroy()
    const body = await readBody(call, cancel)
    if (!call.readableEnded || session.destroyed) ending = 'cancelled'
    const messages: Buffer[] = []
    for (let at = PREFIX_BYTES; at <= body.length; ) {
      const end = at + body.readUInt32BE(at - 4)
      messages.push(body.subarray(at, end))
      at = end + PREFIX_BYTES
    }
    return method === 'Range'
      ? checkRange(RangeResponse.encode(list.response), { messages, ending })
      : checkStream(list, { messages, ending })
  }
}

async function jsonClient(listed: ListedStore): Promise<Client> {
  const { methods, channel, onError } = listed
  const gateway = new Gateway({ methods, channel, onError, receiveBytesMax: 1000 })
  const address = await listen(
    http.createServer((request, response) =>
      gateway.handle('kv/range', { request, response, headers: [] }),
    ),
  )
  return async ({ request, response }) => {
    const call = http.request({ ...address, method: 'POST', agent: false })
    call.on('error', () => undefined).end(messageText(RangeRequest, RangeRequest.encode(request)))
    const [reply] = (await once(call, 'response')) as [http.IncomingMessage]
    let ending = ''
    const body = await readBody(reply, () => {
      if (reply.statusCode === 200) ending = 'cancelled'
      if (ending !== '') call.destroy()
    })
    if (reply.statusCode !== 200) return JSON.parse(String(body)).message
    const expected = Buffer.from(messageText(RangeResponse, RangeResponse.encode(response)))
    return checkRange(expected, { messages: [body], ending })
  }
}

/** Keeps its messages for a while before it checks them, as a program may. */
const embeddedClient =
  ({ channel }: ListedStore): Client =>
  async (list) => {
    const method = pick(random, ['Range', 'RangeStream'])
    const path = `/etcdserverpb.KV/${method}`
    const decode = ({ buffer, byteOffset, length }: Uint8Array) =>
      Buffer.from(buffer, byteOffset, length)
    const stream = channel.stream({ path, request: RangeRequest, response: { decode } })
    void stream.send(list.request)
    const messages: Buffer[] = []
    let ending = ''
    try {
      for await (const message of stream.responses) await pause(5 * messages.push(message))
    } catch (error) {
      ending = (error as Error).message
    }
    return method === 'Range'
      ? checkRange(RangeResponse.encode(list.response), { messages, ending })
      : checkStream(list, { messages, ending })
  }

test('concurrent lists have the right bytes amid cancellations and changes', async () => {
  const listed = await new ListedStore().replaceBackend()
  const put = (at: number): unknown =>
    listed.put(at, at === 7 ? HUGE_VALUE_BYTES : pick(random, VALUE_BYTES) + random(60))
  for (let at = 0; at < KEYS; at++) put(at)
  const [plain, secure] = [await grpcClient(listed, 'TCP'), await grpcClient(listed, 'TLS')]
  const others = [
    await grpcClient(listed, 'TCP', true),
    await grpcClient(listed, 'TLS', true),
    await jsonClient(listed),
    embeddedClient(listed),
  ]
  const endings = ['', 'cancelled', errors.COMPACTED.message, errors.STOPPED.message]
  const changes = [
    () => flushed(listed.opened.backend),
    () => listed.compact(),
    () => listed.replaceBackend(),
  ]
  let changeCount = 0
  let isOver = false
  const clients = [plain, plain, plain, plain, secure, secure, secure, ...others]
  const listing = Promise.all(
    clients.map(async (client) => {
      for (let count = 0; count < LISTS_PER_CLIENT || changeCount < 2 * changes.length; ) {
        if (isOver) return
        await pause(30)
        expect(endings).toContain(await client(listed.get(pick(random, [7, random(KEYS)]))))
        const ending = await client(listed.list(pick(random, [0, 0, 0, 12, 45, KEYS])))
        expect(listed.failures).toEqual([])
        expect(endings).toContain(ending)
        if (ending === '') count++
      }
    }),
  )
  const change = async (): Promise<void> => {
    while (!isOver) {
      for (let left = 8; left > 0; left--) await pause(20).then(() => put(random(KEYS)))
      await changes[changeCount++ % changes.length]?.()
    }
  }
  const stop = (): void => {
    isOver = true
  }
  await Promise.all([listing.finally(stop), change()])
  await worksUntil('all lists have released their memory', () => listed.budget.isIdle)
  await worksUntil(
    'all lists have closed their cursors',
    () => listed.opened.store.openReadCount === 0,
  )
  await expect.poll(() => budget.bytesOf('output')).toBe(0)
  expect(listed.failures).toEqual([])
})
