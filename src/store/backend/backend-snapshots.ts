import type { DaemonError } from '../../base/errors.js'
import { SingleFlight } from '../../base/scheduling/single-flight.js'
import type { FrozenStore } from '../../core/v2store/frozen-store.js'
import type { CompletionWith, DatabaseFile, KeyValueEngine } from '../../ports/key-value-engine.js'
import type { SegmentSet } from '../segments/segment-set.js'
import { hashBackend } from './backend-hash.js'
import { BackendView } from './backend-view.js'
import type { BatchWriter } from './batch-writer.js'
import { createDatabaseFile } from './database-file.js'
import type { ReadGate } from './read-gate.js'
import type { SnapshotOrigin } from './snapshot-origin.js'
import { createSnapshotBody, type StoreSnapshot } from './snapshot-stream.js'

interface BackendSnapshotsOptions {
  readonly engine: KeyValueEngine
  readonly segments: Pick<SegmentSet, 'segments'>
  readonly writer: Pick<BatchWriter, 'fail' | 'flush' | 'writtenIndex'>
  /** Runs a task in a later event-loop iteration. */
  readonly defer: (task: () => void) => void
  /** Keeps the engine open while it is read. */
  readonly reads: ReadGate
}

/** What a receiver can read: this program's segment files, or etcd's database file. */
export type SnapshotForm = 'segments' | 'etcd'

/** Called at the entry that a file is taken at. Returns the v2 store, if the file is to have it. */
type CaptureV2 = () => FrozenStore | undefined

interface DatabaseFileOptions {
  readonly onCut?: CaptureV2
  readonly origin?: SnapshotOrigin | undefined
  readonly isTransient?: boolean
}

/**
 * Point-in-time views of all buckets: a snapshot for another member, a database file or a hash.
 * Pending changes are flushed first, and the view is taken before the next batch starts. Writes
 * continue meanwhile.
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
   * the rest of the snapshot.
   */
  openSnapshot(
    done: CompletionWith<StoreSnapshot | undefined>,
    onCut?: () => void,
    form: SnapshotForm = 'segments',
  ): void {
    const { defer, writer } = this.#options
    this.#openView((failure, view) => {
      const index = writer.writtenIndex
      if (view === undefined) done(failure, undefined)
      else if (form === 'segments') done(undefined, { index, body: createSnapshotBody(view) })
      else {
        createDatabaseFile(view, defer).then(
          (body) => done(undefined, { index, body }),
          (error: Error) => done(error, undefined),
        )
      }
    }, onCut)
  }

  /**
   * Opens the current contents as an etcd database file. With `isTransient`, each part is valid
   * only until the next is requested. Returns a function that cancels the work; `done` is called
   * even then.
   */
  openDatabaseFile(
    done: CompletionWith<DatabaseFile | undefined>,
    { onCut, origin, isTransient = true }: DatabaseFileOptions = {},
  ): () => void {
    const { defer, writer } = this.#options
    let isCancelled = false
    let planning: BackendView | undefined
    let store: FrozenStore | undefined
    const capture = (): void => {
      if (!isCancelled) store = onCut?.()
    }
    this.#openView((failure, view) => {
      if (view === undefined || isCancelled) {
        view?.close()
        done(failure, undefined)
        return
      }
      planning = view
      const finish: typeof done = (error, file) => {
        planning = undefined
        done(error, file)
      }
      const v2 = store && { store, index: writer.writtenIndex }
      createDatabaseFile(view, defer, { isTransient, v2, origin }).then(
        (file) => finish(undefined, file),
        (error: Error) => finish(error, undefined),
      )
    }, capture)
    return () => {
      isCancelled = true
      planning?.close()
    }
  }

  /**
   * Computes etcd's Hash over all buckets. On a closed backend, returns an error and does not call
   * `done`.
   */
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

  /** Passes undefined to `done` if the backend fails, which makes the process exit. */
  #computeHash(done: (hash: number | undefined) => void): void {
    this.#flushedView((_, view) => {
      if (view === undefined) {
        done(undefined)
        return
      }
      const finish = (hash: number | undefined): void => {
        view.close()
        done(hash)
      }
      hashBackend(view).then(finish, (error: Error) => {
        this.#options.writer.fail(error)
        finish(undefined)
      })
    })
  }

  /** A later `close` flushes after this, so `done` finds the engine open. */
  #openView(done: CompletionWith<BackendView | undefined>, onCut?: () => void): void {
    const rejection = this.#options.reads.rejection()
    if (rejection === undefined) this.#flushedView(done, onCut)
    else this.#options.defer(() => done(rejection, undefined))
  }

  /** No other batch starts before `done` returns, so the view is exactly at `writtenIndex`. */
  #flushedView(done: CompletionWith<BackendView | undefined>, onCut?: () => void): void {
    const { engine, segments, writer } = this.#options
    const onFlushed = (failure: Error | undefined): void => {
      if (failure !== undefined) done(failure, undefined)
      else
        done(undefined, new BackendView(engine, segments.segments, (error) => writer.fail(error)))
    }
    writer.flush(false, onFlushed, onCut)
  }
}
