/** Describes the response to a slow request for the server log: its size only, as in etcd. */
import { revision as revisionOf } from '../../base/ids.js'
import type { ApplyOutcome } from '../../core/apply/outcome.js'
import type { RangeReply } from '../../core/mvcc/range/range-request.js'
import { type Codec, preEncodedBytes } from '../../wire/codec.js'
import type { Operation } from '../../wire/raft-envelope.js'
import * as rpc from '../../wire/rpc.js'

/** Response codecs of the operations that can be slow. */
const RESPONSES: Partial<Readonly<Record<Operation, Codec<unknown, object>>>> = {
  put: rpc.PutResponse,
  deleteRange: rpc.DeleteRangeResponse,
  txn: rpc.TxnResponse,
  compaction: rpc.CompactionResponse,
  leaseGrant: rpc.LeaseGrantResponse,
  leaseRevoke: rpc.LeaseRevokeResponse,
}

/** The response to a range request. */
export interface ServedRange {
  readonly reply: RangeReply
  readonly revision: number
  /** Set if `reply` omits its key-values: their number and their size on the wire. */
  readonly sent?: { readonly count: number; readonly framedBytes: number }
}

/** `size:N`; undefined if the request failed or its operation is not in RESPONSES. */
export function appliedResponseText(
  operation: Operation,
  outcome: ApplyOutcome,
): string | undefined {
  const codec = RESPONSES[operation]
  if (codec === undefined || outcome.kind === 'failed') return undefined
  // While a request is being applied, its response header holds only the revision.
  const header = { revision: outcome.revision }
  return `size:${codec.encode({ ...outcome.response, header }).length}`
}

/** Size of the protobuf tag and length prefix of a field with this many bytes. */
const frameBytes = (bytes: number): number => 1 + Math.max(1, Math.ceil(Math.log2(bytes + 1) / 7))

/** `range_response_count:N size:M`, computed without encoding the key-values again. */
export function rangeResponseText({ reply, revision, sent }: ServedRange): string {
  const header = rpc.ResponseHeader.create({ revision: revisionOf(revision) })
  const rest = rpc.RangeResponse.encode({ ...reply, header, kvs: [] }).length
  if (sent !== undefined) {
    return `range_response_count:${sent.count} size:${rest + sent.framedBytes}`
  }
  const frames = reply.kvs.reduce((sum, kv) => sum + frameBytes(preEncodedBytes([kv])), 0)
  const size = rest + frames + preEncodedBytes(reply.kvs)
  return `range_response_count:${reply.kvs.length} size:${size}`
}
