import { bytesFromText } from '../../base/bytes/byte-text.js'
import { latin1FromBytes } from '../../base/bytes/latin1.js'
import { invariant } from '../../base/invariant.js'
import { prefixEnd } from '../../base/prefix-end.js'
import type { Tenant, TenantLimit } from '../../core/auth/tenant-role.js'

/** A tenant's usage. It is kept when the tenant's limits change. */
export interface TenantUsage {
  /** Total row size of the live keys below `countedTo`. */
  bytes: number
  /** Total row size of the uncompacted old values of the keys below `countedTo`. */
  historyBytes: number
  /** Keys from this one on are not counted yet; undefined once all are. */
  countedTo: string | undefined
  /** Reserved for this member's requests that are not applied yet. */
  inFlight: { bytes: number; keys: number; writes: number; historyBytes: number }
  /** Level of the leaky bucket that limits the write rate, as of `writesAtMs`. */
  writes: number
  writesAtMs: number
  /** The revision of the last deletion that was counted as a write. */
  deletedAt: number
  /** Watches on this member. */
  watches: number
  /** Number of rejected requests and watches. */
  refusals: number
  /** The last rejection by each limit: the value that the limit had, and the wall-clock time. */
  readonly lastRefusals: Map<TenantLimit, Readonly<{ value: number | undefined; wallMs: number }>>
}

const usageFrom = (start: string): TenantUsage => ({
  bytes: 0,
  historyBytes: 0,
  countedTo: start,
  inFlight: { bytes: 0, keys: 0, writes: 0, historyBytes: 0 },
  writes: 0,
  writesAtMs: 0,
  deletedAt: 0,
  watches: 0,
  refusals: 0,
  lastRefusals: new Map(),
})

/** A tenant and its usage. */
export interface TenantAccount {
  readonly tenant: Tenant
  /** The range of its keys, as latin1 strings; `end` as in a request. */
  readonly start: string
  readonly end: string
  /** The tenant with the longest enclosing prefix. Usage counts for that tenant too. */
  readonly parent: TenantAccount | undefined
  readonly usage: TenantUsage
}

const isSame = (a: TenantAccount, b: Tenant): boolean =>
  a.tenant.name === b.name && a.tenant.prefix === b.prefix

/** All tenants, in the order of their prefixes. */
export class TenantAccounts {
  readonly all: readonly TenantAccount[]
  readonly #byUsage: ReadonlyMap<TenantUsage, TenantAccount>

  /** Tenants that also exist in `before` keep their usage. */
  constructor(tenants: readonly Tenant[], before: readonly TenantAccount[] = []) {
    const ordered = tenants
      .map((tenant) => ({ tenant, start: latin1FromBytes(bytesFromText(tenant.prefix)) }))
      .sort((a, b) => (a.start < b.start ? -1 : a.start > b.start ? 1 : 0))
    const accounts: TenantAccount[] = []
    for (const { tenant, start } of ordered) {
      let parent = accounts.at(-1)
      while (parent !== undefined && !start.startsWith(parent.start)) parent = parent.parent
      const end = latin1FromBytes(prefixEnd(bytesFromText(tenant.prefix)))
      const usage = before.find((old) => isSame(old, tenant))?.usage ?? usageFrom(start)
      accounts.push({ tenant, start, end, parent, usage })
    }
    this.all = accounts
    this.#byUsage = new Map(accounts.map((account) => [account.usage, account]))
  }

  /** The tenant that a usage belongs to. */
  ofUsage(usage: TenantUsage): TenantAccount {
    const account = this.#byUsage.get(usage)
    invariant(account !== undefined, 'a usage record belongs to a tenant')
    return account
  }

  /**
   * The tenant with the longest prefix of the key; the other matching tenants are its ancestors.
   */
  of(key: string): TenantAccount | undefined {
    const { all } = this
    let low = 0
    let high = all.length
    while (low < high) {
      const middle = (low + high) >>> 1
      const account = all[middle]
      invariant(account !== undefined, 'a binary search stays within the tenants')
      if (account.start <= key) low = middle + 1
      else high = middle
    }
    // Every string that sorts between a prefix of the key and the key starts with that prefix.
    let account = all[low - 1]
    while (account !== undefined && !key.startsWith(account.start)) account = account.parent
    return account
  }

  /** The innermost tenant that contains the whole range, if any. */
  ofRange(key: string, end: string): TenantAccount | undefined {
    let account = this.of(key)
    const isInside = ({ end: last }: TenantAccount): boolean =>
      end === '' || last === '\0' || (end !== '\0' && end <= last)
    while (account !== undefined && !isInside(account)) account = account.parent
    return account
  }
}
