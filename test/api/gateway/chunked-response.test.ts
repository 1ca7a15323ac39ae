// Goal: a unary response is one HTTP chunk while it fits the budget, on the fast path and through
// Node's server. Method: raw sockets to an in-memory member.
import { once } from 'node:events'
import { connect } from 'node:net'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { MemoryBudget } from '../../../src/base/scheduling/memory-budget.js'
import { type LocalGateway, startLocalGateway } from './local-gateway.js'

const KEYS = 40
const VALUE = Buffer.alloc(60_000, 'v').toString('base64')
const ALL = { key: btoa('k'), range_end: btoa('l') }
const budget = new MemoryBudget(64 * 2 ** 20)
let gateway: LocalGateway

beforeAll(async () => {
  gateway = await startLocalGateway({ budget, onError: (error) => expect(error).toBeUndefined() })
  for (let at = 0; at < KEYS; at++) {
    const body = JSON.stringify({ key: btoa(`k${at}`), value: VALUE })
    await (
      await fetch(`http://localhost:${gateway.port}/v3/kv/put`, { method: 'POST', body })
    ).text()
  }
})
afterAll(() => gateway.stop())

function send(request: object, headers: string, version = '1.1') {
  const body = JSON.stringify(request)
  const socket = connect(gateway.port, '127.0.0.1').setEncoding('latin1')
  const start = `POST /v3/kv/range HTTP/${version}\r\nHost: localhost\r\nConnection: close\r\n`
  socket.write(`${start}${headers}Content-Length: ${body.length}\r\n\r\n${body}`)
  return socket
}

/** The number of keys in the response, and of its chunks; 0 = it is not chunked. */
async function range(...request: Parameters<typeof send>) {
  let text = ''
  for await (const part of send(...request)) text += part
  const bodyAt = text.indexOf('\r\n\r\n') + 4
  let rest = text.slice(bodyAt)
  const chunks: string[] = []
  while (/transfer-encoding: chunked/i.test(text.slice(0, bodyAt)) && rest !== '0\r\n\r\n') {
    const start = rest.indexOf('\r\n') + 2
    const end = start + Number.parseInt(rest, 16)
    expect(rest.slice(end, end + 2)).toBe('\r\n')
    chunks.push(rest.slice(start, end))
    rest = rest.slice(end + 2)
  }
  return { keys: JSON.parse(chunks.join('') || rest).kvs.length, chunks: chunks.length }
}

describe.each([
  ['the fast path', ''],
  ["Node's server", 'Grpc-Metadata-A: b\r\n'],
])('%s', (_, headers) => {
  test('declares the length of a short response, and sends any other as one chunk', async () => {
    expect(await range({ ...ALL, limit: 1, keys_only: true }, headers)).toEqual({
      keys: 1,
      chunks: 0,
    })
    expect(await range({ ...ALL, limit: 1 }, headers)).toEqual({ keys: 1, chunks: 1 })
    expect(await range(ALL, headers)).toEqual({ keys: KEYS, chunks: 1 })
    await expect.poll(() => budget.bytesOf('output')).toBe(0)
  })

  test.each([0, 2 ** 20])('streams a response if only %d bytes may be buffered', async (free) => {
    const held = budget.bytesMax / 8 - free
    budget.reserve('output', held)
    const { keys, chunks } = await range(ALL, headers)
    budget.release('output', held)
    expect([keys, chunks > 1]).toEqual([KEYS, true])
    await expect.poll(() => budget.bytesOf('output')).toBe(0)
  })

  test('releases the buffer of a client that disconnects', async () => {
    const socket = send(ALL, headers)
    await once(socket, 'readable')
    socket.resetAndDestroy()
    await expect.poll(() => budget.bytesOf('output')).toBe(0)
  })
})

test('HTTP/1.0 has no chunks', async () => {
  expect(await range({ ...ALL, limit: 1 }, '', '1.0')).toEqual({ keys: 1, chunks: 0 })
  expect(await range(ALL, '', '1.0')).toEqual({ keys: KEYS, chunks: 0 })
})
