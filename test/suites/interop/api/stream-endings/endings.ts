/** The ways in which each JSON stream can end, with etcd's messages and every intended difference. */
import type { StreamRequest } from './transcript.js'

export interface Ending {
  readonly name: string
  readonly stream: StreamRequest
  /** The user whose token the stream has. `stranger` has a token that no member issued. */
  readonly user?: 'app' | 'nobody' | 'stranger'
  /** What a client of etcd 3.7 sees. See `Transcript`. */
  readonly etcd: readonly string[]
  /** etcd's messages after the first result depend on a race, so only this much is checked. */
  readonly etcdPattern?: RegExp
  readonly difference?: Readonly<{ ours: readonly string[]; reason: string }>
}

const REASONS = {
  lastWatch:
    'some clients ignore `canceled`, and would wait forever; the end adds no message, which a proxy could join with the result',
  malformed: 'etcd 3.7 does not report a malformed first request, unlike earlier versions',
  permission: 'etcd checks permissions only when it creates a watch',
  observe: 'etcd ends `Observe` without the reason',
  shutdown: "etcd reports the varying error of its gateway's own connection",
} as const

export const base64 = (text: string): string => Buffer.from(text).toString('base64')
export const KEY = base64('key')
export const ELECTION = base64('election')
export const LEASE = { ID: 1 }
/** The last revision before the streams open, which is compacted. */
export const COMPACTED_REVISION = 3

const CREATE = { create_request: { key: KEY } }
const CREATE_COMPACTED = { create_request: { key: KEY, start_revision: COMPACTED_REVISION - 1 } }
const watch = (...messages: unknown[]): StreamRequest => ({ path: 'watch', messages })
const keepAlive = (...messages: unknown[]): StreamRequest => ({ path: 'lease/keepalive', messages })
const OBSERVE: StreamRequest = { path: 'election/observe', messages: [{ name: ELECTION }] }
const SNAPSHOT: StreamRequest = { path: 'maintenance/snapshot', messages: [{}] }
const withTimeout = (stream: StreamRequest) => ({ ...stream, headers: { 'Grpc-Timeout': '5S' } })
const withLeader = (stream: StreamRequest) => ({
  ...stream,
  headers: { 'Grpc-Metadata-Hasleader': 'true' },
})
/** etcd serves only the bidirectional streams on a WebSocket. Its request stream stays open. */
const onWebSocket = (stream: StreamRequest): StreamRequest => ({ ...stream, isWebSocket: true })

const MALFORMED = "unary error 3 invalid character 'b' looking for beginning of object key string"
const TIMED_OUT = 'error 4 context deadline exceeded'
const NO_LEADER = 'error 14 etcdserver: no leader'
const DENIED = 'etcdserver: permission denied'
const INVALID_TOKEN = 'etcdserver: invalid auth token'
const rpcError = (code: string, text: string): string => `rpc error: code = ${code} desc = ${text}`
const DENIED_REASON = rpcError('PermissionDenied', DENIED)
const NO_USER_REASON = rpcError('InvalidArgument', 'etcdserver: user name is empty')
const rejected = (reason: string): string => `watch_id created canceled (${reason})`

const same = (name: string, stream: StreamRequest, ...etcd: string[]): Ending => ({
  name,
  stream,
  etcd,
})
const differing = (ending: Ending, reason: keyof typeof REASONS, ...ours: string[]): Ending => ({
  ...ending,
  difference: { ours, reason: REASONS[reason] },
})
/** A watch whose response ends after etcd's last message. */
const lastWatch = (name: string, stream: StreamRequest, ...etcd: string[]): Ending =>
  differing(same(name, stream, ...etcd), 'lastWatch', ...etcd, 'end')
const timedOut = (name: string, stream: StreamRequest, first: string): Ending => ({
  ...same(name, withTimeout(stream), '200', first, TIMED_OUT, 'end'),
  etcdPattern: new RegExp(`^200; ${first}; (error [^;]*; )?end$`),
})
/** etcd creates the watch after the first result, and ends the stream if the permission is gone by then. */
const OBSERVING = { ...same('observe', OBSERVE, '200', 'kv'), etcdPattern: /^200; kv(; end)?$/ }
const as = (user: NonNullable<Ending['user']>, ...endings: Ending[]): Ending[] =>
  endings.map((ending) => ({ ...ending, name: `${ending.name}, as ${user}`, user }))

