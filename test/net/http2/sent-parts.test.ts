// Goal: a pooled buffer is reused only after the kernel has copied its bytes. Method: a real socket
// whose peer does not read at first; each chunk is filled with its own byte value, so that early
// reuse corrupts the output.
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import * as tls from 'node:tls'
import { expect, onTestFinished, test, vi } from 'vitest'
import { acquireBuffer, clearBufferPool } from '../../../src/base/bytes/buffer-pool.js'
import { FlushQueue } from '../../../src/net/http2/framing/flush-queue.js'
import { Sender } from '../../../src/net/http2/framing/sender.js'
import { TrafficCounters } from '../../../src/net/http2/framing/traffic-counters.js'
import { FRAME_HEADER_BYTES } from '../../../src/net/http2/protocol.js'
import { Http2Stream, type StreamConsumer, type StreamHost } from '../../../src/net/http2/stream.js'

/** Ends with a frame that is referenced. */
const PART_BYTES = 60_000
const WINDOW_BYTES = 2 ** 30
const nextTurn = (): Promise<void> => new Promise((done) => setImmediate(done))

/** A pre-shared key, so that TLS needs no certificate. */
const psk = Buffer.alloc(32, 1)
const ciphers = 'PSK+HIGH'

async function openStream(isTls: boolean) {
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
  })
  sender.window = WINDOW_BYTES
  sender.initialWindow = WINDOW_BYTES
  socket.on('drain', () => sender.onDrain())
  const consumer = { onWritable: () => undefined } as StreamConsumer
  const host = {} as StreamHost
  const stream = new Http2Stream({ id: 1, host, sender, consumer, receiveWindow: 0 })
  return { client, socket, sender, stream }
}

function payloadOf(frames: Buffer): Buffer {
  const payloads: Buffer[] = []
  for (let at = 0; at < frames.length; ) {
    const end = at + FRAME_HEADER_BYTES + frames.readUIntBE(at, 3)
    payloads.push(frames.subarray(at + FRAME_HEADER_BYTES, end))
    at = end
  }
  return Buffer.concat(payloads)
}

test.for([
  'TCP',
  'TLS',
])('a slow %s reader gets intact data although buffers are reused', async (kind) => {
  const { client, socket, sender, stream } = await openStream(kind === 'TLS')
  const sent: Buffer[] = []
  const buffers: ArrayBufferLike[] = []
  const placeOf = ({ buffer, byteOffset }: Uint8Array): string => {
    if (!buffers.includes(buffer)) buffers.push(buffer)
    return `${buffers.indexOf(buffer)} ${byteOffset}`
  }
  const places = new Set<string>()
  const send = async (): Promise<void> => {
    const part = acquireBuffer(PART_BYTES).fill(sent.length)
    places.add(placeOf(part))
    sent.push(Buffer.from(part))
    stream.sendParts([part])
    sender.flush()
    await nextTurn()
  }
  while (stream.queuedBytes < 10 * PART_BYTES) await send()
  expect(places.size).toBeLessThan(sent.length)
  const chunks: Buffer[] = []
  client.on('data', (chunk: Buffer) => chunks.push(chunk)).resume()
  await vi.waitUntil(() => stream.queuedBytes + sender.pendingBytes === 0, { timeout: 20_000 })
  socket.end()
  await once(client, 'end')
  expect(payloadOf(Buffer.concat(chunks)).equals(Buffer.concat(sent))).toBe(true)
  const again = Array.from(places, () => placeOf(acquireBuffer(PART_BYTES)))
  expect(new Set(again)).toEqual(places)
})
