/** Range and RangeStream over a backend that a test controls, and a model of their responses. */
import { ClientVersionCounts } from '../../../../src/api/v3/client-version-counts.js'
import { kvMethods } from '../../../../src/api/v3/kv/kv-service.js'
import { rangeStreamMethod } from '../../../../src/api/v3/kv/range-stream.js'
import { ResponseMemoryBudget } from '../../../../src/api/v3/kv/response-memory-budget.js'
import type { ServiceContext } from '../../../../src/api/v3/method.js'
import { overwriteReleasedBuffers } from '../../../../src/base/bytes/buffer-pool.js'
import { revision } from '../../../../src/base/ids.js'
import { MvccStore } from '../../../../src/core/mvcc/mvcc-store.js'
import type { TransactionResult } from '../../../../src/core/mvcc/txn/write-transaction.js'
import { MemoryChannel } from '../../../../src/net/grpc/memory-channel.js'
import type { RpcMethod } from '../../../../src/ports/rpc.js'
import type { SegmentFiles } from '../../../../src/ports/segment-files.js'
import { Backend } from '../../../../src/store/backend/backend.js'
import { openEngine } from '../../../../src/store/backend/open-engine.js'
import { promisedVoid } from '../../../../src/store/backend/promised.js'
import { KeyValue } from '../../../../src/wire/mvccpb.js'
import { RangeRequest, RangeResponse, ResponseHeader } from '../../../../src/wire/rpc.js'
import {
  closed,
  defer,
  flushed,
  NO_LEASE,
  PlainAttachments,
} from '../../../store/backend/store-fixture.js'
import { SimulatedEngines } from '../../../suites/simulation/world/engine.js'
import { OPEN_ACCESS } from '../open-access.js'

overwriteReleasedBuffers()

const HEADER = ResponseHeader.create({ revision: revision(3) })

interface Opened {
  readonly backend: Backend
  readonly store: MvccStore
  readonly files: SegmentFiles
}

/** A request for all keys, and the response that it must get. */
export interface List {
  readonly request: RangeRequest
  readonly response: RangeResponse
}

export class ListedStore {
  readonly engines = new SimulatedEngines(defer, () => false, { segmentBytes: 1 << 20 })
  readonly budget: ResponseMemoryBudget
  readonly methods: readonly RpcMethod[]
  readonly channel: MemoryChannel
  /** What the backend and the handlers have reported. */
  readonly failures: unknown[] = []
  readonly #model = new Map<string, KeyValue>()
  #opened: Opened | undefined

  constructor(budget = new ResponseMemoryBudget()) {
    this.budget = budget
    const opened = (): Opened => this.opened
    const member = {
      get store() {
        return opened().store
      },
      auth: { isEnabled: false, revision: 1 },
      isServing: true,
      leaderId: 1n,
      header: () => HEADER,
      nowMs: () => 0,
      rangeServed: () => undefined,
      readEnded: () => undefined,
    }
    const context = {
      member,
      access: OPEN_ACCESS,
      clientRequests: new ClientVersionCounts(),
      responseBudget: budget,
    } as unknown as ServiceContext
    this.methods = [...kvMethods(context), rangeStreamMethod(context)]
    this.channel = new MemoryChannel({ methods: this.methods, onError: this.onError })
  }

  readonly onError = (error: unknown): void => void this.failures.push(error)

  get opened(): Opened {
    if (this.#opened === undefined) throw new Error('the backend is not open yet')
    return this.#opened
  }

  /** Closes the backend, if any, and opens another one, as the installation of a snapshot does. */
  async replaceBackend(): Promise<this> {
    if (this.#opened !== undefined) await closed(this.#opened.backend)
    const { engine } = await openEngine(this.engines)
    const backend = new Backend({ engine, defer, onFailure: this.onError })
    const attachments = new PlainAttachments()
    const store = new MvccStore({ rows: backend.rows, attachments, hashesCompactions: false })
    await promisedVoid((done) => backend.restoreRows(store, done))
    store.finishRestore()
    this.#opened = { backend, store, files: engine.segmentFiles }
    return this
  }

  /** Writes key number `at`, with a value that no other revision has. */
  put(at: number, valueBytes: number): TransactionResult {
    const { store } = this.opened
    const name = `key${String(at).padStart(5, '0')}`
    const modRevision = revision(store.currentRevision + 1)
    const [key, value] = [Buffer.from(name), Buffer.alloc(valueBytes, `${modRevision}.`)]
    const transaction = store.begin()
    transaction.put(key, value, NO_LEASE)
    const { createRevision = modRevision, version = 0 } = this.#model.get(name) ?? {}
    const kv = { key, value, createRevision, modRevision, version: version + 1 }
    this.#model.set(name, KeyValue.create(kv))
    return transaction.end()
  }

  /** Compacts the whole history as the member does, and then merges the segments. */
  async compact(): Promise<void> {
    const { backend, store } = this.opened
    store.compact(store.currentRevision)
    while (store.compactSome(1000) !== 'done') {
      store.revokeHolds('all')
      await new Promise(setImmediate)
    }
    await flushed(backend, true)
    await promisedVoid((done) => backend.defragment(done))
  }

  /** A get of key number `at`, which must exist, at the current revision. */
  get(at: number): List {
    const { request, response } = this.list()
    const kv = response.kvs[at] as KeyValue
    return {
      request: { ...request, key: kv.key, rangeEnd: new Uint8Array(0) },
      response: { ...response, kvs: [kv], count: 1 },
    }
  }

  /** A list at the current revision. */
  list(limit = 0): List {
    const all = [...this.#model.keys()].sort().map((key) => this.#model.get(key) as KeyValue)
    const kvs = limit > 0 ? all.slice(0, limit) : all
    const range = { key: Buffer.from('key'), rangeEnd: Buffer.from('kez'), serializable: true }
    const more = kvs.length < all.length
    return {
      request: RangeRequest.create({
        ...range,
        limit,
        revision: this.opened.store.currentRevision,
      }),
      response: RangeResponse.create({ header: HEADER, kvs, more, count: all.length }),
    }
  }
}
