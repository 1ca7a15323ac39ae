// Goal: a member serves its own overview data and fetches that of other members for an operator.
// Method: query an in-process member through its JSON API and peer port; a mock server is the
// second member.
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join, resolve } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { METHODS } from '../../../src/client/methods.js'
import { tenantChange } from '../../../src/core/auth/tenant-role.js'
import { Etcd } from '../../../src/index.js'
import {
  HistoryResponse,
  MetricsResponse,
  RevisionsResponse,
} from '../../../src/wire/overviewpb.js'

let directory = ''
let etcd: Etcd
let other: Server
let otherId = 0n
/** The other member's response on its peer port. */
let answer: { status: number; body: Uint8Array } = { status: 404, body: new Uint8Array(0) }
const asked: (string | undefined)[] = []

beforeAll(async () => {
  mkdirSync(resolve('.tmp'), { recursive: true })
  directory = mkdtempSync(join(resolve('.tmp'), 'overview-'))
  etcd = await Etcd.start({
    name: 'one',
    dataDir: join(directory, 'one'),
    listenClientUrls: ['http://127.0.0.1:0'],
    listenPeerUrls: ['http://127.0.0.1:0'],
  })
  other = createServer((request, response) => {
    // Status 403 on a Raft stream would tell the member that it was removed.
    if (!request.url?.startsWith('/members/overview/')) return void response.writeHead(404).end()
    asked.push(request.url)
    response.writeHead(answer.status).end(answer.body)
  }).listen(0, '127.0.0.1')
  await once(other, 'listening')
  const url = `http://127.0.0.1:${(other.address() as AddressInfo).port}`
  // A learner does not vote, so the cluster works without it.
  const { member } = await etcd
    .client()
    .rpc.call(METHODS.memberAdd, { peerURLs: [url], isLearner: true })
  otherId = member?.ID ?? 0n
})
afterAll(async () => {
  await etcd.stop()
  other.close()
  other.closeAllConnections()
  rmSync(directory, { recursive: true, force: true })
})

async function ask(path: string, body: Record<string, unknown>, token = '') {
  const response = await fetch(`${etcd.clientUrl}/v3/${path}`, {
    method: 'POST',
    body: JSON.stringify(body),
    ...(token !== '' && { headers: { authorization: token } }),
  })
  return (await response.json()) as Record<string, unknown>
}
const history = (memberId: bigint | number) =>
  ask('overview/history', { member_id: String(memberId) })
const base64 = (text: string): string => Buffer.from(text).toString('base64')

test('serves its own history to clients and peers', async () => {
  expect(await history(0)).toMatchObject({ interval_ms: 10_000 })
  const page = await fetch(`http://${etcd.peerAddresses[0]}/members/overview/history`)
  const samples = HistoryResponse.decode(new Uint8Array(await page.arrayBuffer()))
  expect(samples).toMatchObject({ outcome: 'ANSWERED', intervalMs: 10_000 })
  expect((await fetch(`http://${etcd.peerAddresses[0]}/members/overview/x`)).status).toBe(404)
})

test("fetches another member's history, and reports when it is unavailable", async () => {
  answer = { status: 200, body: HistoryResponse.encode({ intervalMs: 10_000, watchers: [-1, 7] }) }
  expect(await history(otherId)).toMatchObject({ watchers: [-1, 7] })
  expect(asked).toEqual(['/members/overview/history'])
  answer = { status: 404, body: new Uint8Array(0) }
  expect(await history(otherId)).toEqual({ outcome: 'NOT_OFFERED' })
  answer = { status: 503, body: new Uint8Array(0) }
  expect(await history(otherId)).toEqual({ outcome: 'UNREACHABLE' })
  answer = { status: 200, body: Buffer.from('<html>') }
  expect(await history(otherId)).toMatchObject({ code: 13 })
  expect(await history(12345)).toMatchObject({ message: 'etcdserver: member not found' })
})

test('reports key space usage by prefix, in pages', async () => {
  const put = (key: string, value = '') => ask('kv/put', { key: base64(key), value: base64(value) })
  await put('/registry/pods/a/b', 'x'.repeat(1000))
  await put('/registry/pods/a/c')
  await put('plain')
  await put('gone/a')
  await ask('kv/deleterange', { key: base64('gone/a') })
  const { parts, next } = await ask('overview/space', {})
  expect(next).toBeUndefined()
  expect(parts).toEqual([
    { prefix: base64('/registry/pods/'), keys: '2', bytes: expect.stringMatching(/^10\d\d$/) },
    { keys: '1', bytes: expect.stringMatching(/^\d\d$/) },
  ])
  const below = await ask('overview/space', { prefix: base64('/registry/pods/') })
  expect(below.parts).toMatchObject([{ prefix: base64('/registry/pods/a/'), keys: '2' }])
  expect(await ask('overview/space', { from: base64('q') })).toEqual({})
  // Each prefix is one part, and the number of parts is limited.
  const operations = (from: number) =>
    Array.from({ length: 100 }, (_, at) => ({
      request_put: { key: base64(`many/${1000 + from + at}/x`), value: '' },
    }))
  for (let from = 0; from < 1200; from += 100) await ask('kv/txn', { success: operations(from) })
  const prefix = base64('many/')
  const many = await ask('overview/space', { prefix })
  expect(many.parts).toHaveLength(1000)
  expect(many.next).toBe(base64('many/2000/x'))
  const rest = await ask('overview/space', { prefix, from: many.next })
  expect(rest.parts).toHaveLength(200)
  expect(rest.next).toBeUndefined()
})

