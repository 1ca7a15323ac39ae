// Goal: with authentication enabled, a caller without credentials gets only what this table lists
// as open. Method: every route and method of every port of a member in this process. The routes
// are collected from the member and its sources, so a new route without a row fails.
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { connect } from 'node:http2'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { FastifyInstance } from 'fastify'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { METHOD_OF_PATH } from '../../../src/api/gateway/paths.js'
import { METHODS } from '../../../src/client/methods.js'
import { Etcd } from '../../../src/server/etcd.js'
import { METHOD_ROWS } from '../../suites/interop/api/graceful-shutdown/rows.js'
import { freePort } from '../../suites/interop/support/ports.js'
import { encoded } from '../../suites/memory/support/floods/surface-rows.js'
import { until } from '../../support/until.js'

const HTTP_METHODS = ['GET', 'HEAD', 'POST', 'PUT', 'DELETE', 'PATCH', 'OPTIONS']
const SECRET = 'confidential'
const DENIAL = /user name is empty|permission denied/

/** By service, the methods that deny an anonymous caller and those that serve it. */
const GRPC: Readonly<Record<string, Readonly<{ denied?: string; open?: string }>>> = {
  'etcdserverpb.KV': { denied: 'Range RangeStream Put DeleteRange Txn Compact' },
  'etcdserverpb.Watch': { denied: 'Watch' },
  'etcdserverpb.Lease': {
    denied: 'LeaseGrant LeaseRevoke LeaseKeepAlive LeaseTimeToLive LeaseLeases',
  },
  'etcdserverpb.Cluster': {
    denied: 'MemberAdd MemberRemove MemberUpdate MemberList MemberPromote',
  },
  'etcdserverpb.Maintenance': {
    denied: 'Alarm Status Defragment Hash HashKV Snapshot MoveLeader Downgrade',
  },
  'etcdserverpb.Auth': {
    denied: `AuthEnable AuthDisable UserAdd UserGet UserList UserDelete UserChangePassword
      UserGrantRole UserRevokeRole RoleAdd RoleGet RoleList RoleDelete RoleGrantPermission
      RoleRevokePermission`,
    open: 'Authenticate AuthStatus',
  },
  'v3lockpb.Lock': { denied: 'Lock Unlock' },
  'v3electionpb.Election': { denied: 'Campaign Proclaim Leader Observe Resign' },
  'overviewpb.Overview': {
    denied: 'Clients History Metrics Revisions Settings Space SlowRequests Throttle',
  },
  'capturepb.Capture': { denied: 'Calls' },
  'grpc.health.v1.Health': { open: 'Check List Watch' },
  'grpc.reflection.v1.ServerReflection': { open: 'ServerReflectionInfo' },
  'grpc.reflection.v1alpha.ServerReflection': { open: 'ServerReflectionInfo' },
}
const IS_DENIED = new Map<string, boolean>(
  Object.entries(GRPC).flatMap(([service, kinds]) =>
    Object.entries(kinds).flatMap(([kind, names]) =>
      names.split(/\s+/).map((name) => [`/${service}/${name}`, kind === 'denied'] as const),
    ),
  ),
)

/** A route, the paths that exercise it, and the methods that may succeed. All others must fail. */
type Row = Readonly<{ route: string; paths?: readonly string[]; open: readonly string[] }>
const rows = (open: readonly string[], routes: string): Row[] =>
  routes.split(/\s+/).map((route) => ({ route, open }))
const READ = ['GET', 'HEAD']
/** These only read, and ignore the method. */
const ANY = HTTP_METHODS

