// Goal: `etcdctl tenant` creates, lists and changes tenants, which survive a restart with their
// usage. Method: a member over the network.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { runEtcdctl } from '../../../src/cmd/etcdctl/program.js'
import { Etcd } from '../../../src/index.js'
import { RecordedConsole } from './recorded-console.js'

const parent = resolve('.tmp')
let directory = ''
let etcd: Etcd

const start = () =>
  Etcd.start({
    dataDir: join(directory, 'data'),
    listenClientUrls: ['http://127.0.0.1:0'],
    listenPeerUrls: ['http://127.0.0.1:0'],
  })

beforeAll(async () => {
  mkdirSync(parent, { recursive: true })
  directory = mkdtempSync(join(parent, 'tenant-'))
  etcd = await start()
})
afterAll(async () => {
  await etcd.stop()
  rmSync(directory, { recursive: true, force: true })
})

async function ctl(...words: readonly string[]) {
  const console = new RecordedConsole('')
  const code = await runEtcdctl(['--endpoints', etcd.clientUrl, ...words], {
    console,
    environment: {},
  })
  return { code, stdout: console.stdout, stderr: console.stderr }
}
const list = async () => JSON.parse((await ctl('tenant', 'list', '-w', 'json')).stdout)

test('a tenant is created, limited, changed and removed', async () => {
  const made = await ctl('tenant', 'add', 'a', '--prefix', '/a/', '--max-bytes', '1kB')
  expect(made).toEqual({ code: 0, stdout: 'Tenant a added\n', stderr: '' })
  expect((await ctl('put', '/a/1', 'x'.repeat(500))).code).toBe(0)
  const refused = await ctl('put', '/a/2', 'x'.repeat(500))
  expect(refused.code).toBe(1)
  expect(refused.stderr).toContain('etcdserver: tenant a has reached its limit of 1000 bytes')

  const more = ['--max-bytes', '1MiB', '--max-keys', '2', '--writes-per-second', '1000']
  more.push('--max-history-bytes', '2MB')
  expect((await ctl('tenant', 'update', 'a', ...more)).stdout).toBe('Tenant a updated\n')
  expect((await ctl('put', '/a/2', 'x'.repeat(500))).code).toBe(0)
  expect((await ctl('put', '/a/3', 'x')).stderr).toContain('its limit of 2 keys')
  expect((await ctl('tenant', 'update', 'a', '--max-keys', '0')).code).toBe(0)
  expect((await ctl('put', '/a/3', 'x')).code).toBe(0)
  await ctl('put', '/a/3', 'y')
  const limits = { maxBytes: 1_048_576, writesPerSecond: 1000, maxHistoryBytes: 2e6 }
  const used = { bytes: expect.any(Number), keys: 3, watches: 0, historyBytes: 15 }
  expect(await list()).toEqual([{ name: 'a', prefix: '/a/', limits, used }])
  expect((await ctl('tenant', 'list')).stdout).toMatch(
    /^a, \/a\/, 1.0 kB of 1.0 MB, 3, 0, at most 1000, 15 B of 2.0 MB\n$/,
  )
})

test('tenants and their usage survive a restart', async () => {
  const before = await list()
  await etcd.stop()
  etcd = await start()
  expect(await list()).toEqual(before)
  expect((await ctl('tenant', 'remove', 'a')).stdout).toBe('Tenant a removed\n')
  expect(await list()).toEqual([])
  expect(await (await fetch(`${etcd.clientUrl}/metrics`)).text()).not.toContain('tenant="a"')
})

test('invalid arguments are rejected with an explanation', async () => {
  const said = async (...words: string[]) => (await ctl('tenant', ...words)).stderr
  expect(await said('add', 'b')).toContain('requires --prefix')
  expect(await said('add', 'a b', '--prefix', '/')).toContain('invalid tenant name "a b"')
  expect(await said('add', 'b', '--prefix', '/b/', '--max-bytes', '2 apples')).toContain(
    'invalid --max-bytes "2 apples"',
  )
  expect(await said('add', 'b', '--prefix', '/b/', '--max-keys', '-1')).toContain('--max-keys')
  expect(await said('update', 'b')).toContain('requires a limit to change')
  expect(await said('update', 'b', '--max-keys', '1')).toContain('there is no tenant b')
  expect(await said('remove', 'b')).toContain('there is no tenant b')
  await ctl('tenant', 'add', 'b', '--prefix', '/b/')
  expect(await said('add', 'b', '--prefix', '/c/')).toContain('tenant b already exists')
})

test('control characters in a prefix are escaped in every format', async () => {
  const prefix = '/c\x1b[8m\u009b\n/'
  expect((await ctl('tenant', 'add', 'c', '--prefix', prefix)).stderr).toBe('')
  for (const format of ['simple', 'table'])
    expect((await ctl('tenant', 'list', '-w', format)).stdout).toContain('/c\\x1b[8m\\u009b\\n/')
  expect((await ctl('tenant', 'list', '-w', 'json')).stdout).toMatch(/^[ -~]+\n$/)
  expect(await list()).toContainEqual(expect.objectContaining({ prefix }))
})
