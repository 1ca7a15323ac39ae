// Goal: examples of v2 key requests, including those that need a failing cluster. Method: fastify's
// inject on a real store without Raft. test/suites/interop/v2/request-table.test.ts compares the full
// table with etcd.
import { connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { V2Store } from '../../../src/core/v2store/store.js'
import { FORM_BYTES_MAX } from '../../../src/net/http1/request/read-body.js'
import { createLocalServer, type LocalServer } from './local-server.js'

type Method = 'GET' | 'HEAD' | 'PUT' | 'POST' | 'DELETE' | 'PATCH' | 'OPTIONS'

let server: LocalServer
beforeEach(async () => {
  server = await createLocalServer()
})
afterEach(() => server.app.close())

const FORM = { 'content-type': 'application/x-www-form-urlencoded' }

function ask(method: Method, path: string, form?: string) {
  const url = `/v2/keys${path}`
  if (form === undefined) return server.app.inject({ method, url })
  return server.app.inject({ method, url, payload: form, headers: FORM })
}

describe('keys', () => {
  test('a new file is created with 201, its indexes and headers', async () => {
    const answer = await ask('PUT', '/foo', 'value=bar')
    expect(answer.statusCode).toBe(201)
    expect(answer.body).toBe(
      '{"action":"set","node":{"key":"/foo","value":"bar","modifiedIndex":4,"createdIndex":4}}\n',
    )
    expect(answer.headers).toMatchObject({
      'content-type': 'application/json',
      'x-etcd-cluster-id': '534a021c215e0774',
      'x-etcd-index': '4',
      'x-raft-index': '5',
      'x-raft-term': '2',
      'access-control-allow-origin': '*',
    })
  })

  test('updating a directory fails in a cluster with etcd 3.5 members', async () => {
    server.source.current.set({ path: '/0/version', nowMs: 0, value: '3.5.0', isDirectory: false })
    await ask('PUT', '/d', 'dir=true')
    server.source.isAlone = false
    const answer = await ask('PUT', '/d', 'dir=true&prevExist=true&ttl=9')
    expect([answer.statusCode, answer.json().cause]).toEqual([500, 'nodePath /1/d : Not a file ()'])
    server.source.isAlone = true
    expect((await ask('PUT', '/d', 'dir=true&prevExist=true&ttl=9')).statusCode).toBe(200)
  })

  test('an empty Content-Type is treated as missing', async () => {
    const headers = { 'content-type': '' }
    const url = '/v2/keys/a?value=query'
    const answer = await server.app.inject({ method: 'PUT', url, payload: 'value=body', headers })
    expect([answer.statusCode, answer.json().node.value]).toEqual([201, 'query'])
  })

  test('HEAD has the headers of GET and no body', async () => {
    await ask('PUT', '/foo', 'value=bar')
    // Uses a socket, because inject's result for HEAD depends on its version.
    const { port } = new URL(await server.app.listen({ host: '127.0.0.1', port: 0 }))
    const socket = connect(Number(port), '127.0.0.1')
    socket.write('HEAD /v2/keys/foo HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n')
    const answer = await text(socket)
    expect(answer).toMatch(/^HTTP\/1.1 200 OK\r\n[\s\S]*\r\nContent-Length: 88\r\n/i)
    expect(answer.indexOf('\r\n\r\n')).toBe(answer.length - 4)
  })

  test('errors have a code, cause and etcd index, but no Raft index', async () => {
    const answer = await ask('GET', '/nothing/at/all')
    expect(answer.statusCode).toBe(404)
    expect(answer.json()).toEqual({
      errorCode: 100,
      message: 'Key not found',
      cause: '/nothing',
      index: 3,
    })
    expect(answer.headers['x-etcd-index']).toBe('3')
    expect(answer.headers['x-raft-index']).toBeUndefined()
  })

  test('a TTL sets the expiration time, and wraps around as a signed 64-bit integer', async () => {
    server.source.now = Date.UTC(2026, 0, 1)
    const within = (second: string) => expect.stringMatching(`^${second}\\.000\\d{1,6}Z$`)
    const short = await ask('PUT', '/t', 'value=1&ttl=10')
    expect(short.json().node).toMatchObject({ expiration: within('2026-01-01T00:00:10'), ttl: 10 })
    const around = await ask('PUT', '/t', 'value=1&ttl=18446744073709551615')
    expect(around.json().node).toMatchObject({ expiration: within('2025-12-31T23:59:59'), ttl: -1 })
  })

  test.each([
    ['written', 'value=1&ttl=10'],
    ['refreshed', 'prevExist=true&refresh=true&ttl=10'],
  ])('keys %s in one millisecond expire alike after a snapshot', async (_name, form) => {
    const nowMs = Date.UTC(2026, 0, 1)
    server.source.now = nowMs
    const paths = ['/d/a', '/c', '/d/b', '/b', '/a']
    await ask('PUT', '/d', 'dir=true')
    for (const path of paths) await ask('PUT', path, 'value=0')
    for (const path of paths) await ask('PUT', path, form)
    await ask('PUT', '/d', 'dir=true&prevExist=true&ttl=10')
    const loaded = new V2Store()
    loaded.recover(server.source.current.saveNoCopy())
    const expired = (store: V2Store) =>
      store.deleteExpiredKeys(BigInt(nowMs + 11_000) * 1_000_000n, nowMs).map(({ node }) => node)
    expect(expired(loaded)).toEqual(expired(server.source.current))
  })

  test.each(['dir=true&', ''])('%sprevExist=true updates the TTL of a directory', async (dir) => {
    server.source.current.set({ path: '/0/version', value: '3.5.0', nowMs: 0, isDirectory: false })
    await ask('PUT', '/d', 'dir=true&ttl=5')
    const updated = await ask('PUT', '/d', `${dir}prevExist=true&ttl=1000`)
    expect(updated.json().node).toMatchObject({ dir: true, ttl: 1000 })
  })

  test('directory updates in a cluster with etcd get distinct expiries', async () => {
    server.source.now = Date.UTC(2026, 0, 1)
    server.source.isAlone = false
    await ask('PUT', '/d', 'dir=true')
    const update = async () => (await ask('PUT', '/d', 'dir=true&prevExist=true&ttl=9')).json().node
    expect((await update()).expiration).not.toBe((await update()).expiration)
  })

  test('a prevIndex of 2^64 - 1 fails the comparison', async () => {
    await ask('PUT', '/foo', 'value=bar')
    const answer = await ask('PUT', '/foo', 'value=x&prevIndex=18446744073709551615')
    expect(answer.json()).toMatchObject({ errorCode: 101 })
  })

  test.each([
    'etcdserver: request timed out',
    'etcdserver: server stopped',
    'etcdserver: too many requests',
  ])('%s is error 300 with index 0', async (reason) => {
    server.source.failure = reason
    for (const answer of [
      await ask('PUT', '/foo', 'value=bar'),
      await ask('GET', '/foo?quorum=true'),
    ]) {
      expect(answer.statusCode).toBe(500)
      expect(answer.headers['x-etcd-index']).toBe('0')
      expect(answer.json()).toEqual({
        errorCode: 300,
        message: 'Raft Internal Error',
        cause: reason,
        index: 0,
      })
    }
  })

  test('a quorum read waits for a ReadIndex, and no read goes through the Raft log', async () => {
    const { source } = server
    await ask('GET', '/?recursive=true')
    await ask('HEAD', '/?quorum=true')
    expect(source.linearizedCount).toBe(0)
    expect((await ask('GET', '/?quorum=true&wait=true')).json().node).toEqual({ dir: true })
    expect([source.linearizedCount, source.proposed]).toEqual([1, []])
    source.failure = 'etcdserver: request timed out'
    const failed = await ask('GET', '/?quorum=true')
    expect(failed.json()).toMatchObject({ errorCode: 300, cause: source.failure })
  })

  test('an oversized form is rejected with error 210', async () => {
    const answer = await ask('PUT', '/foo', `value=${'x'.repeat(FORM_BYTES_MAX)}`)
    expect(answer.json()).toMatchObject({ errorCode: 210, cause: 'http: POST too large' })
  })

  test('the response to a refresh has no refresh field', async () => {
    await ask('PUT', '/foo', 'value=bar&ttl=10')
    const answer = await ask('PUT', '/foo', 'ttl=20&refresh=true')
    expect(Object.keys(answer.json())).toEqual(['action', 'node', 'prevNode'])
  })

  test('non-canonical paths are redirected on every route', async () => {
    for (const [url, location] of [
      ['//v2/keys/a?x=1', '/v2/keys/a?x=1'],
      ['/health//more', '/health/more'],
      ['/v2/keys//%20', '/v2/keys/%20'],
    ]) {
      const answer = await server.app.inject({ method: 'GET', url: url ?? '' })
      expect([answer.statusCode, answer.headers.location]).toEqual([307, location])
    }
  })
})
