import { visibleText } from '../../../../base/format/visible-text.js'
import type { Command } from '../../../../cli/command.js'
import { badArguments, CommandFailure } from '../../../../cli/command-failure.js'
import { switchFlag, textFlag } from '../../../../cli/flag.js'
import { METHODS } from '../../../../client/methods.js'
import {
  isSizeLimit,
  isTenantName,
  TENANT_LIMITS,
  TENANTS_MAX,
  type Tenant,
  type TenantLimit,
  type TenantLimits,
  tenantChange,
  tenantNameOf,
  tenantOf,
  tenantRole,
} from '../../../../core/auth/tenant-role.js'
import type { Permission } from '../../../../wire/mvccpb.js'
import { parseByteSize } from '../../arguments/byte-size.js'
import type { Run, Session } from '../../session/session.js'
import { tenantsOutput } from './output.js'
import { tenantUsage } from './usage.js'

const FLAGS: Readonly<Record<TenantLimit, string>> = {
  maxBytes: 'max-bytes',
  maxKeys: 'max-keys',
  maxWatches: 'max-watches',
  writesPerSecond: 'writes-per-second',
  maxHistoryBytes: 'max-history-bytes',
}

const limitFlags = [
  textFlag('max-bytes', 'maximum size of live keys and values, such as 200MB; 0 = no limit'),
  textFlag('max-history-bytes', 'maximum size of uncompacted old values; 0 = no limit'),
  textFlag('max-keys', 'maximum number of live keys; 0 = no limit'),
  textFlag('max-watches', 'maximum number of watches per member; 0 = no limit'),
  textFlag('writes-per-second', 'maximum puts and delete requests per second; 0 = no limit'),
]

function oneName({ args }: Session, verb: string): string {
  const [name, ...more] = args
  if (name === undefined || more.length > 0)
    throw badArguments(`tenant ${verb} command requires tenant name as its argument`)
  if (isTenantName(name)) return name
  throw badArguments(
    `invalid tenant name "${visibleText(name)}": up to 63 letters, digits, dots, dashes and ` +
      'underscores',
  )
}

/** The existing limits, overridden by those given as flags. */
function limitsOf({ flags }: Session, held: TenantLimits): TenantLimits {
  const limits: Partial<Record<TenantLimit, number>> = { ...held }
  for (const limit of TENANT_LIMITS) {
    const flag = FLAGS[limit]
    if (!flags.isGiven(flag)) continue
    const text = flags.text(flag)
    const value = isSizeLimit(limit)
      ? parseByteSize(text)
      : /^\d{1,15}$/.test(text)
        ? Number(text)
        : undefined
    if (value === undefined) throw badArguments(`invalid --${flag} "${text}"`)
    if (value === 0) delete limits[limit]
    else limits[limit] = value
  }
  return limits
}

const permissionsOf = async (session: Session, name: string): Promise<readonly Permission[]> =>
  (await session.call(METHODS.roleGet, { role: tenantRole(name) })).perm

async function tenantNames(session: Session): Promise<readonly string[]> {
  const { roles } = await session.call(METHODS.roleList, {})
  return roles.flatMap((role) => tenantNameOf(role) ?? [])
}

/** The tenants of the cluster, by name. */
async function allTenants(session: Session): Promise<readonly Tenant[]> {
  const tenants: Tenant[] = []
  for (const name of await tenantNames(session)) {
    const tenant = tenantOf(name, await permissionsOf(session, name))
    if (tenant !== undefined) tenants.push(tenant)
  }
  return tenants
}

/**
 * Grants the new settings before revoking the old ones, so the tenant is never without settings.
 */
async function write(session: Session, tenant: Tenant, held: readonly Permission[]): Promise<void> {
  const role = tenantRole(tenant.name)
  const { grant, revoke } = tenantChange(tenant, held)
  await session.call(METHODS.roleGrantPermission, { name: role, perm: grant })
  for (const key of revoke)
    await session.call(METHODS.roleRevokePermission, { role, key, rangeEnd: new Uint8Array(0) })
}

async function add(session: Session): Promise<void> {
  const name = oneName(session, 'add')
  const prefix = session.flags.text('prefix')
  if (prefix === '') throw badArguments('tenant add command requires --prefix')
  const limits = limitsOf(session, {})
  const names = await tenantNames(session)
  if (names.length >= TENANTS_MAX)
    throw new CommandFailure(`there are already ${names.length} tenants, which is the maximum`)
  const hasRole = names.includes(name)
  // An interrupted `tenant add` can leave a role without settings.
  const held = hasRole ? await permissionsOf(session, name) : []
  if (tenantOf(name, held) !== undefined) throw new CommandFailure(`tenant ${name} already exists`)
  if (!hasRole) await session.call(METHODS.roleAdd, { name: tenantRole(name) })
  await write(session, { name, prefix, limits }, held)
  session.print({ simple: () => `Tenant ${name} added\n` })
  await (await import('./enforcement.js')).warnIfNotEnforced(session)
}

async function update(session: Session): Promise<void> {
  const name = oneName(session, 'update')
  if (!Object.values(FLAGS).some((flag) => session.flags.isGiven(flag)))
    throw badArguments('tenant update command requires a limit to change')
  limitsOf(session, {})
  const held = (await tenantNames(session)).includes(name) ? await permissionsOf(session, name) : []
  const tenant = tenantOf(name, held)
  if (tenant === undefined) throw new CommandFailure(`there is no tenant ${name}`)
  await write(session, { ...tenant, limits: limitsOf(session, tenant.limits) }, held)
  session.print({ simple: () => `Tenant ${name} updated\n` })
}

async function remove(session: Session): Promise<void> {
  const name = oneName(session, 'remove')
  if (!(await tenantNames(session)).includes(name))
    throw new CommandFailure(`there is no tenant ${name}`)
  await session.call(METHODS.roleDelete, { role: tenantRole(name) })
  session.print({ simple: () => `Tenant ${name} removed\n` })
}

async function list(session: Session): Promise<void> {
  if (session.args.length > 0) throw badArguments('tenant list command requires no arguments')
  const tenants = await allTenants(session)
  const usage = tenants.length === 0 ? new Map() : await tenantUsage(session)
  session.print(tenantsOutput(tenants, usage))
}

export const tenantCommand: Command<Run> = {
  use: 'tenant <subcommand>',
  isExtension: true,
  short: 'Manages tenants: quotas and rate limits by key prefix',
  long: 'Manages tenants: quotas and rate limits by key prefix.\n',
  commands: [
    {
      use: 'add <name> --prefix <prefix> [options]',
      short: 'Adds a tenant with a key prefix and limits',
      flags: [textFlag('prefix', 'key prefix of the tenant'), ...limitFlags],
      run: add,
    },
    {
      use: 'list',
      short: 'Lists tenants with their limits and usage',
      flags: [switchFlag('cluster', 'count watches on all endpoints from the cluster member list')],
      run: list,
    },
    { use: 'remove <name>', short: 'Removes a tenant without deleting its keys', run: remove },
    {
      use: 'update <name> [options]',
      short: 'Updates the given limits of a tenant and keeps the others',
      flags: limitFlags,
      run: update,
    },
  ],
}
