import { latin1FromBytes } from '../../../base/bytes/latin1.js'
import type { LeaseId } from '../../../base/ids.js'
import type { Codec } from '../../../wire/codec.js'
import * as rpc from '../../../wire/rpc.js'
import type { KvCalls } from '../kv/kv-calls.js'
import type { CachedRange } from '../kv/range-cache.js'
import type { AnonymousAccess } from '../upstream/anonymous-access.js'
import { type Caller, callFailure, isAuthenticated } from '../upstream/upstream.js'
import {
  type Change,
  cachedRangeResponse,
  cachedTxnResponse,
  changed,
  changesOf,
  isSingleKeyRead,
  leavesOf,
} from './cached-responses.js'
import type { LeaseHolder } from './lease-holder.js'
import { type CachedValue, type LeasedKey, lockKeys } from './leased-keys.js'
import { copied, deletion, type LeasingProtocol, put } from './leasing-protocol.js'

/** Maximum attempts of a write while other proxies keep leasing its keys. */
const WRITE_ATTEMPTS_MAX = 100
/** Maximum attempts to read from memory while this proxy keeps writing the key. */
const READ_ATTEMPTS_MAX = 2
/** Maximum number of keys of a range whose owners are asked concurrently to release them. */
const REVOKES_AT_ONCE_MAX = 16
const NO_END = new Uint8Array(0)

/** The response to a write; undefined = a key changed its owner, so the write is retried. */
type Attempt = rpc.TxnResponse | undefined
type Keys = { readonly key: Uint8Array; readonly rangeEnd: Uint8Array }

interface LeasedKvOptions {
  /** The members' KV service, addressed with the clients' keys. */
  readonly members: KvCalls
  readonly protocol: LeasingProtocol
  readonly holder: LeaseHolder
  readonly anonymous: Pick<AnonymousAccess, 'isAllowed'>
}

/**
 * Serves linearizable reads of single keys from memory, using etcd's leasing protocol: the proxy
 * makes itself the only writer of the keys that its clients read, so it knows their latest values.
 * Reads of authenticated clients go to the members, which check their permissions; their writes
 * still follow the protocol.
 */
export class LeasedKv implements KvCalls {
  readonly #options: LeasedKvOptions
  /** Keys that are being acquired. Other readers of such a key wait for the outcome. */
  readonly #acquiring = new Map<string, Promise<unknown>>()

  constructor(options: LeasedKvOptions) {
    this.#options = options
  }

  async range(request: rpc.RangeRequest, caller: Caller): Promise<Uint8Array> {
    const { members, holder } = this.#options
    const own = copied(rpc.RangeRequest as Codec<rpc.RangeRequest, never>, request)
    if (!isSingleKeyRead(own) || !(await this.#mayUseMemory(caller)))
      return members.range(own, caller)
    const name = latin1FromBytes(own.key)
    const known = await this.#knownOf(name)
    if (known !== undefined) return rpc.RangeResponse.encode(cachedRangeResponse(known, own))
    const { lease } = holder
    const mayAcquire = !own.serializable && !this.#acquiring.has(name) && holder.mayAcquire(name)
    if (lease === undefined || !mayAcquire) return members.range(own, caller)
    const work = this.#acquire(own.key, lease, caller)
    // Waiting readers check the outcome themselves. Only this caller gets the error.
    const settled = work.catch(() => undefined)
    this.#acquiring.set(name, settled)
    try {
      return rpc.RangeResponse.encode(cachedRangeResponse(await work, own))
    } finally {
      this.#acquiring.delete(name)
    }
  }

  async #mayUseMemory(caller: Caller): Promise<boolean> {
    return !isAuthenticated(caller) && this.#options.anonymous.isAllowed()
  }

  /** The value of a leased key, after the writes in flight have completed. */
  async #knownOf(name: string): Promise<CachedValue | undefined> {
    const { holder } = this.#options
    await this.#acquiring.get(name)
    for (let attempt = 0; attempt < READ_ATTEMPTS_MAX; attempt++) {
      const key = holder.use(name)
      if (key === undefined) return undefined
      if (key.settled === undefined) return key.known
      await key.settled
      if (holder.get(name) === key && key.settled === undefined) return key.known
    }
    return undefined
  }

