/** Reads and writes tenants, which the cluster stores as roles, as `etcdctl tenant` does. */

import { fromBase64, fromBytes, toBase64, toBytes } from '../../src/base/bytes/byte-string.js'
import {
  TENANTS_MAX,
  type Tenant,
  tenantChange,
  tenantNameOf,
  tenantOf,
  tenantRole,
} from '../../src/core/auth/tenant-role.js'
import type { Permission as RolePermission } from '../../src/wire/mvccpb.js'
import type { Calls } from './lost-response.js'
import type { Permission } from './messages.js'

async function permissionsOf(calls: Calls, name: string): Promise<RolePermission[]> {
  const role = tenantRole(name)
  const { perm = [] } = await calls.call<{ perm?: Permission[] }>('auth/role/get', { role })
  return perm.map(({ permType = 'READ', key, range_end }) => ({
    permType,
    key: toBytes(fromBase64(key)),
    rangeEnd: toBytes(fromBase64(range_end)),
  }))
}

/** Undefined = the role has no tenant settings. */
export const readTenant = async (calls: Calls, name: string): Promise<Tenant | undefined> =>
  tenantOf(name, await permissionsOf(calls, name))

/** Grants the new settings before revoking the old ones, so the tenant always has settings. */
export async function updateTenant(calls: Calls, tenant: Tenant): Promise<void> {
  const role = tenantRole(tenant.name)
  const { grant, revoke } = tenantChange(tenant, await permissionsOf(calls, tenant.name))
  const perm = { permType: grant.permType, key: toBase64(fromBytes(grant.key)) }
  await calls.call('auth/role/grant', { name: role, perm })
  for (const key of revoke)
    await calls.call('auth/role/revoke', { role, key: toBase64(fromBytes(key)) })
}

export async function addTenant(calls: Calls, tenant: Tenant): Promise<void> {
  const { name } = tenant
  const { roles = [] } = await calls.call<{ roles?: string[] }>('auth/role/list')
  const names = roles.flatMap((role) => tenantNameOf(role) ?? [])
  if (names.includes(name)) {
    // An interrupted attempt can leave a role without settings.
    if ((await readTenant(calls, name)) !== undefined)
      throw new Error(`The tenant ${name} already exists.`)
  } else if (names.length >= TENANTS_MAX) {
    throw new Error(`There are already ${names.length} tenants, which is the maximum.`)
  } else await calls.call('auth/role/add', { name: tenantRole(name) })
  await updateTenant(calls, tenant)
}

export const removeTenant = (calls: Calls, name: string): Promise<unknown> =>
  calls.call('auth/role/delete', { role: tenantRole(name) })
