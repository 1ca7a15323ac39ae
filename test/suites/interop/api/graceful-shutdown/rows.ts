/** The calls that are in flight at SIGTERM, and what becomes of each. */
import { METHOD_OF_PATH } from '../../../../../src/api/gateway/paths.js'
import { encoded } from '../../../memory/support/floods/surface-rows.js'
import type { Call, Protocol } from './held-calls.js'

/** gRPC statuses. A rejection that needs the member's state proves as much as a success. */
const [OK, UNKNOWN, INVALID_ARGUMENT, NOT_FOUND, FAILED_PRECONDITION, OUT_OF_RANGE] = [
  0, 2, 3, 5, 9, 11,
]

export const LARGE_VALUES = 8
export const LARGE_VALUE_BYTES = 1_000_000
const LARGE_BYTES = LARGE_VALUES * LARGE_VALUE_BYTES
/** The first lease holds the lock `HELD`, and the second waits for it. */
export const LEASES = ['7', '8'] as const
export const HELD = btoa('held')
const [lease, waitingLease] = LEASES
const key = btoa('key')
const LARGE = { key: btoa('large/'), range_end: btoa('large0') }
const leader = { name: key, key, rev: 1, lease }

/** A call that completes, with one of these statuses. Several depend on the member's role. */
const completes = (request: object, ...statuses: number[]) =>
  ({ hold: 'request', request, statuses: statuses.length > 0 ? statuses : [OK] }) as const
/** A call that completes although its client is slow to read the large response. */
const large = (request: object) =>
  ({ hold: 'response', request, statuses: [OK], bytesMin: LARGE_BYTES }) as const
/** A call that would wait forever, and which the shutdown ends. */
const ends = (request: object, hold: 'unbounded' | 'open stream' = 'unbounded') =>
  ({ hold, request, statuses: undefined }) as const
type MethodRow = ReturnType<typeof completes | typeof large | typeof ends>

const reflection = { ServerReflectionInfo: [completes({}), ends({}, 'open stream')] }
const SERVICES: Readonly<Record<string, Readonly<Record<string, readonly MethodRow[]>>>> = {
  'etcdserverpb.KV': {
    Range: [completes({ key }), large(LARGE)],
    RangeStream: [completes({ key }), large(LARGE)],
    Put: [completes({ key, value: key })],
    DeleteRange: [completes({ key })],
    Txn: [
      completes({ success: [{ request_put: { key } }] }),
      large({ success: [{ request_put: { key } }, { request_range: LARGE }] }),
    ],
    Compact: [completes({ revision: 1e9 }, OUT_OF_RANGE)],
  },
  'etcdserverpb.Watch': {
    Watch: [ends({ create_request: { key } }), ends({ create_request: { key } }, 'open stream')],
  },
  'etcdserverpb.Lease': {
    LeaseGrant: [completes({ TTL: 3600 })],
    LeaseRevoke: [completes({ ID: '9' }, NOT_FOUND)],
    LeaseKeepAlive: [completes({ ID: lease }), ends({ ID: lease }, 'open stream')],
    LeaseTimeToLive: [completes({ ID: lease })],
    LeaseLeases: [completes({})],
  },
  'etcdserverpb.Cluster': {
    // First, because an update is never proposed again, and Raft drops it if a follower has applied
    // the previous change before the leader.
    MemberUpdate: [completes({ ID: '1', peerURLs: ['http://127.0.0.1:1'] }, NOT_FOUND)],
    MemberAdd: [completes({ peerURLs: ['not a URL'] }, INVALID_ARGUMENT)],
    MemberRemove: [completes({ ID: '1' }, NOT_FOUND)],
    MemberList: [completes({ linearizable: true })],
    MemberPromote: [completes({ ID: '1' }, NOT_FOUND)],
  },
  'etcdserverpb.Maintenance': {
    Alarm: [completes({})],
    Status: [completes({})],
    Defragment: [completes({})],
    Hash: [completes({})],
    HashKV: [completes({})],
    Snapshot: [large({})],
    MoveLeader: [completes({ targetID: '1' }, FAILED_PRECONDITION)],
    Downgrade: [completes({ version: '1.0' }, INVALID_ARGUMENT)],
  },
  'etcdserverpb.Auth': {
    AuthEnable: [completes({}, FAILED_PRECONDITION)],
    AuthDisable: [completes({})],
    AuthStatus: [completes({})],
    Authenticate: [completes({ name: 'ann', password: 'secret' }, FAILED_PRECONDITION)],
    UserAdd: [completes({ name: 'ann', password: 'secret' }, FAILED_PRECONDITION)],
    UserGet: [completes({ name: 'ann' })],
    UserList: [completes({})],
    UserDelete: [completes({ name: 'nobody' }, FAILED_PRECONDITION)],
    UserChangePassword: [completes({ name: 'ann', password: 'secret' })],
    UserGrantRole: [completes({ user: 'ann', role: 'reader' })],
    UserRevokeRole: [completes({ name: 'ann', role: 'none' }, FAILED_PRECONDITION)],
    RoleAdd: [completes({ name: 'reader' }, FAILED_PRECONDITION)],
    RoleGet: [completes({ role: 'reader' })],
    RoleList: [completes({})],
    RoleDelete: [completes({ role: 'none' }, FAILED_PRECONDITION)],
    RoleGrantPermission: [completes({ name: 'reader', perm: { key } })],
    RoleRevokePermission: [completes({ role: 'reader', key: HELD }, FAILED_PRECONDITION)],
  },
  'v3lockpb.Lock': {
    Lock: [completes({ name: btoa('free'), lease }), ends({ name: HELD, lease: waitingLease })],
    Unlock: [completes({ key })],
  },
  'v3electionpb.Election': {
    Campaign: [completes({ name: btoa('open'), lease }), ends({ name: HELD, lease: waitingLease })],
    Proclaim: [completes({ leader }, UNKNOWN)],
    Leader: [completes({ name: HELD })],
    Observe: [ends({ name: HELD })],
    Resign: [completes({ leader })],
  },
  'overviewpb.Overview': {
    History: [completes({})],
    Metrics: [completes({})],
    Revisions: [completes({})],
    Space: [completes({})],
    SlowRequests: [completes({})],
    Clients: [completes({})],
    Settings: [completes({})],
    Throttle: [completes({ user: 'nobody' })],
  },
  'capturepb.Capture': { Calls: [ends({})] },
  'grpc.health.v1.Health': { Check: [completes({})], List: [completes({})], Watch: [ends({})] },
  'grpc.reflection.v1.ServerReflection': reflection,
  'grpc.reflection.v1alpha.ServerReflection': reflection,
}

