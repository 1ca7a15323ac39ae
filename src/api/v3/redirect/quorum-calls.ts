import { isSerializableTxn } from '../../../core/mvcc/txn/txn-request.js'
import type { RangeRequest, TxnRequest } from '../../../wire/rpc.js'

export const RANGE_PATH = '/etcdserverpb.KV/Range'
export const KEEP_ALIVE_PATH = '/etcdserverpb.Lease/LeaseKeepAlive'

/** Cluster and Maintenance are missing: an operator sends those calls to a particular member. */
const SERVICES = /^\/(?:etcdserverpb\.(?:KV|Watch|Lease|Auth)|v3lockpb\.\w+|v3electionpb\.\w+)\//

/** Whether some calls of the method depend on a quorum, and any member can serve them. */
export const isRedirectable = (path: string): boolean => SERVICES.test(path)

/** Whether a request to a redirectable method is served from the member's local state. */
export function isSerializable(path: string, request: unknown): boolean {
  if (path === '/etcdserverpb.KV/Txn') return isSerializableTxn(request as TxnRequest)
  // Range and RangeStream.
  return path.startsWith(RANGE_PATH) && (request as RangeRequest).serializable
}
