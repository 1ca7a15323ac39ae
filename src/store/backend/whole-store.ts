import type { DaemonError } from '../../base/errors.js'
import type { LogIndex } from '../../base/ids.js'
import { SharedRun } from '../../base/shared-run.js'
import type {
  Completion,
  DatabaseFile,
  KeyValueEngine,
  PlannedFile,
} from '../../ports/key-value-engine.js'
import { createDatabaseFile } from './database-file.js'
import { hashEngine } from './engine-hash.js'
import type { ReadGate } from './read-gate.js'
import { createSnapshotBody, type StoreSnapshot } from './snapshot-stream.js'

export interface WholeStoreOptions {
  readonly engine: KeyValueEngine
  /** Has the changes that wait for the engine: see `Backend`. */
  readonly backend: {
    readonly writtenIndex: LogIndex
    flush(sync: boolean, done: Completion, onCut?: () => void): void
  }
  /** Runs a task in a later event-loop iteration. */
  readonly defer: (task: () => void) => void
  /** Keeps the engine open while it is read. */
  readonly reads: ReadGate
  /** The engine cannot be read. */
  readonly onFailure: (failure: Error) => void
}

/**
 * All buckets as they are at one moment: for another member, as a file, as a hash. What waits is
 * written first, and the engine frozen before the next batch begins. The store goes on meanwhile.
 *
 * Nothing starts on a closed backend. A snapshot or file that is open does not keep the engine
 * open: its next read fails.
 */
export class WholeStore {
  readonly #options: WholeStoreOptions
  readonly #hashes = new SharedRun<number | undefined>((done) => this.#computeHash(done))

  constructor(options: WholeStoreOptions) {
    this.#options = options
  }

  /**
   * Everything, frozen as of one log entry, to be streamed to another member. `onCut` is called at
   * that entry, now or when the batch under way is written: what else belongs to the snapshot is
   * taken then. `form` is this program's own, or etcd's database file.
   */
  openSnapshot(
    done: (failure: Error | undefined, snapshot: StoreSnapshot | undefined) => void,
    onCut?: () => void,
    form: 'own' | 'etcd' = 'own',
  ): void {
    const { backend, engine } = this.#options
    this.#flush((failure) => {
      if (failure !== undefined) {
        done(failure, undefined)
        return
      }
      // No other batch begins before this returns, so the engine is exactly at the index written
      // last.
      const index = backend.writtenIndex
      if (form === 'own') {
        done(undefined, { index, body: createSnapshotBody(engine) })
        return
      }
      createDatabaseFile(engine).planned.then(
        (body) => done(undefined, { index, body }),
        (broken: Error) => done(broken, undefined),
      )
    }, onCut)
  }

  /** Whether a thread is making a database file of the store. */
  get isThreadBusy(): boolean {
    return this.#options.engine.isThreadBusy ?? false
  }

  /**
   * Everything up to now as etcd's database file; the store goes on meanwhile. Who does not wait
   * for it any more calls what this returns: `done` comes all the same.
   */
  openDatabaseFile(
    done: (failure: Error | undefined, file: DatabaseFile | undefined) => void,
  ): () => void {
    const { engine } = this.#options
    let isGivenUp = false
    let file: PlannedFile | undefined
    this.#flush((failure) => {
      if (failure !== undefined || isGivenUp) {
        done(failure, undefined)
        return
      }
      // The engine is frozen before this returns.
      file = createDatabaseFile(engine)
      file.planned.then(
        (planned) => done(undefined, planned),
        (broken: Error) => done(broken, undefined),
      )
    })
    return () => {
      isGivenUp = true
      file?.giveUp()
    }
  }

  /** Brings the engine up to date. A later `close` flushes after this, so `done` finds it open. */
  #flush(done: Completion, onCut?: () => void): void {
    const { backend, defer, reads } = this.#options
    const rejection = reads.rejection()
    if (rejection === undefined) backend.flush(false, done, onCut)
    else defer(() => done(rejection))
  }

  /** etcd's Hash over all buckets. On a closed backend it returns an error, without `done`. */
  hash(done: (hash: number) => void): DaemonError | undefined {
    const { reads } = this.#options
    if (reads.isClosed) return reads.rejection()
    const end = reads.begin()
    this.#hashes.ask((hash) => {
      end()
      if (hash !== undefined) done(hash)
    })
    return undefined
  }

  /** Gives nothing when the engine fails, which ends the process. */
  #computeHash(done: (hash: number | undefined) => void): void {
    const { backend, engine, onFailure } = this.#options
    backend.flush(false, (failure) => {
      if (failure !== undefined) {
        done(undefined)
        return
      }
      hashEngine(engine, (broken, hash) => {
        if (broken !== undefined) onFailure(broken)
        done(broken === undefined ? hash : undefined)
      })
    })
  }
}
