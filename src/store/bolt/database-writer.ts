import type { BoltEntry } from './bolt-file.js'
import { BucketPlan, PAGE_BYTES } from './bucket-plan.js'
import { LeafWriter } from './leaf-writer.js'
import {
  assignBucketPages,
  headerPages,
  INLINE_BYTES_MAX,
  leafBytes,
  type PlannedBucket,
} from './page-encoder.js'

/** Rows, one by one or in batches. An `await` per row costs more than processing a small row. */
type Rows = AsyncIterable<BoltEntry | readonly BoltEntry[]> | Iterable<BoltEntry>

/** One bucket of a database that is to be written. */
export interface BucketSource {
  readonly name: string
  /**
   * The rows in bytewise key order. Called twice, and must yield the same rows both times. A row is
   * used only until the next one is requested.
   */
  rows(): Rows
  /**
   * Replaces `rows` in the first pass, and yields `valueBytes` instead of the values. Only for a
   * bucket that is too large to be inline.
   */
  readonly sizes?: () => Rows
}

async function* batchesOf(rows: Rows): AsyncGenerator<Iterable<BoltEntry>> {
  if (Symbol.iterator in rows) yield rows
  else for await (const each of rows) yield 'key' in each ? [each] : each
}

interface PlannedDatabase {
  /** Length of the whole file. */
  readonly bytes: number
  /** The file in parts. With `isTransient`, a part is valid only until the next is requested. */
  parts(isTransient?: boolean): AsyncGenerator<Uint8Array, undefined>
}

/** Pages are yielded in parts of this size: yielding a single page costs more than writing it. */
const PART_BYTES = 256 * 1024

/**
 * Plans a bbolt file in a first pass over all rows; a second pass produces its pages. `buckets`
 * must be in bytewise name order. Memory: about 10 bytes per 4 KiB page, plus the current part.
 * For `annotation`, see `ANNOTATION`.
 */
export async function planDatabase(
  buckets: readonly BucketSource[],
  onRow?: () => void,
  annotation?: Uint8Array,
): Promise<PlannedDatabase> {
  const planned: PlannedBucket[] = []
  for (const source of buckets) {
    planned.push({ name: source.name, content: await contentOf(source, onRow) })
  }
  const pages = assignBucketPages(planned)
  return {
    bytes: pages * PAGE_BYTES,
    async *parts(isTransient = false) {
      yield headerPages(planned, pages, annotation)
      for (const [at, { content }] of planned.entries()) {
        const source = buckets[at]
        if (source === undefined || !(content instanceof BucketPlan)) continue
        yield* leavesOf(source, new LeafWriter(content, PART_BYTES, isTransient))
        yield* content.branches()
      }
      return undefined
    },
  }
}

/** The first pass over a bucket. Returns the rows themselves if the bucket can be inline. */
async function contentOf(
  source: BucketSource,
  onRow: (() => void) | undefined,
): Promise<PlannedBucket['content']> {
  const plan = new BucketPlan()
  let small: BoltEntry[] | undefined = source.sizes === undefined ? [] : undefined
  let bytes = leafBytes([])
  const add = (row: BoltEntry): void => {
    onRow?.()
    plan.add(row.key, row.valueBytes ?? row.value.length)
    if (small === undefined) return
    bytes += leafBytes([row]) - leafBytes([])
    // Copy, because a row is valid only until the next one.
    if (bytes <= INLINE_BYTES_MAX) small.push({ key: row.key.slice(), value: row.value.slice() })
    else small = undefined
  }
  for await (const batch of batchesOf(source.sizes?.() ?? source.rows())) {
    for (const row of batch) add(row)
  }
  return small ?? plan
}

async function* leavesOf(source: BucketSource, leaves: LeafWriter): AsyncGenerator<Uint8Array> {
  for await (const batch of batchesOf(source.rows())) {
    for (const row of batch) {
      const part = leaves.add(row)
      if (part !== undefined) yield part
    }
  }
  const last = leaves.end()
  if (last === undefined) throw new Error(`bucket ${source.name} changed between the two passes`)
  yield last
}
