import { isReadOnlyTxn } from '../../core/mvcc/txn/txn-request.js'
import type { TxnRequest } from '../../wire/rpc.js'

const TXN = '/etcdserverpb.KV/Txn'
const WRITES: ReadonlySet<string> = new Set([
  '/etcdserverpb.KV/Put',
  '/etcdserverpb.KV/DeleteRange',
  '/etcdserverpb.KV/Compact',
  '/etcdserverpb.Lease/LeaseGrant',
  '/etcdserverpb.Lease/LeaseRevoke',
  '/v3lockpb.Lock/Lock',
  '/v3lockpb.Lock/Unlock',
  '/v3electionpb.Election/Campaign',
  '/v3electionpb.Election/Proclaim',
  '/v3electionpb.Election/Resign',
])

/** Whether the requests of a method ask to change keys or leases. */
export type WriteKind = 'always' | 'never' | 'transaction'

/** Classifies a method once, so that its calls need no lookup. */
export function writeKindOf(path: string): WriteKind {
  if (path === TXN) return 'transaction'
  return WRITES.has(path) ? 'always' : 'never'
}

/** Whether this request asks to change keys or leases. */
export const isWriteCall = (kind: WriteKind, request: unknown): boolean =>
  kind === 'transaction' ? !isReadOnlyTxn(request as TxnRequest) : kind === 'always'
