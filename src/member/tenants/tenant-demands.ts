/** Estimates how much a request would add to the usage of each tenant whose keys it changes. */
import { latin1FromBytes } from '../../base/bytes/latin1.js'
import type { LiveBytes } from '../../core/mvcc/live-bytes.js'
import type { OperationRequest } from '../../wire/raft-envelope.js'
import type { DeleteRangeRequest, PutRequest, TxnRequest } from '../../wire/rpc.js'
import type { TenantAccount, TenantAccounts } from './tenant-accounts.js'

/** A value is negative if the request frees more than it adds. */
export interface Demand {
  readonly bytes: number
  readonly keys: number
  readonly writes: number
}
export type Demands = ReadonlyMap<TenantAccount, Demand>

/** Maximum size of a row apart from its key and value. */
const ROW_OVERHEAD_BYTES = 50
/** Keys examined to estimate what a range deletion frees; the remaining ones are ignored. */
const FREED_KEYS_MAX = 10_000

interface Keys {
  readonly accounts: TenantAccounts
  readonly liveBytes: LiveBytes
}

const NONE: Demand = { bytes: 0, keys: 0, writes: 0 }

function addTo(demands: Map<TenantAccount, Demand>, account: TenantAccount, more: Demand): void {
  const { bytes, keys, writes } = demands.get(account) ?? NONE
  demands.set(account, {
    bytes: bytes + more.bytes,
    keys: keys + more.keys,
    writes: writes + more.writes,
  })
}

function charge(demands: Map<TenantAccount, Demand>, first: TenantAccount, more: Demand): void {
  for (let at: TenantAccount | undefined = first; at !== undefined; at = at.parent)
    addTo(demands, at, more)
}

function addPut(demands: Map<TenantAccount, Demand>, keys: Keys, request: PutRequest): void {
  const key = latin1FromBytes(request.key)
  const account = keys.accounts.of(key)
  if (account === undefined) return
  const old = keys.liveBytes.of(key)
  const wanted = request.key.length + request.value.length + ROW_OVERHEAD_BYTES
  const bytes = request.ignoreValue ? 0 : wanted - old
  charge(demands, account, { bytes, keys: old === 0 ? 1 : 0, writes: 1 })
}

function addDelete(
  demands: Map<TenantAccount, Demand>,
  { accounts, liveBytes }: Keys,
  request: DeleteRangeRequest,
): void {
  const key = latin1FromBytes(request.key)
  const end = latin1FromBytes(request.rangeEnd)
  const account = accounts.ofRange(key, end)
  if (account === undefined) return
  const freed = end === '' ? liveBytes.countOf(key) : liveBytes.within(key, end, FREED_KEYS_MAX)
  charge(demands, account, { bytes: -freed.bytes, keys: -freed.keys, writes: 1 })
}

/**
 * The branch is chosen only when the transaction is applied, so each tenant needs capacity for
 * either.
 */
function addTxn(demands: Map<TenantAccount, Demand>, keys: Keys, request: TxnRequest): void {
  const branches = [request.success, request.failure].map((operations) => {
    const branch = new Map<TenantAccount, Demand>()
    for (const { requestPut, requestDeleteRange, requestTxn } of operations) {
      if (requestPut !== undefined) addPut(branch, keys, requestPut)
      if (requestDeleteRange !== undefined) addDelete(branch, keys, requestDeleteRange)
      if (requestTxn !== undefined) addTxn(branch, keys, requestTxn)
    }
    return branch
  })
  for (const account of new Set(branches.flatMap((branch) => [...branch.keys()]))) {
    const [one = NONE, other = NONE] = branches.map((branch) => branch.get(account))
    addTo(demands, account, {
      bytes: Math.max(one.bytes, other.bytes),
      keys: Math.max(one.keys, other.keys),
      writes: Math.max(one.writes, other.writes),
    })
  }
}

/** Empty when the request changes no tenant's keys. */
export function demandsOf({ operation, request }: OperationRequest, keys: Keys): Demands {
  const demands = new Map<TenantAccount, Demand>()
  if (operation === 'put') addPut(demands, keys, request)
  else if (operation === 'deleteRange') addDelete(demands, keys, request)
  else if (operation === 'txn') addTxn(demands, keys, request)
  return demands
}
