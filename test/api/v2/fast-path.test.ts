// Goal: the fast path responds as Node's HTTP server does, and hands over requests that it does not
// understand. Method: send raw bytes to both; the responses must match except for header order and
// Connection headers.
import { once } from 'node:events'
import { type AddressInfo, connect, type Socket } from 'node:net'
import { text as textOf } from 'node:stream/consumers'
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import type { V2Outcome } from '../../../src/api/v2/source.js'
import { createLocalServer, type LocalServer } from './local-server.js'

let server: LocalServer
let fastPathPort: number
let nodePort: number
const sockets: Socket[] = []

beforeEach(async () => {
  server = await createLocalServer()
  await new Promise<void>((resolve) => server.sockets.listen(0, '127.0.0.1', resolve))
  fastPathPort = (server.sockets.address() as AddressInfo).port
  await server.app.listen({ port: 0, host: '127.0.0.1' })
  nodePort = (server.app.server.address() as AddressInfo).port
})
afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.destroy()
  server.sockets.close()
  await server.app.close()
})

function open(port: number): Socket {
  const socket = connect(port, '127.0.0.1')
  sockets.push(socket)
  return socket.on('error', () => undefined)
}

/** Sends the chunks in order, and reads until `answers` complete responses have arrived. */
async function exchange(port: number, pieces: readonly string[], answers: number): Promise<string> {
  const socket = open(port)
  let text = ''
  socket.setEncoding('latin1').on('data', (chunk: string) => {
    text += chunk
  })
  for (const piece of pieces) {
    socket.write(piece, 'latin1')
    await new Promise((resolve) => setTimeout(resolve, 10))
  }
  while (countAnswers(text) < answers && !socket.destroyed) {
    await new Promise((resolve) => setTimeout(resolve, 5))
  }
  socket.destroy()
  return text
}

function countAnswers(text: string): number {
  let count = 0
  for (let at = 0; ; count++) {
    const end = text.indexOf('\r\n\r\n', at)
    if (end === -1) return count
    const length = /content-length: (\d+)/i.exec(text.slice(at, end))?.[1]
    at = end + 4 + Number(length ?? 0)
    if (at > text.length) return count
  }
}

/** Normalizes responses: ignores header order and the Connection header. */
const normal = (text: string): string =>
  text
    .split('\r\n')
    .filter((line) => !/^(date|connection|keep-alive):/i.test(line))
    .map((line) => (/^[\w-]+: /.test(line) ? line.replace(/^[^:]+/, (n) => n.toLowerCase()) : line))
    .sort()
    .join('\n')

const HOST = 'Host: a\r\n'
const FORM = `${HOST}Content-Type: application/x-www-form-urlencoded\r\n`
const put = (path: string, body: string): string =>
  `PUT /v2/keys${path} HTTP/1.1\r\n${FORM}Content-Length: ${body.length}\r\n\r\n${body}`
const read = (path: string): string => `GET /v2/keys${path} HTTP/1.1\r\n${HOST}\r\n`