const METRICS_PORT: readonly Row[] = [
  ...rows(ANY, '/metrics'),
  ...rows(
    ['GET'],
    `/health /livez /livez/serializable_read /readyz /readyz/data_corruption /readyz/non_learner
    /readyz/linearizable_read /readyz/serializable_read`,
  ),
]
const CLIENT_PORT: readonly Row[] = [
  ...METRICS_PORT,
  ...rows(['GET'], '/version /debug/vars /debug/pprof'),
  // These redirect at most.
  ...rows([], '/ /console /v3'),
  { route: '/debug/pprof/*', paths: ['/debug/pprof/cmdline'], open: ['GET'] },
  ...rows(['GET'], '/console/status'),
  { route: '/console/*', paths: ['/console/'], open: READ },
  // The methods of the gateway have the rows of gRPC.
  { route: '/v3/*', paths: ['/v3/openapi.json'], open: READ },
  { route: '/v3beta/*', paths: ['/v3beta/openapi.json'], open: READ },
]
const V2: Readonly<Record<string, readonly string[]>> = {
  '/v2/keys': ['', '/a', '/a?quorum=true', '/a?wait=true&waitIndex=1', '/?recursive=true'],
  '/v2/members': ['', '/leader', '/1'],
  '/v2/machines': [''],
  '/v2/stats': ['/self', '/leader', '/store'],
  '/v2/auth': ['/enable', '/users', '/users/root', '/roles', '/roles/guest'],
}
/** test/server/member-keys has the callers that know the cluster's id. */
const PEER_PORT: readonly Row[] = [
  ...rows([], '/raft /raft/snapshot'),
  { route: '/raft/stream/', paths: ['/raft/stream/message/1', '/raft/stream/msgapp/1'], open: [] },
  ...rows(ANY, '/raft/probing /downgrade/enabled'),
  ...rows(['GET'], '/version /members /members/silences'),
  ...rows([], '/members/hashkv /members/backend-usage /members/keys /members/keys/publish'),
  ...rows([], '/leases /leases/internal /leases/batch /leases/batch/ttl'),
  // Only until the member has joined.
  ...rows([], '/founder'),
  { route: '/members/promote/', paths: ['/members/promote/1'], open: [] },
  {
    route: '/members/overview/',
    paths: ['history', 'revisions', 'metrics'].map((part) => `/members/overview/${part}`),
    open: ['GET'],
  },
  {
    route: '/members/overview/',
    paths: ['slow-requests', 'clients/0', 'settings', 'throttle/00'].map(
      (part) => `/members/overview/${part}`,
    ),
    open: [],
  },
]

/** The path literals in the sources of a router that has no table of routes. */
function pathsIn(pattern: RegExp, ...places: readonly string[]): string[] {
  const files = places.flatMap((place) => {
    const path = join(import.meta.dirname, '../../../src', place)
    return place.endsWith('.ts') ? [path] : readdirSync(path).map((name) => join(path, name))
  })
  return sorted(files.flatMap((file) => readFileSync(file, 'utf8').match(pattern) ?? []))
}
const sorted = (all: Iterable<string>): string[] => [...new Set(all)].sort()
const routesOf = (table: readonly Row[]): string[] => sorted(table.map(({ route }) => route))
/** A request that passes validation, and so reaches the permission check. */
const requestOf = (path: string): object =>
  path.endsWith('/MemberAdd')
    ? { peerURLs: ['http://127.0.0.1:1'] }
    : (METHOD_ROWS.get(path)?.[0]?.request ?? {})

/** The status of a gRPC call, or its first message. Rejects if the port does not serve gRPC. */
function grpcCall(url: string, path: string): Promise<string> {
  const message = encoded(path, requestOf(path))
  const body = Buffer.concat([Buffer.alloc(5), message])
  body.writeUInt32BE(message.length, 1)
  const session = connect(url)
  return new Promise<string>((resolve, reject) => {
    const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc' }
    const onHeaders = (fields: Readonly<Record<string, unknown>>): void => {
      if ('grpc-status' in fields) resolve(decodeURIComponent(`${fields['grpc-message']}`))
    }
    const call = session.on('error', reject).request(headers).on('error', reject)
    call.on('response', onHeaders).on('trailers', onHeaders)
    call
      .on('data', (chunk) => resolve(String(chunk)))
      .on('close', () => reject(new Error('closed')))
    call.end(body)
  }).finally(() => session.destroy())
}

