/**
 * The requests of the v3 permission matrix, in order: later callers see the changes of earlier
 * ones.
 */

/** The callers: users with a fresh token, and the other kinds. */
export const USERS = ['root', 'reader', 'writer', 'one', 'none'] as const
export const CALLERS = ['no one', ...USERS, 'a forged token'] as const
export type AuthCaller = (typeof CALLERS)[number]

export interface AuthStep {
  readonly who: AuthCaller
  readonly name: string
  readonly request: object
}

const step = (name: string, request: object = {}): Omit<AuthStep, 'who'> => ({ name, request })
/** Clients omit an empty range end. */
const key = (text: string, end?: string): object => ({
  key: Buffer.from(text),
  ...(end === undefined ? {} : { range_end: Buffer.from(end) }),
})
const value = (text: string): object => ({ value: Buffer.from(text) })
const permission = (type: string, from: string, to?: string): object => ({
  perm: { permType: type, ...key(from, to) },
})

/** Without authentication: the users, their roles, and something to read. */
export const PREPARATION: readonly AuthStep[] = [
  ...USERS.map((name) => step('Auth/UserAdd', { name, password: `${name}'s` })),
  step('Auth/UserAdd', { name: 'certified', options: { no_password: true } }),
  ...['root', 'read', 'write', 'single'].map((name) => step('Auth/RoleAdd', { name })),
  step('Auth/RoleGrantPermission', { name: 'read', ...permission('READ', 'a', 'c') }),
  step('Auth/RoleGrantPermission', { name: 'write', ...permission('WRITE', 'a', 'b') }),
  step('Auth/RoleGrantPermission', { name: 'write', ...permission('READWRITE', 'b', 'c') }),
  step('Auth/RoleGrantPermission', { name: 'single', ...permission('READWRITE', 'a1') }),
  step('Auth/UserGrantRole', { user: 'root', role: 'root' }),
  step('Auth/UserGrantRole', { user: 'reader', role: 'read' }),
  step('Auth/UserGrantRole', { user: 'writer', role: 'write' }),
  step('Auth/UserGrantRole', { user: 'one', role: 'single' }),
  ...['a1', 'a2', 'b1', 'd1'].map((name) => step('KV/Put', { ...key(name), ...value('old') })),
  step('Lease/LeaseGrant', { ID: 7, TTL: 600 }),
  step('Lease/LeaseGrant', { ID: 8, TTL: 600 }),
  step('KV/Put', { ...key('a1'), ...value('leased'), lease: 7 }),
  step('KV/Put', { ...key('d2'), ...value('leased'), lease: 8 }),
  step('Auth/AuthStatus'),
  step('Auth/AuthEnable'),
].map((prepared) => ({ who: 'no one', ...prepared }))

const put = (text: string, more: object = {}): object => ({
  request_put: { ...key(text), ...value('txn'), ...more },
})
const read = (text: string, end?: string): object => ({ request_range: key(text, end) })
const compare = (text: string): object => ({
  ...key(text),
  target: 'VERSION',
  result: 'GREATER',
  version: 0,
})

const KEYS: readonly Omit<AuthStep, 'who'>[] = [
  step('KV/Range', key('a1')),
  step('KV/Range', key('a', 'b')),
  step('KV/Range', { ...key('a2', 'c'), keys_only: true }),
  step('KV/Range', { ...key('a', 'd'), count_only: true }),
  step('KV/Range', { ...key('\0', '\0'), serializable: true }),
  step('KV/Range', key('')),
  step('KV/RangeStream', key('a', 'b')),
  step('KV/RangeStream', { ...key('a2', 'c'), keys_only: true, limit: 2 }),
  step('KV/RangeStream', { ...key('a', 'd'), count_only: true, limit: 1 }),
  step('KV/RangeStream', key('')),
  step('KV/RangeStream', { ...key('a', 'b'), revision: 1000 }),
  step('KV/RangeStream', { ...key('a', 'b'), sort_order: 'DESCEND' }),
  step('KV/RangeStream', { ...key('a', 'b'), sort_order: 'ASCEND', sort_target: 'MOD' }),
  step('KV/RangeStream', { ...key('a', 'b'), min_mod_revision: 1 }),
  step('KV/RangeStream', { ...key('a1'), serializable: true }),
  step('KV/Put', { ...key('a1'), ...value('new') }),
  step('KV/Put', { ...key('b1'), ...value('new'), prev_kv: true }),
  step('KV/Put', { ...key('a2'), ...value('new'), prev_kv: true }),
  step('KV/Put', { ...key('d1'), ...value('new') }),
  step('KV/Put', { ...key('a1'), ...value('new'), lease: 7 }),
  step('KV/Put', { ...key('a1'), ...value('new'), lease: 8 }),
  step('KV/Put', { ...key('a1'), ...value('new'), lease: 99 }),
  step('KV/DeleteRange', key('a9')),
  step('KV/DeleteRange', { ...key('b8', 'b9'), prev_kv: true }),
  step('KV/DeleteRange', { ...key('a8', 'a9'), prev_kv: true }),
  step('KV/DeleteRange', key('a9', 'd')),
  step('KV/Txn', { success: [put('a1')] }),
  step('KV/Txn', { success: [read('a1')], failure: [read('d1')] }),
  step('KV/Txn', { compare: [compare('a1')], success: [put('a1')], failure: [put('a1')] }),
  step('KV/Txn', { compare: [compare('d1')], success: [put('a1')] }),
  step('KV/Txn', { success: [{ request_txn: { failure: [put('d1')] } }] }),
  step('KV/Txn', {}),
  step('KV/Compact', { revision: 1 }),
]

