import { availableParallelism } from 'node:os'
import { Worker } from 'node:worker_threads'
import { type TableQueue, verifyQueued } from './table-queue.js'

const THREADS_MAX = 4

/** Threads that verify tables together. */
export class TableThreads {
  /**
   * The paths of the intact tables, except those of a worker that failed. Rejects if `end` is
   * called first.
   */
  readonly intact: Promise<readonly string[]>
  readonly #workers: readonly Worker[]
  readonly #queue: TableQueue
  #isEnded = false

  constructor(program: URL, queue: TableQueue) {
    this.#queue = queue
    // Leave one CPU core to the main thread, which reads the WAL meanwhile.
    const cores = Math.max(1, availableParallelism() - 1)
    const count = Math.min(THREADS_MAX, cores, queue.paths.length)
    this.#workers = Array.from({ length: count }, () => new Worker(program, { workerData: queue }))
    this.intact = Promise.all(this.#workers.map((worker) => this.#resultOf(worker))).then((parts) =>
      parts.flat(),
    )
    // The owner may call `end` without ever awaiting the result.
    this.intact.catch(() => undefined)
  }

  /** Like `intact`, but the calling thread also verifies tables. */
  async join(): Promise<readonly string[]> {
    const own: string[] = []
    for (const path of verifyQueued(this.#queue)) {
      own.push(path)
      await new Promise((next) => setImmediate(next))
      if (this.#isEnded) throw new Error('store: closed')
    }
    return [...own, ...(await this.intact)]
  }

  async end(): Promise<void> {
    this.#isEnded = true
    await Promise.all(this.#workers.map((worker) => worker.terminate()))
  }

  #resultOf(worker: Worker): Promise<readonly string[]> {
    return new Promise((resolve, reject) => {
      worker.once('message', resolve)
      worker.once('error', () => resolve([]))
      // Has no effect once the result has arrived.
      worker.once('exit', () => {
        if (this.#isEnded) reject(new Error('store: closed'))
        else resolve([])
      })
    })
  }
}