/** The first chunk of a response, which may be a stream. */
async function gatewayCall(url: string, request: object): Promise<string> {
  const { body } = await fetch(url, { method: 'POST', body: JSON.stringify(request) })
  for await (const chunk of body ?? []) return Buffer.from(chunk).toString()
  return ''
}

async function expectOnlyOpen(url: string, table: readonly Row[], methods = HTTP_METHODS) {
  for (const { route, paths = [route], open } of table) {
    for (const path of paths) {
      const served: string[] = []
      for (const method of methods) {
        const response = await fetch(url + path, { method, redirect: 'manual' })
        expect(await response.text(), `${method} ${path}`).not.toContain(SECRET)
        if (response.ok) served.push(method)
      }
      expect.soft(served, path).toEqual(methods.filter((method) => open.includes(method)))
    }
  }
}

describe.each(['one client port', 'an HTTP-only port'])('a member with %s', (layout) => {
  const directory = mkdtempSync(join(tmpdir(), 'anonymous-'))
  const urls = { grpc: '', http: '', metrics: '', peer: '' }
  /** The routes of each HTTP application. */
  const applications: Set<string>[] = []
  let etcd: Etcd
  let learner: Etcd
  let learnerId: unknown

  beforeAll(async () => {
    const onApplication = (message: unknown): void => {
      const routes = new Set<string>()
      applications.push(routes)
      const { fastify } = message as { fastify: FastifyInstance }
      fastify.addHook('onRoute', ({ url }) => void routes.add(url))
    }
    for (const port of ['grpc', 'http', 'metrics', 'peer'] as const)
      urls[port] = `http://127.0.0.1:${await freePort()}`
    if (layout === 'one client port') urls.http = urls.grpc
    subscribe('fastify.initialization', onApplication)
    etcd = await Etcd.start({
      dataDir: join(directory, 'voter'),
      listenClientUrls: [urls.grpc],
      ...(urls.http !== urls.grpc && { listenClientHttpUrls: [urls.http] }),
      listenMetricsUrls: [urls.metrics],
      listenPeerUrls: [urls.peer],
      enablePprof: true,
      bcryptCost: 4,
    }).finally(() => unsubscribe('fastify.initialization', onApplication))
    const { rpc } = etcd.client()
    await fetch(`${urls.http}/v2/keys/a?value=${SECRET}`, { method: 'PUT' })
    await rpc.call(METHODS.put, { key: Buffer.from('key'), value: Buffer.from(SECRET) })
    const peerURLs = [`http://127.0.0.1:${await freePort()}`]
    learnerId = (await rpc.call(METHODS.memberAdd, { peerURLs, isLearner: true })).member?.ID
    learner = await Etcd.start({
      name: 'learner',
      dataDir: join(directory, 'learner'),
      listenClientUrls: ['http://127.0.0.1:0'],
      listenPeerUrls: peerURLs,
      initialAdvertisePeerUrls: peerURLs,
      initialCluster: [`default=${urls.peer}`, `learner=${peerURLs[0]}`],
      initialClusterState: 'existing',
    })
    await rpc.call(METHODS.userAdd, { name: 'root', password: SECRET })
    await rpc.call(METHODS.userGrantRole, { user: 'root', role: 'root' })
    await rpc.call(METHODS.authEnable, {})
    const metrics = async () => (await fetch(`${urls.metrics}/metrics`)).text()
    await until(async () => !(await metrics()).includes('etcd_network_member_without_key{'))
  })
  afterAll(async () => {
    await learner?.stop()
    await etcd?.stop()
    rmSync(directory, { recursive: true, force: true })
  })

  test('every route has a row', async () => {
    const metrics = await (await fetch(`${urls.metrics}/metrics`)).text()
    const methods = (metrics.match(/^grpc_server_started_total{.*}/gm) ?? []).map((line) => {
      const label = (name: string) => new RegExp(`grpc_${name}="(.*?)"`).exec(line)?.[1]
      return `/${label('service')}/${label('method')}`
    })
    expect(sorted(methods)).toEqual(sorted(IS_DENIED.keys()))
    const bySize = applications.toSorted((a, b) => a.size - b.size).map(sorted)
    expect(bySize).toEqual([routesOf(METRICS_PORT), routesOf(CLIENT_PORT)])
    expect(pathsIn(/(?<=')\/v2\/[a-z-]+(?=')/g, 'api/v2')).toEqual(sorted(Object.keys(V2)))
    const peerSources = [
      ...['server/peer-port', 'server/member-keys', 'server/overview', 'net/peer/calls'],
      ...['net/peer/peer-handler.ts', 'join/bootstrap-status.ts'],
    ]
    expect(pathsIn(/(?<=')\/[a-z][a-z/-]*(?=')/g, ...peerSources)).toEqual(routesOf(PEER_PORT))
  })

  test('gRPC and the JSON gateway', async () => {
    for (const [path, isDenied] of IS_DENIED) {
      const outcome = await grpcCall(urls.grpc, path)
      expect.soft(DENIAL.test(outcome), `${path}: ${outcome}`).toBe(isDenied)
    }
    for (const [route, path] of METHOD_OF_PATH) {
      for (const prefix of ['v3', 'v3beta']) {
        const outcome = await gatewayCall(`${urls.http}/${prefix}/${route}`, requestOf(path))
        expect.soft(DENIAL.test(outcome), `${route}: ${outcome}`).toBe(IS_DENIED.get(path))
      }
    }
  })

  // The client port responds to OPTIONS on any path, without running a route.
  const routed = HTTP_METHODS.filter((method) => method !== 'OPTIONS')
  const v2Paths = Object.entries(V2).flatMap(([prefix, ends]) => ends.map((end) => prefix + end))

  test('the v2 API', async () => {
    for (const path of v2Paths) {
      for (const method of routed) {
        const { status } = await fetch(urls.http + path, { method })
        // As in etcd, a request for a key is parsed before it is authorized.
        if (method === 'PATCH' && path.startsWith('/v2/keys')) expect.soft(status, path).toBe(405)
        else if (method !== 'GET' && path.includes('wait=')) expect.soft(status, path).toBe(400)
        else expect.soft(status, `${method} ${path}`).toBe(401)
      }
    }
  })

  test('the HTTP endpoints of each port', async () => {
    await expectOnlyOpen(urls.http, CLIENT_PORT, routed)
    const calls = [...METHOD_OF_PATH.keys()].map((route) => ({ route: `/v3/${route}`, open: [] }))
    await expectOnlyOpen(
      urls.http,
      calls,
      routed.filter((method) => method !== 'POST'),
    )
    await expectOnlyOpen(urls.metrics, METRICS_PORT)
    await expectOnlyOpen(urls.peer, PEER_PORT)
  })

  test('a promotion on the peer port', async () => {
    const promote = () => fetch(`${urls.peer}/members/promote/${learnerId}`, { method: 'POST' })
    // The status is 412 until the learner has caught up.
    await expect.poll(async () => (await promote()).status).toBe(403)
  })

  test('no other port serves the client APIs', async () => {
    for (const url of [urls.metrics, urls.peer])
      await expectOnlyOpen(url, rows([], '/v2/keys/a /v2/members /v3/auth/status /debug/vars'))
    for (const url of [urls.http, urls.metrics, urls.peer].filter((one) => one !== urls.grpc))
      await expect.soft(grpcCall(url, '/etcdserverpb.Auth/AuthStatus'), url).rejects.toThrow()
  })
})