  async #acquire(key: Uint8Array, lease: LeaseId, caller: Caller): Promise<CachedValue> {
    const { members, protocol, holder } = this.#options
    const name = latin1FromBytes(key)
    let result: rpc.TxnResponse
    try {
      result = decodeTxn(await members.txn(protocol.acquire(key, lease), caller))
    } catch (error) {
      // The request failed here, but a member may have applied it.
      holder.deleteLeaseKey(name, lease)
      throw error
    }
    const [read, taken] = result.responses
    const header = result.header ?? rpc.ResponseHeader.create({})
    const known = { header, kv: read?.responseRange?.kvs[0] }
    if (result.succeeded) holder.hold(name, lease, known)
    else if (taken?.responseRange?.kvs[0]?.lease === lease) holder.deleteLeaseKey(name, lease)
    return known
  }

  async put(request: rpc.PutRequest, caller: Caller): Promise<Uint8Array> {
    const own = copied(rpc.PutRequest as Codec<rpc.PutRequest, never>, request)
    const result = await this.#writeOne(own.key, put(own), { kind: 'put', request: own }, caller)
    const response = result.responses[0]?.responsePut ?? rpc.PutResponse.create({})
    return rpc.PutResponse.encode({ ...response, header: result.header })
  }

  async deleteRange(request: rpc.DeleteRangeRequest, caller: Caller): Promise<Uint8Array> {
    const own = copied(rpc.DeleteRangeRequest as Codec<rpc.DeleteRangeRequest, never>, request)
    const change: Change = { kind: 'delete', request: own }
    const result =
      own.rangeEnd.length === 0
        ? await this.#writeOne(own.key, deletion(own), change, caller)
        : await this.#writeGuarded(rpc.TxnRequest.create({ success: [deletion(own)] }), caller)
    const response = result.responses[0]?.responseDeleteRange ?? rpc.DeleteRangeResponse.create({})
    return rpc.DeleteRangeResponse.encode({ ...response, header: result.header })
  }

  async txn(request: rpc.TxnRequest, caller: Caller): Promise<Uint8Array> {
    const own = copied(rpc.TxnRequest as Codec<rpc.TxnRequest, never>, request)
    const known = (await this.#mayUseMemory(caller)) ? await this.#knownTxn(own) : undefined
    return rpc.TxnResponse.encode(known ?? (await this.#writeGuarded(own, caller)))
  }

  /** Serves a transaction that only reads leased keys, while none of them is being written. */
  async #knownTxn(request: rpc.TxnRequest): Promise<rpc.TxnResponse | undefined> {
    const { holder } = this.#options
    const ops = [...request.success, ...request.failure]
    const read = [...request.compare, ...ops.flatMap(({ requestRange }) => requestRange ?? [])]
    for (const { key } of read) await holder.get(latin1FromBytes(key))?.settled
    return cachedTxnResponse(request, (name) => {
      const key = holder.use(name)
      return key?.settled === undefined ? key?.known : undefined
    })
  }

  /** Puts or deletes one key. That takes one request, unless another proxy leases the key. */
  #writeOne(
    key: Uint8Array,
    op: rpc.RequestOp,
    change: Change,
    caller: Caller,
  ): Promise<rpc.TxnResponse> {
    const { members, protocol, holder } = this.#options
    const name = latin1FromBytes(key)
    return this.#withRetries(caller, async () => {
      const held = holder.within({ key: name, end: '' })
      const release = await lockKeys(held)
      try {
        if (held.some((one) => holder.get(one.name) !== one)) return undefined
        const request = protocol.write(key, held[0]?.revision ?? 0, op)
        const result = await this.#sendWrite(held, () => members.txn(request, caller))
        if (result.succeeded) {
          this.#applyChanges(held, [change], result.header)
          return result
        }
        // Another proxy has leased the key meanwhile.
        for (const one of held) holder.lose(one)
        return await this.#waitForRelease(key, result.header, caller)
      } finally {
        release()
      }
    })
  }

  /**
   * Sends a client's transaction, guarded by comparisons that no other proxy leases a key that it
   * might write.
   */
  #writeGuarded(request: rpc.TxnRequest, caller: Caller): Promise<rpc.TxnResponse> {
    const { members, protocol, holder } = this.#options
    const ops = leavesOf([...request.success, ...request.failure])
    const ranges = ops.flatMap(({ requestPut, requestDeleteRange }): readonly Keys[] => {
      if (requestPut !== undefined) return [{ key: requestPut.key, rangeEnd: NO_END }]
      return requestDeleteRange === undefined ? [] : [requestDeleteRange]
    })
    const guarded = unique(ranges)
    if (guarded.length === 0) return members.txn(request, caller).then(decodeTxn)
    const userOp = rpc.RequestOp.create({ requestTxn: request })
    return this.#withRetries(caller, async (tried) => {
      // The first attempt assumes that single keys are not leased. The comparisons fail if they
      // are.
      const last = new Map<Keys, number>()
      for (const keys of guarded)
        if (tried > 0 || keys.rangeEnd.length > 0) last.set(keys, await this.#revoke(keys, caller))
      const held = [...new Set(guarded.flatMap((keys) => holder.within(rangeOf(keys))))]
      const release = await lockKeys(held)
      try {
        if (held.some((one) => holder.get(one.name) !== one)) return undefined
        const compare = guarded.map((keys) => {
          const own = holder.get(latin1FromBytes(keys.key))?.revision ?? 0
          return protocol.unleasedSince(keys, last.get(keys) ?? own)
        })
        const whole = rpc.TxnRequest.create({ compare, success: [userOp] })
        const outer = await this.#sendWrite(held, () => members.txn(whole, caller))
        const result = outer.responses[0]?.responseTxn
        if (!outer.succeeded || result === undefined) return undefined
        this.#applyChanges(held, changesOf(request, result), outer.header)
        return { ...result, header: outer.header }
      } finally {
        release()
      }
    })
  }

  async #withRetries(
    caller: Caller,
    attempt: (tried: number) => Promise<Attempt>,
  ): Promise<rpc.TxnResponse> {
    for (let tried = 0; tried < WRITE_ATTEMPTS_MAX; tried++) {
      const result = await attempt(tried)
      if (result !== undefined) return result
      if (caller?.isCancelled === true) throw callFailure(1, 'context canceled')
    }
    throw callFailure(14, 'too many retries: other proxies keep leasing the keys')
  }

  /** When the outcome of a write is unknown, so are the values of its keys: they are released. */
  async #sendWrite(
    held: readonly LeasedKey[],
    send: () => Promise<Uint8Array>,
  ): Promise<rpc.TxnResponse> {
    try {
      return decodeTxn(await send())
    } catch (error) {
      for (const key of held) this.#options.holder.release(key)
      throw error
    }
  }

  /**
   * Asks the owners of all keys in the range to release them. Returns the highest create revision
   * of their lease keys.
   */
  async #revoke(keys: Keys, caller: Caller): Promise<number> {
    const { members, protocol, holder } = this.#options
    const request = rpc.RangeRequest.create(protocol.leaseRange(keys))
    const { kvs } = rpc.RangeResponse.decode(await members.range(request, caller))
    let last = 0
    const others: Uint8Array[] = []
    for (const { key, createRevision, lease } of kvs) {
      last = Math.max(last, createRevision)
      if (lease === 0n || lease !== holder.lease) others.push(protocol.keyOf(key))
    }
    for (let from = 0; from < others.length; from += REVOKES_AT_ONCE_MAX) {
      const some = others.slice(from, from + REVOKES_AT_ONCE_MAX)
      await Promise.all(some.map((key) => this.#revokeOne(key, caller)))
    }
    return last
  }

  async #revokeOne(key: Uint8Array, caller: Caller): Promise<void> {
    const { members, protocol } = this.#options
    const result = decodeTxn(await members.txn(protocol.write(key, 0, undefined), caller))
    if (!result.succeeded) await this.#waitForRelease(key, result.header, caller)
  }

  async #waitForRelease(
    key: Uint8Array,
    header: rpc.ResponseHeader | undefined,
    caller: Caller,
  ): Promise<undefined> {
    await this.#options.holder.deletionOf(key, (header?.revision ?? 0) + 1, caller)
    return undefined
  }

  /**
   * Applies writes to the cached values. A key that is put with a lease would expire without the
   * proxy noticing, so it is released.
   */
  #applyChanges(
    held: readonly LeasedKey[],
    changes: readonly Change[],
    header: rpc.ResponseHeader | undefined,
  ): void {
    const { holder } = this.#options
    if (header === undefined) return
    for (const change of changes) {
      const range = rangeOf({ rangeEnd: NO_END, ...change.request })
      const touched = new Set(holder.within(range))
      for (const key of held) {
        if (!touched.has(key)) continue
        if (change.kind === 'put' && change.request.lease !== 0n) holder.release(key)
        else holder.learn(key, changed(key.known, change, header))
      }
    }
  }
}

const decodeTxn = (bytes: Uint8Array): rpc.TxnResponse => rpc.TxnResponse.decode(bytes)

function rangeOf(keys: Keys): CachedRange {
  return { key: latin1FromBytes(keys.key), end: latin1FromBytes(keys.rangeEnd) }
}

function unique(ranges: readonly Keys[]): readonly Keys[] {
  const seen = new Map<string, Keys>()
  for (const { key, rangeEnd } of ranges) {
    const { key: from, end } = rangeOf({ key, rangeEnd })
    seen.set(`${from.length}\0${from}${end}`, { key, rangeEnd })
  }
  return [...seen.values()]
}
