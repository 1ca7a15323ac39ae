// Goal: --max-concurrent-streams limits the calls of all gateway clients together, and excess calls
// queue as in etcd 3.5. Method: a watch occupies the only slot; requests arrive through the fast
// path and through Node's HTTP server.
import { once } from 'node:events'
import { connect } from 'node:net'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { type LocalGateway, startLocalGateway } from './local-gateway.js'

let gateway: LocalGateway
beforeAll(async () => {
  const onError = (error: unknown): void => expect(error).toBeUndefined()
  gateway = await startLocalGateway({ onError, callsMax: 1 })
})
afterAll(() => gateway.stop())

const BODY = '{"key":"Zm9v"}'
const WATCH = '{"create_request":{"key":"Zm9v"}}'
const BY_NODE = { 'Grpc-Metadata-A': 'b' }

const post = (path: string, init: RequestInit = {}): Promise<Response> =>
  fetch(`http://localhost:${gateway.port}/v3/${path}`, { method: 'POST', body: BODY, ...init })

/** Occupies the only slot until the returned function is called. */
async function takePlace(): Promise<() => void> {
  const hangUp = new AbortController()
  const watch = await post('watch', { body: WATCH, signal: hangUp.signal })
  await watch.body?.getReader().read()
  return () => hangUp.abort()
}
const soon = (): Promise<string> => new Promise((resolve) => setTimeout(resolve, 50, 'waits'))

test('requests queue in arrival order while all slots are taken', async () => {
  const free = await takePlace()
  const ended: string[] = []
  const asked = [{}, BY_NODE, {}].map(async (headers, at) => {
    await new Promise((resolve) => setTimeout(resolve, at * 20))
    const { status } = await post('kv/range', { headers })
    ended.push(`${at}: ${status}`)
  })
  expect(await Promise.race([...asked, soon(), soon()])).toBe('waits')
  free()
  await Promise.all(asked)
  expect(ended).toEqual(['0: 200', '1: 200', '2: 200'])
  expect((await post('kv/range')).status).toBe(200)
})

test("a queued request that times out or disconnects gets etcd's error", async () => {
  const free = await takePlace()
  const late = { headers: { 'Grpc-Timeout': '30m' } }
  for (const answer of [
    await post('kv/range', late),
    await post('watch', { body: WATCH, ...late }),
  ]) {
    const text = 'context deadline exceeded'
    expect(answer.status).toBe(504)
    expect(await answer.json()).toEqual({ error: text, code: 4, message: text })
  }
  for (const more of ['', 'Grpc-Metadata-A: b\r\n']) {
    const socket = connect({ port: gateway.port, host: '127.0.0.1', allowHalfOpen: true })
    let text = ''
    socket.on('data', (chunk) => {
      text += chunk
    })
    const head = `POST /v3/kv/range HTTP/1.1\r\nHost: localhost\r\n${more}`
    socket.end(`${head}Content-Length: ${BODY.length}\r\n\r\n${BODY}`)
    await once(socket, 'end')
    expect(text).toMatch(/^HTTP\/1.1 499 /)
    expect(text).toContain('{"code":1,"message":"context canceled",')
  }
  free()
  expect((await post('kv/range')).status).toBe(200)
})
