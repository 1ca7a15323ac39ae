import { latin1FromBytes } from '../../../../src/base/bytes/latin1.js'
import type { V3Request } from '../../../../src/wire/raft-envelope.js'
import type { RequestOp, TxnRequest } from '../../../../src/wire/rpc.js'

type Right = 'READ' | 'WRITE'

interface HeldPermission {
  readonly type: string
  readonly key: string
  readonly end: string
}

/** Users, roles and permissions at one point in time. */
interface Past {
  readonly isEnabled: boolean
  readonly revision: number
  readonly users: ReadonlyMap<string, readonly string[]>
  readonly roles: ReadonlyMap<string, readonly HeldPermission[]>
}

interface GivenToken {
  readonly user: string
  /** The entry that ended this state. */
  endedIndex: number | undefined
}

/** The workload's keys are short, so no relevant key lies between two adjacent ones. */
const covers = ({ key, end }: HeldPermission, from: string, to: string): boolean => {
  if (end === '') return to === '' && from === key
  if (from < key || from >= end) return false
  return to === '' || to <= end
}

/**
 * Authorization as etcd documents it: every permission is checked for every request. Written
 * independently of the code under test. The workload's permissions never combine into a range that
 * none of them covers alone.
 */
export class AuthModel {
  #now: Past = { isEnabled: false, revision: 1, users: new Map(), roles: new Map() }
  /**
   * By revision and whether authentication was enabled. Nothing else changes between two revisions.
   */
  readonly #past = new Map<string, Past>()
  /** Issued tokens, by their random part. */
  readonly #tokens = new Map<string, GivenToken>()

  constructor() {
    this.#keep(this.#now)
  }

  get isEnabled(): boolean {
    return this.#now.isEnabled
  }

