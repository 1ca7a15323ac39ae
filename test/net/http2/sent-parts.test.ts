// Goal: a pooled buffer is reused only after the kernel has copied its bytes, and large responses
// yield to small ones. Method: a real socket whose peer does not read at first; each chunk is
// filled with its own byte value, so that early reuse corrupts the output.
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import * as tls from 'node:tls'
import { expect, onTestFinished, test, vi } from 'vitest'
import {
  clearBufferPool,
  overwriteReleasedBuffers,
  PooledBuffer,
} from '../../../src/base/bytes/buffer-pool.js'
import { MemoryBudget } from '../../../src/base/scheduling/memory-budget.js'
import { FlushQueue } from '../../../src/net/http2/framing/flush-queue.js'
import { QueuedOutput } from '../../../src/net/http2/framing/queued-output.js'
import { Sender } from '../../../src/net/http2/framing/sender.js'
import { TrafficCounters } from '../../../src/net/http2/framing/traffic-counters.js'
import { FRAME_HEADER_BYTES } from '../../../src/net/http2/protocol.js'
import { Http2Stream, type StreamConsumer, type StreamHost } from '../../../src/net/http2/stream.js'

overwriteReleasedBuffers()

const PART_BYTES = 60_000
const WINDOW_BYTES = 2 ** 30
const nextTurn = (): Promise<void> => new Promise((done) => setImmediate(done))

/** A pre-shared key, so that TLS needs no certificate. */
const psk = Buffer.alloc(32, 1)
const ciphers = 'PSK+HIGH'

async function openStream(isTls: boolean, output?: QueuedOutput) {
  const server = isTls ? tls.createServer({ ciphers, pskCallback: () => psk }) : createServer()
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const address = { host: '127.0.0.1', port: (server.address() as AddressInfo).port }
  const secure = {
    ciphers,
    pskCallback: () => ({ psk, identity: 'test' }),
    checkServerIdentity: () => undefined,
  }
  const client = (isTls ? tls.connect({ ...address, ...secure }) : connect(address)).pause()
  const [socket] = (await once(server, isTls ? 'secureConnection' : 'connection')) as [Socket]
  onTestFinished(() => {
    client.destroy()
    socket.destroy()
    server.close()
    clearBufferPool()
  })
  const sender = new Sender({
    socket,
    queue: new FlushQueue(),
    traffic: new TrafficCounters(),
    owner: { beforeFlush: () => undefined, onBacklog: () => undefined },
    outputBacklogBytesMax: WINDOW_BYTES,
    output,
  })
  sender.window = WINDOW_BYTES
  sender.initialWindow = WINDOW_BYTES
  socket.on('drain', () => sender.onDrain())
  const consumer = { onWritable: () => undefined } as StreamConsumer
  const host = {} as StreamHost
  const streamOf = (id: number) => new Http2Stream({ id, host, sender, consumer, receiveWindow: 0 })
  /** Reads until everything that is queued has arrived. */
  const receiveAll = async (): Promise<Buffer> => {
    const chunks: Buffer[] = []
    client.on('data', (chunk: Buffer) => chunks.push(chunk)).resume()
    await vi.waitUntil(() => sender.queuedBytes + sender.pendingBytes === 0, { timeout: 20_000 })
    socket.end()
    await once(client, 'end')
    return Buffer.concat(chunks)
  }
  return { socket, sender, stream: streamOf(1), streamOf, receiveAll }
}

function pooled(length: number, byte = 0): PooledBuffer {
  const part = new PooledBuffer(length)
  part.bytes.fill(byte)
  return part
}

function framesOf(output: Buffer): { readonly id: number; readonly payload: Buffer }[] {
  const frames = []
  for (let at = 0; at < output.length; ) {
    const end = at + FRAME_HEADER_BYTES + output.readUIntBE(at, 3)
    const payload = output.subarray(at + FRAME_HEADER_BYTES, end)
    frames.push({ id: output.readUInt32BE(at + 5), payload })
    at = end
  }
  return frames
}