export const METHOD_ROWS: ReadonlyMap<string, readonly MethodRow[]> = new Map(
  Object.entries(SERVICES).flatMap(([service, methods]) =>
    Object.entries(methods).map(([name, rows]) => [`/${service}/${name}`, rows] as const),
  ),
)

export interface Row extends Call {
  /** The gRPC statuses with which it may complete; undefined if the shutdown ends it. */
  readonly statuses: readonly number[] | undefined
  /** A shorter response was cut off. */
  readonly bytesMin?: number
}

/** etcd 3.7 has no v2 API, and none of these services. */
export const isOnlyOurs = ({ path }: Row): boolean =>
  /^\/(v2|overviewpb|capturepb|v3\/overview|grpc\.reflection)/.test(path)

const jsonCall = (protocol: Protocol, route: string, request: object) => ({
  protocol,
  method: 'POST',
  path: `/v3/${route}`,
  body: Buffer.from(JSON.stringify(request)),
})

export function grpcCall(path: string, request: object): Omit<Call, 'hold'> {
  const message = encoded(path, request)
  const body = Buffer.concat([Buffer.alloc(5), message])
  body.writeUInt32BE(message.length, 1)
  return { protocol: 'gRPC', method: 'POST', path, body }
}

const grpcRows: readonly Row[] = [...METHOD_ROWS].flatMap(([path, rows]) =>
  rows.map(({ request, ...row }) => ({ ...row, ...grpcCall(path, request) })),
)

const jsonRows = (protocol: Protocol, routes = /./): readonly Row[] =>
  [...METHOD_OF_PATH]
    .filter(([route]) => routes.test(route))
    .flatMap(([route, path]) =>
      (METHOD_ROWS.get(path) ?? []).map(({ request, ...row }) => ({
        ...row,
        ...jsonCall(protocol, route, request),
      })),
    )

