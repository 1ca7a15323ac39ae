import type { MemberListRequest, RangeRequest, TxnRequest } from '../wire/rpc.js'
import { METHODS } from './methods.js'

type Request = Partial<MemberListRequest & RangeRequest & TxnRequest>

/** Whether a member serves the unary call from its own state, even without a quorum. */
export function isLocalCall(path: string, request: unknown): boolean {
  const { serializable, linearizable, success, failure }: Request = request ?? {}
  switch (path) {
    case METHODS.status.path:
    case METHODS.hash.path:
    case METHODS.hashKV.path:
    case METHODS.defragment.path:
    case METHODS.leaseLeases.path:
      return true
    case METHODS.memberList.path:
      return linearizable !== true
    case METHODS.txn.path:
      return [...(success ?? []), ...(failure ?? [])].every(
        ({ requestRange }) => requestRange?.serializable === true,
      )
    default:
      return serializable === true
  }
}
