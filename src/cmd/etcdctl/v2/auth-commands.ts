/** The user, role and auth commands of the v2 API. */

import { type Flag, switchFlag, textFlag, textsFlag } from '../../../cli/flag.js'
import {
  getRole,
  getUser,
  listNames,
  putRole,
  putUser,
  removeNamed,
  roleNamesOf,
  setAuth,
  type V2Permissions,
} from '../../../client/v2/admin.js'
import type { ClusterClient } from '../../../client/v2/cluster-client.js'
import { GUEST_ROLE_NAME } from '../../../core/auth/v2-role.js'
import { cleanMuxPath } from '../../../net/http1/request/go-path.js'
import { askPassword } from '../session/password.js'
import { orFail, usageFailure, type V2Command, type V2Session } from './command.js'
import { connect, debugEndpoints } from './connect.js'

/** With --debug, etcd's auth commands print the endpoints twice. */
async function connectForAuth(session: V2Session): Promise<ClusterClient> {
  const client = await connect(session)
  debugEndpoints(session, client)
  return client
}

/** Builds a handler that requires one name, runs `work` and prints its result. */
const withName =
  (
    missing: string,
    work: (client: ClusterClient, name: string, session: V2Session) => Promise<string>,
  ) =>
  async (session: V2Session): Promise<void> => {
    const [name] = session.args
    if (name === undefined || session.args.length !== 1) throw usageFailure(missing)
    const client = await connectForAuth(session)
    session.console.out(await orFail(() => work(client, name, session)))
  }

const forUser = (work: Parameters<typeof withName>[1]) =>
  withName('Please provide a username', work)
const forRole = (work: Parameters<typeof withName>[1]) =>
  withName('Please provide a role name', work)

const newPassword = ({ console }: V2Session): Promise<string> =>
  orFail(() => askPassword(console, 'New password: '), 'Error reading password: ')

const addUser = forUser(async (client, given, session) => {
  const colon = given.indexOf(':')
  const user = colon < 0 ? given : given.slice(0, colon)
  const password = colon < 0 ? await newPassword(session) : given.slice(colon + 1)
  await putUser(client, { user, password })
  return `User ${user} created\n`
})

const changeRoles = (isGrant: boolean) => async (session: V2Session) => {
  const roles = session.values.list('roles')
  if (roles.length === 0) throw usageFailure('No roles specified; please use `--roles`')
  const work = forUser(async (client, user) => {
    await putUser(client, isGrant ? { user, grant: roles } : { user, revoke: roles })
    return `User ${user} updated\n`
  })
  await work(session)
}

const listAll = (kind: 'users' | 'roles') => async (session: V2Session) => {
  if (session.args.length > 0) throw usageFailure('No arguments accepted')
  const client = await connectForAuth(session)
  const names = await orFail(() => listNames(client, kind))
  session.console.out(names.map((name) => `${name}\n`).join(''))
}

const addRole = forRole(async (client, role) => {
  const known = await getRole(client, role).catch(() => undefined)
  if (known !== undefined) throw usageFailure(`Role ${role} already exists`)
  await putRole(client, { role })
  return `Role ${role} created\n`
})

const showRole = forRole(async (client, name) => {
  const { role, permissions } = await getRole(client, name)
  const lines = (paths: readonly string[] | null | undefined) =>
    (paths ?? []).map((path) => `\t${path}\n`).join('')
  const { read, write } = permissions.kv
  return `Role: ${role}\nKV Read:\n${lines(read)}KV Write:\n${lines(write)}`
})

function askedPermissions({ values }: V2Session): V2Permissions {
  const path = values.text('path')
  if (path === '') throw usageFailure('No path specified; please use `--path`')
  const canonical = cleanMuxPath(path)
  if (canonical !== path)
    throw usageFailure(`Not canonical path; please use \`--path=${canonical}\``)
  const [read, write, both] = ['read', 'write', 'readwrite'].map((name) => values.isOn(name))
  if ([read, write, both].filter((isOn) => isOn === true).length !== 1) {
    throw usageFailure('Please specify exactly one of --read, --write or --readwrite')
  }
  return { kv: { read: write === true ? null : [path], write: read === true ? null : [path] } }
}

