import { type ProgressLine, progressLine } from '../../../cli/progress-line.js'
import type { BoltEntry } from '../../../store/bolt/bolt-file.js'
import type { Rows, StoredRows } from './stored-rows.js'

/** Bytes read between progress updates. */
const BYTES_AT_ONCE = 256 * 1024

/** Reports how much of a backend has been read. */
export class ReadProgress {
  readonly #line: ProgressLine
  readonly #bytes: number
  #done = 0

  /** `bytes` is the approximate total size of the rows. */
  constructor(what: string, bytes: number) {
    this.#line = progressLine(what)
    this.#bytes = bytes
  }

  /** Wraps a backend so that reading its rows advances the progress line. */
  of<Store extends Pick<StoredRows, 'buckets' | 'rows'>>(store: Store): Store {
    return { ...store, rows: (bucket: string) => this.#counted(store.rows(bucket)) }
  }

  end(): void {
    this.#line.end()
  }

  async *#counted(rows: Rows): AsyncGenerator<BoltEntry> {
    let shown = this.#done
    for await (const row of rows) {
      this.#done += row.key.length + row.value.length
      if (this.#done - shown >= BYTES_AT_ONCE) {
        shown = this.#done
        this.#line.show(Math.min(this.#done, this.#bytes), this.#bytes)
      }
      yield row
    }
  }
}
