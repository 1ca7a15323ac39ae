import type { HashSeed } from '../../core/mvcc/key-index/slot-table.js'
import { PreloadedIndex } from '../../core/mvcc/restore/preloaded-index.js'
import type { EngineEntry } from '../../ports/key-value-engine.js'
import { rowOfEntry } from './row-cursor.js'
import { RowTotals } from './row-totals.js'

/**
 * The key index and totals of all rows, built from an import source before the backend is opened.
 * With them, startup need not read the rows again.
 */
export class PreloadedRows {
  readonly totals = new RowTotals()
  #index: PreloadedIndex | undefined

  constructor(seed: HashSeed) {
    this.#index = new PreloadedIndex(seed)
  }

  /** Adds an entry of bucket `key`. Entries must arrive in order. */
  add(entry: EngineEntry): void {
    const row = rowOfEntry(entry, 0)
    this.totals.add(row.main, row.isTombstone, row.value.length)
    this.#index?.add(row)
  }

  /** Call after the last row. */
  end(): void {
    this.#index?.end()
  }

  /** Returns the index only once: it is large, and must not outlive its store. */
  take(): PreloadedIndex | undefined {
    const index = this.#index
    this.#index = undefined
    return index
  }
}
