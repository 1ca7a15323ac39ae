// Goal: a member frees the state that a received snapshot or a self-repair has replaced, and serves
// no request from the discarded state in the meantime.
// Method: members in this process, with long-lived calls of every kind. Weak references to the parts
// of the old state must be empty after a garbage collection.

import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { leaseId } from '../../../src/base/ids.js'
import { METHODS } from '../../../src/client/methods.js'
import { SimpleClient } from '../../../src/client/simple-client.js'
import { tenantChange, tenantRole } from '../../../src/core/auth/tenant-role.js'
import { collectGarbage } from '../../../src/runtime/garbage-collection.js'
import type { Etcd, EtcdOptions } from '../../../src/server/etcd.js'
import { EtcdServer } from '../../../src/server/etcd-server.js'
import { Backend } from '../../../src/store/backend/backend.js'
import { CallsRequest, CallsResponse } from '../../../src/wire/capturepb.js'
import { WatchCreateRequest } from '../../../src/wire/rpc.js'
import { Members } from '../../suites/crash/corruption/members.js'
import { eventually } from '../../support/until.js'

const NAMES = ['a', 'b', 'c']
const ROOT = { user: 'root', password: 'secret' }
const PATIENT = { timeoutMs: 60_000 }
const CAPTURE = { path: '/capturepb.Capture/Calls', request: CallsRequest, response: CallsResponse }
/** Larger than a segment, so that its segment is sealed. */
const VALUE = 'precious'.repeat(200)
const LONG_TTL = 600
/** More than the setup writes, so that no member needs a snapshot before a test asks for one. */
const RETAINED_ENTRIES = 30

let root: string
let members: Members
let ending: AbortController

beforeEach(() => {
  vi.stubEnv('ETCD_TEST_SEGMENT_BYTES', '1000')
  root = mkdtempSync(join(tmpdir(), 'replaced-'))
  members = new Members(root)
  ending = new AbortController()
})
afterEach(async () => {
  ending.abort()
  vi.restoreAllMocks()
  await members.stopAll()
  rmSync(root, { recursive: true, force: true })
  vi.unstubAllEnvs()
})

const ignore = (): void => undefined

const start = (name: string, options: EtcdOptions = {}) =>
  members.start(name, {
    initialCluster: members.cluster(NAMES),
    snapshotCount: RETAINED_ENTRIES,
    snapshotCatchupEntries: RETAINED_ENTRIES,
    electionTimeout: 1000,
    heartbeatInterval: 50,
    bcryptCost: 4,
    ...options,
  })

/** Starts a cluster with a tenant and users. `member` starts last, and so is a follower. */
async function startCluster(hasAuth: boolean, clientThreads = 0) {
  const [other] = await Promise.all([start('a'), start('b')])
  const started = vi.spyOn(EtcdServer, 'start')
  const backups = { backupDir: join(root, 'backups'), backupLogInterval: '1s' }
  const member = await start('c', { ...backups, auditLog: join(root, 'audit'), clientThreads })
  const server: EtcdServer = await started.mock.results[0]?.value

  const { rpc } = member.client(PATIENT)
  const { grant: perm } = tenantChange({ name: 't', prefix: 'k', limits: { maxKeys: 99 } }, [])
  await rpc.call(METHODS.roleAdd, { name: tenantRole('t') })
  await rpc.call(METHODS.roleGrantPermission, { name: tenantRole('t'), perm })
  await rpc.call(METHODS.userAdd, { name: ROOT.user, password: ROOT.password })
  await rpc.call(METHODS.userGrantRole, { user: ROOT.user, role: 'root' })
  const body = JSON.stringify(ROOT)
  await fetch(`${member.clientUrl}/v2/auth/users/root`, { method: 'PUT', body })
  if (hasAuth) await rpc.call(METHODS.authEnable, {})

  const options = { ...PATIENT, ...(hasAuth && ROOT) }
  const { signal } = ending
  const remote = new SimpleClient({ ...options, endpoints: [member.clientUrl], signal })
  return { member, server, remote, local: member.client(options), writer: other.client(options) }
}

const watchV2 = ({ clientUrl }: Etcd, signal: AbortSignal) =>
  fetch(`${clientUrl}/v2/keys/never?wait=true`, { signal })

/** Opens calls that stay open until the test ends. Returns a watch of the key `watched`. */
async function openCalls(member: Etcd, client: SimpleClient) {
  const { signal } = ending
  const changes = client.watch('watched', { fromRevision: 1 })[Symbol.asyncIterator]()
  await client.put('watched', 'before')
  await changes.next()
  await client.liveMap({ prefix: 'map/' })
  const lease = await client.lease(LONG_TTL)
  await client.put('leased', 'x', { lease })
  const [name, id] = [Buffer.from('lock'), leaseId(lease.id)]
  await client.lock(name, { ttlSeconds: LONG_TTL })
  client.rpc.call(METHODS.lock, { name, lease: id }, { signal }).catch(ignore)
  await eventually(async () => expect(await client.count({ prefix: 'lock/' })).toBe(2))
  await client.rpc.call(METHODS.campaign, { name: Buffer.from('vote'), lease: id })
  const observed = client.rpc.stream(METHODS.observe, { signal })
  await observed.send({ name: Buffer.from('vote') })
  await observed.end()
  await observed.responses.next()
  const captured = client.rpc.stream(CAPTURE, { signal })
  await captured.send({})
  await captured.end()
  await captured.responses.next()
  await (await fetch(`${member.clientUrl}/metrics`)).text()
  return changes
}

type WeakParts = readonly (readonly [name: string, part: WeakRef<object>])[]

const weakPartsOf = ({ member }: EtcdServer): WeakParts =>
  Object.entries(member.state).map(([name, part]) => [name, new WeakRef(part)])

