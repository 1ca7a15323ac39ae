import { type LeaseId, revision } from '../../../base/ids.js'
import type { Codec } from '../../../wire/codec.js'
import * as rpc from '../../../wire/rpc.js'
import { KeyNamespace } from '../upstream/key-namespace.js'

/** The value that a writer puts into a lease key to ask the owner to release the key. */
const REVOKE = Buffer.from('REVOKE')
const EMPTY = new Uint8Array(0)

type Keyed = { readonly key: Uint8Array; readonly rangeEnd: Uint8Array }

/** Copies a message: the server's bytes are valid only until its handler returns. */
export function copied<Message>(codec: Codec<Message, never>, message: Message): Message {
  return codec.decode(codec.encode(message as never))
}

export const put = (request: Parameters<typeof rpc.PutRequest.create>[0]): rpc.RequestOp =>
  rpc.RequestOp.create({ requestPut: rpc.PutRequest.create(request) })
export const range = (request: Parameters<typeof rpc.RangeRequest.create>[0]): rpc.RequestOp =>
  rpc.RequestOp.create({ requestRange: rpc.RangeRequest.create(request) })
export const deletion = (
  request: Parameters<typeof rpc.DeleteRangeRequest.create>[0],
): rpc.RequestOp =>
  rpc.RequestOp.create({ requestDeleteRange: rpc.DeleteRangeRequest.create(request) })

/**
 * Builds the requests of etcd's leasing protocol. A proxy that leases a key writes a lease key: the
 * same key with a prefix, attached to the proxy's lease. Every write compares the lease key in the
 * same transaction. If another proxy owns it, the writer puts `REVOKE` there and waits until it is
 * deleted. All proxies and clients that share a prefix must follow this protocol.
 */
export class LeasingProtocol {
  readonly #names: KeyNamespace

  constructor(prefix: Uint8Array) {
    this.#names = new KeyNamespace(prefix)
  }

  leaseKey(key: Uint8Array): Uint8Array {
    return this.#names.outer(key)
  }

  /** The client's key that this lease key stands for. */
  keyOf(leaseKey: Uint8Array): Uint8Array {
    return this.#names.inner(leaseKey)
  }

  leaseRange({ key, rangeEnd }: Keyed): Keyed {
    const { key: from, rangeEnd: to } = this.#names.outerRange({ key, rangeEnd })
    return { key: from, rangeEnd: to }
  }

  /**
   * A comparison that no key of the range was leased after revision `last`; 0 = that none is
   * leased.
   */
  unleasedSince(keys: Keyed, last: number): rpc.Compare {
    return rpc.Compare.create({
      ...this.leaseRange(keys),
      result: 'LESS',
      target: 'CREATE',
      createRevision: revision(last + 1),
    })
  }

  /**
   * Leases a key, unless another proxy has it or it is attached to a lease. Reads it in either
   * case.
   */
  acquire(key: Uint8Array, lease: LeaseId): rpc.TxnRequest {
    const leaseKey = this.leaseKey(key)
    const isFree = rpc.Compare.create({
      key: leaseKey,
      result: 'EQUAL',
      target: 'CREATE',
      createRevision: revision(0),
    })
    const hasNoLease = rpc.Compare.create({
      key,
      result: 'EQUAL',
      target: 'LEASE',
      lease: 0n as LeaseId,
    })
    return rpc.TxnRequest.create({
      compare: [isFree, hasNoLease],
      success: [range({ key }), put({ key: leaseKey, value: EMPTY, lease })],
      failure: [range({ key }), range({ key: leaseKey })],
    })
  }

  /** Deletes the lease key if it is attached to this lease. */
  deleteLeaseKey(key: Uint8Array, lease: LeaseId): rpc.TxnRequest {
    const leaseKey = this.leaseKey(key)
    const isOurs = rpc.Compare.create({
      key: leaseKey,
      result: 'EQUAL',
      target: 'LEASE',
      lease,
    })
    return rpc.TxnRequest.create({ compare: [isOurs], success: [deletion({ key: leaseKey })] })
  }

  /** Writes one key, or asks its owner to release it. `last` as in `unleasedSince`. */
  write(key: Uint8Array, last: number, op: rpc.RequestOp | undefined): rpc.TxnRequest {
    const revoke = put({ key: this.leaseKey(key), value: REVOKE, ignoreLease: true })
    return rpc.TxnRequest.create({
      compare: [this.unleasedSince({ key, rangeEnd: EMPTY }, last)],
      success: op === undefined ? [] : [op],
      failure: [revoke],
    })
  }
}

/** Whether the owner of this lease still has the key after an event of its lease key. */
export function staysOurs(
  event: { readonly type: string; readonly kv?: rpc.RangeResponse['kvs'][number] | undefined },
  lease: LeaseId,
): boolean {
  if (event.type !== 'PUT' || event.kv === undefined || event.kv.lease !== lease) return false
  return !REVOKE.equals(event.kv.value)
}