describe('the fast path', () => {
  const cases: readonly (readonly [string, readonly string[], number])[] = [
    ['a read', [read('/none')], 1],
    ['requests in a row', [read('/none') + read('/') + read('?sorted=x')], 3],
    ['a body in one piece', [put('/a', 'prevExist=true&value=x')], 1],
    ['a body that comes later', [put('/a', 'prevExist=true').slice(0, -4), 'true'], 1],
    ['a head in pieces', ['GET /v2/ke', 'ys/none HTTP/1.1\r\nHo', 'st: a\r\n\r\n'], 1],
    [
      'a read, then a head in pieces',
      [`${read('/none')}GET /v2/keys`, ` HTTP/1.1\r\n${HOST}\r\n`],
      2,
    ],
    [
      'a delete with a body',
      [`DELETE /v2/keys/x HTTP/1.1\r\n${HOST}Content-Length: 3\r\n\r\nabc`],
      1,
    ],
    ['a post without a body', [`POST /v2/keys/x/%zz HTTP/1.1\r\n${HOST}\r\n`], 1],
    ['a method in lower case', [`get /v2/keys HTTP/1.1\r\n${HOST}\r\n`], 1],
    ['another path', [`GET /version HTTP/1.1\r\n${HOST}\r\n`], 1],
    ['a path beside the keys', [`GET /v2/keysx HTTP/1.1\r\n${HOST}\r\n`], 1],
    ['an unclean path', [read('//a')], 1],
    ['a bad escape', [read('/%zz')], 1],
    ['bytes that are not UTF-8', [read('/%ff') + put('/%fe', 'prevExist=true&value=%ff')], 2],
    ['an empty type', [put('/a?prevExist=true', 'x').replace(/(?<=Type:).*/, '')], 1],
    ['no host', ['GET /v2/keys HTTP/1.1\r\n\r\n'], 1],
    ['no fields at all but one', ['GET /v2/keys HTTP/1.1\r\nA: b\r\n\r\n'], 1],
    [
      'two lengths',
      [`PUT /v2/keys HTTP/1.1\r\n${HOST}Content-Length: 1\r\nContent-Length: 2\r\n\r\nx`],
      1,
    ],
    ['a length that is none', [`PUT /v2/keys HTTP/1.1\r\n${HOST}Content-Length: x\r\n\r\nx`], 1],
    [
      'chunks',
      [
        `PUT /v2/keys/c HTTP/1.1\r\n${FORM}Transfer-Encoding: chunked\r\n\r\n9\r\nprevExist\r\n0\r\n\r\n`,
      ],
      1,
    ],
    ['a folded field', [`GET /v2/keys HTTP/1.1\r\n${HOST}X: a\r\n b\r\n\r\n`], 1],
    ['a field without colon', [`GET /v2/keys HTTP/1.1\r\n${HOST}nonsense\r\n\r\n`], 1],
    ['a space before the colon', [`GET /v2/keys HTTP/1.1\r\n${HOST}X : a\r\n\r\n`], 1],
    ['bare newlines', ['GET /v2/keys HTTP/1.1\nHost: a\n\n'], 1],
    ['HTTP/1.0', [`GET /v2/keys HTTP/1.0\r\n${HOST}\r\n`], 1],
    ['close', [`GET /v2/keys HTTP/1.1\r\n${HOST}Connection: close\r\n\r\n`], 1],
    ['keep-alive', [`GET /v2/keys HTTP/1.1\r\n${HOST}Connection: Keep-Alive\r\n\r\n`], 1],
    ['HEAD', [`HEAD /v2/machines HTTP/1.1\r\n${HOST}Connection: close\r\n\r\n`], 1],
    ['two spaces', [`GET  /v2/keys HTTP/1.1\r\n${HOST}\r\n`], 1],
    ['an absolute target', [`GET http://a/v2/keys/none HTTP/1.1\r\n${HOST}\r\n`], 1],
    ['a long head', [`GET /v2/keys HTTP/1.1\r\n${HOST}X: ${'x'.repeat(9000)}\r\n\r\n`], 1],
    ['a long body', [put('/a', `prevExist=true&value=${'x'.repeat(70_000)}`)], 1],
  ]

  test.each(cases)('responds to %s as Node does', async (_name, pieces, answers) => {
    const fast = await exchange(fastPathPort, pieces, answers)
    const node = await exchange(nodePort, pieces, answers)
    expect(normal(fast)).toBe(normal(node))
    expect(fast).not.toBe('')
  })

  test.each([
    ['a read', '/', 200],
    ['an error', '/none', 404],
    ['a watch', '/a?wait=true&waitIndex=1', 200],
    ['a chunked listing', '/d', 200],
  ])('%s with Connection: close is served, and no later request runs', async (_, path, status) => {
    const set = (key: string, value: string): unknown =>
      server.source.current.set({ path: `/1${key}`, nowMs: 0, value, isDirectory: false })
    set('/a', 'x')
    for (let at = 0; at < 100; at++) set(`/d/${at}`, 'x'.repeat(6000))
    let handedOver = 0
    server.app.server.on('connection', () => handedOver++)
    const socket = open(fastPathPort)
    socket.write(read(path).replace(HOST, `${HOST}Connection: Close\r\n`) + put('/b', 'value=1'))
    let text = ''
    for await (const chunk of socket) text += String(chunk)
    expect(text.match(/HTTP\/1\.1 \d+|^connection: .*/gim)).toEqual([
      `HTTP/1.1 ${status}`,
      'Connection: close',
    ])
    expect(text).toMatch(/}\n(?:\r\n0\r\n\r\n)?$/)
    expect(handedOver).toBe(0)
    expect(await exchange(fastPathPort, [read('/b')], 1)).toContain('404 Not Found')
  })

  test('input is dropped while the last response is unsent', async () => {
    const client = open(fastPathPort)
    const [accepted] = (await once(server.sockets, 'connection')) as [Socket]
    sockets.push(accepted)
    // The socket stays open, as it does until a client has read a large response.
    vi.spyOn(accepted, 'destroySoon').mockReturnValue()
    client.write(read('/').replace(HOST, `${HOST}Connection: close\r\n`))
    await once(client, 'data')
    const concat = vi.spyOn(Buffer, 'concat')
    onTestFinished(() => concat.mockRestore())
    for (const text of ['more', 'and more']) accepted.emit('data', Buffer.from(text))
    expect(concat).not.toHaveBeenCalled()
  })

  test('slow pipelined reads yield to the event loop, and survive a half-close', async () => {
    const client = open(fastPathPort)
    const [accepted] = (await once(server.sockets, 'connection')) as [Socket]
    client.write(read('/first'))
    await once(client, 'data')
    let nowMs = performance.now()
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => (nowMs += 4))
    onTestFinished(() => clock.mockRestore())
    const keys = [...'abcdefgh'].map((key) => `/${key.repeat(4000)}`)
    accepted.emit('data', Buffer.from(keys.map(read).join('')))
    expect(accepted.isPaused()).toBe(true)
    const responses = await textOf(client.end())
    expect(responses.match(/(?<="cause":")[^"]+/g)).toEqual(keys)
  })

  test('small requests that wait for their time do not pause the socket, which takes memory', async () => {
    const client = open(fastPathPort)
    const [accepted] = (await once(server.sockets, 'connection')) as [Socket]
    client.write(read('/first'))
    await once(client, 'data')
    let nowMs = performance.now()
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => (nowMs += 20))
    onTestFinished(() => clock.mockRestore())
    for (const key of ['/slow', '/waits']) accepted.emit('data', Buffer.from(read(key)))
    expect(accepted.isPaused()).toBe(false)
    expect(await textOf(client.end())).toContain('/waits')
  })

  test('a half-close in the middle of a body gets 400, as from Node', async () => {
    const texts = [fastPathPort, nodePort].map(async (port) => {
      const socket = connect({ port, host: '127.0.0.1', allowHalfOpen: true })
      sockets.push(socket)
      let text = ''
      socket.setEncoding('latin1').on('data', (chunk: string) => {
        text += chunk
      })
      socket.write(put('/a', 'value=12').slice(0, -1))
      await new Promise((resolve) => setTimeout(resolve, 10))
      socket.end()
      await once(socket, 'end')
      return normal(text)
    })
    expect(await texts[0]).toBe(await texts[1])
    expect(await texts[0]).toContain('400 Bad Request')
  })

  test('raw and percent-encoded bytes in a path are equivalent, on and off the fast path', async () => {
    const wait = '?wait=true&waitIndex=x'
    for (const path of ['/ä%20ö', '//ä', `/ä${wait}`]) {
      const raw = Buffer.from(read(path), 'utf8').toString('latin1')
      const [typed, escaped] = await Promise.all([
        exchange(fastPathPort, [raw], 1),
        exchange(fastPathPort, [read(path.replace('ä', '%C3%A4').replace('ö', '%C3%B6'))], 1),
      ])
      expect(typed).toMatch(/^HTTP\/1\.1 (404|307|400) /)
      expect(typed).toContain(path.startsWith('//') ? 'Location: /v2/keys/%C3%A4' : '"errorCode":')
      expect(normal(typed)).toBe(normal(escaped))
    }
  })

  test('keys and values that differ only in invalid UTF-8 bytes stay distinct', async () => {
    const says = async (request: string): Promise<string> => {
      const [fast, node] = [fastPathPort, nodePort].map((port) => exchange(port, [request], 1))
      expect(normal((await fast) ?? '')).toBe(normal((await node) ?? ''))
      return ((await fast) ?? '').split('\r\n\r\n')[1] ?? ''
    }
    await exchange(fastPathPort, [put('/r%FF', 'value=%ff')], 1)
    await exchange(nodePort, [put('/r%FE', 'value=\xfe&ttl=')], 1)
    expect(await says(read('/r%FF'))).toMatch(
      /^{"action":"get","node":{"key":"\/r\\ufffd","value":/,
    )
    expect(await says(read('/r%EF%BF%BD'))).toContain('"errorCode":100')
    expect(await says(put('/r%FE', 'prevValue=%FF&value=x'))).toContain('"errorCode":101')
    await exchange(nodePort, [put('/r%FE', 'prevValue=%FE&value=x')], 1)
    expect(await says(read('/r%FE'))).toContain('"value":"x"')
    expect(await says(read('/r%ff'))).toContain('"value":"\\ufffd"')
  })

  test('pipelined requests get responses in order while the first awaits its commit', async () => {
    const waiting: (() => void)[] = []
    const propose = server.source.propose.bind(server.source)
    server.source.propose = (operation, done: (outcome: V2Outcome) => void) => {
      waiting.push(() => propose(operation, done))
    }
    const both = exchange(fastPathPort, [put('/a', 'value=1') + read('/a')], 2)
    while (waiting.length === 0) await new Promise((resolve) => setTimeout(resolve, 5))
    waiting[0]?.()
    const statuses = [...(await both).matchAll(/HTTP\/1\.1 (\d+)/g)].map((match) => match[1])
    expect(statuses).toEqual(['201', '200'])
  })

  test('requests that trickle in during a pending write get responses after it, in order', async () => {
    const waiting: (() => void)[] = []
    const propose = server.source.propose.bind(server.source)
    server.source.propose = (operation, done: (outcome: V2Outcome) => void) => {
      waiting.push(() => propose(operation, done))
    }
    const socket = open(fastPathPort)
    await once(socket, 'connect')
    let text = ''
    socket.setEncoding('latin1').on('data', (chunk: string) => {
      text += chunk
    })
    const names = Array.from({ length: 20 }, (_, at) => `/none${at}`)
    socket.write(put('/a', 'value=1'))
    for (const name of names) {
      await new Promise((resolve) => setTimeout(resolve, 2))
      socket.write(read(name))
    }
    while (waiting.length === 0) await new Promise((resolve) => setTimeout(resolve, 5))
    waiting[0]?.()
    const causes = (): string[] =>
      [...text.matchAll(/"cause":"([^"]+)"/g)].map(([, name = '']) => name)
    while (causes().length < names.length) await new Promise((resolve) => setTimeout(resolve, 5))
    expect(text.startsWith('HTTP/1.1 201 ')).toBe(true)
    expect(causes()).toEqual(names)
    socket.write(read('/last'))
    while (!text.includes('/last')) await new Promise((resolve) => setTimeout(resolve, 5))
  })

  test('the response to a disconnected client is dropped', async () => {
    const waiting: (() => void)[] = []
    server.source.propose = (_operation, done: (outcome: V2Outcome) => void) => {
      waiting.push(() => done({ kind: 'failed', reason: 'too late' }))
    }
    const socket = open(fastPathPort)
    socket.write(put('/a', 'value=1'))
    while (waiting.length === 0) await new Promise((resolve) => setTimeout(resolve, 5))
    socket.resetAndDestroy()
    const connections = (): Promise<number> =>
      new Promise((resolve) => server.sockets.getConnections((_error, count) => resolve(count)))
    while ((await connections()) > 0) await new Promise((resolve) => setTimeout(resolve, 5))
    waiting[0]?.()
    expect(await exchange(fastPathPort, [read('/none')], 1)).toContain('404 Not Found')
  })

  test('applies backpressure to a client that does not read', async () => {
    server.source.current.set({
      path: '/1/big',
      nowMs: 0,
      value: 'x'.repeat(200_000),
      isDirectory: false,
    })
    let reads = 0
    const readNode = server.source.current.read.bind(server.source.current)
    server.source.current.read = (options) => {
      reads++
      return readNode(options)
    }
    const socket = open(fastPathPort)
    await once(socket, 'connect')
    socket.pause()
    socket.write(read('/big').repeat(200))
    await new Promise((resolve) => setTimeout(resolve, 200))
    expect(reads).toBeLessThan(150)
    let bytes = 0
    socket.on('data', (chunk: Buffer) => {
      bytes += chunk.length
    })
    socket.resume()
    while (bytes < 40_000_000) await new Promise((resolve) => setTimeout(resolve, 5))
    expect(reads).toBe(200)
  })

  test.each([
    ['a wait that the history serves', '?wait=true&waitIndex=4'],
    ['a wait for a cleared index', '?wait=true&waitIndex=1'],
    ['a wait', '?wait=true'],
    ['a wait whose parameter is escaped', '?%77ait=true&recursive=true'],
    ['a stream', '?wait=true&stream=true'],
  ])('%s gets the same response as from Node', async (_name, query) => {
    const { current } = server.source
    const value = 'Ä'.repeat(300)
    for (let at = 0; at < 1001; at++) {
      current.set({ path: '/1/w', nowMs: 0, value: at === 0 ? value : 'x', isDirectory: false })
    }
    const texts: string[] = []
    const ports = [fastPathPort, nodePort]
    for (const port of ports) {
      open(port)
        .setEncoding('latin1')
        .on('data', (chunk: string) => {
          texts[ports.indexOf(port)] = (texts[ports.indexOf(port)] ?? '') + chunk
        })
        .write(read(`/w${query.replace('waitIndex=4', `waitIndex=${current.index}`)}`))
    }
    while (texts[0] === undefined || texts[1] === undefined) {
      await new Promise((resolve) => setTimeout(resolve, 5))
    }
    current.set({ path: '/1/w', nowMs: 0, value, isDirectory: false })
    // Node.js 24 merges the writes of one event-loop iteration into one chunk.
    await new Promise((resolve) => setTimeout(resolve, 5))
    current.set({ path: '/1/w', nowMs: 0, value: 'last', isDirectory: false })
    await new Promise((resolve) => setTimeout(resolve, 50))
    for (let turn = 0; turn < 400 && normal(texts[0]) !== normal(texts[1]); turn++)
      await new Promise((resolve) => setTimeout(resolve, 5))
    expect(normal(texts[0])).toBe(normal(texts[1]))
    expect(texts[0]).toMatch(/^HTTP\/1\.1 (200|400)/)
  })

  test('coalesced responses keep their order and their non-ASCII characters', async () => {
    const { current } = server.source
    current.set({ path: '/1/u', nowMs: 0, value: 'Ä€😀', isDirectory: false })
    const pieces = [read('/none') + read('/u') + read('/'), read('/u') + read('/u')]
    const fast = await exchange(fastPathPort, pieces, 5)
    expect(normal(fast)).toBe(normal(await exchange(nodePort, pieces, 5)))
    const statuses = [...fast.matchAll(/HTTP\/1\.1 (\d+)/g)].map((match) => match[1])
    expect(statuses).toEqual(['404', '200', '200', '200', '200'])
    expect(Buffer.from(fast, 'latin1').toString('utf8')).toContain('"value":"Ä€😀"')
  })

  test('a watch pipelined after unread responses gets its event', async () => {
    const value = 'x'.repeat(50_000)
    server.source.current.set({ path: '/1/big', nowMs: 0, value, isDirectory: false })
    const socket = open(fastPathPort)
    await once(socket, 'connect')
    socket.pause()
    socket.write(read('/big').repeat(200) + read('/a?wait=true'))
    await new Promise((resolve) => setTimeout(resolve, 50))
    let text = ''
    socket.setEncoding('latin1').on('data', (chunk: string) => {
      text += chunk
    })
    socket.resume()
    while (server.handler.waiterCount === 0) await new Promise((resolve) => setTimeout(resolve, 5))
    server.source.current.set({ path: '/1/a', nowMs: 0, value: 'late', isDirectory: false })
    while (!text.endsWith('\r\n0\r\n\r\n')) await new Promise((resolve) => setTimeout(resolve, 5))
    expect(text).toContain('"value":"late"')
  })

  test('requests pipelined after a watch are served once it completes', async () => {
    const both = exchange(fastPathPort, [read('/a?wait=true') + read('/none'), read('/none')], 3)
    while (server.handler.waiterCount === 0) await new Promise((resolve) => setTimeout(resolve, 5))
    server.source.current.set({ path: '/1/a', nowMs: 0, value: 'x', isDirectory: false })
    const statuses = [...(await both).matchAll(/HTTP\/1\.1 (\d+)/g)].map((match) => match[1])
    expect(statuses).toEqual(['200', '404', '404'])
  })

  test('a half-closed client gets its responses, but its watch is cancelled', async () => {
    const waiting: (() => void)[] = []
    const propose = server.source.propose.bind(server.source)
    server.source.propose = (operation, done: (outcome: V2Outcome) => void) => {
      waiting.push(() => propose(operation, done))
    }
    const half = connect({ port: fastPathPort, host: '127.0.0.1', allowHalfOpen: true })
    sockets.push(half)
    let text = ''
    half.setEncoding('latin1').on('data', (chunk: string) => {
      text += chunk
    })
    // The last request goes to Node's server after the half-close; Node rejects its unescaped
    // target.
    const machines = 'GET /v2/machines?ä HTTP/1.1\r\nHost: x\r\n\r\n'
    half.end(put('/a', 'value=1') + read('/a') + machines)
    while (waiting.length === 0) await new Promise((resolve) => setTimeout(resolve, 5))
    await new Promise((resolve) => setTimeout(resolve, 20))
    waiting[0]?.()
    await once(half, 'end')
    const codes = [...text.matchAll(/HTTP\/1\.1 (\d+)/g)].map((match) => match[1])
    expect(codes).toEqual(['201', '200', '200'])

    const waiter = connect({ port: fastPathPort, host: '127.0.0.1', allowHalfOpen: true })
    sockets.push(waiter)
    waiter.write(read('/a?wait=true'))
    while (server.handler.waiterCount === 0) await new Promise((resolve) => setTimeout(resolve, 5))
    waiter.resume().end()
    await once(waiter, 'close')
    expect(server.handler.waiterCount).toBe(0)
  })
})

