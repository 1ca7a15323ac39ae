// Goal: a program can have members in its own process. Method: they are started on free ports with settings alone, asked
// through the v2 API, stopped, and started again.

import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { connect, type Settings } from 'node:http2'
import { join, resolve } from 'node:path'
import { Registry } from 'prom-client'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { METHODS } from '../../src/client/methods.js'
import { Etcd, type EtcdOptions } from '../../src/index.js'

const parent = resolve('.tmp')
let folder = ''

beforeEach(() => {
  mkdirSync(parent, { recursive: true })
  folder = mkdtempSync(join(parent, 'etcd-'))
})
afterEach(() => rmSync(folder, { recursive: true, force: true }))

const start = (name: string, more: EtcdOptions = {}) =>
  Etcd.start({
    name,
    dataDir: join(folder, name),
    listenClientUrls: ['http://127.0.0.1:0'],
    listenPeerUrls: ['http://127.0.0.1:0'],
    enableV2: true,
    ...more,
  })

async function put(etcd: Etcd, value: string) {
  const body = new URLSearchParams({ value })
  const answer = await fetch(`${etcd.clientUrl}/v2/keys/greeting`, { method: 'PUT', body })
  expect(answer.status).toBe(201)
}

async function get(etcd: Etcd) {
  const answer = await fetch(`${etcd.clientUrl}/v2/keys/greeting`)
  const { node } = (await answer.json()) as { node?: { value: string } }
  return node?.value
}

test('two members in one process keep apart, and each keeps its data', async () => {
  const [first, second] = [await start('first'), await start('second')]
  expect(first.clientUrl).toMatch(/^http:\/\/127\.0\.0\.1:[1-9]\d*$/)
  expect(first.clientUrl).toBe(`http://${first.clientAddresses[0]}`)
  expect(first.peerAddresses).toEqual([expect.stringMatching(/:[1-9]\d*$/)])
  await put(first, 'one')
  expect(await get(second)).toBeUndefined()
  await put(second, 'two')
  await first.stop()
  expect(await get(second)).toBe('two')
  const again = await start('first')
  expect(await get(again)).toBe('one')
  await Promise.all([again.stop(), second.stop(), again.stop()])
})

test('a member that listens on port 0 advertises the port that it got', async () => {
  const etcd = await start('first')
  const answer = await fetch(`${etcd.clientUrl}/v2/members`)
  expect(await answer.json()).toMatchObject({
    members: [
      {
        name: 'first',
        clientURLs: etcd.clientUrls,
        peerURLs: [`http://${etcd.peerAddresses[0]}`],
      },
    ],
  })
  await etcd.stop()
})

test('a limit of 0 calls at a time is none', async () => {
  const etcd = await start('first', { maxConcurrentStreams: 0 })
  const session = connect(etcd.clientUrl)
  const [settings] = (await once(session, 'remoteSettings')) as [Settings]
  session.destroy()
  expect(settings.maxConcurrentStreams).toBeGreaterThan(0)
  const answer = await fetch(`${etcd.clientUrl}/v3/kv/range`, {
    method: 'POST',
    body: '{"key":"YQ=="}',
  })
  expect(answer.status).toBe(200)
  await etcd.stop()
})

test('log and metrics go where the program wants them', async () => {
  const lines: string[] = []
  const note = (message: string) => void lines.push(message)
  const log = { isDebugEnabled: false, debug: note, info: note, warn: note, error: note }
  const registry = new Registry()
  const etcd = await start('first', { log, registry })
  await etcd.stop()
  expect(lines).toContain('ready to serve client requests')
  expect(lines).toContain('closed etcd server')
  expect(await registry.metrics()).toContain('etcd_disk_wal_fsync_duration_seconds_count')
})

test.each([
  { enableV2: true, warnings: 1 },
  { enableV2: false, warnings: 0 },
])('who turns on users of v3 reads that v2 keys stay open: %o', async ({ enableV2, warnings }) => {
  const warned: string[] = []
  const quiet = () => undefined
  const warn = (message: string) => void warned.push(message)
  const log = { isDebugEnabled: false, debug: quiet, info: quiet, warn, error: quiet }
  const etcd = await start('first', { enableV2, log })
  const { rpc } = etcd.client()
  await rpc.call(METHODS.userAdd, { name: 'root', options: { noPassword: true } })
  await rpc.call(METHODS.userGrantRole, { user: 'root', role: 'root' })
  await rpc.call(METHODS.authEnable, {})
  await etcd.stop()
  expect(warned.filter((message) => message.includes('not protect v2'))).toHaveLength(warnings)
})

test.each([
  [{ heartbeatInterval: 5000 }, '--election-timeout'],
  [{ listenClientUrls: ['127.0.0.1:0'] }, 'listen-client-urls'],
  [{ initialCluster: ['other=http://127.0.0.1:1'] }, 'first'],
])('settings are checked as flags are: %o', async (more, words) => {
  await expect(start('first', more)).rejects.toThrow(words)
})

test('a member alone needs no name, wherever it listens', async () => {
  const anywhere = ['http://127.0.0.1:0']
  const etcd = await Etcd.start({
    dataDir: join(folder, 'nameless'),
    listenClientUrls: anywhere,
    listenPeerUrls: anywhere,
  })
  const { members } = await etcd.client().rpc.call(METHODS.memberList, {})
  expect(members).toMatchObject([
    { name: 'default', peerURLs: [`http://${etcd.peerAddresses[0]}`] },
  ])
  await etcd.stop()
})

test('a first start that could not make its folders is made again', async () => {
  symlinkSync('absent/disk', join(folder, 'link'))
  await expect(start('m1', { walDir: join(folder, 'link/wal') })).rejects.toThrow('link')
  const etcd = await start('m1')
  await etcd.stop()
})
