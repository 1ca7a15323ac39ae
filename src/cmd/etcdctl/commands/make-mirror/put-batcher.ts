import type { EtcdClient } from '../../../../client/client.js'
import { ClientError } from '../../../../client/client-error.js'
import { METHODS } from '../../../../client/methods.js'
import { kindOfRejection } from '../../../../key-restore/key-store.js'
import { exceedsRate, retryThrottled } from '../../../../key-restore/throttling.js'
import { sleep } from '../../../../platform/timers.js'
import { type PutRequest, RequestOp, TxnRequest } from '../../../../wire/rpc.js'

/** Below the default request limits of etcd (1.5 MiB) and of nginx (1 MiB). */
const TXN_BYTES_MAX = 512 * 1024

const bytesOf = ({ key, value }: PutRequest): number => key.length + value.length

/**
 * Writes puts of distinct keys in order, several in each transaction, so that they share a round
 * trip and a disk sync. If the cluster rejects a transaction as too large, it and all later ones
 * are halved. Every put that would succeed alone therefore succeeds.
 */
export class PutBatcher {
  readonly #client: Pick<EtcdClient, 'call'>
  #opsMax: number
  #bytesMax = TXN_BYTES_MAX

  /** `opsMax` limits the puts of one transaction; 0 means no limit. */
  constructor(client: Pick<EtcdClient, 'call'>, opsMax: number) {
    this.#client = client
    this.#opsMax = opsMax === 0 ? Number.POSITIVE_INFINITY : opsMax
  }

  /** Writes the first puts with one request. Resolves to their number, or 0 after a rejection. */
  async writeSome(puts: readonly PutRequest[]): Promise<number> {
    const batch: PutRequest[] = []
    let bytes = 0
    for (const put of puts) {
      const isFull = batch.length >= this.#opsMax || bytes + bytesOf(put) > this.#bytesMax
      if (isFull && batch.length > 0) break
      batch.push(put)
      bytes += bytesOf(put)
    }
    const [first] = batch
    if (first !== undefined && batch.length === 1) {
      // A transaction is a few bytes larger than its put, which may be just within the limit.
      await retryThrottled(() => this.#client.call(METHODS.put, first), { writeCount: 1, sleep })
      return 1
    }
    const success = batch.map((requestPut) => RequestOp.create({ requestPut }))
    try {
      const options = { writeCount: batch.length, sleep }
      const request = TxnRequest.create({ success })
      await retryThrottled(() => this.#client.call(METHODS.txn, request), options)
      return batch.length
    } catch (error) {
      const { code, message } = ClientError.from(error)
      if (code === 'TOO_MANY_OPS' || exceedsRate(error, batch.length))
        this.#opsMax = Math.floor(batch.length / 2)
      else if (code === 'RESOURCE_EXHAUSTED' || kindOfRejection(message) === 'too-large')
        this.#bytesMax = Math.floor(bytes / 2)
      else throw error
      return 0
    }
  }
}
