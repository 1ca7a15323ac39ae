// Goal: many watch streams of one connection hold a bounded number of partial messages, without a
// deadlock or a delay for other calls. Method: a node:http2 server that sends large messages in two
// parts.
import { once } from 'node:events'
import { createServer, type ServerHttp2Stream } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { EtcdClient } from '../../../src/client/client.js'
import { framed } from '../../../src/client/transport/message-reader.js'
import {
  SESSION_WINDOW_BYTES,
  SharedWindow,
} from '../../../src/client/transport/receive-windows.js'
import { rawMethod } from '../../../src/proxy/grpc/upstream/upstream.js'

const WATCH = rawMethod('/etcdserverpb.Watch/Watch')
const MEBIBYTE = 1024 ** 2

async function start() {
  const server = createServer({ maxSessionMemory: 1000 }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const endpoints = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const client = new EtcdClient({ endpoints }, { sharesWatchWindow: true })
  onTestFinished(async () => {
    await client.close()
    server.close()
  })
  const open = async (method = WATCH) => {
    const call = client.stream(method)
    const received = call.responses.next().catch(() => undefined)
    const [stream] = (await once(server, 'stream')) as [ServerHttp2Stream]
    stream.on('error', () => undefined).respond({ 'content-type': 'application/grpc' })
    return { call, received, stream }
  }
  return open
}

/** Resolves once flow control has let the bytes through. */
const write = (stream: ServerHttp2Stream, bytes: Uint8Array): Promise<unknown> =>
  new Promise((resolve) => stream.write(bytes, resolve))

const roundTrip = ({ session }: ServerHttp2Stream): Promise<unknown> =>
  new Promise((resolve) => session?.ping(resolve))

test('large messages wait while others fill the window, and all of them arrive', async () => {
  const open = await start()
  const message = Buffer.alloc(SESSION_WINDOW_BYTES / 2, 'abc')
  const wire = Buffer.concat(framed(message))
  // More than any stream gets without admission.
  const [head, rest] = [wire.subarray(0, 1.5 * MEBIBYTE), wire.subarray(1.5 * MEBIBYTE)]
  const [first, second, third, fourth] = [await open(), await open(), await open(), await open()]
  for (const { stream } of [first, second]) await write(stream, head)
  const passed: string[] = []
  const heads = Object.entries({ third, fourth }).map(async ([name, { stream }]) => {
    await write(stream, head)
    passed.push(name)
  })

  // Neither a small event nor another method waits.
  const small = await open()
  small.stream.write(Buffer.concat(framed(Buffer.from('small'))))
  const other = await open(rawMethod('/etcdserverpb.KV/RangeStream'))
  other.stream.write(wire)
  await Promise.all([small.received, other.received])
  await roundTrip(first.stream)
  expect(passed).toEqual([])

  first.call.cancel()
  await Promise.race(heads)
  await roundTrip(second.stream)
  expect(passed).toHaveLength(1)
  for (const { stream } of [second, third, fourth]) stream.write(rest)
  for (const { received } of [second, third, fourth])
    expect(message.equals((await received)?.value ?? new Uint8Array(0))).toBe(true)
})

test('a waiting message keeps making progress, so that its server sees no stall', async () => {
  const open = await start()
  const head = Buffer.concat(framed(Buffer.alloc(SESSION_WINDOW_BYTES))).subarray(0, 1000)
  const [admitted, waiting] = [await open(), await open()]
  for (const { stream } of [admitted, waiting]) await write(stream, head)
  await roundTrip(waiting.stream)
  // One byte more than the window that the stream had before its message began.
  await write(waiting.stream, Buffer.alloc(MEBIBYTE - head.length + 1))
  expect(waiting.stream.writableLength).toBe(0)
})

test('streams divide the window, and an admitted message gets all that it lacks', () => {
  const shared = new SharedWindow()
  const streams = Array.from({ length: 1000 }, () => ({ updateWindow: () => undefined }))
  const windows = streams.map((stream) => {
    shared.add(stream)
    return shared.windowOf(stream, 0)
  })
  expect([windows[15], windows[63], windows[999]]).toEqual([MEBIBYTE, MEBIBYTE / 4, MEBIBYTE / 16])
  const stream = { updateWindow: () => undefined }
  shared.add(stream)
  shared.beginMessage(stream, 3 * MEBIBYTE)
  expect(shared.windowOf(stream, 2 * MEBIBYTE)).toBe(2 * MEBIBYTE + MEBIBYTE / 16)
})
