import type { DaemonError } from '../../base/errors.js'
import type { LogIndex } from '../../base/ids.js'
import { SingleFlight } from '../../base/scheduling/single-flight.js'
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

export interface BackendSnapshotsOptions {
  readonly engine: KeyValueEngine
  /** Holds the changes that are not in the engine yet: see `Backend`. */
  readonly backend: {
    readonly writtenIndex: LogIndex
    flush(sync: boolean, done: Completion, onCut?: () => void): void
  }
  /** Runs a task in a later event-loop iteration. */
  readonly defer: (task: () => void) => void
  /** Keeps the engine open while it is read. */
  readonly reads: ReadGate
  /** Called if the engine cannot be read. */
  readonly onFailure: (failure: Error) => void
}

/**
 * Point-in-time views of all buckets: a snapshot for another member, a database file or a hash.
 * Pending changes are flushed first, and an engine snapshot is taken before the next batch starts.
 * Writes continue meanwhile.
 *
 * Nothing starts on a closed backend. An open snapshot or file does not keep the engine open: its
 * next read fails.
 */
export class BackendSnapshots {
  readonly #options: BackendSnapshotsOptions
  readonly #hashes = new SingleFlight<number | undefined>((done) => this.#computeHash(done))

  constructor(options: BackendSnapshotsOptions) {
    this.#options = options
  }

  /**
   * Opens a snapshot as of one Raft entry, to be streamed to another member. `onCut` is called at
   * that entry, either now or after the batch in flight is written, so that the caller can capture
   * the rest of the snapshot. `form` selects this program's format or etcd's database file.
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
      // No other batch starts before this returns, so the engine is exactly at `writtenIndex`.
      const index = backend.writtenIndex
      if (form === 'own') {
        done(undefined, { index, body: createSnapshotBody(engine) })
        return
      }
      createDatabaseFile(engine).planned.then(
        (body) => done(undefined, { index, body }),
        (error: Error) => done(error, undefined),
      )
    }, onCut)
  }

  /** Whether a worker thread is building a database file. */
  get isThreadBusy(): boolean {
    return this.#options.engine.isThreadBusy ?? false
  }

  /**
   * Opens the current contents as an etcd database file. Writes continue meanwhile. Returns a
   * function that cancels the work; `done` is called even then.
   */
  openDatabaseFile(
    done: (failure: Error | undefined, file: DatabaseFile | undefined) => void,
  ): () => void {
    const { engine } = this.#options
    let isCancelled = false
    let file: PlannedFile | undefined
    this.#flush((failure) => {
      if (failure !== undefined || isCancelled) {
        done(failure, undefined)
        return
      }
      // The engine snapshot is taken before this call returns.
      file = createDatabaseFile(engine)
      file.planned.then(
        (planned) => done(undefined, planned),
        (error: Error) => done(error, undefined),
      )
    })
    return () => {
      isCancelled = true
      file?.cancel()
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
    this.#hashes.request((hash) => {
      end()
      if (hash !== undefined) done(hash)
    })
    return undefined
  }

  /** Passes undefined to `done` if the engine fails, which makes the process exit. */
  #computeHash(done: (hash: number | undefined) => void): void {
    const { backend, engine, onFailure } = this.#options
    backend.flush(false, (failure) => {
      if (failure !== undefined) {
        done(undefined)
        return
      }
      hashEngine(engine, (error, hash) => {
        if (error !== undefined) onFailure(error)
        done(error === undefined ? hash : undefined)
      })
    })
  }
}
