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

/** Whether a request asks to change keys or leases. */
export const isWriteCall = (path: string, request: unknown): boolean =>
  path === TXN ? !isReadOnlyTxn(request as TxnRequest) : WRITES.has(path)
