// Goal: a DATA frame never carries parts of two gRPC messages, and every message arrives intact.
// Method: random messages, windows and socket stalls, on a sender with an in-memory socket.
import { Duplex } from 'node:stream'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { PooledBuffer } from '../../../src/base/bytes/buffer-pool.js'
import { sendParts, withPrefix } from '../../../src/net/grpc/length-prefixed-message.js'
import { ClientStream, type ResponseConsumer } from '../../../src/net/http2/client/stream.js'
import { FlushQueue } from '../../../src/net/http2/framing/flush-queue.js'
import { Sender } from '../../../src/net/http2/framing/sender.js'
import { TrafficCounters } from '../../../src/net/http2/framing/traffic-counters.js'
import { FRAME_HEADER_BYTES } from '../../../src/net/http2/protocol.js'
import { Http2Stream, type StreamConsumer, type StreamHost } from '../../../src/net/http2/stream.js'
import { messagesOf } from './data-frames.js'

const OPEN_WINDOW_BYTES = 2 ** 28

function connection() {
  const written: Buffer[] = []
  // With this high-water mark, a corked socket blocks the sender after one write.
  const socket = new Duplex({
    writableHighWaterMark: 1,
    read: () => undefined,
    write: (chunk: Buffer, _encoding, done) => {
      written.push(Buffer.from(chunk))
      done()
    },
  })
  const sender = new Sender({
    socket,
    queue: new FlushQueue(),
    traffic: new TrafficCounters(),
    owner: { beforeFlush: () => undefined, onBacklog: () => undefined },
    outputBacklogBytesMax: OPEN_WINDOW_BYTES,
  })
  sender.initialWindow = 0
  socket.on('drain', () => sender.onDrain())
  const consumer = { onWritable: () => undefined } as StreamConsumer
  const host = { onStreamSent: () => undefined } as unknown as StreamHost
  const streamOf = (id: number) => new Http2Stream({ id, host, sender, consumer, receiveWindow: 0 })
  const grant = (stream: Http2Stream | undefined, bytes: number): void => {
    if (stream === undefined) sender.window += bytes
    else {
      stream.sendWindow += bytes
      sender.schedule(stream)
    }
    sender.pump()
  }
  const nextIteration = (): Promise<void> => {
    sender.flush()
    return new Promise((done) => setImmediate(done))
  }
  /** Opens the windows and the socket, and returns the messages of each stream. */
  const receive = async (streams: readonly Http2Stream[]): Promise<Buffer[][]> => {
    while (socket.writableCorked > 0) socket.uncork()
    for (const stream of [undefined, ...streams]) grant(stream, OPEN_WINDOW_BYTES)
    do await nextIteration()
    while (sender.queuedBytes + sender.pendingBytes + socket.writableLength > 0)
    const output = Buffer.concat(written)
    const payloads = new Map(streams.map(({ id }) => [id, [] as Buffer[]]))
    for (let at = 0; at < output.length; ) {
      const end = at + FRAME_HEADER_BYTES + output.readUIntBE(at, 3)
      payloads.get(output.readUInt32BE(at + 5))?.push(output.subarray(at + FRAME_HEADER_BYTES, end))
      at = end
    }
    return [...payloads.values()].map(messagesOf)
  }
  return { socket, streamOf, grant, nextIteration, receive }
}

const size = fc.oneof(fc.nat(40), fc.nat(5000), fc.nat(70_000))
const step = fc.record({
  kind: fc.constantFrom(
    'whole',
    'whole',
    'pooled',
    'chunked',
    'window',
    'connection',
    'stall',
    'drain',
  ),
  at: fc.nat(1),
  sizes: fc.array(size, { minLength: 1, maxLength: 3 }),
})

function pooled(bytes: Uint8Array): PooledBuffer {
  const part = new PooledBuffer(bytes.length)
  part.bytes.set(bytes)
  return part
}

test('each DATA frame carries bytes of one message', async () => {
  const property = fc.asyncProperty(
    fc.array(step, { maxLength: 40, size: 'max' }),
    async (steps) => {
      const { socket, streamOf, grant, nextIteration, receive } = connection()
      const streams = [streamOf(1), streamOf(3)]
      const sent: Buffer[][] = [[], []]
      for (const [index, { kind, at, sizes }] of steps.entries()) {
        const stream = streams[at] as Http2Stream
        const parts = sizes.map((bytes, part) => Buffer.alloc(bytes, 3 * index + part))
        const message = Buffer.concat(parts)
        if (kind === 'window' || kind === 'connection')
          grant(kind === 'window' ? stream : undefined, message.length)
        else if (kind === 'stall' || kind === 'drain') {
          if (kind === 'drain') socket.uncork()
          else if (socket.writableCorked === 0) socket.cork()
          await nextIteration()
        } else {
          sent[at]?.push(message)
          if (kind === 'chunked') {
            stream.sendParts(withPrefix(parts.slice(0, 1), message.length), true)
            for (const part of parts.slice(1)) stream.sendParts([part], true)
          } else sendParts(stream, kind === 'pooled' ? parts.map(pooled) : parts, message.length)
        }
      }
      const texts = (all: Buffer[][]) =>
        all.map((each) => each.map((one) => one.toString('latin1')))
      expect(texts(await receive(streams))).toEqual(texts(sent))
    },
  )
  await fc.assert(property, { numRuns: 200 })
})

test.for([
  false,
  true,
])('requests that waited for their stream get a frame each (finished: %s)', async (isFinished) => {
  const { streamOf, receive } = connection()
  const client = new ClientStream(
    { abandon: () => undefined, grantStream: () => undefined },
    {} as ResponseConsumer,
  )
  for (const byte of [1, 2, 3]) client.send([Uint8Array.of(0, 0, 0, 0, 1, byte)])
  if (isFinished) client.finish()
  const stream = streamOf(1)
  client.begin(stream)
  expect(await receive([stream])).toEqual([[1, 2, 3].map((byte) => Buffer.of(byte))])
  expect(stream.isLocalClosed).toBe(isFinished)
})
