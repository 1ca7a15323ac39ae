import { Worker } from 'node:worker_threads'
import type { LogIndex } from '../../../base/ids.js'
import { builtProgram } from '../../built-program.js'

/** An etcd database file to import. */
export interface ImportSource {
  readonly path: string
  readonly bytes: number
  /** Index of the last Raft entry applied to it; undefined if the file does not record one. */
  readonly index: LogIndex | undefined
}

/** A thread that imports an etcd database file into an empty directory: see `buildLevel`. */
export class ImportThread {
  /** Resolves with the number of entries. */
  readonly built: Promise<number>
  readonly #worker: Worker

  constructor(directory: string, file: ImportSource) {
    const worker = new Worker(builtProgram('import-worker'), {
      workerData: { ...file, directory },
    })
    this.#worker = worker
    this.built = new Promise((resolve, reject) => {
      worker.once('message', resolve)
      worker.once('error', reject)
      worker.once('exit', () => reject(new Error('the database import thread has exited')))
    })
  }

  async end(): Promise<void> {
    await this.#worker.terminate()
  }
}
