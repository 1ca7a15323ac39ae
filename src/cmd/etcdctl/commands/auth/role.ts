import { bytesFromText, textFromBytes } from '../../../../base/bytes/byte-text.js'
import { prefixEnd } from '../../../../base/prefix-end.js'
import type { Command } from '../../../../cli/command.js'
import { badArguments } from '../../../../cli/command-failure.js'
import { type FlagValues, switchFlag } from '../../../../cli/flag.js'
import { goQuote } from '../../../../cli/go-value.js'
import { METHODS } from '../../../../client/methods.js'
import { PERMISSION_TYPES } from '../../../../wire/mvccpb.js'
import {
  AuthRoleAddResponse,
  AuthRoleDeleteResponse,
  AuthRoleGrantPermissionResponse,
  AuthRoleListResponse,
  AuthRoleRevokePermissionResponse,
} from '../../../../wire/rpc.js'
import type { RangeArgument } from '../../arguments/key-range.js'
import { headerFields } from '../../output/fields.js'
import { messageOutput } from '../../output/message.js'
import { formatRange, roleOutput } from '../../output/role.js'
import { hintAtV2 } from '../../session/other-api-hints.js'
import type { Run, Session } from '../../session/session.js'
import { makeChange } from './auth-change.js'

const LOWEST = new Uint8Array(1)
const ONE_KEY = new Uint8Array(0)

function oneName({ args }: Session, verb: string): string {
  const [name, ...more] = args
  if (name !== undefined && more.length === 0) return name
  throw badArguments(`role ${verb} command requires role name as its argument`)
}

/** The key range of a permission. */
function permissionRange(flags: FlagValues, [first = '', end]: readonly string[]): RangeArgument {
  const isPrefix = flags.isOn('prefix')
  const isFromKey = flags.isOn('from-key')
  if (isPrefix && isFromKey && (end === undefined || first === '')) {
    throw badArguments('--from-key and --prefix flags are mutually exclusive')
  }
  if (first === '') return { key: LOWEST, rangeEnd: isPrefix || isFromKey ? LOWEST : ONE_KEY }
  const key = bytesFromText(first)
  if (end !== undefined) {
    if (!isPrefix && !isFromKey) return { key, rangeEnd: bytesFromText(end) }
    const flag = isPrefix ? '--prefix' : '--from-key'
    throw badArguments(`unexpected endkey argument with ${flag} flag`)
  }
  return { key, rangeEnd: isPrefix ? prefixEnd(key) : isFromKey ? LOWEST : ONE_KEY }
}

async function add(session: Session): Promise<void> {
  const name = oneName(session, 'add')
  const done = `Role ${name} created`
  const { roleAdd: method } = METHODS
  await makeChange(session, { method, codec: AuthRoleAddResponse, request: { name }, done })
}

async function remove(session: Session): Promise<void> {
  const role = oneName(session, 'delete')
  const done = `Role ${role} deleted`
  const { roleDelete: method } = METHODS
  await makeChange(session, { method, codec: AuthRoleDeleteResponse, request: { role }, done })
}

async function get(session: Session): Promise<void> {
  const role = oneName(session, 'get')
  session.print(roleOutput(role, await session.call(METHODS.roleGet, { role })))
}

async function list(session: Session): Promise<void> {
  if (session.args.length > 0) throw badArguments('role list command requires no arguments')
  const response = await session.call(METHODS.roleList, {})
  const { header, roles } = response
  session.print(
    messageOutput(AuthRoleListResponse, response, {
      simple: () => roles.map((role) => `${role}\n`).join(''),
      fields: (isHex) =>
        `${headerFields(header, isHex)}"Roles" :${roles.map((role) => ` ${goQuote(role)}`).join('')}\n`,
    }),
  )
  if (response.roles.length === 0) await hintAtV2(session, { kind: 'role' })
}

async function grant(session: Session): Promise<void> {
  const [name, type, ...keys] = session.args
  if (name === undefined || type === undefined || keys.length === 0) {
    throw badArguments(
      'role grant command requires role name, permission type, and key [endkey] as its argument',
    )
  }
  const permType = PERMISSION_TYPES.find((known) => known === type.toUpperCase())
  if (permType === undefined) throw badArguments(`invalid permission type: ${type}`)
  await makeChange(session, {
    method: METHODS.roleGrantPermission,
    codec: AuthRoleGrantPermissionResponse,
    request: { name, perm: { permType, ...permissionRange(session.flags, keys) } },
    done: `Role ${name} updated`,
  })
}

async function revoke(session: Session): Promise<void> {
  const [role, ...keys] = session.args
  const [shown] = keys
  if (role === undefined || shown === undefined) {
    throw badArguments(
      'role revoke-permission command requires role name and key [endkey] as its argument',
    )
  }
  const range = permissionRange(session.flags, keys)
  const end = textFromBytes(range.rangeEnd)
  const what = end === '' ? `key ${shown}` : `range ${formatRange(shown, end)}`
  await makeChange(session, {
    method: METHODS.roleRevokePermission,
    codec: AuthRoleRevokePermissionResponse,
    request: { role, ...range },
    done: `Permission of ${what} is revoked from role ${role}`,
  })
}

/** `verb` is `grant` or `revoke`. */
const rangeFlags = (verb: string) => [
  switchFlag('prefix', `${verb} a prefix permission`),
  switchFlag(
    'from-key',
    `${verb} a permission of keys that are greater than or equal to the given key using byte ` +
      'compare',
  ),
]

export const roleCommand: Command<Run> = {
  use: 'role <subcommand>',
  short: 'Role related commands. Use `etcdctl role --help` to see subcommands',
  long: 'Role related commands',
  commands: [
    { use: 'add <role name>', short: 'Adds a new role', run: add },
    { use: 'delete <role name>', short: 'Deletes a role', run: remove },
    { use: 'get <role name>', short: 'Gets detailed information of a role', run: get },
    { use: 'list', short: 'Lists all roles', run: list },
    {
      use: 'grant-permission [options] <role name> <permission type> <key> [endkey]',
      short: 'Grants a key to a role',
      flags: rangeFlags('grant'),
      run: grant,
    },
    {
      use: 'revoke-permission <role name> <key> [endkey]',
      short: 'Revokes a key from a role',
      flags: rangeFlags('revoke'),
      run: revoke,
    },
  ],
}
