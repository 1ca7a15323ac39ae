import { idToHex, revision } from '../../../base/ids.js'
import { invariant } from '../../../base/invariant.js'
import { EtcdClient } from '../../../client/client.js'
import { ClientError } from '../../../client/client-error.js'
import { boundsOf, bytesOf } from '../../../client/keys.js'
import { grantLease } from '../../../client/lease/grant-lease.js'
import { METHODS } from '../../../client/methods.js'
import { exceedsLimit } from '../../../key-restore/key-store.js'
import { STATUS } from '../../../net/grpc/status.js'
import { sleep as pause } from '../../../platform/timers.js'
import {
  Compare,
  type LeaseGrantResponse,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from '../../../wire/rpc.js'
import type { Change } from './changes.js'
import type { Credentials } from './options.js'

const CALL_TIMEOUT_MS = 15_000
const ATTEMPTS_MAX = 40
const ATTEMPT_PAUSE_MS = 500
/** Ample for any response: a transaction of puts returns a few bytes per key. */
const RECEIVE_BYTES_MAX = 16 * 1024 * 1024

/** Maximum attempts for a batch while other clients keep changing its keys. */
const CONFLICTS_MAX = 100
const WITHIN = { timeoutMs: CALL_TIMEOUT_MS } as const

/** Calls that fail with these codes are retried. */
const RETRIED: ReadonlySet<number> = new Set([
  STATUS.UNAVAILABLE,
  STATUS.DEADLINE_EXCEEDED,
  STATUS.RESOURCE_EXHAUSTED,
  STATUS.UNKNOWN,
])

type Lease = LeaseGrantResponse['ID']

/** Writes v3 keys to any of the given members. */
export class V3Target {
  readonly #client: EtcdClient
  /** The revision of the target in its latest response. */
  #revision = 0

  constructor(endpoints: readonly string[], { tls, user }: Credentials) {
    this.#client = new EtcdClient({
      endpoints,
      tls,
      user: user?.name,
      password: user?.password,
      responseBytesMax: RECEIVE_BYTES_MAX,
      dialTimeoutMs: CALL_TIMEOUT_MS,
    })
  }

  /** Returns the cluster id in hexadecimal and the number of keys under a prefix. */
  async open(prefix: string): Promise<{ readonly clusterId: string; readonly keys: number }> {
    const request = { ...boundsOf({ prefix }), countOnly: true }
    const { header, count } = await retried(() => this.#client.call(METHODS.range, request, WITHIN))
    invariant(header !== undefined, 'a range response has a header')
    this.#revision = header.revision
    return { clusterId: idToHex(header.clusterId), keys: count }
  }

  async grant(ttlSeconds: number): Promise<Lease> {
    return (await retried(() => grantLease(this.#client, ttlSeconds, WITHIN))).id
  }

  /**
   * Makes all changes in one transaction and resolves to its revision. `leaseOf` returns the lease
   * of a key.
   *
   * The transaction requires that none of its keys has changed since the latest response. So only
   * one of several attempts is applied, and a delayed attempt cannot overwrite a later batch.
   */
  async write(batch: readonly Change[], leaseOf: (key: string) => Lease | undefined) {
    const success = batch.map((change) => operationOf(change, leaseOf))
    const put = success.find(({ requestPut }) => requestPut !== undefined)?.requestPut
    const requestRange = put && RangeRequest.create({ key: put.key })
    const failure = requestRange === undefined ? [] : [RequestOp.create({ requestRange })]
    for (let conflicts = 0; conflicts < CONFLICTS_MAX; conflicts += 1) {
      const since = this.#revision
      const request = { compare: batch.map((one) => unchangedSince(one, since)), success, failure }
      let attempts = 0
      const { header, succeeded, responses } = await retried(() => {
        attempts += 1
        return this.#client.call(METHODS.txn, request, WITHIN)
      })
      invariant(header !== undefined, 'a transaction response has a header')
      this.#revision = header.revision
      if (succeeded) return header.revision
      // Either an earlier attempt was applied, or another client has changed one of the keys.
      const stored = responses[0]?.responseRange?.kvs[0]
      if (attempts === 1 || put === undefined || stored === undefined) continue
      const isOurs = stored.modRevision > since && Buffer.compare(stored.value, put.value) === 0
      if (isOurs) return stored.modRevision
    }
    throw new Error('other clients keep changing the keys in the target; stop them and run again')
  }

  async close(): Promise<void> {
    await this.#client.close()
  }
}

async function retried<Response>(call: () => Promise<Response>): Promise<Response> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await call()
    } catch (thrown) {
      const { status, isUnsent } = ClientError.from(thrown)
      // `isUnsent`: no member could be reached for the whole timeout.
      if (attempt === ATTEMPTS_MAX || isUnsent || !RETRIED.has(status)) throw thrown
      if (exceedsLimit(thrown)) throw thrown
      await pause(ATTEMPT_PAUSE_MS)
    }
  }
}

function unchangedSince(change: Change, since: number): Compare {
  const key = bytesOf(change.kind === 'put' ? change.item.key : change.key)
  return Compare.create({ key, target: 'MOD', result: 'LESS', modRevision: revision(since + 1) })
}

/** A key of ours that another client has changed in the target meanwhile is not deleted. */
function operationOf(change: Change, leaseOf: (key: string) => Lease | undefined): RequestOp {
  if (change.kind === 'put') {
    const { key, value } = change.item
    const lease = leaseOf(key)
    const put = {
      key: bytesOf(key),
      value: bytesOf(value),
      ...(lease === undefined ? {} : { lease }),
    }
    return RequestOp.create({ requestPut: PutRequest.create(put) })
  }
  const key = bytesOf(change.key)
  const requestDeleteRange = { key, rangeEnd: new Uint8Array(0), prevKv: false }
  if (change.revision === undefined) return RequestOp.create({ requestDeleteRange })
  const requestTxn = TxnRequest.create({
    compare: [
      Compare.create({
        result: 'EQUAL',
        target: 'MOD',
        key,
        modRevision: revision(change.revision),
      }),
    ],
    success: [RequestOp.create({ requestDeleteRange })],
  })
  return RequestOp.create({ requestTxn })
}
