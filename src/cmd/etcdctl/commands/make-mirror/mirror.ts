import { bytesFromText } from '../../../../base/bytes/byte-text.js'
import { latin1FromBytes } from '../../../../base/bytes/latin1.js'
import { NO_LEASE, type Revision, revision } from '../../../../base/ids.js'
import { prefixEnd } from '../../../../base/prefix-end.js'
import { CommandFailure } from '../../../../cli/command-failure.js'
import type { EtcdClient } from '../../../../client/client.js'
import { bareReason, ClientError } from '../../../../client/client-error.js'
import { METHODS } from '../../../../client/methods.js'
import { BulkWriter } from '../../../../key-restore/bulk-writer.js'
import type { Write } from '../../../../key-restore/key-store.js'
import { scan } from '../../../../key-restore/scan.js'
import { retryThrottled } from '../../../../key-restore/throttling.js'
import { sleep } from '../../../../platform/timers.js'
import type { Event, KeyValue } from '../../../../wire/mvccpb.js'
import {
  DeleteRangeRequest,
  PutRequest,
  RequestOp,
  TxnRequest,
  WatchCreateRequest,
} from '../../../../wire/rpc.js'
import { clientStore } from '../../session/grpc-store.js'

const LOWEST = new Uint8Array(1)
const COMPACTED = 'etcdserver: mvcc: required revision has been compacted'
const WATCH_ENDED = 'mirroring stopped: the watch on the source was canceled'

interface MirrorOptions {
  readonly from: EtcdClient
  readonly to: EtcdClient
  /** The source prefix, and the prefix that replaces it in the destination. */
  readonly prefixes: { readonly from: string; readonly to: string }
  /** Maximum operations per transaction. A revision within the limit stays atomic. */
  readonly txnOpsMax: number
}

/** Copies all keys to another cluster, then follows their changes. Leases are not copied. */
export class Mirror {
  readonly #options: MirrorOptions
  readonly #prefix: Uint8Array
  readonly #newPrefix: Uint8Array
  /** Number of keys and changes copied so far. */
  total = 0

  constructor(options: MirrorOptions) {
    this.#options = options
    this.#prefix = bytesFromText(options.prefixes.from)
    this.#newPrefix = bytesFromText(options.prefixes.to)
  }

  /** Runs until it fails. If `since` is above 1, copies only the changes from that revision on. */
  async run(since: number): Promise<void> {
    const start = since > 1 ? since : (await this.#copyAll()) + 1
    await this.#follow(revision(start))
  }

  get #range(): { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } {
    if (this.#prefix.length === 0) return { key: LOWEST, rangeEnd: LOWEST }
    return { key: this.#prefix, rangeEnd: prefixEnd(this.#prefix) }
  }

  /** Copies all keys and returns the revision at which they were read. */
  async #copyAll(): Promise<number> {
    const { from, to, txnOpsMax } = this.#options
    const range = {
      key: latin1FromBytes(this.#range.key),
      end: latin1FromBytes(this.#range.rangeEnd),
    }
    const [cut, newPrefix] = [this.#prefix.length, latin1FromBytes(this.#newPrefix)]
    let at = 0
    async function* copies(): AsyncGenerator<readonly Write[], void, void> {
      for await (const page of scan(clientStore(from, { attemptsMax: 1 }), range)) {
        at = page.revision
        yield page.entries.map(({ key, value }) => ({
          key: newPrefix + key.slice(cut),
          wanted: { value, lease: NO_LEASE },
        }))
      }
    }
    const inOrder = { ...clientStore(to, { attemptsMax: 1 }), concurrency: 1 }
    const onWritten = ({ length }: readonly Write[]): void => {
      this.total += length
    }
    const countMax = txnOpsMax || Number.POSITIVE_INFINITY
    await new BulkWriter<Write>(inOrder, { countMax, onWritten }).write(copies())
    return at
  }

  async #follow(startRevision: Revision): Promise<void> {
    const request = WatchCreateRequest.create({ ...this.#range, startRevision })
    for await (const response of this.#options.from.watch(request)) {
      if (response.compactRevision !== 0 && response.cancelReason === '') {
        throw new ClientError({ status: 11, message: COMPACTED })
      }
      if (response.canceled)
        throw new CommandFailure(bareReason(response.cancelReason) || WATCH_ENDED)
      let group: Event[] = []
      for (const event of response.events) {
        const isNext = event.kv?.modRevision !== group.at(-1)?.kv?.modRevision
        if (isNext || group.length === this.#options.txnOpsMax) {
          await this.#apply(group)
          group = []
        }
        group.push(event)
      }
      await this.#apply(group)
    }
    throw new CommandFailure(WATCH_ENDED)
  }

  async #apply(events: readonly Event[]): Promise<void> {
    if (events.length === 0) return
    const success = events.flatMap(({ type, kv }) => {
      if (kv === undefined) return []
      if (type === 'PUT') return [RequestOp.create({ requestPut: this.#copyOf(kv) })]
      const requestDeleteRange = DeleteRangeRequest.create({ key: this.#newKey(kv.key) })
      return [RequestOp.create({ requestDeleteRange })]
    })
    // A revision stays atomic. A tenant's rate limit admits it after a delay.
    const send = () => this.#options.to.call(METHODS.txn, TxnRequest.create({ success }))
    await retryThrottled(send, { writeCount: 1, sleep })
    this.total += events.length
  }

  #copyOf({ key, value }: KeyValue): PutRequest {
    return PutRequest.create({ key: this.#newKey(key), value, lease: NO_LEASE })
  }

  #newKey(key: Uint8Array): Uint8Array {
    return Buffer.concat([this.#newPrefix, key.subarray(this.#prefix.length)])
  }
}