test("relays another member's revision history, and serves its own to peers", async () => {
  const ofOther = () => ask('overview/revisions', { member_id: String(otherId) })
  answer = { status: 200, body: RevisionsResponse.encode({ marks: [{ ageMs: 7, revision: 5 }] }) }
  expect(await ofOther()).toEqual({ marks: [{ age_ms: '7', revision: '5' }] })
  expect(asked.at(-1)).toBe('/members/overview/revisions')
  answer = { status: 404, body: new Uint8Array(0) }
  expect(await ofOther()).toEqual({ outcome: 'NOT_OFFERED' })
  const own = await fetch(`http://${etcd.peerAddresses[0]}/members/overview/revisions`)
  expect(RevisionsResponse.decode(new Uint8Array(await own.arrayBuffer())).outcome).toBe('ANSWERED')
})

test('serves the metrics for a diagnosis, and relays those of other members', async () => {
  const { text } = await ask('overview/metrics', {})
  expect(text).toMatch(/^etcd_server_has_leader 1$/m)
  expect(text).toContain('etcd_disk_wal_fsync_duration_seconds_bucket')
  expect(text).not.toMatch(/^#|^grpc_|backend_commit_duration_seconds_bucket/m)
  const own = await fetch(`http://${etcd.peerAddresses[0]}/members/overview/metrics`)
  expect(MetricsResponse.decode(new Uint8Array(await own.arrayBuffer())).text).toContain(
    'etcd_server_has_leader',
  )
  answer = { status: 200, body: MetricsResponse.encode({ text: 'a 1', timeMs: 7 }) }
  expect(await ask('overview/metrics', { member_id: String(otherId) })).toEqual({
    text: 'a 1',
    time_ms: '7',
  })
})

test('serves its slowest requests only to root, and to peers only where that is safe', async () => {
  const { requests } = await ask('overview/slow-requests', {})
  const keys = (requests as { type: string; key: string }[]).map(({ type, key }) => [type, key])
  expect(keys).toContainEqual(['Put', base64('plain')])
  const peer = `http://${etcd.peerAddresses[0]}/members/overview/slow-requests`
  expect((await fetch(peer)).status).toBe(200)
  const { rpc } = etcd.client()
  for (const name of ['root', 'eve']) await rpc.call(METHODS.userAdd, { name, password: 'pw' })
  await rpc.call(METHODS.userGrantRole, { user: 'root', role: 'root' })
  const { grant } = tenantChange({ name: 'team', prefix: 'team/', limits: { maxKeys: 9 } }, [])
  await rpc.call(METHODS.roleAdd, { name: 'tenant/team' })
  await rpc.call(METHODS.roleGrantPermission, { name: 'tenant/team', perm: grant })
  const peerMetrics = async () =>
    (await fetch(`http://${etcd.peerAddresses[0]}/members/overview/metrics`)).text()
  expect(await peerMetrics()).toContain('tenant="team"')
  await rpc.call(METHODS.authEnable, {})
  expect(await peerMetrics()).not.toContain('tenant="team"')
  const tokenOf = async (name: string): Promise<string> =>
    String((await ask('auth/authenticate', { name, password: 'pw' })).token)
  const [root, eve] = [await tokenOf('root'), await tokenOf('eve')]
  expect(await ask('overview/history', {})).toMatchObject({ code: 3 })
  expect(await ask('overview/history', {}, eve)).toMatchObject({ interval_ms: 10_000 })
  expect(await ask('overview/metrics', {})).toMatchObject({ code: 3 })
  expect((await ask('overview/metrics', {}, eve)).text).toContain('tenant="team"')
  expect(await ask('overview/revisions', {})).toMatchObject({ code: 3 })
  expect(await ask('overview/revisions', {}, eve)).not.toHaveProperty('code')
  expect(await ask('overview/slow-requests', {}, eve)).toMatchObject({ code: 7 })
  expect(await ask('overview/space', {}, eve)).toMatchObject({ code: 7 })
  expect(await ask('overview/slow-requests', {}, root)).toHaveProperty('requests')
  expect(await ask('overview/space', {}, root)).toHaveProperty('parts')
  expect((await fetch(peer)).status).toBe(403)
  answer = { status: 403, body: new Uint8Array(0) }
  const other = { member_id: String(otherId) }
  expect(await ask('overview/slow-requests', other, root)).toEqual({ outcome: 'NOT_SHARED' })
})
