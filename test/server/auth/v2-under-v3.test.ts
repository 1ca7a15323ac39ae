// Goal: v3 authentication protects the v2 API, and its root users can still use it. Method: HTTP
// requests to a member in this process.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { createDiscoveryService } from '../../../src/discovery/discovery-service.js'
import { KeysUpstream } from '../../../src/discovery/keys-upstream.js'
import { parseDialUrl } from '../../../src/net/peer/http/dial-url.js'
import { PasswordThreads } from '../../../src/platform/passwords/password-threads.js'
import { Etcd } from '../../../src/server/etcd.js'
import { MemoryLog } from '../../api/v2/memory-log.js'

let directory = ''
let etcd: Etcd
let token = ''

const basic = (who: string): string => `Basic ${btoa(who)}`

async function v3(path: string, request: object = {}): Promise<{ token?: string }> {
  const init = { method: 'POST', body: JSON.stringify(request), headers: { authorization: token } }
  const response = await fetch(`${etcd.clientUrl}/v3/auth/${path}`, init)
  expect(response.status, path).toBe(200)
  return (await response.json()) as { token?: string }
}

const login = async (name: string): Promise<string> =>
  (await v3('authenticate', { name, password: name })).token ?? ''

async function enable(): Promise<void> {
  await v3('enable')
  token = await login('root')
}

const v2 = (path: string, authorization?: string, method = 'GET'): Promise<Response> =>
  fetch(`${etcd.clientUrl}/v2/${path}`, { method, headers: authorization ? { authorization } : {} })
const status = async (...call: Parameters<typeof v2>): Promise<number> => (await v2(...call)).status

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'v2-under-v3-'))
  const urls = ['http://127.0.0.1:0']
  const listen = { listenClientUrls: urls, listenPeerUrls: urls }
  etcd = await Etcd.start({ dataDir: directory, bcryptCost: 4, ...listen })
  token = ''
  for (const name of ['root', 'admin', 'app']) await v3('user/add', { name, password: name })
  for (const name of ['root', 'app']) await v3('role/add', { name })
  await v3('role/grant', { name: 'app', perm: { permType: 2, key: 'AA==', range_end: 'AA==' } })
  await v3('user/grant', { user: 'app', role: 'app' })
  for (const user of ['root', 'admin']) await v3('user/grant', { user, role: 'root' })
})
afterEach(async () => {
  vi.restoreAllMocks()
  await etcd.stop()
  rmSync(directory, { recursive: true, force: true })
})

test('only a password or a token of a user with the root role is accepted', async () => {
  await enable()
  const denied = [undefined, 'x.1', await login('app'), ...['app:app', 'root:x', 'x:x'].map(basic)]
  for (const path of ['keys/', 'members', 'auth/users']) {
    for (const authorization of [token, basic('admin:admin')])
      expect(await status(path, authorization), path).toBe(200)
    for (const authorization of denied) {
      const response = await v2(path, authorization)
      expect(response.status, `${path} ${authorization}`).toBe(401)
      expect(await response.text()).toContain('password of a v3 user with the root role')
    }
  }
  await v3('disable')
  expect(await status('keys/a', undefined, 'PUT')).toBe(201)
})

test.each([
  ['authentication is enabled', undefined, enable],
  [
    'its password changes',
    'admin:admin',
    () => v3('user/changepw', { name: 'admin', password: 'x' }),
  ],
  ['it loses the role', 'admin:admin', () => v3('user/revoke', { name: 'admin', role: 'root' })],
])('a watch gets no event after %s, while those of root continue', async (_name, who, change) => {
  if (who !== undefined) await enable()
  const lost = await v2('keys/a?wait=true&stream=true', who && basic(who))
  const kept = await v2('keys/a?wait=true', basic('root:root'))
  await change()
  await v2('keys/a?value=secret', token, 'PUT')
  expect(await lost.text()).toBe('')
  expect(await kept.text()).toContain('secret')
})

test('wrong passwords count toward the throttle of v3 logins', async () => {
  await enable()
  for (let guess = 0; guess < 6; guess++) await v2('keys/', basic(`root:${guess}`))
  await login('root')
  const metrics = await (await fetch(`${etcd.clientUrl}/metrics`)).text()
  expect(metrics).toContain('etcd_server_authentications_total{outcome="failure"} 6')
  expect(metrics).toMatch(/^etcd_server_authentications_delayed_total [12]$/m)
})

test('an unknown user costs a hash, as a wrong password does', async () => {
  await enable()
  const hash = vi.spyOn(PasswordThreads.prototype, 'hash')
  expect(await status('keys/', basic('nobody:x'))).toBe(401)
  expect(hash).toHaveBeenCalledOnce()
})

test('a discovery service needs credentials for the cluster, and its clients none', async () => {
  await enable()
  const upstream = new KeysUpstream([parseDialUrl(etcd.clientUrl)])
  onTestFinished(() => upstream.close())
  const log = new MemoryLog()
  const id = 'a'.repeat(32)
  const options = { upstream, log, urlPrefix: undefined, createToken: () => id }
  expect((await createDiscoveryService(options).inject('/new')).statusCode).toBe(503)
  expect(log.lines[0]?.fields).toMatchObject({ hint: expect.stringContaining('--etcd-user') })
  const service = createDiscoveryService({ ...options, credentials: 'admin:admin' })
  for (const url of ['/new', `/${id}/_config/size`])
    expect((await service.inject(url)).statusCode, url).toBe(200)
})
