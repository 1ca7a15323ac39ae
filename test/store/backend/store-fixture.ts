import { type LeaseId, leaseId, logIndex, type Revision, term } from '../../../src/base/ids.js'
import { KeyArena } from '../../../src/base/keys/key-arena.js'
import type { LeaseAttachments } from '../../../src/core/mvcc/lease-attachments.js'
import { MvccStore } from '../../../src/core/mvcc/mvcc-store.js'
import type {
  EngineEntry,
  KeyValueEngine,
  KeyValueEngines,
} from '../../../src/ports/key-value-engine.js'
import type { SnapshotBody } from '../../../src/ports/peer-network.js'
import { Backend } from '../../../src/store/backend/backend.js'
import type { Bucket } from '../../../src/store/backend/buckets.js'
import { openEngine } from '../../../src/store/backend/open-engine.js'
import { promisedVoid } from '../../../src/store/backend/promised.js'
import { SimulatedEngines } from '../../suites/simulation/world/engine.js'

export const bytes = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text, 'latin1'))
export const text = (value: Uint8Array): string => Buffer.from(value).toString('latin1')
export const NO_LEASE = leaseId(0n)

/** Leases as a map, which is all that the store needs. */
export class PlainAttachments implements LeaseAttachments {
  readonly leases = new Map<string, LeaseId>()
  #keys = new KeyArena()

  useKeys(keys: KeyArena): void {
    this.#keys = keys
  }

  leaseOf(slot: number): LeaseId {
    return this.leases.get(this.#keys.keyOf(slot)) ?? NO_LEASE
  }

  attach(lease: LeaseId, key: string): void {
    this.leases.set(key, lease)
  }

  detach(slot: number): void {
    this.leases.delete(this.#keys.keyOf(slot))
  }
}

export const defer = (task: () => void): void => {
  setImmediate(task)
}

export interface Fixture {
  readonly engines: KeyValueEngines
  readonly engine: KeyValueEngine
  readonly backend: Backend
  readonly store: MvccStore
  readonly attachments: PlainAttachments
  readonly staged: readonly number[]
}

export interface FixtureOptions {
  readonly engines?: KeyValueEngines
  readonly cacheBytesMax?: number
  readonly keepsTombstoneAtRevision?: boolean
  readonly hashesCompactions?: boolean
}

/** A store over a backend over an engine, restored from what the engine holds. */
export async function openFixture(options: FixtureOptions = {}): Promise<Fixture> {
  const { engines = new SimulatedEngines(defer), cacheBytesMax, ...storeOptions } = options
  const { engine, staged } = await openEngine(engines)
  const backend = new Backend({
    engine,
    defer,
    onFailure: (failure) => {
      throw failure
    },
    ...(cacheBytesMax === undefined ? {} : { cacheBytesMax }),
  })
  const attachments = new PlainAttachments()
  const store = new MvccStore({ rows: backend.rows, attachments, ...storeOptions })
  await promisedVoid((done) => backend.restoreRows(store, done))
  store.finishRestore()
  return { engines, engine, staged, backend, store, attachments }
}

export const flushed = (backend: Backend, sync = false): Promise<void> =>
  new Promise((resolve, reject) => {
    backend.flush(sync, (failure) => (failure ? reject(failure) : resolve()))
  })

export const closed = (backend: Backend): Promise<void> =>
  new Promise((resolve, reject) => {
    backend.close((failure) => (failure ? reject(failure) : resolve()))
  })

/** A small bucket as text. */
export const bucketOf = async (backend: Backend, name: Bucket): Promise<string> => {
  const entries = await new Promise<readonly EngineEntry[]>((resolve) =>
    backend.readBucket(name, resolve),
  )
  return entries.map(({ key, value }) => `${text(key)}=${text(value)}`).join(' ')
}

export const applied = (backend: Backend, index: number): void => {
  backend.setConsistentIndex(logIndex(index), term(1))
}

export const put = (store: MvccStore, key: string, value: string, lease = NO_LEASE): Revision => {
  const transaction = store.begin()
  transaction.put(bytes(key), bytes(value), lease)
  return transaction.end().revision
}

export const remove = (store: MvccStore, key: string, end = ''): Revision => {
  const transaction = store.begin()
  transaction.deleteRange(key, end)
  return transaction.end().revision
}

/** Runs pending compactions to completion. */
export async function compacted(store: MvccStore): Promise<void> {
  while (store.compactSome(3) !== 'done') await new Promise((resolve) => setImmediate(resolve))
}

export const hashKvOf = (
  store: MvccStore,
  at: number,
): Promise<{ hash: number; compactRevision: number; revision: number }> =>
  new Promise((resolve, reject) => {
    const failure = store.hashKv(at, resolve)
    if (failure !== undefined) reject(new Error(failure.code))
  })

/** The chunks of a snapshot's body, which is closed afterwards. */
export async function* chunksOf(body: SnapshotBody): AsyncGenerator<Uint8Array> {
  try {
    for (let chunk = await body.next(); chunk; chunk = await body.next()) yield chunk
  } finally {
    body.close()
  }
}
