import { type Steps, wait } from '../../base/scheduling/steps.js'
import { encodeRowKey, ROW_KEY_BYTES, readMain, readSub } from '../../core/mvcc/row-key.js'
import type { Row } from '../../core/mvcc/rows.js'
import { readStoredMetadata } from '../../core/mvcc/stored-key-value.js'
import type { EngineEntry, KeyValueEngine } from '../../ports/key-value-engine.js'
import { SegmentSet } from '../segments/segment-set.js'
import { KEY_BUCKET_BYTE, UNUSED_RANGE } from './buckets.js'
import { settled } from './promised.js'
import { readStored } from './unreadable-store.js'

/** Limits of the entries that are held in memory. */
const BATCH_BYTES_MAX = 4 * 1024 * 1024
const BATCH_ENTRIES_MAX = 20_000
const SUB_MAX = 2 ** 31 - 1

/** The rows of bucket `key` did not arrive in revision order. */
export class RowsNotInOrder extends Error {
  override readonly name = 'RowsNotInOrder'
}

/**
 * Fills an empty engine with a backend: the rows of bucket `key` go to segments, and all other
 * entries to the engine. One call at a time.
 */
export class BackendBuilder {
  readonly #engine: KeyValueEngine
  readonly #segments: SegmentSet
  #rows: Row[] = []
  #others: EngineEntry[] = []
  #bytes = 0
  #last = { main: -1, sub: 0 }

  constructor(engine: KeyValueEngine) {
    this.#engine = engine
    this.#segments = new SegmentSet(engine.segmentFiles)
    this.#segments.restore({ segments: [], writer: undefined, unlistedIds: [], nextId: 1 })
  }

  /** Whether `flush` should be called before more entries are added. */
  get isFull(): boolean {
    const count = this.#rows.length + this.#others.length
    return this.#bytes >= BATCH_BYTES_MAX || count >= BATCH_ENTRIES_MAX
  }

  /**
   * Adds an entry under its engine key. It must not change until the next flush. Throws
   * RowsNotInOrder, or UnreadableStore for an invalid row.
   */
  add(entry: EngineEntry): void {
    this.#bytes += entry.key.length + entry.value.length
    if (entry.key[0] !== KEY_BUCKET_BYTE) {
      this.#others.push(entry)
      return
    }
    const row = readStored('a row', () => rowOfEntry(entry))
    const { main, sub } = this.#last
    if (row.main < main || (row.main === main && row.sub <= sub)) {
      throw new RowsNotInOrder(`revision ${row.main}.${row.sub} follows ${main}.${sub}`)
    }
    this.#last = row
    this.#rows.push(row)
  }

  /** Adds all entries and makes them durable. Resolves to their number. */
  async fill(chunks: AsyncIterable<readonly EngineEntry[]>): Promise<number> {
    let count = 0
    for await (const entries of chunks) {
      for (const entry of entries) this.add(entry)
      count += entries.length
      if (this.isFull) await this.flush()
    }
    await this.finish()
    return count
  }

  /** Writes the entries so far. */
  flush(): Promise<void> {
    return settled(this.#write(false))
  }

  /** Makes all entries durable. */
  finish(): Promise<void> {
    return settled(this.#write(true))
  }

  *#write(sync: boolean): Steps {
    const [rows, others] = [this.#rows, this.#others]
    this.#rows = []
    this.#others = []
    this.#bytes = 0
    yield* this.#segments.append(rows, false)
    const batch = this.#engine.batch()
    this.#segments.commit(batch, { deletions: [], merges: [] })
    // Nothing reads the rows, and their tables would have to fit alongside a live backend's.
    this.#segments.discardTables()
    for (const { key, value } of others) batch.put(key, value)
    // An empty batch would not sync the earlier ones. No key lies in this range.
    batch.delete(UNUSED_RANGE.start)
    yield* wait((done) => batch.write({ sync }, done))
  }
}

/** Throws unless a segment can hold the row exactly as it is. */
function rowOfEntry({ key, value }: EngineEntry): Row {
  const main = readMain(key, 1)
  const sub = readSub(key, 1)
  const isTombstone = key.length > ROW_KEY_BYTES + 1
  const expected = encodeRowKey(main, sub, isTombstone)
  const isRevision =
    key.length === expected.length + 1 && expected.every((byte, at) => byte === key[at + 1])
  if (!isRevision || !Number.isSafeInteger(main) || sub > SUB_MAX) {
    throw new Error(`its key is not a supported revision (${main}.${sub})`)
  }
  readStoredMetadata(value)
  return { main, sub, isTombstone, value }
}
