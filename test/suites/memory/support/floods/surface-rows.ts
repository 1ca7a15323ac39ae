/** One row for each gRPC method and HTTP route: a request that can be repeated without harming the member's data. */
import {
  encodeRequestShared,
  type MessageTable,
} from '../../../../../src/api/gateway/json-request.js'
import { METHODS } from '../../../../../src/client/methods.js'
import { ThrottleRequest } from '../../../../../src/wire/overviewpb.js'

export const LEASE = '7'
/** This lease has thousands of keys. */
export const LARGE_LEASE = '8'
const key = btoa('flood')
const LARGE = { key: btoa('large/'), range_end: btoa('large0') }
const leader = { name: key, key, rev: 1, lease: LEASE }

const SERVICES: Readonly<Record<string, Readonly<Record<string, object>>>> = {
  'etcdserverpb.KV': {
    Range: LARGE,
    RangeStream: LARGE,
    Put: { key, value: key },
    DeleteRange: { key },
    Txn: { success: [{ request_range: LARGE }] },
    Compact: { revision: 1 },
  },
  'etcdserverpb.Watch': { Watch: { create_request: { key } } },
  'etcdserverpb.Lease': {
    LeaseGrant: { ID: LEASE, TTL: 3600 },
    LeaseRevoke: { ID: '9' },
    LeaseKeepAlive: { ID: LEASE },
    LeaseTimeToLive: { ID: LARGE_LEASE, keys: true },
    LeaseLeases: {},
  },
  'etcdserverpb.Cluster': {
    MemberAdd: { peerURLs: ['not a URL'] },
    MemberRemove: { ID: '1' },
    MemberUpdate: { ID: '1', peerURLs: ['not a URL'] },
    MemberList: { linearizable: true },
    MemberPromote: { ID: '1' },
  },
  'etcdserverpb.Maintenance': {
    Alarm: {},
    Status: {},
    Defragment: {},
    Hash: {},
    HashKV: {},
    Snapshot: {},
    MoveLeader: { targetID: '1' },
    Downgrade: { version: '1.0' },
  },
  'etcdserverpb.Auth': {
    AuthEnable: {},
    AuthDisable: {},
    AuthStatus: {},
    Authenticate: { name: 'ann', password: 'wrong' },
    UserAdd: { name: 'ann', password: 'secret' },
    UserGet: { name: 'ann' },
    UserList: {},
    UserDelete: { name: 'nobody' },
    UserChangePassword: { name: 'ann', password: 'secret' },
    UserGrantRole: { user: 'ann', role: 'reader' },
    UserRevokeRole: { name: 'ann', role: 'reader' },
    RoleAdd: { name: 'reader' },
    RoleGet: { role: 'reader' },
    RoleList: {},
    RoleDelete: { role: 'nobody' },
    RoleGrantPermission: { name: 'reader', perm: { key } },
    RoleRevokePermission: { role: 'reader', key },
  },
  'v3lockpb.Lock': { Lock: { name: key, lease: LEASE }, Unlock: { key } },
  'v3electionpb.Election': {
    Campaign: { name: key, lease: LEASE },
    Proclaim: { leader },
    Leader: { name: key },
    Observe: { name: key },
    Resign: { leader },
  },
  'overviewpb.Overview': {
    Clients: {},
    History: {},
    Metrics: {},
    Revisions: {},
    Settings: {},
    Space: {},
    SlowRequests: {},
    Throttle: { user: 'nobody' },
  },
  'capturepb.Capture': { Calls: {} },
  'grpc.health.v1.Health': { Check: {}, List: {}, Watch: {} },
  'grpc.reflection.v1.ServerReflection': { ServerReflectionInfo: {} },
  'grpc.reflection.v1alpha.ServerReflection': { ServerReflectionInfo: {} },
}

/** The request of each gRPC method, as the JSON gateway takes it. */
export const METHOD_ROWS: ReadonlyMap<string, object> = new Map(
  Object.entries(SERVICES).flatMap(([service, methods]) =>
    Object.entries(methods).map(([name, request]) => [`/${service}/${name}`, request] as const),
  ),
)

/** Encodes a JSON request of the method as protobuf. */
export function encoded(path: string, request: object): Uint8Array {
  if (Object.keys(request).length === 0) return new Uint8Array(0)
  const throttle = { path: '/overviewpb.Overview/Throttle', request: ThrottleRequest }
  const method = [...Object.values(METHODS), throttle].find((known) => known.path === path)
  if (method === undefined) throw new Error(`the client has no codec for ${path}`)
  const table = method.request as unknown as MessageTable
  return encodeRequestShared(table, JSON.stringify(request)).slice()
}

/** The request line for each route. The paths below `/v3/` use METHOD_ROWS. */
export const ROUTE_ROWS: ReadonlyMap<string, string> = new Map([
  ...[
    ...['/', '/console', '/debug/pprof', '/debug/vars', '/health', '/metrics', '/v3', '/version'],
    ...['/livez', '/livez/serializable_read', '/readyz', '/readyz/data_corruption'],
    ...['/readyz/linearizable_read', '/readyz/non_learner', '/readyz/serializable_read'],
    ...['/console/status', '/v2/machines', '/v2/members'],
  ].map((path) => [path, `GET ${path}`] as const),
  ['/console/*', 'GET /console/'],
  ['/debug/pprof/*', 'GET /debug/pprof/cmdline'],
  ['/v3/*', 'GET /v3/openapi.json'],
  ['/v3beta/*', 'POST /v3beta/maintenance/status'],
  ['/v2/keys', 'GET /v2/keys/large'],
  ['/v2/stats', 'GET /v2/stats/store'],
  ['/v2/auth', 'GET /v2/auth/users'],
])
