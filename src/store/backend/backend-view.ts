import type { Steps } from '../../base/scheduling/steps.js'
import { encodeRowKey } from '../../core/mvcc/row-key.js'
import type {
  EngineEntry,
  EngineRange,
  EngineSnapshot,
  KeyValueEngine,
} from '../../ports/key-value-engine.js'
import type { BoltEntry } from '../bolt/bolt-file.js'
import { CorruptSegment } from '../segments/corrupt-segment.js'
import { loadSegments } from '../segments/load-segments.js'
import type { Segment } from '../segments/segment.js'
import { valueOffset } from '../segments/segment-format.js'
import { SegmentView } from '../segments/segment-view.js'
import { type Bucket, bucketRange } from './buckets.js'
import { settled } from './promised.js'
import { UnreadableStore } from './unreadable-store.js'

/** Entries read at once; few enough not to stall other work. */
const ENTRIES_PER_READ = 200
const SIZES_PER_BATCH = 2000
const NO_VALUE = new Uint8Array(0)

/**
 * All buckets as of one batch, unaffected by later changes. Must be closed: until then it keeps
 * merged segments on disk. Once the engine is closed, its reads fail.
 */
export class BackendView {
  readonly segments: readonly SegmentView[]
  readonly #engine: KeyValueEngine
  readonly #snapshot: EngineSnapshot
  readonly #onCorruption: ((failure: Error) => void) | undefined
  #isClosed = false

  /** A view of an engine that no `Backend` uses, in either data format. Throws CorruptSegment. */
  static async open(engine: KeyValueEngine): Promise<BackendView> {
    const { segments } = await settled(loadSegments(engine, () => undefined))
    return new BackendView(engine, segments)
  }

  /** `segments` must be those that the engine lists, so no batch may be in flight. */
  constructor(
    engine: KeyValueEngine,
    segments: readonly Segment[],
    onCorruption?: (failure: Error) => void,
  ) {
    this.#engine = engine
    this.#snapshot = engine.snapshot()
    this.#onCorruption = onCorruption
    this.segments = segments.map((segment) => new SegmentView(segment))
    for (const segment of segments) segment.pin()
  }

  /**
   * The entries of a bucket with etcd's keys, in key order. With `isTransient`, which is cheaper, a
   * batch is valid only until the next one is requested.
   */
  async *entries(
    bucket: Bucket,
    { isTransient = false } = {},
  ): AsyncGenerator<readonly EngineEntry[], undefined> {
    // In data format 1, the engine itself has the rows.
    for await (const entries of this.engineEntries(bucketRange(bucket))) {
      yield entries.map(({ key, value }) => ({ key: key.subarray(1), value }))
    }
    if (bucket !== 'key') return undefined
    for (const segment of this.segments) {
      for await (const rows of this.#readAhead(segment.liveRows(isTransient))) {
        yield rows.map(({ main, sub, isTombstone, value }) => ({
          key: encodeRowKey(main, sub, isTombstone),
          value,
        }))
      }
    }
    return undefined
  }

  /** The entries of a range of the engine, with the engine's keys. */
  engineEntries(range: EngineRange): AsyncGenerator<readonly EngineEntry[], undefined> {
    this.assertOpen()
    return this.#reportingCorruption(engineEntries(this.#engine, range, this.#snapshot))
  }

  async *#reportingCorruption<Item>(items: AsyncIterable<Item>): AsyncGenerator<Item, undefined> {
    try {
      yield* items
    } catch (failure) {
      if (failure instanceof UnreadableStore) this.#onCorruption?.(failure)
      throw failure
    }
    return undefined
  }

  /** The keys and value sizes of the rows in the segments, without reading a file. */
  *rowSizes(): Generator<readonly BoltEntry[]> {
    for (const { segment, rowCount, deleted } of this.segments) {
      const { table } = segment
      for (let from = 0; from < rowCount; from += SIZES_PER_BATCH) {
        this.assertOpen()
        const sizes: BoltEntry[] = []
        for (let at = from; at < Math.min(rowCount, from + SIZES_PER_BATCH); at++) {
          if (deleted.has(at)) continue
          const isTombstone = table.isTombstone(at)
          const key = encodeRowKey(table.main(at), table.sub(at), isTombstone)
          const valueBytes = table.recordBytes(at) - valueOffset(isTombstone)
          sizes.push({ key, value: NO_VALUE, valueBytes })
        }
        yield sizes
      }
    }
  }

  /** The verified contents of a segment's file. */
  fileChunks(segment: SegmentView): AsyncGenerator<Uint8Array, undefined> {
    return this.#readAhead(segment.fileChunks())
  }

  /** Safe to call more than once. */
  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#snapshot.close()
    for (const { segment } of this.segments) segment.unpin()
  }

  /** Yields the results of the reads, and keeps one more read in flight. */
  async *#readAhead<Result>(reads: Iterable<Steps<Result>>): AsyncGenerator<Result, undefined> {
    let previous: Promise<Result> | undefined
    for (const read of reads) {
      this.assertOpen()
      const next = settled(read)
      next.catch((failure) => failure instanceof CorruptSegment && this.#onCorruption?.(failure))
      if (previous !== undefined) yield await previous
      previous = next
    }
    if (previous !== undefined) yield await previous
    return undefined
  }

  /** Throws once the view is closed. */
  assertOpen(): void {
    if (this.#isClosed) throw new Error('the view of the backend was closed')
  }
}

/** The entries of a range of an engine, in batches. */
export async function* engineEntries(
  engine: KeyValueEngine,
  range: EngineRange,
  snapshot?: EngineSnapshot,
): AsyncGenerator<readonly EngineEntry[], undefined> {
  const iterator = engine.iterator(range, snapshot && { snapshot })
  const read = (): Promise<readonly EngineEntry[]> =>
    new Promise((resolve, reject) => {
      iterator.next(ENTRIES_PER_READ, (failure, entries) =>
        failure === undefined ? resolve(entries) : reject(failure),
      )
    })
  try {
    // Read ahead while the current entries are processed.
    for (let reading = read(); ; ) {
      const entries = await reading
      if (entries.length === 0) return undefined
      reading = read()
      // The next iteration handles a rejection, but a caller that stops early never reaches it.
      reading.catch(() => undefined)
      yield entries
    }
  } finally {
    iterator.close()
  }
}

/** The entries of batches, one by one. */
export async function* flattened<Entry>(
  batches: AsyncIterable<readonly Entry[]>,
): AsyncGenerator<Entry, undefined> {
  for await (const batch of batches) yield* batch
  return undefined
}

/** The entries of a small bucket with etcd's keys, as of an engine snapshot. */
export async function* rowsOf(
  engine: KeyValueEngine,
  bucket: Exclude<Bucket, 'key'>,
  snapshot: EngineSnapshot,
): AsyncGenerator<EngineEntry, undefined> {
  for await (const entries of engineEntries(engine, bucketRange(bucket), snapshot)) {
    for (const { key, value } of entries) yield { key: key.subarray(1), value }
  }
  return undefined
}
