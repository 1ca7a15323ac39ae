import { bytesFromText } from '../../base/byte-text.js'
import { invariant } from '../../base/invariant.js'
import { latin1FromBytes } from '../../base/latin1.js'
import { prefixEnd } from '../../base/prefix-end.js'
import type { Tenant } from '../../core/auth/tenant-role.js'

/** What a tenant has used. It outlives a change of the tenant's limits. */
export interface TenantUsage {
  /** Of living keys, as their rows take; of those below `countedTo`. */
  bytes: number
  /** Keys from here on are not counted yet; undefined = all are. */
  countedTo: string | undefined
  /** What requests of this member add that are not applied yet. */
  underWay: { bytes: number; keys: number; writes: number }
  /** Writes that are not paid off by time yet, as of `writesAtMs`. */
  writes: number
  writesAtMs: number
  /** The revision of the last deletion that was counted as a write. */
  deletedAt: number
  /** Watches at this member. */
  watches: number
  /** Requests and watches that were refused. */
  refusals: number
}

const usageFrom = (start: string): TenantUsage => ({
  bytes: 0,
  countedTo: start,
  underWay: { bytes: 0, keys: 0, writes: 0 },
  writes: 0,
  writesAtMs: 0,
  deletedAt: 0,
  watches: 0,
  refusals: 0,
})

/** One tenant, with what it has used. */
export interface TenantAccount {
  readonly tenant: Tenant
  /** The range of its keys, as latin1 strings; `end` as in a request. */
  readonly start: string
  readonly end: string
  /** The tenant whose prefix this one's begins with: what is used here is used there too. */
  readonly parent: TenantAccount | undefined
  readonly usage: TenantUsage
}

const isSame = (a: TenantAccount, b: Tenant): boolean =>
  a.tenant.name === b.name && a.tenant.prefix === b.prefix

/** All tenants, in the order of their prefixes. */
export class TenantAccounts {
  readonly all: readonly TenantAccount[]

  /** Accounts of `before` that go on keep their usage. */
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
  }

  /** The tenant of a key with the longest prefix; the others are its parents. */
  of(key: string): TenantAccount | undefined {
    const { all } = this
    let low = 0
    let high = all.length
    while (low < high) {
      const middle = (low + high) >>> 1
      const account = all[middle]
      invariant(account !== undefined, 'the middle is one of them')
      if (account.start <= key) low = middle + 1
      else high = middle
    }
    // Whatever is between a prefix of the key and the key begins with that prefix.
    let account = all[low - 1]
    while (account !== undefined && !key.startsWith(account.start)) account = account.parent
    return account
  }

  /** The same for a range: undefined when no tenant has all of it. */
  ofRange(key: string, end: string): TenantAccount | undefined {
    let account = this.of(key)
    const isInside = ({ end: last }: TenantAccount): boolean =>
      end === '' || last === '\0' || (end !== '\0' && end <= last)
    while (account !== undefined && !isInside(account)) account = account.parent
    return account
  }
}
