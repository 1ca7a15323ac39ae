// Goal: with authentication enabled, a process that knows a member's name, id and address can
// neither read, vote nor propose. Method: in-process members, and requests as a member sends them.
import { once } from 'node:events'
import { rmSync } from 'node:fs'
import { createServer } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { METHODS } from '../../../src/client/methods.js'
import { parseDialUrl } from '../../../src/net/peer/http/dial-url.js'
import { openPeerRequest } from '../../../src/net/peer/http/peer-request.js'
import { generateKeyPem, MemberKey } from '../../../src/platform/member-key/member-key.js'
import { eventually } from '../../support/until.js'
import { KeyedCluster, SECRET } from './keyed-cluster.js'

const STRANGER = new MemberKey(generateKeyPem())

/** The statuses of all routes for members at m1, for a caller that claims to be `from`. */
async function statusesAt(cluster: KeyedCluster, from: bigint, hasKey: boolean): Promise<number[]> {
  const url = parseDialUrl(cluster.peerUrls.get('m1') ?? '')
  const pin = { name: '', connect: (target: object) => STRANGER.connect(target, undefined) }
  const tlsClientOptions = () => ({ rejectUnauthorized: false })
  const agent = { dialTimeoutMs: 60_000, tlsClientOptions, ...(hasKey && { pinOf: () => pin }) }
  const send = async (method: 'GET' | 'POST', path: string, headers = {}) => {
    const request = openPeerRequest(url, { method, path, headers, agent }).end()
    const [response] = await once(request, 'response')
    request.destroy()
    return response
  }
  const { headers: about } = await send('GET', '/members')
  const headers = {
    'X-Server-From': from.toString(16),
    'X-Server-Version': '3.7.0',
    'X-Min-Cluster-Version': '3.0.0',
    'X-Etcd-Cluster-ID': about['x-etcd-cluster-id'],
    'X-Raft-To': about['x-etcd-member-id'],
  }
  const gets = ['message', 'msgapp'].map((kind) => `/raft/stream/${kind}/${from.toString(16)}`)
  const posts = ['/raft', '/raft/snapshot', '/leases', '/leases/internal', '/members/keys/publish']
  const responses = await Promise.all([
    ...[...gets, '/members/hashkv', '/members/keys'].map((path) => send('GET', path, headers)),
    ...posts.map((path) => send('POST', path, headers)),
  ])
  return [...new Set(responses.map(({ statusCode }) => statusCode))]
}

test.each([
  ['http', {}],
  ['https', { peerAutoTls: true }],
])('%s: no route serves a stranger, and no member talks to one', async (scheme, settings) => {
  const cluster = await KeyedCluster.withAuth(settings, scheme)
  const id = await cluster.idOf('m3')
  await cluster.stop('m3')
  // The record must also hold in new processes, whose leader does not know what m3 had.
  await cluster.stop('m1', 'm2')
  let received = ''
  const impostor = createServer((socket) => {
    socket.on('error', () => undefined)
    socket.on('data', (chunk) => {
      received += chunk.toString('latin1')
      socket.destroy()
    })
  })
  onTestFinished(() => void impostor.close())
  const { port } = new URL(cluster.peerUrls.get('m3') ?? '')
  await once(impostor.listen(Number(port), '127.0.0.1'), 'listening')
  await cluster.startAll('m1', 'm2')
  for (const from of [id, 0x1234n])
    for (const hasKey of [false, true])
      expect(await statusesAt(cluster, from, hasKey)).toEqual([412])
  await cluster.expectServing()
  // A process without data still learns that a cluster expects it.
  if (scheme === 'http') await eventually(() => expect(received).toMatch(/X-Etcd-Cluster-ID/))
  expect(received).not.toMatch(new RegExp(`POST /raft|/raft/stream|${SECRET}`))
  await new Promise((resolve) => impostor.close(resolve))
  await cluster.start('m3')
  await cluster.expectServing()
})

test('a member that lost its data waits for the command that its error prints', async () => {
  const cluster = await KeyedCluster.withAuth()
  const [ID, url] = [await cluster.idOf('m3'), cluster.peerUrls.get('m3') ?? '']
  await cluster.stop('m3', 'm2', 'm1')
  rmSync(cluster.dataDir('m3'), { recursive: true })
  await cluster.startAll('m1', 'm2')
  const started = cluster.start('m3', { initialClusterState: 'existing' })
  const command = `etcdctl member update ${ID.toString(16)} --peer-urls=${url}`
  await eventually(() => expect(cluster.logs.get('m3')).toContain(command))
  expect(cluster.running.has('m3')).toBe(false)
  const oldKey = cluster.record('m1').members.find(({ id }) => id === ID)?.key
  await cluster.root().call(METHODS.memberUpdate, { ID, peerURLs: [url] })
  await started
  await cluster.untilKeys(3)
  expect(cluster.record('m3').members.map(({ key }) => key)).not.toContain(oldKey)
  await cluster.expectServing()
})

test('a single member with v2 authentication accepts no peer until that is disabled', async () => {
  const cluster = new KeyedCluster({ enableV2: true })
  await cluster.bootstrap(['m1'])
  expect(await statusesAt(cluster, 0x1234n, false)).not.toContain(412)
  const send = async (method: string, path: string, body?: object): Promise<void> => {
    const headers = {
      'content-type': 'application/json',
      authorization: `Basic ${btoa('root:pw')}`,
    }
    const url = `${cluster.running.get('m1')?.clientUrl}/v2/auth/${path}`
    expect((await fetch(url, { method, headers, body: JSON.stringify(body) })).ok).toBe(true)
  }
  await send('PUT', 'users/root', { user: 'root', password: 'pw' })
  await send('PUT', 'enable')
  expect(await statusesAt(cluster, 0x1234n, false)).toEqual([412])
  await send('DELETE', 'enable')
  expect(await statusesAt(cluster, 0x1234n, false)).not.toContain(412)
})
