// Goal: a program can embed members in its own process. Method: start members on free ports from
// settings alone, query them through the v2 API, stop them and restart them.

import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { connect, type Settings } from 'node:http2'
import { join, resolve } from 'node:path'
import { Registry } from 'prom-client'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { METHODS } from '../../src/client/methods.js'
import { Etcd, type EtcdOptions } from '../../src/index.js'

const parent = resolve('.tmp')
let directory = ''

beforeEach(() => {
  mkdirSync(parent, { recursive: true })
  directory = mkdtempSync(join(parent, 'etcd-'))
})
afterEach(() => rmSync(directory, { recursive: true, force: true }))

const start = (name: string, more: EtcdOptions = {}) =>
  Etcd.start({
    name,
    dataDir: join(directory, name),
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

test('two members in one process are independent, and each keeps its data', async () => {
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

test('a member that listens on port 0 advertises the assigned port', async () => {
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

test('maxConcurrentStreams of 0 means no limit', async () => {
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

test('logs and metrics go to the logger and registry that the program provides', async () => {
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

test("counters keep their names in a program's OpenMetrics registry", async () => {
  const registry = new Registry()
  registry.setContentType(Registry.OPENMETRICS_CONTENT_TYPE as never)
  const etcd = await start('first', { registry })
  await etcd.stop()
  expect(await registry.metrics()).toMatch(/^etcd_mvcc_put_total 0$/m)
})

test.each([
  [{ heartbeatInterval: 5000 }, '--election-timeout'],
  [{ listenClientUrls: ['127.0.0.1:0'] }, 'listen-client-urls'],
  [{ initialCluster: ['other=http://127.0.0.1:1'] }, 'first'],
])('settings are validated like flags: %o', async (more, words) => {
  await expect(start('first', more)).rejects.toThrow(words)
})

test('a single member needs no name, whatever address it listens on', async () => {
  const anywhere = ['http://127.0.0.1:0']
  const etcd = await Etcd.start({
    dataDir: join(directory, 'nameless'),
    listenClientUrls: anywhere,
    listenPeerUrls: anywhere,
  })
  const { members } = await etcd.client().rpc.call(METHODS.memberList, {})
  expect(members).toMatchObject([
    { name: 'default', peerURLs: [`http://${etcd.peerAddresses[0]}`] },
  ])
  await etcd.stop()
})

test('a first start that failed to create its directories can be retried', async () => {
  symlinkSync('absent/disk', join(directory, 'link'))
  await expect(start('m1', { walDir: join(directory, 'link/wal') })).rejects.toThrow('link')
  const etcd = await start('m1')
  await etcd.stop()
})
