import { clusterId, logIndex, memberId, term } from '../../../src/base/ids.js'
import { MvccStore } from '../../../src/core/mvcc/mvcc-store.js'
import { stageSnapshot } from '../../../src/member/compose/engine-lifecycle.js'
import { WatchHub } from '../../../src/member/watch/watch-hub.js'
import { LevelEngines } from '../../../src/platform/leveldb/level-engines.js'
import type { KeyValueEngine } from '../../../src/ports/key-value-engine.js'
import type { SnapshotBody } from '../../../src/ports/peer-network.js'
import { Backend } from '../../../src/store/backend/backend.js'
import { installStaged, openEngine } from '../../../src/store/backend/open-engine.js'
import { promisedVoid } from '../../../src/store/backend/promised.js'
import {
  bytes,
  chunksOf,
  closed,
  defer,
  NO_LEASE,
  PlainAttachments,
} from '../../store/backend/store-fixture.js'
import type { WatchReader } from './watch-reader.js'

/** A small cache, so that reads mix files and memory in every way. */
const CACHE_BYTES_MAX = 1500
/** The number of revisions in one response from the store. */
const REVISIONS_MAX = 7

/** A change of the store: keys and their new values; undefined = deleted. */
export type Change = readonly (readonly [key: string, value: string | undefined])[]

function promised<T>(
  run: (done: (failure: Error | undefined, result: T | undefined) => void) => void,
): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    run((failure, result) => (failure === undefined ? resolve(result) : reject(failure)))
  })
}

/** A store with its watchers, over an engine of its own. */
export class WatchedStore {
  readonly engines: LevelEngines
  readonly hub: WatchHub
  readonly readers = new Set<WatchReader>()
  index = 0
  isReplacing = false
  #state: { readonly backend: Backend; readonly store: MvccStore }

  private constructor(engines: LevelEngines, state: { backend: Backend; store: MvccStore }) {
    this.engines = engines
    this.#state = state
    const store = (): MvccStore => this.#state.store
    this.hub = new WatchHub({
      history: {
        get currentRevision() {
          return store().currentRevision
        },
        get compactedRevision() {
          return store().compactedRevision
        },
        eventsSince: (wanted, done) => store().eventsSince(wanted, done),
        get isReadBudgetSpent() {
          return store().isReadBudgetSpent
        },
        holdEvents: () => store().holdEvents(),
        prevKvs: (events, done) => store().prevKvs(events, done),
        prevKv: (event) => store().prevKv(event),
        pooledPrevKv: (event) => store().pooledPrevKv(event),
      },
      clusterId: clusterId(1n),
      memberId: memberId(2n),
      term: () => term(3),
      entropy: { below: () => 0 },
      revisionsPerResponseMax: REVISIONS_MAX,
      onWork: () => defer(() => this.sync()),
    })
  }

  static async open(directory: string): Promise<WatchedStore> {
    const engines = new LevelEngines(directory)
    const opened = await openEngine(engines)
    return new WatchedStore(engines, await WatchedStore.#restored(opened.engine))
  }

  static async #restored(engine: KeyValueEngine): Promise<{ backend: Backend; store: MvccStore }> {
    const backend = new Backend({
      engine,
      defer,
      cacheBytesMax: CACHE_BYTES_MAX,
      onFailure: (failure) => {
        throw failure
      },
    })
    const store = new MvccStore({ rows: backend.rows, attachments: new PlainAttachments() })
    await promisedVoid((done) => backend.restoreRows(store, done))
    store.finishRestore()
    return { backend, store }
  }

  get backend(): Backend {
    return this.#state.backend
  }

  get store(): MvccStore {
    return this.#state.store
  }

  sync(): void {
    if (!this.isReplacing && this.hub.syncSome(0)) defer(() => this.sync())
  }

  apply(change: Change): void {
    this.index++
    this.backend.setConsistentIndex(logIndex(this.index), term(1))
    const transaction = this.store.begin()
    for (const [key, value] of change) {
      if (value === undefined) transaction.deleteRange(key, '')
      else transaction.put(bytes(key), bytes(value), NO_LEASE)
    }
    const { revision, events } = transaction.end()
    if (events.length > 0) this.hub.notify(revision, events)
  }

  /** Replaces the contents of `other` with a snapshot of this store. */
  async sendTo(other: WatchedStore): Promise<void> {
    let at = 0
    const snapshot = await promised<{ index: number; body: SnapshotBody }>((done) =>
      this.backend.whole.openSnapshot(done, () => {
        at = this.index
      }),
    )
    if (snapshot === undefined) throw new Error('a snapshot was opened')
    await stageSnapshot(other.engines, logIndex(at), chunksOf(snapshot.body))
    await other.#install(at)
  }

  async #install(at: number): Promise<void> {
    if (at <= this.index) return
    this.isReplacing = true
    await closed(this.backend)
    const fresh = await installStaged(this.engines, at)
    this.#state = await WatchedStore.#restored(fresh)
    this.index = at
    this.isReplacing = false
    this.hub.resync()
  }
}