test.for([
  'TCP',
  'TLS',
])('a slow %s reader gets intact data although buffers are reused', async (kind) => {
  const { sender, stream, receiveAll } = await openStream(kind === 'TLS')
  const sent: Buffer[] = []
  const buffers: ArrayBufferLike[] = []
  const placeOf = ({ buffer, byteOffset }: Uint8Array): string => {
    if (!buffers.includes(buffer)) buffers.push(buffer)
    return `${buffers.indexOf(buffer)} ${byteOffset}`
  }
  const places = new Set<string>()
  const send = async (): Promise<void> => {
    const part = pooled(PART_BYTES, sent.length)
    places.add(placeOf(part.bytes))
    sent.push(Buffer.from(part.bytes))
    stream.sendParts([part])
    sender.flush()
    await nextTurn()
  }
  while (stream.queuedBytes < 10 * PART_BYTES) await send()
  expect(places.size).toBeLessThan(sent.length)
  const payloads = framesOf(await receiveAll()).map(({ payload }) => payload)
  expect(Buffer.concat(payloads).equals(Buffer.concat(sent))).toBe(true)
  const again = Array.from(places, () => placeOf(pooled(PART_BYTES).bytes))
  expect(new Set(again)).toEqual(places)
})

test('small responses overtake a large one, but leave it half of the connection', async () => {
  const { sender, stream, streamOf, receiveAll } = await openStream(false)
  sender.window = 0
  stream.sendParts(Array.from({ length: 4 }, () => pooled(256 * 1024)))
  for (let at = 1; at <= 512; at++) streamOf(2 * at + 1).sendParts([new Uint8Array(1024)])
  sender.window = WINDOW_BYTES
  sender.pump()
  const ids = framesOf(await receiveAll()).map(({ id }) => id)
  expect(ids.indexOf(1)).toBe(256)
  expect(ids.findLastIndex((id) => id !== 1)).toBeLessThan(512 + 32)
})

test('pooled watch events overtake a large response too', async () => {
  const { sender, stream, streamOf, receiveAll } = await openStream(false)
  sender.window = 0
  stream.sendParts([pooled(PART_BYTES)])
  const watch = streamOf(3)
  watch.canBeBulk = false
  watch.sendParts([pooled(PART_BYTES)])
  sender.window = WINDOW_BYTES
  sender.pump()
  expect(framesOf(await receiveAll()).map(({ id }) => id)).toEqual([3, 3, 3, 3, 1, 1, 1, 1])
})

test('large responses alternate by frame, so that none looks stalled on a slow link', async () => {
  const { sender, streamOf, receiveAll } = await openStream(false)
  sender.window = 0
  for (const id of [1, 3]) streamOf(id).sendParts([pooled(PART_BYTES)])
  sender.window = WINDOW_BYTES
  sender.pump()
  expect(framesOf(await receiveAll()).map(({ id }) => id)).toEqual([1, 3, 1, 3, 1, 3, 1, 3])
})

test('a full socket with a tiny window does not get a large buffer for each frame', async () => {
  const { socket, sender, stream } = await openStream(false)
  // Like a full socket, a corked one keeps what is written.
  socket.cork()
  const write = vi.spyOn(socket, 'write')
  sender.window = 0
  stream.sendParts([pooled(PART_BYTES)])
  for (let at = 0; at < 10; at++) {
    sender.window = 1
    sender.pump()
    sender.flush()
  }
  const sizes = write.mock.calls.map(([bytes]) => (bytes as Uint8Array).buffer.byteLength)
  expect([sizes.length, sizes.filter((size) => size > PART_BYTES).length]).toEqual([10, 1])
})

test('TLS gets a large shared part in a few whole blocks, which the budget counts', async () => {
  const budget = new MemoryBudget(2 ** 30)
  const { socket, sender, stream, receiveAll } = await openStream(true, new QueuedOutput(budget))
  const write = vi.spyOn(socket, 'write')
  const part = new Uint8Array(32 * 16_384).fill(7)
  stream.sendParts([part])
  const received = await receiveAll()
  expect(received.filter((byte) => byte === 7)).toHaveLength(part.length)
  expect(write.mock.calls.length).toBeLessThan(4)
  expect([sender.queuedBytes, budget.bytesOf('output')]).toEqual([0, 0])
})

test('a queued pooled part counts with its whole buffer', () => {
  const budget = new MemoryBudget(2 ** 30)
  new QueuedOutput(budget).hold(pooled(300_000))
  expect(budget.bytesOf('output')).toBeGreaterThan(550_000)
})
