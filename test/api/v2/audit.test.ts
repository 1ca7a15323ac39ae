// Goal: the audit log records the user, operation and key of v2 requests, and never a value.
// Method: requests through the fast path and Node's HTTP server, on a store without Raft.
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { afterEach, expect, test } from 'vitest'
import type { AuditEntry, AuditLevel } from '../../../src/ports/audit.js'
import { createLocalServer, type LocalServer } from './local-server.js'

let server: LocalServer | undefined
afterEach(async () => {
  server?.sockets.close()
  await server?.app.close()
})

async function start(level: AuditLevel, isBlocked = () => false, held?: (() => void)[]) {
  const entries: AuditEntry[] = []
  server = await createLocalServer({
    audit: {
      level,
      isBlocked,
      nowMs: () => 0,
      certificateNames: () => ['host-1', 'authority'],
      write: (entry, respond) => {
        entries.push(entry)
        if (held !== undefined && respond !== undefined) held.push(respond)
        else respond?.()
      },
    },
  })
  server.sockets.listen(0, '127.0.0.1')
  await once(server.sockets, 'listening')
  const { port } = server.sockets.address() as AddressInfo
  /** Returns the status of the response. */
  const ask = async (method: string, path: string, more: { who?: string; body?: string } = {}) => {
    const { who, body } = more
    const isForm = path.startsWith('/v2/keys')
    const headers = {
      ...(who === undefined ? {} : { authorization: `Basic ${btoa(who)}` }),
      ...(isForm ? { 'content-type': 'application/x-www-form-urlencoded' } : {}),
    }
    const request = { method, headers, ...(body === undefined ? {} : { body }) }
    const response = await fetch(`http://127.0.0.1:${port}${path}`, request)
    await response.text()
    return response.status
  }
  return { entries, ask }
}

const told = ({ method, user, keys, about, outcome, error }: AuditEntry): string =>
  [method, user, keys.map(({ key }) => key), about, outcome, error].flat().join(' ')

test('entries for writes and rejected requests have the user and key, but no value', async () => {
  const { entries, ask } = await start('write')
  await ask('PUT', '/v2/keys/app/a', { body: 'value=hidden', who: 'pretended:x' })
  await ask('PUT', '/v2/keys/app/a', { body: 'value=hidden&prevValue=hidden2' })
  await ask('GET', '/v2/keys/app/a')
  await ask('PUT', '/v2/auth/users/root', { body: '{"user":"root","password":"hidden"}' })
  await ask('PUT', '/v2/auth/enable')
  await ask('DELETE', '/v2/auth/roles/guest', { who: 'root:hidden' })
  await ask('GET', '/v2/keys/app/a', { who: 'root:wrong' })
  await ask('GET', '/v2/keys/app/a')
  await ask('DELETE', '/v2/keys/app/a', { who: 'root:hidden' })
  const [first] = entries
  expect(first).toMatchObject({ certificate: 'host-1', revision: expect.any(Number) })
  expect(first?.address).toMatch(/^127\.0\.0\.1:\d+$/)
  expect(entries.map(told)).toEqual([
    'PUT /v2/keys  /app/a Created ',
    'PUT /v2/keys  /app/a Precondition Failed Compare failed',
    'PUT /v2/auth/users  root Created ',
    'PUT /v2/auth/enable  OK ',
    'DELETE /v2/auth/roles root guest OK ',
    'GET /v2/keys root /app/a Unauthorized The request requires user authentication',
    'GET /v2/keys  /app/a Unauthorized The request requires user authentication',
    'DELETE /v2/keys root /app/a OK ',
  ])
  expect(JSON.stringify(entries)).not.toContain('hidden')
})

test('level all records reads, and level denied records no permitted request', async () => {
  const all = await start('all')
  await all.ask('GET', '/v2/keys/')
  await all.ask('GET', '/v2/members')
  expect(all.entries.map(told)).toEqual(['GET /v2/keys  / OK ', 'GET /v2/members  OK '])
  server?.sockets.close()
  await server?.app.close()
  const denied = await start('denied')
  await denied.ask('PUT', '/v2/keys/a', { body: 'value=x' })
  await denied.ask('DELETE', '/v2/keys/b')
  expect(denied.entries).toEqual([])
})

test('requests fail while the audit log cannot be written', async () => {
  const { entries, ask } = await start('write', () => true)
  expect(await ask('PUT', '/v2/keys/a', { body: 'value=x' })).toBe(500)
  expect(await ask('PUT', '/v2/auth/enable')).toBe(503)
  expect(entries).toEqual([])
})

test.each([
  ['a write', '/v2/keys/a', 'value=1', 201],
  ['a failed write', '/v2/keys/a?prevExist=true', 'value=1', 404],
  ['a write with a chunked response', '/v2/keys/a', `value=${'v'.repeat(900_000)}`, 201],
  ['a new role', '/v2/auth/roles/r', '{"role":"r"}', 201],
])('the response to %s waits until its line is written', async (_kind, path, body, status) => {
  const held: (() => void)[] = []
  const { ask } = await start('write', undefined, held)
  const response = ask('PUT', path, { body })
  await expect.poll(() => held.length).toBe(1)
  expect(await Promise.race([response, ask('GET', '/v2/keys/')])).toBe(200)
  held[0]?.()
  expect(await response).toBe(status)
})
