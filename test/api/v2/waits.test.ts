// Goal: v2 watches get their events, and hold no resources after a disconnect. Method: real
// connections to the API on a store without Raft.
import { once } from 'node:events'
import { Agent, type ClientRequest, get, type IncomingMessage } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { WATCHER_QUEUE_MAX } from '../../../src/core/v2store/watcher-hub.js'
import { until } from '../../support/until.js'
import { createLocalServer, type LocalServer } from './local-server.js'
import { createStore } from './local-source.js'

let server: LocalServer
let port: number
const requests: ClientRequest[] = []

beforeEach(async () => {
  server = await createLocalServer()
  await new Promise<void>((resolve) => server.sockets.listen(0, '127.0.0.1', resolve))
  port = (server.sockets.address() as AddressInfo).port
})
afterEach(async () => {
  for (const request of requests.splice(0)) request.destroy()
  server.sockets.close()
  await server.app.close()
})

async function wait(query: string): Promise<IncomingMessage> {
  const request = get({ port, path: `/v2/keys/${query}`, agent: false })
  requests.push(request)
  request.on('error', () => undefined)
  const [response] = (await once(request, 'response')) as [IncomingMessage]
  return response.setEncoding('utf8')
}

async function textOf(response: IncomingMessage): Promise<string> {
  let text = ''
  for await (const chunk of response) text += chunk
  return text
}

const set = (key: string, value: string): void => {
  server.source.current.set({ path: `/1/${key}`, nowMs: 0, value, isDirectory: false })
}

describe('a v2 watch', () => {
  test('gets the headers at once, and the event when it occurs', async () => {
    const response = await wait('a?wait=true')
    expect(response.headers).toMatchObject({ 'x-etcd-index': '3', 'transfer-encoding': 'chunked' })
    expect(server.handler.waiterCount).toBe(1)
    set('a', '1')
    expect(JSON.parse(await textOf(response))).toMatchObject({ action: 'set' })
    expect(server.handler.waiterCount).toBe(0)
    expect(server.source.current.watcherCount).toBe(0)
  })

  test('gets an event that 600 watchers share', async () => {
    const responses = []
    // The accept queue has 128 entries on macOS, and 200 on Windows.
    while (responses.length < 600)
      responses.push(...(await Promise.all(Array.from({ length: 100 }, () => wait('a?wait=true')))))
    expect(server.source.current.watcherCount).toBe(600)
    set('a', 'for all')
    const texts = new Set(await Promise.all(responses.map(textOf)))
    expect(texts.size).toBe(1)
    expect(server.handler.waiterCount).toBe(0)
  })

  test('is removed when its client disconnects', async () => {
    await wait('a?wait=true')
    await wait('a?wait=true&stream=true')
    expect(server.source.current.watcherCount).toBe(2)
    for (const request of requests) request.destroy()
    await until(() => server.handler.waiterCount === 0)
    expect(server.source.current.watcherCount).toBe(0)
  })

  test('leaks no listener on a keep-alive connection', async () => {
    const connected = once(server.app.server, 'connection')
    await server.app.listen({ port: 0, host: '127.0.0.1' })
    const { port: nodePort } = server.app.server.address() as AddressInfo
    const agent = new Agent({ keepAlive: true, maxSockets: 1 })
    const counts: number[] = []
    for (let at = 0; at < 3; at++) {
      const request = get({ port: nodePort, path: '/v2/keys/a?wait=true', agent })
      const [response] = (await once(request, 'response')) as [IncomingMessage]
      set('a', String(at))
      await textOf(response)
      const [socket] = (await connected) as [Socket]
      await until(() => server.handler.waiterCount === 0)
      counts.push(socket.listenerCount('end'))
    }
    agent.destroy()
    expect(new Set(counts).size).toBe(1)
  })

  test('is closed when its stream is not read and its queue is full', async () => {
    const response = await wait('?wait=true&stream=true&recursive=true')
    response.pause()
    const value = 'x'.repeat(100_000)
    let written = 0
    while (server.source.current.watcherCount > 0 && written < 1000) {
      set('a', value)
      written++
      await new Promise((resolve) => setImmediate(resolve))
    }
    expect(written).toBeGreaterThan(WATCHER_QUEUE_MAX)
    expect(written).toBeLessThan(1000)
    const lines = (await textOf(response)).trim().split('\n')
    expect(lines.length).toBeLessThan(written)
    expect(lines.map((line) => JSON.parse(line).node.modifiedIndex)).toEqual(
      lines.map((_, at) => 4 + at),
    )
  })

  test('moves to the new store when a snapshot is installed', async () => {
    const once = await wait('a?wait=true')
    const late = await wait('b?wait=true')
    const missed = await wait('c?wait=true')
    const fresh = createStore()
    fresh.set({ path: '/1/a', nowMs: 0, value: 'while away', isDirectory: false })
    server.source.current = fresh
    expect(JSON.parse(await textOf(once)).node).toMatchObject({ value: 'while away' })
    set('b', 'later')
    expect(JSON.parse(await textOf(late)).node).toMatchObject({ value: 'later' })
    for (let at = 0; at < 1200; at++) {
      fresh.set({ path: '/1/other', nowMs: 0, value: '', isDirectory: false })
    }
    const cleared = createStore()
    cleared.recover(fresh.saveNoCopy())
    for (let at = 0; at < 1200; at++) {
      cleared.set({ path: '/1/other', nowMs: 0, value: '', isDirectory: false })
    }
    server.source.current = cleared
    expect(await textOf(missed)).toBe('')
  })

  test('that streams gets all events in an installed snapshot, and continues', async () => {
    const stream = await wait('a?wait=true&stream=true')
    const fresh = createStore()
    const values = ['one', 'two', 'three']
    for (const value of values) fresh.set({ path: '/1/a', nowMs: 0, value, isDirectory: false })
    server.source.current = fresh
    await until(() => fresh.watcherCount === 1)
    set('a', 'four')
    let text = ''
    for await (const chunk of stream) {
      text += chunk
      if (text.split('\n').length > 4) break
    }
    const heard = text.trim().split('\n')
    expect(heard.map((line) => JSON.parse(line).node.value)).toEqual([...values, 'four'])
  })

  test('ends at server shutdown', async () => {
    const response = await wait('a?wait=true')
    const streaming = await wait('a?wait=true&stream=true')
    await server.app.close()
    expect([await textOf(response), await textOf(streaming)]).toEqual(['', ''])
    expect(server.source.current.watcherCount).toBe(0)
  })
})