test.each([
  ['on the fast path', () => fastPathPort],
  ["by Node's server", () => nodePort],
])('a large listing is chunked, also for a half-closed client: %s', async (_, port) => {
  const value = 'ä'.repeat(3000)
  for (let at = 0; at < 100; at++)
    await server.app.inject({
      method: 'PUT',
      url: `/v2/keys/d/${at}`,
      payload: `value=${encodeURIComponent(value)}`,
      headers: { 'content-type': 'application/x-www-form-urlencoded' },
    })
  const client = connect({ port: port(), host: '127.0.0.1', allowHalfOpen: true })
  sockets.push(client)
  client.end('GET /v2/keys/d?recursive=true HTTP/1.1\r\nHost: a\r\n\r\n')
  const chunks: Buffer[] = []
  for await (const chunk of client) chunks.push(chunk as Buffer)
  const answer = Buffer.concat(chunks)
  const headEnd = answer.indexOf('\r\n\r\n')
  const head = answer.toString('latin1', 0, headEnd)
  expect(head).toMatch(/^HTTP\/1\.1 200 OK\r\n/)
  expect(head).toMatch(/X-Etcd-Index: \d+\r\n/i)
  expect(head).toMatch(/Transfer-Encoding: chunked/i)
  const { node } = JSON.parse(withoutChunks(answer.subarray(headEnd + 4)).toString()) as {
    readonly node: { readonly nodes: readonly { readonly value: string }[] }
  }
  expect(node.nodes.map((one) => one.value)).toEqual(Array.from({ length: 100 }, () => value))
})

/** Decodes a chunked body (RFC 9112 7.1). */
function withoutChunks(body: Buffer): Buffer {
  const parts: Buffer[] = []
  for (let at = 0; ; ) {
    const end = body.indexOf('\r\n', at)
    const length = Number.parseInt(body.toString('latin1', at, end), 16)
    if (length === 0) return Buffer.concat(parts)
    parts.push(body.subarray(end + 2, end + 2 + length))
    at = end + 2 + length + 2
  }
}
