import type { Command } from '../../../../cli/command.js'
import { badArguments } from '../../../../cli/command-failure.js'
import { switchFlag, textFlag } from '../../../../cli/flag.js'
import { METHODS } from '../../../../client/methods.js'
import {
  AuthUserAddRequest,
  AuthUserAddResponse,
  AuthUserChangePasswordRequest,
  AuthUserChangePasswordResponse,
  AuthUserDeleteResponse,
  AuthUserGetResponse,
  AuthUserGrantRoleResponse,
  AuthUserListResponse,
  AuthUserRevokeRoleResponse,
} from '../../../../wire/rpc.js'
import { messageOutput } from '../../output/message.js'
import { roleOutput } from '../../output/role.js'
import { hintAtV2 } from '../../session/other-api-hints.js'
import { askNewPassword, readNewPassword } from '../../session/password.js'
import type { Run, Session } from '../../session/session.js'
import { makeChange } from './auth-change.js'

function oneName({ args }: Session, verb: string): string {
  const [name, ...more] = args
  if (name !== undefined && more.length === 0) return name
  throw badArguments(`user ${verb} command requires user name as its argument`)
}

/** Prompts twice without echo, or reads one line from standard input. */
async function newPassword({ flags, console }: Session, name: string): Promise<string> {
  return flags.isOn('interactive') ? askNewPassword(console, name) : readNewPassword(console)
}

async function nameAndPassword(
  session: Session,
  given: string,
): Promise<readonly [name: string, password: string]> {
  const { flags } = session
  if (flags.isOn('no-password')) return [given, '']
  const password = flags.text('new-user-password')
  if (password !== '') return [given, password]
  const colon = given.indexOf(':')
  if (colon === 0) throw badArguments('empty user name is not allowed')
  if (colon < 0) return [given, await newPassword(session, given)]
  if (colon === given.length - 1)
    throw badArguments(
      'empty password: put it after the colon, or add a user that has only a certificate with ' +
        '"user add NAME --no-password"',
    )
  return [given.slice(0, colon), given.slice(colon + 1)]
}

async function add(session: Session): Promise<void> {
  const [name, password] = await nameAndPassword(session, oneName(session, 'add'))
  const noPassword = session.flags.isOn('no-password')
  await makeChange(session, {
    method: METHODS.userAdd,
    codec: AuthUserAddResponse,
    request: AuthUserAddRequest.create({ name, password, options: { noPassword } }),
    done: `User ${name} created`,
  })
}

async function remove(session: Session): Promise<void> {
  const name = oneName(session, 'delete')
  const done = `User ${name} deleted`
  const { userDelete: method } = METHODS
  await makeChange(session, { method, codec: AuthUserDeleteResponse, request: { name }, done })
}

async function get(session: Session): Promise<void> {
  const name = oneName(session, 'get')
  const response = await session.call(METHODS.userGet, { name })
  const { roles } = response
  if (!session.flags.isOn('detail')) {
    const listed = roles.map((role) => ` ${role}`).join('')
    session.print(
      messageOutput(AuthUserGetResponse, response, {
        simple: () => `User: ${name}\nRoles:${listed}\n`,
      }),
    )
    return
  }
  session.console.out(`User: ${name}\n`)
  for (const role of roles) {
    session.console.out('\n')
    session.print(roleOutput(role, await session.call(METHODS.roleGet, { role })))
  }
}

async function list(session: Session): Promise<void> {
  if (session.args.length > 0) throw badArguments('user list command requires no arguments')
  const response = await session.call(METHODS.userList, {})
  session.print(
    messageOutput(AuthUserListResponse, response, {
      simple: () => response.users.map((user) => `${user}\n`).join(''),
    }),
  )
  if (response.users.length === 0) await hintAtV2(session, { kind: 'user' })
}

async function changePassword(session: Session): Promise<void> {
  const name = oneName(session, 'passwd')
  const password = await newPassword(session, name)
  await makeChange(session, {
    method: METHODS.userChangePassword,
    codec: AuthUserChangePasswordResponse,
    request: AuthUserChangePasswordRequest.create({ name, password }),
    done: 'Password updated',
  })
}

async function grantRole(session: Session): Promise<void> {
  const [user, role, ...more] = session.args
  if (user === undefined || role === undefined || more.length > 0) {
    throw badArguments('user grant command requires user name and role name as its argument')
  }
  await makeChange(session, {
    method: METHODS.userGrantRole,
    codec: AuthUserGrantRoleResponse,
    request: { user, role },
    done: `Role ${role} is granted to user ${user}`,
  })
}

async function revokeRole(session: Session): Promise<void> {
  const [name, role, ...more] = session.args
  if (name === undefined || role === undefined || more.length > 0) {
    throw badArguments('user revoke-role requires user name and role name as its argument')
  }
  await makeChange(session, {
    method: METHODS.userRevokeRole,
    codec: AuthUserRevokeRoleResponse,
    request: { name, role },
    done: `Role ${role} is revoked from user ${name}`,
  })
}

export const userCommand: Command<Run> = {
  use: 'user <subcommand>',
  short: 'User related commands. Use `etcdctl user --help` to see subcommands',
  long: 'User related commands',
  commands: [
    {
      use: 'add <user name or user:password> [options]',
      short: 'Adds a new user',
      flags: [
        switchFlag('interactive', 'Read password from stdin instead of interactive terminal', true),
        textFlag('new-user-password', 'Supply password from the command line flag'),
        switchFlag('no-password', 'Create a user without password (CN based auth only)'),
      ],
      run: add,
    },
    { use: 'delete <user name>', short: 'Deletes a user', run: remove },
    {
      use: 'get <user name> [options]',
      short: 'Gets detailed information of a user',
      flags: [switchFlag('detail', 'Show permissions of roles granted to the user')],
      run: get,
    },
    { use: 'list', short: 'Lists all users', run: list },
    {
      use: 'passwd <user name> [options]',
      short: 'Changes password of user',
      flags: [
        switchFlag(
          'interactive',
          'If true, read password from stdin instead of interactive terminal',
          true,
        ),
      ],
      run: changePassword,
    },
    { use: 'grant-role <user name> <role name>', short: 'Grants a role to a user', run: grantRole },
    {
      use: 'revoke-role <user name> <role name>',
      short: 'Revokes a role from a user',
      run: revokeRole,
    },
  ],
}
