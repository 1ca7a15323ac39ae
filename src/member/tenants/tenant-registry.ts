import { tenantsIn } from '../../core/auth/tenant-role.js'
import type { WatchHub } from '../watch/watch-hub.js'
import { Tenants, type TenantsOptions } from './tenants.js'

export interface TenantRegistryOptions extends TenantsOptions {
  readonly hub: Pick<WatchHub, 'limitWatches'>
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
   * installed. Usage counts carry over only if `isSameState`.
   */
  reload(isSameState: boolean): void {
    const { current, hub } = this.#options
    const found = tenantsIn(current.state.auth)
    if (found.length === 0 && this.#active === undefined) return
    this.#active?.retire()
    const before = isSameState ? this.#active : undefined
    this.#active = found.length === 0 ? undefined : new Tenants(this.#options, found, before)
    hub.limitWatches(this.#active)
  }
}