const changePermissions = (isGrant: boolean) => async (session: V2Session) => {
  const permissions = askedPermissions(session)
  const work = forRole(async (client, role) => {
    const before = await getRole(client, role)
    const change = isGrant ? { role, grant: permissions } : { role, revoke: permissions }
    const after = await putRole(client, change)
    // Scripts revoke the permissions that etcd gives to a new guest role, and expect etcd's output.
    const isSame = role !== GUEST_ROLE_NAME && JSON.stringify(before) === JSON.stringify(after)
    const unchanged = `Role unchanged; already ${isGrant ? 'granted' : 'revoked'}`
    return `${isSame ? unchanged : ''}Role ${role} updated\n`
  })
  await work(session)
}

const switchAuth = (isOn: boolean) => async (session: V2Session) => {
  if (session.args.length > 0) throw usageFailure('No arguments accepted')
  const client = await connectForAuth(session)
  await orFail(() => setAuth(client, isOn))
  session.console.out(`Authentication ${isOn ? 'Enabled' : 'Disabled'}\n`)
}

const ROLES: Flag = textsFlag('roles', 'List of roles to grant or revoke')

export const userCommand: V2Command = {
  use: 'user',
  short: 'user add, grant and revoke subcommands',
  commands: [
    { use: 'add <user>', short: 'add a new user for the etcd cluster', run: addUser },
    {
      use: 'get <user>',
      short: 'get details for a user',
      run: forUser(async (client, name) => {
        const found = await getUser(client, name)
        return `User: ${found.user}\nRoles: ${roleNamesOf(found).join(' ')}\n`
      }),
    },
    { use: 'list <user>', short: 'list all current users', run: listAll('users') },
    {
      use: 'remove <user>',
      short: 'remove a user for the etcd cluster',
      run: forUser(async (client, name) => {
        await removeNamed(client, 'users', name)
        return `User ${name} removed\n`
      }),
    },
    {
      use: 'grant <user>',
      short: 'grant roles to an etcd user',
      flags: [ROLES],
      run: changeRoles(true),
    },
    {
      use: 'revoke <user>',
      short: 'revoke roles for an etcd user',
      flags: [ROLES],
      run: changeRoles(false),
    },
    {
      use: 'passwd <user>',
      short: 'change password for a user',
      run: forUser(async (client, user, session) => {
        await putUser(client, { user, password: await newPassword(session) })
        return 'Password updated\n'
      }),
    },
  ],
}

function permissionFlags(isGrant: boolean): readonly Flag[] {
  const [word, done, only] = isGrant ? ['Grant', 'granted', '-only'] : ['Revoke', 'revoked', '']
  return [
    textFlag('path', `Path ${done} for the role to access`),
    switchFlag('read', `${word} read${only} access`),
    switchFlag('write', `${word} write${only} access`),
    switchFlag('readwrite, rw', `${word} read-write access`),
  ]
}

export const roleCommand: V2Command = {
  use: 'role',
  short: 'role add, grant and revoke subcommands',
  commands: [
    { use: 'add <role> ', short: 'add a new role for the etcd cluster', run: addRole },
    { use: 'get <role>', short: 'get details for a role', run: showRole },
    { use: 'list', short: 'list all roles', run: listAll('roles') },
    {
      use: 'remove <role>',
      short: 'remove a role from the etcd cluster',
      run: forRole(async (client, name) => {
        await removeNamed(client, 'roles', name)
        return `Role ${name} removed\n`
      }),
    },
    {
      use: 'grant <role>',
      short: 'grant path matches to an etcd role',
      flags: permissionFlags(true),
      run: changePermissions(true),
    },
    {
      use: 'revoke <role>',
      short: 'revoke path matches for an etcd role',
      flags: permissionFlags(false),
      run: changePermissions(false),
    },
  ],
}

export const authCommand: V2Command = {
  use: 'auth',
  short: 'overall auth controls',
  commands: [
    { use: 'enable', short: 'enable auth access controls', run: switchAuth(true) },
    { use: 'disable', short: 'disable auth access controls', run: switchAuth(false) },
  ],
}
