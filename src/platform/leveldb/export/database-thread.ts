import { Worker } from 'node:worker_threads'
import { invariant } from '../../../base/invariant.js'
import type { DatabaseFile } from '../../../ports/key-value-engine.js'
import { type FilesOfLevel, type FrozenFiles, freezeFiles } from '../frozen/frozen-files.js'

/**
 * Messages from the worker: the file's length, then one chunk per request, then the end with the
 * SHA-256 of all chunks.
 */
export type ExportMessage =
  | { readonly kind: 'planned'; readonly bytes: number }
  | { readonly kind: 'part'; readonly part: Uint8Array }
  | { readonly kind: 'end'; readonly sum: Uint8Array }

/** A small young generation suffices: the worker holds only a row or two at a time. */
const YOUNG_MEGABYTES = 6
/** Number of chunks to prefetch. */
const PREFETCH_CHUNKS = 2

/**
 * Exports the backend as an etcd database file, on a worker thread that reads LevelDB's files
 * directly: fetching a row through the binding costs more than all the other work. The backend
 * stays in use meanwhile.
 */
export class DatabaseThread implements DatabaseFile {
  bytes = 0
  readonly #files: FrozenFiles & { close(): void }
  readonly #onEnded: () => void
  readonly #worker: Worker
  readonly #ready: (Uint8Array | undefined)[] = []
  #waiting: { resolve(part: Uint8Array | undefined): void; reject(error: Error): void } | undefined
  #failure: Error | undefined
  #sum: Uint8Array | undefined
  readonly #planned: Promise<void>
  #ended: Promise<void> | undefined

  /** Freezes the database's files now. No write may be in flight. */
  constructor(
    database: FilesOfLevel,
    { program, onEnded }: { readonly program: URL; readonly onEnded: () => void },
  ) {
    const files = freezeFiles(database)
    this.#onEnded = onEnded
    this.#files = files
    const { directory, tables, logs } = files
    this.#worker = new Worker(program, {
      workerData: { directory, tables, logs },
      resourceLimits: { maxYoungGenerationSizeMb: YOUNG_MEGABYTES },
    })
    this.#worker.unref()
    this.#planned = new Promise((resolve, reject) => {
      this.#worker.on('message', (message: ExportMessage) => {
        if (message.kind === 'part') this.#receive(message.part)
        else if (message.kind === 'end') {
          this.#sum = message.sum
          this.#receive(undefined)
        } else {
          this.bytes = message.bytes
          for (let part = 0; part < PREFETCH_CHUNKS; part++) this.#requestChunk()
          resolve()
        }
      })
      const fail = (error: Error): void => {
        this.#failure ??= error
        this.#waiting?.reject(error)
        reject(error)
      }
      this.#worker.once('error', fail)
      this.#worker.once('exit', () => fail(new Error('the database export thread has exited')))
    })
  }

  /** Resolves when the length is known. If the worker fails, closes it and rejects. */
  async planned(): Promise<this> {
    try {
      await this.#planned
      return this
    } catch (error) {
      await this.end()
      throw error
    }
  }

  next(): Promise<Uint8Array | undefined> {
    if (this.#ready.length > 0) {
      this.#requestChunk()
      return Promise.resolve(this.#ready.shift())
    }
    if (this.#failure !== undefined) return Promise.reject(this.#failure)
    return new Promise((resolve, reject) => {
      this.#waiting = { resolve, reject }
    })
  }

  sum(): Uint8Array {
    invariant(this.#sum !== undefined, 'the file has been read to its end')
    return this.#sum
  }

  close(): void {
    void this.end()
  }

  /** Stops the worker, and resolves when it no longer reads the files. */
  end(): Promise<void> {
    this.#ended ??= this.#worker.terminate().then(() => {
      this.#files.close()
      this.#onEnded()
    })
    return this.#ended
  }

  #requestChunk(): void {
    this.#worker.postMessage('next')
  }

  #receive(part: Uint8Array | undefined): void {
    const waiting = this.#waiting
    this.#waiting = undefined
    if (waiting === undefined) this.#ready.push(part)
    else {
      this.#requestChunk()
      waiting.resolve(part)
    }
  }
}
