// Goal: keys, watches and responses of the v2 API are bounded, and a watch ends with its permission. Method: the API over a
// store without raft; a stalled client is a reply whose writer needs to drain.
import { EventEmitter } from 'node:events'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { MemoryBudget } from '../../../src/base/scheduling/memory-budget.js'
import type { ChunkListener, Reply } from '../../../src/net/http1/response/reply.js'
import { worksUntil } from '../v3/local-member.js'
import { createLocalServer, type LocalServer } from './local-server.js'

let server: LocalServer
let budget: MemoryBudget
beforeEach(async () => {
  budget = new MemoryBudget(3_000_000)
  server = await createLocalServer({ memoryBudget: budget })
})
afterEach(async () => {
  server.handler.close()
  await server.app.close()
})

const basic = (who: string): string => `Basic ${Buffer.from(who).toString('base64')}`
const set = (key: string, value: string) =>
  server.source.current.set({ path: `/1${key}`, nowMs: 0, value, isDirectory: false })

/** A client that accepts one write, and the next only after `read`. */
function get(key: string, query = '', authorization = '') {
  let listener: ChunkListener | undefined
  const socket = Object.assign(new EventEmitter(), {
    destroyed: false,
    destroy: () => client.close(),
  })
  const client = {
    text: '',
    state: 'open',
    needsDrain: false,
    flush: () => undefined,
    write(text: string) {
      client.text += Buffer.from(text).toString()
      client.needsDrain = true
    },
    end(text: string) {
      client.text += text
      client.state = 'ended'
    },
    read() {
      client.needsDrain = false
      listener?.onDrained()
    },
    close() {
      client.state = 'closed'
      listener?.onClosed()
    },
  }
  const begin = (_headers: unknown, _indexes: unknown, given: ChunkListener) => {
    listener = given
    return client
  }
  const send = (_status: number, _base: unknown, _more: unknown, body: string) => client.end(body)
  const reply = {
    authorization,
    socket,
    send,
    drop: () => client.close(),
    beginWatch: begin,
    beginChunked: begin,
  } as unknown as Reply
  const target = { path: `/v2/keys${key}`, query }
  server.handler.keys.respond({
    method: 'GET',
    target,
    reply,
    baseHeaders: [],
    form: undefined,
  } as never)
  return client
}

const readAll = (client: ReturnType<typeof get>) =>
  worksUntil('the response ends', () => {
    client.read()
    return client.state !== 'open'
  })

test('a new key has a limited depth, and an existing one has none', async () => {
  const ask = async (method: 'PUT' | 'POST' | 'DELETE', key: string) => {
    const response = await server.app.inject({ method, url: `/v2/keys${key}?value=x` })
    return response.json().cause ?? response.statusCode
  }
  expect(await ask('PUT', '/a'.repeat(256))).toBe(201)
  expect(await ask('PUT', '/b'.repeat(257))).toBe('the key has more than 256 levels')
  expect(await ask('POST', '/a'.repeat(256))).toBe('the key has more than 256 levels')
  expect(await ask('PUT', `/${'b'.repeat(3000)}${'/b'.repeat(100)}`)).toContain('262144 characters')
  const deep = '/c'.repeat(300)
  set(deep, 'from etcd')
  expect([await ask('PUT', deep), await ask('DELETE', deep)]).toEqual([200, 200])
})

test('watches are rejected when the budget is used up, and release it', () => {
  budget.reserve('requests', budget.bytesMax - 2000)
  const [first, second] = [get('/a', 'wait=true'), get('/a', 'wait=true')]
  expect([first.state, second.text]).toEqual(['open', expect.stringContaining('too many requests')])
  first.close()
  expect(budget.bytesOf('watches')).toBe(0)
})

test('a large event is reserved once for all slow watchers, and arrives whole', async () => {
  const clients = Array.from({ length: 10 }, () => get('/a', 'wait=true'))
  const value = `${'😀'.repeat(50_000)}x${'😀'.repeat(50_000)}`
  set('/a', value)
  await worksUntil('all have a chunk', () => clients.every(({ text }) => text !== ''))
  expect(budget.bytesOf('events')).toBeLessThan(3 * value.length)
  for (const client of clients) {
    await readAll(client)
    expect(JSON.parse(client.text).node.value === value).toBe(true)
  }
  expect([budget.bytesOf('events'), budget.bytesOf('watches')]).toEqual([0, 0])
})

test('a stalled stream is disconnected when its events exceed the budget', async () => {
  const client = get('/a', 'wait=true&stream=true')
  for (let count = 0; count < 10; count++) set('/a', 'x'.repeat(200_000))
  await worksUntil('it is disconnected', () => client.state === 'closed')
  expect([budget.bytesOf('events'), budget.bytesOf('watches')]).toEqual([0, 0])
})