export const BY_REQUEST: readonly Ending[] = [
  lastWatch('cancelled watch', watch(CREATE, { cancel_request: {} }), '200', 'created', 'canceled'),
  lastWatch(
    'compacted watch',
    watch(CREATE_COMPACTED),
    '200',
    'created',
    'canceled compact_revision',
  ),
  lastWatch(
    'rejected watch',
    watch({ create_request: { key: KEY, range_end: base64('a') } }),
    '200',
    rejected('mvcc: watcher range is empty'),
  ),
  same(
    'compacted watch on a WebSocket',
    onWebSocket(watch(CREATE_COMPACTED)),
    'created',
    'canceled compact_revision',
  ),
  same(
    'one of two watches is compacted',
    watch(CREATE, CREATE_COMPACTED),
    ...['200', 'created', 'watch_id created', 'watch_id canceled compact_revision'],
  ),
  same('watch without a request', watch()),
  differing(same('malformed watch', watch('{bad')), 'malformed', '400', MALFORMED, 'end'),
  same('malformed second watch', watch(CREATE, '{bad'), '200', 'created'),
  timedOut('watch with a deadline', watch(CREATE), 'created'),
  same('keep-alive', keepAlive(LEASE), '200', 'ID TTL', 'end'),
  same('keep-alive on a WebSocket', onWebSocket(keepAlive(LEASE)), 'ID TTL'),
  same('keep-alive of an unknown lease', keepAlive({ ID: 2 }), '200', 'ID', 'end'),
  same('keep-alive without a request', keepAlive(), '200', 'end'),
  differing(
    same('malformed keep-alive', keepAlive('{bad'), '200', 'end'),
    'malformed',
    ...['400', MALFORMED, 'end'],
  ),
  same('malformed second keep-alive', keepAlive(LEASE, '{bad'), '200', 'ID TTL', 'end'),
  same('the same on a WebSocket', onWebSocket(keepAlive(LEASE, '{bad')), 'ID TTL', 'end'),
  timedOut('observe with a deadline', OBSERVE, 'kv'),
  same('malformed observe', { ...OBSERVE, messages: ['{bad'] }, '400', MALFORMED, 'end'),
  same('snapshot', SNAPSHOT, '200', 'blob', 'end'),
]

export const BY_AUTH_ENABLE: readonly Ending[] = [
  differing(
    same('watch', watch(CREATE), '200', 'created'),
    'permission',
    ...['200', 'created', `canceled (${NO_USER_REASON})`, 'end'],
  ),
  differing(OBSERVING, 'permission', ...['200', 'kv', `error 2 ${NO_USER_REASON}`, 'end']),
]

/** `app` loses its permission while its streams are open. */
export const BY_PERMISSION: readonly Ending[] = [
  ...as(
    'nobody',
    lastWatch('watch', watch(CREATE), '200', rejected(DENIED_REASON)),
    same('watch on a WebSocket', onWebSocket(watch(CREATE)), rejected(DENIED_REASON)),
    same('keep-alive', keepAlive(LEASE), '403', `error 7 ${DENIED}`, 'end'),
    differing(same('observe', OBSERVE, '200', 'end'), 'observe', '500', `error 2 ${DENIED}`, 'end'),
    same('snapshot', SNAPSHOT, '403', `error 7 ${DENIED}`, 'end'),
  ),
  ...as(
    'stranger',
    lastWatch('watch', watch(CREATE), '200', rejected(rpcError('Unauthenticated', INVALID_TOKEN))),
    same('keep-alive', keepAlive(LEASE), '401', `error 16 ${INVALID_TOKEN}`, 'end'),
    differing(
      same('observe', OBSERVE, '200', 'end'),
      'observe',
      ...['500', `error 2 ${INVALID_TOKEN}`, 'end'],
    ),
    same('snapshot', SNAPSHOT, '401', `error 16 ${INVALID_TOKEN}`, 'end'),
  ),
  ...as(
    'app',
    differing(
      same('watch', watch(CREATE), '200', 'created'),
      'permission',
      ...['200', 'created', `canceled (${DENIED_REASON})`, 'end'],
    ),
    differing(
      same('watch on a WebSocket', onWebSocket(watch(CREATE)), 'created'),
      'permission',
      ...['created', `canceled (${DENIED_REASON})`],
    ),
    differing(OBSERVING, 'permission', ...['200', 'kv', `error 2 ${DENIED_REASON}`, 'end']),
  ),
]

export const BY_LOST_LEADER: readonly Ending[] = [
  same('watch', withLeader(watch(CREATE)), '200', 'created', NO_LEADER, 'end'),
  same('watch that needs no leader', watch(CREATE), '200', 'created'),
  same('observe', withLeader(OBSERVE), '200', 'kv', NO_LEADER, 'end'),
]

export const WITHOUT_LEADER: readonly Ending[] = [
  ...[watch(CREATE), keepAlive(LEASE), OBSERVE, SNAPSHOT].map((stream) =>
    same(stream.path, withLeader(stream), '503', NO_LEADER, 'end'),
  ),
  same('keep-alive on a WebSocket', onWebSocket(withLeader(keepAlive(LEASE))), NO_LEADER, 'end'),
]

/** The streams that stay open, and their messages so far. */
const OPEN: readonly Ending[] = [
  same('watch', watch(CREATE), '200', 'created'),
  same('watch on a WebSocket', onWebSocket(watch(CREATE)), 'created'),
  same('keep-alive on a WebSocket', onWebSocket(keepAlive(LEASE)), 'ID TTL'),
  same('observe', OBSERVE, '200', 'kv'),
]

export const BY_SHUTDOWN: readonly Ending[] = OPEN.map(({ name, stream, etcd }) => ({
  ...differing(
    same(name, stream, ...etcd, 'error 14 error reading from server: EOF', 'end'),
    'shutdown',
    ...[...etcd, 'error 14 etcdserver: server stopped', 'end'],
  ),
  etcdPattern: new RegExp(`^${etcd.join('; ')}; (error [^;]*; )?(end|broken)$`),
}))

export const BY_CRASH: readonly Ending[] = OPEN.map(({ name, stream, etcd }) =>
  same(name, stream, ...etcd, stream.isWebSocket ? 'end' : 'broken'),
)
