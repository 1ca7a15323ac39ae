/**
 * A tenant is stored as a role that no user has. The key of its one permission is JSON with the
 * tenant's prefix and limits. As a result every member has it, including etcd members, and only
 * root can change it.
 */
import { bytesFromText, textFromBytes } from '../../base/bytes/byte-text.js'
import type { Permission } from '../../wire/mvccpb.js'

/** The limits that a tenant can have. An absent limit means unlimited. */
export const TENANT_LIMITS = [
  'maxBytes',
  'maxKeys',
  'maxWatches',
  'writesPerSecond',
  'maxHistoryBytes',
] as const
export type TenantLimit = (typeof TENANT_LIMITS)[number]
export type TenantLimits = Readonly<Partial<Record<TenantLimit, number>>>

/** Whether the limit is a size in bytes. */
export const isSizeLimit = (limit: TenantLimit): boolean =>
  limit === 'maxBytes' || limit === 'maxHistoryBytes'

/** All clients that use the keys starting with `prefix`. */
export interface Tenant {
  readonly name: string
  /** May hold arbitrary bytes (see `textFromBytes`). Never empty. */
  readonly prefix: string
  readonly limits: TenantLimits
}

/** Tenants beyond this many, in name order, are not limited, because each adds metric series. */
export const TENANTS_MAX = 1000

const ROLE_START = 'tenant/'
const NAME = /^[A-Za-z0-9][A-Za-z0-9_.-]{0,62}$/

export const isTenantName = (name: string): boolean => NAME.test(name)

/** The role that represents a tenant. */
export const tenantRole = (name: string): string => `${ROLE_START}${name}`

/** The name of the tenant that a role represents; undefined for an ordinary role. */
export function tenantNameOf(role: string): string | undefined {
  const name = role.startsWith(ROLE_START) ? role.slice(ROLE_START.length) : ''
  return isTenantName(name) ? name : undefined
}

/** A tenant's settings as stored in its role. */
interface Stored {
  /** Version counter. A change takes two Raft entries, and between them the higher version wins. */
  readonly change: number
  readonly tenant: Tenant
  readonly key: Uint8Array
}

const isLimit = (value: unknown): value is number =>
  typeof value === 'number' && Number.isSafeInteger(value) && value > 0

function read(name: string, { key, rangeEnd }: Permission): Stored | undefined {
  if (rangeEnd.length > 0) return undefined
  let parsed: unknown
  try {
    parsed = JSON.parse(textFromBytes(key))
  } catch {
    return undefined
  }
  if (typeof parsed !== 'object' || parsed === null) return undefined
  const { change, prefix, ...rest } = parsed as Readonly<Record<string, unknown>>
  if (!isLimit(change) || typeof prefix !== 'string' || prefix === '') return undefined
  const limits = Object.fromEntries(
    TENANT_LIMITS.flatMap((limit) => (isLimit(rest[limit]) ? [[limit, rest[limit]]] : [])),
  )
  return { change, tenant: { name, prefix, limits }, key }
}

/** The permissions of a tenant's role that hold settings, with the effective one first. */
function settingsOf(name: string, permissions: readonly Permission[]): readonly Stored[] {
  const stored = permissions.flatMap((permission) => read(name, permission) ?? [])
  return stored.sort((a, b) => b.change - a.change || (a.tenant.prefix < b.tenant.prefix ? 1 : -1))
}

/** The tenant that a role's permissions describe; undefined when they describe none. */
export const tenantOf = (name: string, permissions: readonly Permission[]): Tenant | undefined =>
  settingsOf(name, permissions)[0]?.tenant

/**
 * The steps that store a tenant in its role: grant the new permission, then revoke the old ones.
 */
export function tenantChange(
  { name, prefix, limits }: Tenant,
  held: readonly Permission[],
): { readonly grant: Permission; readonly revoke: readonly Uint8Array[] } {
  const old = settingsOf(name, held)
  const text = JSON.stringify({ change: (old[0]?.change ?? 0) + 1, prefix, ...limits })
  const grant = { permType: 'READ', key: bytesFromText(text), rangeEnd: new Uint8Array(0) } as const
  return { grant, revoke: old.map(({ key }) => key) }
}

/** Read access to the cluster's roles. */
interface Roles {
  roleNames(): readonly string[]
  permissionsOf(name: string): readonly Permission[] | undefined
}

/** The tenants of a cluster, by name. */
export const tenantsIn = (roles: Roles): readonly Tenant[] =>
  roles
    .roleNames()
    .flatMap((role) => {
      const name = tenantNameOf(role)
      return (name && tenantOf(name, roles.permissionsOf(role) ?? [])) || []
    })
    .slice(0, TENANTS_MAX)
