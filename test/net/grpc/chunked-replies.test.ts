// Goal: a chunked response queues one chunk for a stalled client, and its failure reaches the client
// in a form that it can use and that never repeats a write. Method: raw frames, and methods whose
// chunks the test supplies.
import { expect, onTestFinished, test } from 'vitest'
import { PooledBuffer } from '../../../src/base/bytes/buffer-pool.js'
import type { ChunkedResponse, RpcFailure, UnaryMethod } from '../../../src/ports/rpc.js'
import {
  block,
  ERROR,
  FLAG,
  FRAME,
  frame,
  headers,
  pseudo,
  RawClient,
} from '../http2/raw-client.js'
import { Note, startEchoServer } from './echo-service.js'

const CHUNK_BYTES = 250_000
const STOPPED: RpcFailure = { status: 14, message: 'stopped' }
const GO = ['user-agent', 'grpc-go/1.83.2', 'client-api-version', '3.7.5']
const PYTHON = ['user-agent', 'grpc-python/1.51.1 grpc-c/29.0.0']

/** Calls a method whose response fails after `chunkCount` chunks. */
async function call(name: string, metadata: string[], chunkCount: number, windowBytes = 1 << 20) {
  const path = `/etcdserverpb.KV/${name}`
  const chunks = { requestedCount: 0 }
  const response: ChunkedResponse = {
    length: 10 * CHUNK_BYTES,
    next: (done) => {
      const hasMore = chunks.requestedCount++ < chunkCount
      queueMicrotask(() => done(hasMore ? [new PooledBuffer(CHUNK_BYTES)] : STOPPED))
    },
    close: () => undefined,
  }
  const method: UnaryMethod<unknown, unknown> = {
    kind: 'unary',
    path,
    request: Note,
    response: Note as UnaryMethod<unknown, unknown>['response'],
    inChunks: () => response,
    handle: (_, unary) => unary.reply({}),
  }
  const server = await startEchoServer({ methods: [method] })
  const client = RawClient.open(server.port, [4, windowBytes])
  onTestFinished(() => {
    client.close()
    return server.close()
  })
  const fields = block(...pseudo(path), 'content-type', 'application/grpc', ...metadata)
  client.send(
    frame(FRAME.WINDOW_UPDATE, 0, 0, Buffer.of(0, 0x10, 0, 0)),
    headers(1, FLAG.END_HEADERS, fields),
    frame(FRAME.DATA, FLAG.END_STREAM, 1, Buffer.alloc(5)),
  )
  return { client, chunks }
}

test("Go's client gets a reset that it retries if a Range fails inside its message", async () => {
  const { client } = await call('Range', GO, 1)
  expect(await client.streamEnd(1)).toBe(ERROR.REFUSED_STREAM)
})

test.each([
  ['Txn', GO],
  ['DeleteRange', GO],
  ['Put', GO],
  ['Range', PYTHON],
])('a %s that fails inside its message ends with the status for %j', async (name, metadata) => {
  const { client } = await call(name, metadata, 1)
  expect([await client.streamEnd(1), client.field(1, 'grpc-status')]).toEqual(['end', '14'])
})

test.each([
  'Range',
  'Txn',
])('a %s that fails before its first chunk begins no message', async (name) => {
  const { client } = await call(name, GO, 0)
  await client.streamEnd(1)
  expect([client.bodyBytes(1), client.field(1, 'grpc-status')]).toEqual([0, '14'])
})

test('the next chunk is not requested while part of a pooled one is queued', async () => {
  const { client, chunks } = await call('Range', GO, 10, 200_000)
  await expect.poll(() => client.bodyBytes(1)).toBe(200_000)
  await client.sync()
  expect(chunks.requestedCount).toBe(1)
})
