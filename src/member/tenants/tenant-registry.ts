import { tenantNameOf, tenantsIn } from '../../core/auth/tenant-role.js'
import type { V3Request } from '../../wire/raft-envelope.js'
import type { WatchHub } from '../watch/watch-hub.js'
import { Tenants, type TenantsOptions } from './tenants.js'

interface TenantRegistryOptions extends TenantsOptions {
  readonly hub: Pick<WatchHub, 'limitWatches'>
}

/** Whether the request changes a role that defines a tenant. */
export function changesTenant({ operation, request }: V3Request): boolean {
  if (operation === 'authRoleGrantPermission') return tenantNameOf(request.name) !== undefined
  const isRemoval = operation === 'authRoleRevokePermission' || operation === 'authRoleDelete'
  return isRemoval && tenantNameOf(request.role) !== undefined
}

/** Keeps the tenant limits that are in force up to date with the roles that define them. */
export class TenantRegistry {
  readonly #options: TenantRegistryOptions
  #active: Tenants | undefined

  constructor(options: TenantRegistryOptions) {
    this.#options = options
  }

  /** Undefined if no tenant is defined. */
  get active(): Tenants | undefined {
    return this.#active
  }

  /**
   * Reads the tenants from the roles: at startup, when roles change, and after a snapshot was
   * installed.
   */
  reload(): void {
    const { current, hub } = this.#options
    const found = tenantsIn(current.state.auth)
    if (found.length === 0 && this.#active === undefined) return
    this.#active?.retire()
    const before = this.#active
    this.#active = found.length === 0 ? undefined : new Tenants(this.#options, found, before)
    hub.limitWatches(this.#active)
  }
}
