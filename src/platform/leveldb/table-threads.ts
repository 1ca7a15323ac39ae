import { availableParallelism } from 'node:os'
import { Worker } from 'node:worker_threads'
import { type TableQueue, takeSound } from './table-queue.js'

const THREADS_MAX = 4

/** Threads that verify tables together. */
export class TableThreads {
  /**
   * The paths of what is sound, without those of a thread that failed; rejects when `end` comes
   * before.
   */
  readonly sound: Promise<readonly string[]>
  readonly #workers: readonly Worker[]
  readonly #queue: TableQueue
  #isEnded = false

  constructor(program: URL, queue: TableQueue) {
    this.#queue = queue
    // The main thread reads the log meanwhile, and needs a processor of its own.
    const processors = Math.max(1, availableParallelism() - 1)
    const count = Math.min(THREADS_MAX, processors, queue.paths.length)
    this.#workers = Array.from({ length: count }, () => new Worker(program, { workerData: queue }))
    this.sound = Promise.all(this.#workers.map((worker) => this.#soundOf(worker))).then((parts) =>
      parts.flat(),
    )
    // Its owner may end it without having asked.
    this.sound.catch(() => undefined)
  }

  /** As `sound`, for a caller with nothing else to do: its thread takes tables too. */
  async join(): Promise<readonly string[]> {
    const own: string[] = []
    for (const path of takeSound(this.#queue)) {
      own.push(path)
      await new Promise((next) => setImmediate(next))
      if (this.#isEnded) throw new Error('store: closed')
    }
    return [...own, ...(await this.sound)]
  }

  async end(): Promise<void> {
    this.#isEnded = true
    await Promise.all(this.#workers.map((worker) => worker.terminate()))
  }

  #soundOf(worker: Worker): Promise<readonly string[]> {
    return new Promise((resolve, reject) => {
      worker.once('message', resolve)
      worker.once('error', () => resolve([]))
      // Behind the result this changes nothing.
      worker.once('exit', () => {
        if (this.#isEnded) reject(new Error('store: closed'))
        else resolve([])
      })
    })
  }
}
