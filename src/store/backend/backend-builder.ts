import { type Steps, wait } from '../../base/scheduling/steps.js'
import {
  encodeRowKey,
  ROW_KEY_BYTES,
  readMain,
  readSub,
  TOMBSTONE_KEY_BYTES,
  writeRevision,
} from '../../core/mvcc/row-key.js'
import type { Row } from '../../core/mvcc/rows.js'
import type { EngineEntry, KeyValueEngine } from '../../ports/key-value-engine.js'
import { Reader } from '../../wire/reader.js'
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
    this.#rows.push(this.#nextRow(entry, 1))
  }

  #nextRow(entry: EngineEntry, keyStart: number): Row {
    const row = readStored('a row', () => rowOfEntry(entry, keyStart))
    const { main, sub } = this.#last
    if (row.main < main || (row.main === main && row.sub <= sub)) {
      throw new RowsNotInOrder(`revision ${row.main}.${row.sub} follows ${main}.${sub}`)
    }
    this.#last = row
    return row
  }

  /**
   * Writes rows of bucket `key` under etcd's keys, and resolves to their number. A row is used only
   * until the next one is requested. Syncs after every `syncBytes`, and rejects as `add` throws.
   */
  async writeRows(entries: Iterator<EngineEntry>, syncBytes: number): Promise<number> {
    await this.flush()
    let count = 0
    let next = entries.next()
    const rowOf = (entry: EngineEntry): Row => this.#nextRow(entry, 0)
    function* batch(): Generator<Row> {
      for (let bytes = 0; next.done !== true && bytes < syncBytes; next = entries.next()) {
        bytes += next.value.key.length + next.value.value.length
        count += 1
        yield rowOf(next.value)
      }
    }
    while (next.done !== true) {
      await settled(this.#segments.append(batch(), false, true))
      await this.flush()
    }
    return count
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

/** A tombstone's key, whose revision `rowOfEntry` overwrites. */
const expectedKey = encodeRowKey(0, 0, true)

/** Throws unless a segment can hold the row exactly as it is. etcd's key begins at `keyStart`. */
function rowOfEntry({ key, value }: EngineEntry, keyStart: number): Row {
  const main = readMain(key, keyStart)
  const sub = readSub(key, keyStart)
  const keyBytes = key.length - keyStart
  writeRevision(expectedKey, 0, main, sub)
  let isRevision = keyBytes <= TOMBSTONE_KEY_BYTES
  for (let at = 0; isRevision && at < keyBytes; at++)
    isRevision = key[keyStart + at] === expectedKey[at]
  if (!isRevision || !Number.isSafeInteger(main) || sub > SUB_MAX) {
    throw new Error(`its key is not a supported revision (${main}.${sub})`)
  }
  // Fails on the same values as decoding would.
  const reader = new Reader(value)
  while (reader.position < value.length) reader.skip(reader.uint32(), value.length)
  return { main, sub, isTombstone: keyBytes > ROW_KEY_BYTES, value }
}
