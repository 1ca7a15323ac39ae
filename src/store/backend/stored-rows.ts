import { buggify } from '../../base/fault-injection/buggify.js'
import { failpoint } from '../../base/fault-injection/failpoints.js'
import { ROW_KEY_BYTES, writeRevision } from '../../core/mvcc/row-key.js'
import type { BulkTombstones, RowCursor, RowStore } from '../../core/mvcc/rows.js'
import type { KeyValueEngine } from '../../ports/key-value-engine.js'
import type { BatchWriter } from './batch-writer.js'
import { KEY_BUCKET_BYTE } from './buckets.js'
import type { ReadGate } from './read-gate.js'
import type { RecentRows } from './recent-rows.js'
import { MergedRowCursor, rowRange } from './row-cursor.js'
import type { RowTotals } from './row-totals.js'
import type { SmallBuckets } from './small-buckets.js'
import { ValueCache } from './value-cache.js'

const TOMBSTONE_MARK = 0x74
/** The tombstones of a deletion of at least this many keys are encoded in chunks. */
const BULK_KEYS_MIN = 1000

export interface StoredRowsOptions {
  readonly engine: KeyValueEngine
  /** Runs a task in a later event-loop iteration. */
  readonly defer: (task: () => void) => void
  /** Writes changes to the engine, and is notified of failed reads. */
  readonly writer: BatchWriter
  /** Rows that were passed to `writer` and may not be written yet. */
  readonly recent: RecentRows
  readonly small: SmallBuckets
  readonly totals: RowTotals
  /** Keeps the engine open while it is read. */
  readonly reads: ReadGate
  /** Size of the cache of rows read from the engine. */
  readonly cacheBytesMax: number
}

/**
 * The key revisions: bucket `key`. A lookup tries recently written rows, then the read cache, then
 * the engine.
 */
export class StoredRows implements RowStore {
  readonly #engine: KeyValueEngine
  readonly #defer: (task: () => void) => void
  readonly #writer: BatchWriter
  readonly #recent: RecentRows
  readonly #small: SmallBuckets
  readonly #totals: RowTotals
  readonly #reads: ReadGate
  readonly #cache: ValueCache
  readonly tombstones: BulkTombstones = {
    get keysMin() {
      return buggify('backend/few-are-many') ? 1 : BULK_KEYS_MIN
    },
    append: (run, done) => {
      this.#recent.appendTombstones(run)
      this.#writer.putTombstones(run, this.#totals.addTombstones(run), done)
    },
  }
  readonly #rowKey = new Uint8Array(ROW_KEY_BYTES + 1)
  readonly #tombstoneKey = new Uint8Array(ROW_KEY_BYTES + 2)

  constructor(options: StoredRowsOptions) {
    this.#engine = options.engine
    this.#defer = options.defer
    this.#writer = options.writer
    this.#recent = options.recent
    this.#small = options.small
    this.#totals = options.totals
    this.#reads = options.reads
    this.#cache = new ValueCache(options.cacheBytesMax)
    this.#rowKey[0] = KEY_BUCKET_BYTE
    this.#tombstoneKey[0] = KEY_BUCKET_BYTE
    this.#tombstoneKey[ROW_KEY_BYTES + 1] = TOMBSTONE_MARK
  }

  get isClosed(): boolean {
    return this.#reads.isClosed
  }

  getRow(main: number, sub: number): Uint8Array | undefined {
    const recent = this.#recent.get(main, sub)
    if (recent !== undefined) return recent
    const cached = this.#cache.get(main, sub)
    if (cached !== undefined) return cached
    const value = this.#engine.get(this.#keyOfRow(main, sub, false))
    if (value !== undefined) this.#cache.set(main, sub, value)
    return value
  }

  getRows(
    mains: readonly number[],
    subs: readonly number[],
    done: (values: readonly (Uint8Array | undefined)[]) => void,
  ): void {
    const missing: number[] = []
    const keys: Uint8Array[] = []
    const values = mains.map((main, at) => {
      const sub = subs[at] ?? 0
      const value = this.#recent.get(main, sub) ?? this.#cache.get(main, sub)
      if (value === undefined) {
        missing.push(at)
        keys.push(this.#keyOfRow(main, sub, false).slice())
      }
      return value
    })
    if (keys.length === 0) {
      this.#defer(() => done(values))
      return
    }
    const end = this.#reads.begin()
    this.#engine.getMany(keys, (failure, found) => {
      end()
      if (failure !== undefined) {
        this.#writer.fail(failure)
        return
      }
      missing.forEach((index, at) => {
        values[index] = found[at]
      })
      done(values)
    })
  }

  appendRow(main: number, sub: number, isTombstone: boolean, value: Uint8Array): void {
    failpoint('beforeWritebackBuf')
    this.#recent.append(main, sub, isTombstone, value)
    failpoint('afterWritebackBuf')
    const bytes = this.#totals.add(main, isTombstone, value.length)
    this.#writer.putRow(this.#keyOfRow(main, sub, isTombstone), value, bytes)
  }

  deleteRow(main: number, sub: number, isTombstone: boolean, valueBytes: number): void {
    this.#recent.delete(main, sub)
    this.#writer.deleteRow(this.#keyOfRow(main, sub, isTombstone))
    this.#totals.remove(isTombstone, valueBytes)
  }

  rowCursor(fromMain: number, toMain: number): RowCursor {
    const until = Math.min(toMain + 1, this.#recent.oldestMain)
    const iterator = fromMain < until ? this.#engine.iterator(rowRange(fromMain, until)) : undefined
    const parts = this.#recent.parts(fromMain, toMain)
    const onClose = this.#reads.begin()
    const fail = (failure: Error): void => this.#writer.fail(failure)
    return new MergedRowCursor({ iterator, parts, defer: this.#defer, fail, onClose })
  }

  getMeta(key: string): Uint8Array | undefined {
    return this.#small.getMeta(key)
  }

  putMeta(key: string, value: Uint8Array): void {
    this.#small.setMeta(key, value)
  }

  /** Clears the read cache. */
  clearCache(): void {
    this.#cache.clear()
  }

  /** The engine's key of a row, in a buffer that the next call reuses. */
  #keyOfRow(main: number, sub: number, isTombstone: boolean): Uint8Array {
    const rowKey = isTombstone ? this.#tombstoneKey : this.#rowKey
    writeRevision(rowKey, 1, main, sub)
    return rowKey
  }
}