test('large responses reserve their memory until they are read or closed', async () => {
  set('/dir/a', 'x'.repeat(800_000))
  const [file, listing, rejected] = [get('/dir/a'), get('/dir'), get('/dir')]
  expect(rejected.text).toContain('too many requests')
  listing.close()
  await readAll(file)
  expect(JSON.parse(file.text).node.value).toHaveLength(800_000)
  expect(budget.bytesOf('responses')).toBe(0)
})

test('a long value is quoted as it is read, so its escapes take no memory', async () => {
  set('/a', '\udcff'.repeat(300_000))
  const client = get('/a')
  expect(budget.bytesOf('responses')).toBeLessThan(400_000)
  await readAll(client)
  expect(JSON.parse(client.text).node.value === '\ufffd'.repeat(300_000)).toBe(true)
})

test('a write of a long value responds in chunks, or whole if the budget is used up', async () => {
  const url = await server.app.listen({ host: '127.0.0.1', port: 0 })
  const put = async (letter: string) => {
    const body = new URLSearchParams({ value: letter.repeat(300_000) })
    const response = await fetch(`${url}/v2/keys/a`, { method: 'PUT', body })
    const { node, prevNode } = (await response.json()) as Record<string, { value: string }>
    const values = [node, prevNode].map((one) => one?.value.replace(/(.)\1{299999}/, '$1'))
    return [response.status, response.headers.get('transfer-encoding'), ...values]
  }
  expect(await put('<')).toEqual([201, 'chunked', '<', undefined])
  expect(await put('é')).toEqual([200, 'chunked', 'é', '<'])
  expect(budget.bytesOf('responses')).toBe(0)
  budget.reserve('responses', budget.bytesMax)
  expect(await put('v')).toEqual([200, null, 'v', 'é'])
})

test('a write of a long value reports its status, for the audit log, after its client left', async () => {
  set('/a', 'v'.repeat(300_000))
  const [sendWithIndexes, drop] = [vi.fn(), vi.fn()]
  const socket = Object.assign(new EventEmitter(), { destroyed: true })
  const reply = { authorization: '', socket, sendWithIndexes, drop }
  const target = { path: '/v2/keys/a', query: '' }
  server.handler.keys.respond({ method: 'DELETE', target, reply, baseHeaders: [] } as never)
  await vi.waitUntil(() => sendWithIndexes.mock.calls.length + drop.mock.calls.length > 0)
  expect(sendWithIndexes.mock.calls.map(([status]) => status)).toEqual([200])
})

test('a stalled listing keeps its state, until that exceeds the budget', async () => {
  const fill = (letter: string): void => {
    for (let at = 0; at < 20; at++) set(`/dir/${at}`, letter.repeat(50_000))
  }
  fill('a')
  const kept = get('/dir', 'sorted=true')
  fill('b')
  await readAll(kept)
  const { nodes } = JSON.parse(kept.text).node as { nodes: { value: string }[] }
  expect(nodes.map(({ value }) => value[0]).join('')).toBe('a'.repeat(20))

  const clients = [get('/dir'), get('/dir')]
  fill('c')
  await worksUntil('one is disconnected', () => clients.some(({ state }) => state === 'closed'))
  for (const client of clients) await readAll(client)
  expect(clients.map(({ state }) => state).sort()).toEqual(['closed', 'ended'])
  expect(budget.bytesOf('responses')).toBe(0)
})

test('a watch ends without the next event once its user may not read the key', async () => {
  const ask = async (method: 'PUT' | 'DELETE', path: string, payload?: object) => {
    const headers = { authorization: basic('root:pw') }
    const { statusCode } = await server.app.inject({
      method,
      url: `/v2/auth/${path}`,
      headers,
      ...(payload && { payload }),
    })
    expect(statusCode).toBeLessThan(300)
  }
  await ask('PUT', 'users/root', { user: 'root', password: 'pw' })
  await ask('PUT', 'users/ann', { user: 'ann', password: 'pw', roles: ['root'] })
  await ask('PUT', 'enable')
  const [ann, root] = [
    get('/a', 'wait=true', basic('ann:pw')),
    get('/a', 'wait=true', basic('root:pw')),
  ]
  await worksUntil('both watch', () => server.handler.waiterCount === 2)
  await ask('DELETE', 'users/ann')
  set('/a', 'secret')
  await Promise.all([readAll(ann), readAll(root)])
  expect([ann.text, root.text]).toEqual(['', expect.stringContaining('secret')])
})