  /** Why an entry is rejected; undefined = it is applied, or rejected for another reason. */
  refusalOf(entry: V3Request, keysOf: (lease: bigint) => readonly string[]): string | undefined {
    if (!this.#now.isEnabled) return undefined
    const { username = '', authRevision = 0 } = entry.header ?? {}
    const isRoot = this.#now.users.get(username)?.includes('root') === true
    const needs = needsOf(entry, (lease) => (isRoot ? [] : keysOf(lease)))
    if (needs === 'admin') return isRoot ? undefined : 'PERMISSION_DENIED'
    if (needs.length === 0) return undefined
    if (authRevision === 0) return 'USER_EMPTY'
    if (authRevision < this.#now.revision) return 'AUTH_OLD_REVISION'
    const isAllowed = needs.every(([right, key, end]) => may(this.#now, username, right, key, end))
    return isAllowed ? undefined : 'PERMISSION_DENIED'
  }

  /** Whether a user may read a key, on a member at this auth state. */
  mayRead(at: { revision: number; isEnabled: boolean }, username: string, key: string): boolean {
    const past = this.#past.get(nameOf(at))
    if (past === undefined) return false
    return !past.isEnabled || may(past, username, 'READ', key, '')
  }

  /** The entry that invalidated a token; undefined = it is valid, if it was issued at all. */
  endOf(token: string): number | undefined {
    return this.#tokens.get(randomPart(token))?.endedIndex
  }

  #endTokens(index: number, isEnding: (user: string) => boolean): void {
    for (const token of this.#tokens.values()) if (isEnding(token.user)) token.endedIndex ??= index
  }

  /** Applies an entry's change to users and roles. The workload's changes are always valid. */
  apply(entry: V3Request, index: number): void {
    const { users, roles, isEnabled, revision } = this.#now
    const change = (next: Partial<Past>): void => {
      this.#now = { ...this.#now, revision: revision + 1, ...next }
      this.#keep(this.#now)
    }
    const setRoles = (name: string, held: readonly string[]): void =>
      change({ users: new Map(users).set(name, held) })
    switch (entry.operation) {
      case 'authenticate': {
        const { name: user, simpleToken } = entry.request
        if (isEnabled && users.has(user))
          this.#tokens.set(simpleToken, { user, endedIndex: undefined })
        return
      }
      case 'authEnable':
        if (!isEnabled && users.get('root')?.includes('root') === true)
          change({ isEnabled: true, revision })
        return
      case 'authDisable':
        if (!isEnabled) return
        change({ isEnabled: false })
        this.#endTokens(index, () => true)
        return
      case 'authUserAdd':
        if (!users.has(entry.request.name)) setRoles(entry.request.name, [])
        return
      case 'authUserChangePassword':
        if (users.has(entry.request.name)) change({})
        this.#endTokens(index, (user) => user === entry.request.name)
        return
      case 'authUserDelete': {
        const left = new Map(users)
        if (left.delete(entry.request.name)) change({ users: left })
        this.#endTokens(index, (user) => user === entry.request.name)
        return
      }
      case 'authUserGrantRole': {
        const { user, role } = entry.request
        const held = users.get(user)
        const isThere = role === 'root' || roles.has(role)
        if (held !== undefined && isThere && !held.includes(role)) setRoles(user, [...held, role])
        return
      }
      case 'authUserRevokeRole': {
        const { name, role } = entry.request
        const held = users.get(name)
        if (held?.includes(role) === true)
          setRoles(
            name,
            held.filter((one) => one !== role),
          )
        return
      }
      case 'authRoleAdd':
        if (!roles.has(entry.request.name))
          change({ roles: new Map(roles).set(entry.request.name, []) })
        return
      case 'authRoleDelete': {
        const { role } = entry.request
        const left = new Map(roles)
        if (!left.delete(role)) return
        const without = [...users].map(
          ([name, held]) => [name, held.filter((one) => one !== role)] as const,
        )
        change({ roles: left, users: new Map(without) })
        return
      }
      case 'authRoleGrantPermission': {
        const { name, perm } = entry.request
        const held = roles.get(name)
        if (held === undefined || perm === undefined) return
        const range = { key: latin1FromBytes(perm.key), end: latin1FromBytes(perm.rangeEnd) }
        const others = held.filter(({ key, end }) => key !== range.key || end !== range.end)
        const granted = { ...range, type: perm.permType }
        change({ roles: new Map(roles).set(name, [...others, granted]) })
        return
      }
      case 'authRoleRevokePermission': {
        const { role, key, rangeEnd } = entry.request
        const held = roles.get(role) ?? []
        const [from, to] = [latin1FromBytes(key), latin1FromBytes(rangeEnd)]
        const left = held.filter((one) => one.key !== from || one.end !== to)
        if (left.length < held.length) change({ roles: new Map(roles).set(role, left) })
        return
      }
      default:
    }
  }

  #keep(past: Past): void {
    this.#past.set(nameOf(past), past)
  }
}

const randomPart = (token: string): string => token.replace(/\..*/, '')

const nameOf = ({ revision, isEnabled }: { revision: number; isEnabled: boolean }): string =>
  `${revision} ${isEnabled}`

function may(past: Past, username: string, right: Right, key: string, end: string): boolean {
  const held = past.users.get(username)
  if (held === undefined) return false
  if (held.includes('root')) return true
  return held
    .flatMap((role) => past.roles.get(role) ?? [])
    .some((one) => (one.type === right || one.type === 'READWRITE') && covers(one, key, end))
}

type Need = readonly [right: Right, key: string, end: string]
type KeysOf = (lease: bigint) => readonly string[]

function needsOf(entry: V3Request, keysOf: KeysOf): readonly Need[] | 'admin' {
  switch (entry.operation) {
    case 'put':
    case 'range':
    case 'deleteRange':
    case 'txn':
      return needsOfOperation({ [NAMES[entry.operation]]: entry.request }, keysOf)
    case 'leaseRevoke':
      return keysOf(entry.request.ID).map((key) => ['WRITE', key, ''])
    default:
      return /^auth[A-Z]/.test(entry.operation) ? 'admin' : []
  }
}

const NAMES = {
  put: 'requestPut',
  range: 'requestRange',
  deleteRange: 'requestDeleteRange',
  txn: 'requestTxn',
} as const

function needsOfOperation(operation: Partial<RequestOp>, keysOf: KeysOf): readonly Need[] {
  const { requestPut: put, requestRange, requestDeleteRange, requestTxn } = operation
  if (put !== undefined) {
    const key = latin1FromBytes(put.key)
    const leased = put.lease === 0n ? [] : keysOf(put.lease)
    const written: Need[] = [key, ...leased].map((one) => ['WRITE', one, ''])
    return put.prevKv ? [...written, ['READ', key, '']] : written
  }
  if (requestRange !== undefined) return [['READ', ...ends(requestRange)]]
  if (requestDeleteRange !== undefined) {
    const range = ends(requestDeleteRange)
    const written: Need = ['WRITE', ...range]
    return requestDeleteRange.prevKv ? [written, ['READ', ...range]] : [written]
  }
  return requestTxn === undefined ? [] : needsOfTxn(requestTxn, keysOf)
}

const needsOfTxn = ({ compare, success, failure }: TxnRequest, keysOf: KeysOf): readonly Need[] => [
  ...compare.map((one): Need => ['READ', ...ends(one)]),
  ...[...success, ...failure].flatMap((operation) => needsOfOperation(operation, keysOf)),
]

const ends = (range: { key: Uint8Array; rangeEnd: Uint8Array }): readonly [string, string] => [
  latin1FromBytes(range.key),
  latin1FromBytes(range.rangeEnd),
]
