// Goal: after a snapshot, watches and admin streams end if their user was recreated or the password
// of their token has changed, and continue otherwise. Method: a fake member whose auth state is
// rebuilt from the rows of a leader's state.
import { setImmediate } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { describe, expect, test } from 'vitest'
import { adminStreamCheck } from '../../../../src/api/v3/auth/admin-stream.js'
import type { ServiceContext } from '../../../../src/api/v3/method.js'
import { watchPermissions } from '../../../../src/api/v3/watch/watch-permissions.js'
import type { AuthBucket, AuthRow } from '../../../../src/core/auth/v3-auth-rows.js'
import { V3AuthState } from '../../../../src/core/auth/v3-auth-state.js'
import type { CallContext } from '../../../../src/ports/rpc.js'

type Context = Pick<ServiceContext, 'access' | 'member'>
type Change = (auth: V3AuthState) => unknown

const callWith = (token: string | undefined) =>
  ({ metadata: (_key: string) => token }) as CallContext
/** A caller that is identified by its certificate. */
const CALL = callWith(undefined)

/** Adds a user with the root role. An empty hash means a user without a password. */
function addUser(auth: V3AuthState, name: string, hash: string): void {
  auth.addUser({ name, password: '', hashedPassword: btoa(hash), options: { noPassword: !hash } })
  auth.grantRole(name, 'root')
}

const recreate = (hash: string) => (auth: V3AuthState) => {
  auth.deleteUser('ann')
  addUser(auth, 'ann', hash)
}
const changePassword = (hash: string) => (auth: V3AuthState) =>
  auth.changePassword({ name: 'ann', password: '', hashedPassword: btoa(hash) })
const addRole: Change = (auth) => auth.addRole(`role-${auth.revision}`)

/** A leader and a follower with authentication enabled. The follower's caller is `username`. */
function cluster(username = 'ann', hash = 'first', followerHash = hash) {
  const rows = new Map<string, AuthRow & { bucket: AuthBucket }>()
  const leader = new V3AuthState({
    putAuth: (bucket, key, value) => {
      if (value instanceof Uint8Array) rows.set(`${bucket} ${key}`, { bucket, key, value })
    },
    deleteAuth: (bucket, key) => rows.delete(`${bucket} ${key}`),
  })
  const ignored = { putAuth: () => undefined, deleteAuth: () => undefined }
  const member = { auth: new V3AuthState(ignored), authorize: () => undefined }
  /** A change that the follower applies from the Raft log. */
  const apply = (change: Change): void => {
    change(leader)
    change(member.auth)
  }
  /** Changes that the follower learns of from a snapshot. */
  const install = (...changes: Change[]): void => {
    for (const change of changes) change(leader)
    const of = (name: AuthBucket) => [...rows.values()].filter(({ bucket }) => bucket === name)
    const stored = { auth: of('auth'), authUsers: of('authUsers'), authRoles: [] }
    member.auth = new V3AuthState(ignored, stored)
  }
  apply((auth) => addUser(auth, 'root', 'root'))
  addUser(leader, 'ann', hash)
  addUser(member.auth, 'ann', followerHash)
  apply((auth) => auth.enable())
  const access = { authenticate: () => ({ username, authRevision: member.auth.revision }) }
  return { apply, install, context: { access, member } as unknown as Context }
}

/** Each opens a stream, and returns a check of whether it may continue. */
const STREAMS = {
  'a watch': (context: Context, call = CALL) => {
    const permissions = watchPermissions(context, call)
    permissions.mayWatch('a', '')
    return () => permissions.mayGoOn('a', '') === undefined
  },
  'an admin stream': (context: Context, call = CALL) => {
    const check = adminStreamCheck(context, call)
    return () => check() === undefined
  },
}

describe.each(Object.entries(STREAMS))('%s', (_, open) => {
  test.each([
    ['was recreated with another password', recreate('second')],
    ['was recreated without a password', recreate('')],
    ['changed its password twice', (auth) => ['a', 'b'].map((hash) => changePassword(hash)(auth))],
  ])('ends if in a snapshot its user %s', (_, change) => {
    const { context, install } = cluster()
    const mayContinue = open(context)
    install(change)
    expect(mayContinue()).toBe(false)
    install()
    expect([mayContinue(), open(context)()]).toEqual([false, true])
  })

  test.each(['apply', 'install'] as const)('with a token ends at a password change: %s', (way) => {
    const { context, [way]: change } = cluster()
    const mayContinue = open(context, callWith('token'))
    change(addRole)
    expect(mayContinue()).toBe(true)
    change(changePassword('second'))
    expect([mayContinue(), open(context, callWith('new token'))()]).toEqual([false, true])
  })

  test('ends if its user was recreated between its last check and a snapshot', () => {
    const { apply, context, install } = cluster('ann', '')
    const mayContinue = open(context)
    apply(recreate(''))
    install()
    expect(mayContinue()).toBe(false)
  })

  test.each([
    ['a user with a password', 'ann', 'first'],
    ['a user without a password', 'ann', ''],
    ['root', 'root', 'first'],
  ])('of %s continues across snapshots', (_, username, hash) => {
    const { context, install } = cluster(username, hash)
    const mayContinue = open(context)
    install(addRole)
    expect(mayContinue()).toBe(true)
    install(addRole)
    expect(mayContinue()).toBe(true)
  })

  test('with a certificate continues if the password changed between its last check and a snapshot', () => {
    const { apply, context, install } = cluster()
    const mayContinue = open(context)
    apply(changePassword('second'))
    install(addRole)
    expect(mayContinue()).toBe(true)
  })

  test('continues if each member hashed the password itself, and the snapshot has one change', () => {
    const { apply, context, install } = cluster('ann', 'one salt', 'another salt')
    const mayContinue = open(context)
    apply(addRole)
    install(addRole)
    expect(mayContinue()).toBe(true)
  })

  test('with a certificate continues if a change of its password is the only change in a snapshot', () => {
    const { context, install } = cluster()
    const mayContinue = open(context)
    install(changePassword('second'))
    expect(mayContinue()).toBe(true)
  })

  test('follows its user through a snapshot while authentication is disabled', () => {
    const { apply, context, install } = cluster()
    const mayContinue = open(context)
    install((auth) => auth.disable())
    expect(mayContinue()).toBe(true)
    apply(changePassword('second'))
    apply((auth) => auth.enable())
    expect(mayContinue()).toBe(true)
  })

  test('does not retain the state that a snapshot replaced', async () => {
    const { context, install } = cluster()
    const mayContinue = open(context)
    const replaced = new WeakRef(context.member.auth)
    install()
    // A WeakRef keeps its target until the end of the task.
    await setImmediate()
    setFlagsFromString('--expose-gc')
    runInNewContext('gc')()
    expect([replaced.deref(), mayContinue()]).toEqual([undefined, true])
  })
})

test('a watch that is older than authentication continues if a snapshot enables it', () => {
  const { apply, context, install } = cluster('ann', '')
  apply((auth) => auth.disable())
  const permissions = watchPermissions(context, CALL)
  permissions.mayWatch('a', '')
  install((auth) => auth.enable())
  expect([permissions.maybeIdentify(), permissions.mayGoOn('a', '')]).toEqual([true, undefined])
})
