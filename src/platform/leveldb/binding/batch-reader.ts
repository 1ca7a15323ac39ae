import type { Database } from './level-iterator.js'

type Values = readonly (Uint8Array | undefined)[]

/** Keys read on the main thread per event-loop iteration. */
const KEYS_PER_ITERATION = 100

/**
 * Reads many keys at once, off the main thread. `level` holds a LevelDB snapshot meanwhile, and no
 * deletion may reach a table while an older snapshot is held (see `openIterator`).
 * A batch stays in the memtable until a later batch is written or a range is compacted. So writes
 * and compactions wait for the reads in flight, which take milliseconds. Reads that start during a
 * compaction run on the main thread, without a snapshot.
 */
export class BatchReader {
  readonly #database: Database
  readonly #inFlight = new Set<Promise<Values>>()
  #compactionCount = 0

  constructor(database: Database) {
    this.#database = database
  }

  read(keys: readonly Uint8Array[]): Promise<Values> {
    if (this.#compactionCount > 0) return this.#readOnMainThread(keys)
    const read = this.#database.getMany([...keys])
    this.#inFlight.add(read)
    const end = (): unknown => this.#inFlight.delete(read)
    read.then(end, end)
    return read
  }

  /** Calls `write` after the reads in flight have finished, or immediately if there are none. */
  beforeWrite<T>(write: () => Promise<T>): Promise<T> {
    if (this.#inFlight.size === 0) return write()
    return Promise.allSettled(this.#inFlight).then(write)
  }

  async runCompaction(compact: () => Promise<void>): Promise<void> {
    this.#compactionCount++
    try {
      await this.beforeWrite(compact)
    } finally {
      this.#compactionCount--
    }
  }

  async #readOnMainThread(keys: readonly Uint8Array[]): Promise<Values> {
    const values: (Uint8Array | undefined)[] = []
    for (const key of keys) {
      if (values.length % KEYS_PER_ITERATION === 0)
        await new Promise((resolve) => setImmediate(resolve))
      values.push(this.#database.getSync(key))
    }
    return values
  }
}
