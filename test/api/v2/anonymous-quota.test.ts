// Goal: with v3 authentication, anonymous v2 writes have a memory quota, and other writes have none.
// Method: HTTP requests to the v2 API with a quota that holds two large values.
import { afterEach, beforeEach, expect, test } from 'vitest'
import { proposeWithinQuota } from '../../../src/api/v2/anonymous-quota.js'
import type { V2Source } from '../../../src/api/v2/source.js'
import { V2Request } from '../../../src/wire/v2-request.js'
import { createLocalServer, type LocalServer } from './local-server.js'

const LARGE = 'v'.repeat(40_000)
const EXHAUSTED = 'anonymous v2 writes have used their share of memory'
const ROOT = { authorization: `Basic ${btoa('root:pw')}` }
let server: LocalServer
let url = ''
let bytesMax = 0

beforeEach(async () => {
  bytesMax = 100_000
  server = await createLocalServer({ anonymousBytesMax: () => bytesMax })
  server.source.hasV3Auth = true
  url = await server.app.listen({ host: '127.0.0.1', port: 0 })
})
afterEach(() => server.app.close())

async function send(path: string, init: RequestInit = {}): Promise<string> {
  const response = await fetch(`${url}/v2/${path}`, { method: 'PUT', ...init })
  const text = await response.text()
  return response.ok ? 'ok' : text
}
const put = (key: string, value: string, headers = {}) =>
  send(`keys/${key}`, { body: new URLSearchParams({ value }), headers })
const putJson = (path: string, body: object, headers = {}) =>
  send(`auth/${path}`, { body: JSON.stringify(body), headers })

test.each([
  ['new keys', ['a', 'b']],
  ['the history of one key', ['c', 'c']],
])('%s can exhaust the quota, but only with v3 authentication', async (_, keys) => {
  for (const key of keys) expect(await put(key, LARGE)).toBe('ok')
  expect(await put('c', LARGE)).toContain(EXHAUSTED)
  expect(await put('small', 'v')).toBe('ok')
  server.source.hasV3Auth = false
  expect(await put('c', LARGE)).toBe('ok')
})

test('a full store accepts heartbeats and deletes, which release the quota', async () => {
  const emptyBytes = server.source.store().treeBytes
  await put('a/b/large', 'v')
  await put('a/b/large?prevExist=true', LARGE)
  await put('a/leader', 'one')
  bytesMax = 30_000
  expect(await put('new', 'v')).toContain(EXHAUSTED)
  expect(await put('a/leader', 'b')).toBe('ok')
  expect(await send('keys/a?recursive=true', { method: 'DELETE' })).toBe('ok')
  expect(server.source.store().treeBytes).toBe(emptyBytes)
  expect(await put('new', 'v')).toBe('ok')
})

test('roles and guests have the quota too, and v2 users do not', async () => {
  bytesMax = 0
  const role = (read: string) => ({ role: 'r', permissions: { kv: { read: [read] } } })
  expect(await putJson('roles/r', role(LARGE + LARGE))).not.toBe('ok')
  expect(await putJson('roles/r', role('/'))).toBe('ok')
  expect(await putJson('users/root', { user: 'root', password: 'pw' })).toBe('ok')
  expect(await send('auth/enable')).toBe('ok')
  expect(await put('a', 'v')).toContain(EXHAUSTED)
  expect(await put('a', LARGE, ROOT)).toBe('ok')
  expect(server.handler.isUnprotected).toBe(true)
  await putJson('roles/guest', { role: 'guest', revoke: { kv: { write: ['/*'] } } }, ROOT)
  expect(server.handler.isUnprotected).toBe(false)
})

test('writes count while they are in flight', () => {
  const pending: Parameters<V2Source['propose']>[1][] = []
  server.source.propose = (_, done) => void pending.push(done)
  const accepted: number[] = []
  const onAccepted = (bytes: number) => void accepted.push(bytes)
  const propose = proposeWithinQuota(server.source, () => bytesMax, onAccepted)
  const write = () =>
    propose(V2Request.create({ Method: 'POST', Path: '/1', Val: LARGE }), () => {})
  for (let count = 0; count < 3; count++) write()
  expect(pending).toHaveLength(2)
  expect(accepted.map((bytes) => bytes > LARGE.length)).toEqual([true, true])
  pending[0]?.({ kind: 'failed', reason: '' })
  write()
  expect(pending).toHaveLength(3)
})