async function expectCollected(parts: WeakParts): Promise<void> {
  await vi.waitFor(
    () => {
      collectGarbage('major')
      expect(parts.filter(([, part]) => part.deref()).map(([name]) => name)).toEqual([])
    },
    { timeout: 20_000, interval: 500 },
  )
}

/** Drops the member's messages while the others write, so that it needs a snapshot. */
async function catchUpBySnapshot(server: EtcdServer, writer: SimpleClient): Promise<void> {
  const before = new WeakRef(server.member.state)
  const deliver = vi.spyOn(server.member.inbox, 'deliver').mockImplementation(ignore)
  for (let count = 0; count < 3 * RETAINED_ENTRIES; count++)
    await eventually(() => writer.put('key', `${count}`))
  deliver.mockRestore()
  await eventually(() => expect(server.member.state === before.deref()).toBe(false))
}

test.each([false, true])('received snapshots free the old state (auth: %s)', async (hasAuth) => {
  const { member, server, remote, writer } = await startCluster(hasAuth)
  const changes = await openCalls(member, remote)
  // The first round has no open v2 watch, and the second has one.
  for (const round of ['first', 'second']) {
    const v2Watch = new AbortController()
    await watchV2(member, v2Watch.signal)
    if (round === 'first') v2Watch.abort()
    const parts = weakPartsOf(server)
    await catchUpBySnapshot(server, writer)
    await expectCollected(parts)
    await writer.put('watched', round)
    expect((await changes.next()).value).toMatchObject({ value: round })
    v2Watch.abort()
  }
})

/** Lets the member receive a snapshot, and holds it after it has discarded its old state. */
async function holdInstallation(server: EtcdServer, writer: SimpleClient) {
  const { v2 } = server.member.state
  const released = new AbortController()
  const { restoreRows } = Backend.prototype
  vi.spyOn(Backend.prototype, 'restoreRows').mockImplementationOnce(function (
    this: Backend,
    ...given
  ) {
    void once(released.signal, 'abort').then(() => restoreRows.apply(this, given))
  })
  const installed = catchUpBySnapshot(server, writer)
  onTestFinished(() => released.abort())
  await eventually(() => expect(v2.isDiscarded).toBe(true))
  return () => {
    released.abort()
    return installed
  }
}

test.each([false, true])('v2 requests wait for the new state (auth: %s)', async (hasAuth) => {
  const { member, server, writer } = await startCluster(false)
  const ask = async (path: string, init: RequestInit = {}): Promise<number> => {
    const response = await fetch(`${member.clientUrl}/v2/${path}`, init)
    await response.arrayBuffer()
    return response.status
  }
  // Large enough for the snapshot's data to go through a file.
  const body = new URLSearchParams({ value: 'v'.repeat(1_200_000) })
  await ask('keys/large', { method: 'PUT', body })
  if (hasAuth) await ask('auth/enable', { method: 'PUT' })
  const release = await holdInstallation(server, writer)
  const linearize = vi.spyOn(server.member, 'linearize')
  const headers = { authorization: `Basic ${btoa('root:secret')}` }
  const statuses = Promise.all([
    ask('keys/large', { headers }),
    ask('keys/large'),
    ask('auth/users'),
  ])
  await eventually(() => expect(linearize.mock.calls.length).toBeGreaterThanOrEqual(3))
  await release()
  expect(await statuses).toEqual(hasAuth ? [200, 401, 401] : [200, 200, 200])
})

test('open streams fail as retryable while the member has no users', async () => {
  const { server, remote, writer } = await startCluster(true)
  const { signal } = ending
  const { ID } = await remote.rpc.call(METHODS.leaseGrant, { TTL: LONG_TTL })
  const createRequest = WatchCreateRequest.create({ key: Buffer.from('watched') })
  const renewals = remote.rpc.stream(METHODS.leaseKeepAlive, { signal })
  const watches = remote.rpc.stream(METHODS.watch, { signal })
  const exchanges = [
    () => renewals.send({ ID }).then(() => renewals.responses.next()),
    () => watches.send({ createRequest }).then(() => watches.responses.next()),
  ]
  for (const exchange of exchanges) await exchange()
  const release = await holdInstallation(server, writer)
  for (const exchange of exchanges) await expect(exchange()).rejects.toThrow('server stopped')
  // A certificate identifies its user without the user's account.
  const renewal = { operation: 'leaseKeepAlive', request: { ID: leaseId(ID) } } as const
  expect(server.member.authorize({ username: 'other', authRevision: 99 }, renewal)).toBe('STOPPED')
  await release()
})

async function readSnapshot({ rpc }: SimpleClient): Promise<void> {
  const stream = rpc.stream(METHODS.snapshot)
  await stream.send({})
  await stream.end()
  for await (const _ of stream.responses);
}

test.each([0, 1])('a self-repair frees the old state, with %i client threads', async (threads) => {
  const { member, server, local, remote, writer } = await startCluster(true, threads)
  await writer.put('key', VALUE)
  const changes = await openCalls(member, threads === 0 ? local : remote)
  await watchV2(member, ending.signal)
  // Writes the backend.
  await remote.rpc.call(METHODS.hash, {})
  const parts = weakPartsOf(server)
  const path = join(members.dataDir('c'), 'member/leveldb/segments/00000001.seg')
  const bytes = readFileSync(path)
  bytes.write('P', bytes.indexOf(VALUE))
  writeFileSync(path, bytes)
  // Reads every row from its file.
  await expect(readSnapshot(remote)).rejects.toThrow()
  await eventually(() => writer.put('watched', 'after'))
  expect((await changes.next()).value).toMatchObject({ value: 'after' })
  await expectCollected(parts)
})