const LEASES_AND_WATCHES: readonly Omit<AuthStep, 'who'>[] = [
  step('Lease/LeaseTimeToLive', { ID: 7 }),
  step('Lease/LeaseTimeToLive', { ID: 8, keys: true }),
  step('Lease/LeaseLeases'),
  step('Lease/LeaseKeepAlive', { ID: 7 }),
  step('Lease/LeaseKeepAlive', { ID: 8 }),
  step('Lease/LeaseKeepAlive', { ID: 99 }),
  step('Lease/LeaseGrant', { ID: 100, TTL: 600 }),
  step('Lease/LeaseRevoke', { ID: 100 }),
  step('Lease/LeaseRevoke', { ID: 8 }),
  step('Lease/LeaseRevoke', { ID: 99 }),
  step('Watch/Watch', { create_request: key('a1') }),
  step('Watch/Watch', { create_request: key('a', 'd') }),
  step('Watch/Watch', { create_request: key('') }),
]

const CLUSTER: readonly Omit<AuthStep, 'who'>[] = [
  step('Cluster/MemberList'),
  step('Cluster/MemberAdd', { peerURLs: ['no url'] }),
  step('Cluster/MemberRemove', { ID: 1 }),
  step('Cluster/MemberUpdate', { ID: 1, peerURLs: ['http://127.0.0.1:1'] }),
  step('Cluster/MemberPromote', { ID: 1 }),
  step('Maintenance/Status'),
  step('Maintenance/Alarm'),
  step('Maintenance/Alarm', { action: 'DEACTIVATE', alarm: 'NOSPACE' }),
  step('Maintenance/Defragment'),
  step('Maintenance/Hash'),
  step('Maintenance/HashKV'),
  step('Maintenance/Snapshot'),
  step('Maintenance/MoveLeader', { targetID: 1 }),
  step('Lock/Unlock', key('a1-lock')),
  step('Election/Leader', { name: Buffer.from('a1-election') }),
]

const AUTH: readonly Omit<AuthStep, 'who'>[] = [
  step('Auth/AuthStatus'),
  step('Auth/AuthEnable'),
  step('Auth/Authenticate', { name: 'reader', password: "reader's" }),
  step('Auth/Authenticate', { name: 'reader', password: 'wrong' }),
  step('Auth/Authenticate', { name: 'stranger', password: 'wrong' }),
  step('Auth/Authenticate', { name: 'certified', password: '' }),
  step('Auth/Authenticate', {}),
  step('Auth/UserList'),
  step('Auth/UserGet', { name: 'reader' }),
  step('Auth/UserGet', { name: 'stranger' }),
  step('Auth/UserAdd', {}),
  step('Auth/UserAdd', { name: 'reader', password: 'other' }),
  step('Auth/UserDelete', { name: 'root' }),
  step('Auth/UserDelete', { name: 'stranger' }),
  step('Auth/UserChangePassword', { name: 'stranger', password: 'other' }),
  step('Auth/UserGrantRole', { user: 'reader', role: 'read' }),
  step('Auth/UserGrantRole', { user: 'reader', role: 'stranger' }),
  step('Auth/UserRevokeRole', { name: 'root', role: 'root' }),
  step('Auth/UserRevokeRole', { name: 'reader', role: 'write' }),
  step('Auth/RoleList'),
  step('Auth/RoleGet', { role: 'read' }),
  step('Auth/RoleGet', { role: 'root' }),
  step('Auth/RoleGet', { role: 'stranger' }),
  step('Auth/RoleAdd', {}),
  step('Auth/RoleAdd', { name: 'read' }),
  step('Auth/RoleDelete', { role: 'root' }),
  step('Auth/RoleDelete', { role: 'stranger' }),
  step('Auth/RoleGrantPermission', { name: 'read' }),
  step('Auth/RoleGrantPermission', { name: 'stranger', ...permission('READ', 'a') }),
  step('Auth/RoleGrantPermission', { name: 'read', ...permission('READ', 'b', 'a') }),
  step('Auth/RoleRevokePermission', { role: 'read', ...key('z') }),
]

const ALL = [...KEYS, ...LEASES_AND_WATCHES, ...CLUSTER, ...AUTH]

/** Every caller sends every request. */
export const AUTH_STEPS: readonly AuthStep[] = CALLERS.flatMap((who) =>
  ALL.map((asked) => ({ who, ...asked })),
)

/**
 * These run last, and change users while their tokens are in use. The final step disables
 * authentication.
 */
export const CHANGES: readonly AuthStep[] = [
  { who: 'root', ...step('Auth/UserChangePassword', { name: 'one', password: "one's" }) },
  { who: 'one', ...step('KV/Range', key('a1')) },
  { who: 'root', ...step('KV/Range', key('a1')) },
  { who: 'root', ...step('Auth/UserRevokeRole', { name: 'reader', role: 'read' }) },
  { who: 'reader', ...step('KV/Range', key('a1')) },
  { who: 'root', ...step('Auth/RoleDelete', { role: 'write' }) },
  { who: 'writer', ...step('KV/Put', { ...key('b1'), ...value('late') }) },
  { who: 'writer', ...step('Watch/Watch', { create_request: key('b1') }) },
  { who: 'root', ...step('Auth/UserDelete', { name: 'none' }) },
  { who: 'none', ...step('KV/Range', key('a1')) },
  { who: 'root', ...step('Auth/AuthDisable') },
  { who: 'a forged token', ...step('KV/Range', key('a1')) },
  { who: 'no one', ...step('Auth/AuthStatus') },
]
