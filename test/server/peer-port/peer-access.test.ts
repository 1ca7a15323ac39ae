// Goal: the peer port gives a caller without credentials nothing that the client port withholds,
// and members still promote learners. Method: in-process members on loopback.
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { request } from 'node:https'
import { join, resolve } from 'node:path'
import { afterEach, beforeAll, beforeEach, expect, test } from 'vitest'
import { EtcdClient } from '../../../src/client/client.js'
import { METHODS } from '../../../src/client/methods.js'
import { Etcd } from '../../../src/index.js'
import { type Issued, issue } from '../../platform/tls/issuer.js'
import { freePort } from '../../suites/interop/support/ports.js'

type Settings = Parameters<typeof Etcd.start>[0]

let ca: Issued
/** The certificate of the members, and of the user `root`. */
let own: Issued
let directory = ''
const cleanups: (() => Promise<unknown>)[] = []

beforeAll(async () => {
  ca = await issue('ca', { authority: true })
  own = await issue('root', {}, ca)
})
beforeEach(() => {
  mkdirSync(resolve('.tmp'), { recursive: true })
  directory = mkdtempSync(join(resolve('.tmp'), 'peer-access-'))
  writeFileSync(join(directory, 'ca'), ca.cert)
  writeFileSync(join(directory, 'cert'), own.cert)
  writeFileSync(join(directory, 'key'), own.key)
})
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup()
  rmSync(directory, { recursive: true, force: true })
})

/** Starts a member whose client port requires a certificate. */
async function start(name: string, peerUrl: string, settings: Settings = {}): Promise<Etcd> {
  const etcd = await Etcd.start({
    name,
    dataDir: join(directory, name),
    listenClientUrls: ['https://127.0.0.1:0'],
    listenPeerUrls: [peerUrl],
    initialAdvertisePeerUrls: [peerUrl],
    certFile: join(directory, 'cert'),
    keyFile: join(directory, 'key'),
    trustedCaFile: join(directory, 'ca'),
    clientCertAuth: true,
    bcryptCost: 4,
    ...settings,
  })
  cleanups.push(() => etcd.stop())
  return etcd
}

const newUrl = async (scheme = 'http'): Promise<string> =>
  `${scheme}://127.0.0.1:${await freePort()}`

function rootAt({ clientUrl }: Etcd): EtcdClient {
  const tls = { ca: ca.cert, cert: own.cert, key: own.key }
  const client = new EtcdClient({ endpoints: [clientUrl], tls })
  cleanups.push(() => client.close())
  return client
}

/** Adds the users `root` and `eve`, and returns their tokens. */
async function enableAuth(client: EtcdClient): Promise<Record<'root' | 'eve', string>> {
  for (const name of ['root', 'eve']) await client.call(METHODS.userAdd, { name, password: 'pw' })
  await client.call(METHODS.userGrantRole, { user: 'root', role: 'root' })
  await client.call(METHODS.authEnable, {})
  const tokenOf = async (name: string): Promise<string> =>
    (await client.call(METHODS.authenticate, { name, password: 'pw' })).token
  return { root: await tokenOf('root'), eve: await tokenOf('eve') }
}

/** A leader and a learner that has caught up, with authentication and plaintext peer ports. */
async function leaderWithLearner() {
  const [leaderUrl, learnerUrl] = [await newUrl(), await newUrl()]
  const leader = await start('leader', leaderUrl)
  const root = rootAt(leader)
  const { member } = await root.call(METHODS.memberAdd, { peerURLs: [learnerUrl], isLearner: true })
  const tokens = await enableAuth(root)
  await start('learner', learnerUrl, {
    initialCluster: `leader=${leaderUrl},learner=${learnerUrl}`,
    initialClusterState: 'existing',
  })
  const promote = async (url: string, token?: string): Promise<number> => {
    const headers = token === undefined ? {} : { Authorization: token }
    return (await fetch(`${url}/members/promote/${member?.ID}`, { method: 'POST', headers })).status
  }
  await expect.poll(() => promote(leaderUrl)).not.toBe(412)
  return { root, tokens, promote, leaderUrl, learnerUrl }
}

const learnerCount = async (client: EtcdClient): Promise<number> =>
  (await client.call(METHODS.memberList, { linearizable: true })).members.filter(
    ({ isLearner }) => isLearner,
  ).length

test('a promotion on the peer port needs the token of an administrator', async () => {
  const { root, tokens, promote, leaderUrl, learnerUrl } = await leaderWithLearner()
  for (const token of [undefined, '', 'forged.1', 'forged.999999', tokens.eve])
    expect([await promote(leaderUrl, token), await promote(learnerUrl, token)]).toEqual([403, 500])
  expect(await learnerCount(root)).toBe(1)
  expect(await promote(leaderUrl, tokens.root)).toBe(200)
  expect(await learnerCount(root)).toBe(0)
})

test('a follower promotes for a certificate, and for --join, without a token', async () => {
  const leaderUrl = await newUrl()
  const leader = await start('leader', leaderUrl, { strictReconfigCheck: false })
  const root = rootAt(leader)
  await enableAuth(root)
  const follower = rootAt(await start('follower', await newUrl(), { join: [leaderUrl] }))
  await expect.poll(() => learnerCount(root)).toBe(0)
  const learner = await start('learner', await newUrl(), {
    join: [leaderUrl],
    permanentLearners: ['learner'],
  })
  const ID = (await rootAt(learner).call(METHODS.status, {})).header?.memberId
  await expect.poll(() => follower.call(METHODS.memberPromote, { ID })).toHaveProperty('members')
  expect(await learnerCount(root)).toBe(0)
})

test('the peer port serves neither gRPC, nor the overview past client mTLS, nor a web page', async () => {
  const peerUrl = await newUrl()
  await start('one', peerUrl)
  const client = new EtcdClient({ endpoints: [peerUrl] })
  cleanups.push(() => client.close())
  await expect(client.call(METHODS.status, {}, { timeoutMs: 500 })).rejects.toThrow()
  const statusOf = async (path: string, init?: RequestInit): Promise<number> =>
    (await fetch(`${peerUrl}${path}`, init)).status
  const parts = ['history', 'revisions', 'metrics', 'slow-requests', 'clients/0', 'settings']
  const statuses = await Promise.all(parts.map((part) => statusOf(`/members/overview/${part}`)))
  expect(statuses).toEqual([404, 404, 404, 403, 403, 403])
  expect(await statusOf('/members')).toBe(200)
  expect(await statusOf('/members', { headers: { 'Sec-Fetch-Site': 'none' } })).toBe(403)
  expect(await statusOf('/version', { headers: { Origin: 'example.com' } })).toBe(200)
  for (const Origin of [peerUrl, 'null', '']) {
    expect(await statusOf('/members', { headers: { Origin } })).toBe(403)
    expect(await statusOf('/raft', { method: 'POST', headers: { Origin } })).toBe(403)
  }
})

test('a peer certificate gives access to the whole overview', async () => {
  const peerUrl = await newUrl('https')
  const etcd = await start('one', peerUrl, {
    peerCertFile: join(directory, 'cert'),
    peerKeyFile: join(directory, 'key'),
    peerTrustedCaFile: join(directory, 'ca'),
  })
  await enableAuth(rootAt(etcd))
  const options = { ca: ca.cert, cert: own.cert, key: own.key, agent: false }
  for (const part of ['metrics', 'slow-requests', 'clients/0', 'settings']) {
    const sent = request(`${peerUrl}/members/overview/${part}`, options).end()
    const [response] = (await once(sent, 'response')) as [IncomingMessage]
    expect(response.resume().statusCode).toBe(200)
  }
})