function v2Rows(protocol: Protocol): readonly Row[] {
  const get = { protocol, method: 'GET', body: Buffer.alloc(0) }
  const put = { protocol, method: 'PUT', body: Buffer.from('value=1') }
  return [
    { ...put, path: '/v2/keys/key', hold: 'request', statuses: [OK] },
    { ...get, path: '/v2/keys/large', hold: 'response', statuses: [OK], bytesMin: LARGE_BYTES },
    { ...get, path: '/v2/keys/quiet?wait=true', hold: 'unbounded', statuses: undefined },
    {
      ...get,
      path: '/v2/keys/quiet?wait=true&stream=true',
      hold: 'unbounded',
      statuses: undefined,
    },
  ]
}

/** The calls that are in flight during one shutdown. */
export interface Group {
  readonly title: string
  readonly rows: readonly Row[]
  /** Whether the calls pass through a `SlowLink`. */
  readonly isLinkSlow?: boolean
}

/**
 * A call that the shutdown waits for keeps the member running for all others, and would hide a call
 * that it does not wait for. Each API, protocol and large response therefore has its own shutdown.
 */
function groupsOf(api: string, rows: readonly Row[]): readonly Group[] {
  const over = api === 'gRPC' ? api : `${api} over ${rows[0]?.protocol}`
  const responses = rows.filter(({ hold }) => hold === 'response')
  return [
    { title: `${over}: requests`, rows: rows.filter((row) => !responses.includes(row)) },
    ...responses.map((row) => ({ title: `${over}: the response of ${row.path}`, rows: [row] })),
  ]
}

const FAST_PATHS = ['the fast path', 'the fast path with Connection: close'] as const
const NODE = "Node's HTTP server"
const PROFILE = '/debug/pprof/profile?seconds=2'

export const GROUPS: readonly Group[] = [
  ...groupsOf('gRPC', grpcRows),
  ...groupsOf('JSON', jsonRows(NODE)),
  ...groupsOf('JSON', jsonRows('HTTP/2', /^(kv\/(put|range)|watch|lock\/lock)$/)),
  ...FAST_PATHS.flatMap((path) =>
    groupsOf('JSON', jsonRows(path, /^kv\/(put|range|deleterange)$/)),
  ),
  ...([NODE, 'HTTP/2', ...FAST_PATHS] as const).flatMap((path) => groupsOf('v2', v2Rows(path))),
  {
    title: 'an endpoint for operators',
    rows: [
      {
        protocol: NODE,
        method: 'GET',
        path: PROFILE,
        body: Buffer.alloc(0),
        hold: 'unbounded',
        statuses: [OK],
      },
    ],
  },
]

/** A response that fits into the socket buffers, so that the server has sent all of it. */
const ONE_VALUE = { key: btoa('large/0') }
const watchRows = grpcRows.filter(({ path }) => path === '/etcdserverpb.Watch/Watch')

/** The response is sent before the signal, or after the client has confirmed GOAWAY. */
function slowLinkGroups(call: Omit<Call, 'hold'>, others: readonly Row[] = []): readonly Group[] {
  return (['response', 'request'] as const).map((hold) => ({
    title: `a slow link: ${call.path} (${hold}) over ${call.protocol}${others.length > 0 ? ' with watches' : ''}`,
    rows: [...others, { ...call, hold, statuses: [OK], bytesMin: LARGE_VALUE_BYTES }],
    isLinkSlow: true,
  }))
}

const GRPC_SLOW_LINK_GROUPS: readonly Group[] = [
  ...slowLinkGroups(grpcCall('/etcdserverpb.KV/Range', ONE_VALUE)),
  ...slowLinkGroups(grpcCall('/etcdserverpb.KV/RangeStream', ONE_VALUE), watchRows),
]

export const SLOW_LINK_GROUPS: readonly Group[] = [
  ...GRPC_SLOW_LINK_GROUPS,
  ...([NODE, 'HTTP/2', ...FAST_PATHS] as const).flatMap((protocol) =>
    slowLinkGroups(jsonCall(protocol, 'kv/range', ONE_VALUE)),
  ),
]

/** The gRPC proxy lacks some services, and implements a part of Cluster itself. */
const PROXIED = /^\/(etcdserverpb\.(?!Cluster)|v3lockpb|v3electionpb)/

export const PROXY_GROUPS: readonly Group[] = [
  ...groupsOf(
    'gRPC',
    grpcRows.filter(({ path }) => PROXIED.test(path)),
  ),
  ...GRPC_SLOW_LINK_GROUPS,
]
