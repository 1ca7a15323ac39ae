/** Computes the effect of a request on the usage of each tenant whose keys it changes. */
import { latin1FromBytes } from '../../base/bytes/latin1.js'
import type { LiveBytes } from '../../core/mvcc/live-bytes.js'
import type { OperationRequest } from '../../wire/raft-envelope.js'
import type { PutRequest, RequestOp } from '../../wire/rpc.js'
import { addToAll, type Demand, type Demands, NO_DEMAND } from './demand.js'
import type { TenantAccounts, TenantUsage } from './tenant-accounts.js'

/** Maximum size of a row apart from its key and value. */
const ROW_OVERHEAD_BYTES = 50
/** Keys that the range deletions of one request may scan. The remaining ones are not credited. */
const SCANNED_KEYS_MAX = 10_000

/** The tenants, and the present sizes of their keys. */
export interface TenantKeys {
  readonly accounts: TenantAccounts
  readonly liveBytes: LiveBytes
}

/** The operations of a transaction's branch, or a request on its own. */
export type Branch = readonly Partial<RequestOp>[]

/** Undefined for a request that neither puts nor deletes keys. */
export function branchOf({ operation, request }: OperationRequest): Branch | undefined {
  if (operation === 'put') return [{ requestPut: request }]
  if (operation === 'deleteRange') return [{ requestDeleteRange: request }]
  return operation === 'txn' ? [{ requestTxn: request }] : undefined
}

/**
 * The size that a put is charged for its key. It is exact for a put that does not grow the key, so
 * that such a put needs no quota, and otherwise an upper bound. 0 if the put cannot succeed.
 */
function sizeAfter(liveBytes: LiveBytes, key: string, put: PutRequest): number {
  const valueBytes = put.ignoreValue ? undefined : put.value.length
  const exact = liveBytes.ifReplaced(key, valueBytes, put.ignoreLease ? undefined : put.lease)
  const isExact = put.ignoreValue || (exact > 0 && exact <= liveBytes.of(key))
  return isExact ? exact : key.length + put.value.length + ROW_OVERHEAD_BYTES
}

/** Adds the larger demand of two branches: the branch is chosen only when the entry is applied. */
function addEither(total: Map<TenantUsage, Demand>, one: Demands, other: Demands): void {
  for (const usage of new Set([...one.keys(), ...other.keys()])) {
    const [a = NO_DEMAND, b = NO_DEMAND] = [one.get(usage), other.get(usage)]
    const { bytes, keys, writes } = total.get(usage) ?? NO_DEMAND
    total.set(usage, {
      bytes: bytes + Math.max(a.bytes, b.bytes),
      keys: keys + Math.max(a.keys, b.keys),
      writes: writes + Math.max(a.writes, b.writes),
    })
  }
}

const ONE_WRITE: Demand = { bytes: 0, keys: 0, writes: 1 }

/** The writes that count toward the rate limits: each put, and a branch's deletions together. */
export function writesOf(branch: Branch, accounts: TenantAccounts): Demands {
  const writes = new Map<TenantUsage, Demand>()
  let deleting: Set<TenantUsage> | undefined
  for (const { requestPut, requestDeleteRange, requestTxn } of branch) {
    if (requestPut !== undefined)
      addToAll(writes, accounts.of(latin1FromBytes(requestPut.key)), ONE_WRITE)
    if (requestTxn !== undefined) {
      const { success, failure } = requestTxn
      addEither(writes, writesOf(success, accounts), writesOf(failure, accounts))
    }
    if (requestDeleteRange === undefined) continue
    const { key, rangeEnd } = requestDeleteRange
    let account = accounts.ofRange(latin1FromBytes(key), latin1FromBytes(rangeEnd))
    deleting ??= new Set()
    for (; account !== undefined; account = account.parent) deleting.add(account.usage)
  }
  for (const usage of deleting ?? []) addToAll(writes, { usage, parent: undefined }, ONE_WRITE)
  return writes
}

/** The largest size that any branch puts for each key of a tenant. */
export function putSizesOf(
  branch: Branch,
  keys: TenantKeys,
  sizes = new Map<string, number>(),
): ReadonlyMap<string, number> {
  for (const { requestPut, requestTxn } of branch) {
    if (requestTxn !== undefined) {
      putSizesOf(requestTxn.success, keys, sizes)
      putSizesOf(requestTxn.failure, keys, sizes)
    }
    if (requestPut === undefined) continue
    const key = latin1FromBytes(requestPut.key)
    if (keys.accounts.of(key) === undefined) continue
    const size = sizeAfter(keys.liveBytes, key, requestPut)
    if (size > (sizes.get(key) ?? 0)) sizes.set(key, size)
  }
  return sizes
}

/** What a request adds, less what it overwrites and deletes. */
export interface NetEffect {
  /** An upper bound for all branches that can run. Negative if the request frees space. */
  readonly demands: Demands
  /** The keys that were subtracted in any branch, with their sizes. */
  readonly credits: ReadonlyMap<string, number>
}

/**
 * Subtracts the present size of a key at most once, however many operations change the key, and
 * only if `mayCredit` allows it.
 */
export function netEffectOf(
  request: Branch,
  { accounts, liveBytes }: TenantKeys,
  mayCredit: (key: string) => boolean,
): NetEffect {
  const credits = new Map<string, number>()
  /** The keys that an operation which may run together with the current one has subtracted. */
  const taken = new Set<string>()
  let scansLeft = SCANNED_KEYS_MAX

  /** Leaves `taken` as it found it, and adds the keys that the branch subtracts to `credited`. */
  function evaluate(branch: Branch, credited: Set<string>): Demands {
    const demands = new Map<TenantUsage, Demand>()
    const own = new Set<string>()
    const credit = (key: string, bytes: number): void => {
      const account = accounts.of(key)
      if (account === undefined || bytes === 0 || taken.has(key) || !mayCredit(key)) return
      taken.add(key)
      own.add(key)
      credits.set(key, bytes)
      addToAll(demands, account, { bytes: -bytes, keys: -1, writes: 0 })
    }
    for (const { requestPut, requestDeleteRange } of branch) {
      const changed = requestPut ?? requestDeleteRange
      if (changed === undefined) continue
      const key = latin1FromBytes(changed.key)
      const end =
        requestDeleteRange === undefined ? '' : latin1FromBytes(requestDeleteRange.rangeEnd)
      if (end === '') credit(key, liveBytes.of(key))
      else {
        let scanned = 0
        const next = liveBytes.visit(key, end, Math.max(scansLeft, 0), (found, bytes) => {
          scanned++
          credit(found, bytes)
        })
        scansLeft = next === undefined ? scansLeft - scanned : 0
      }
      const bytes = requestPut === undefined ? 0 : sizeAfter(liveBytes, key, requestPut)
      if (bytes > 0) addToAll(demands, accounts.of(key), { bytes, keys: 1, writes: 0 })
    }
    for (const { requestTxn } of branch) {
      if (requestTxn === undefined) continue
      const nested = new Set<string>()
      addEither(demands, evaluate(requestTxn.success, nested), evaluate(requestTxn.failure, nested))
      for (const key of nested) {
        taken.add(key)
        own.add(key)
      }
    }
    for (const key of own) {
      taken.delete(key)
      credited.add(key)
    }
    return demands
  }

  return { demands: evaluate(request, new Set()), credits }
}
