import { compareBytes } from '../../core/mvcc/compare-bytes.js'
import type { BoltEntry } from '../../store/bolt/bolt-file.js'
import type { BucketSource } from '../../store/bolt/database-writer.js'

export type Rows = AsyncIterable<BoltEntry> | Iterable<BoltEntry>

/** The content of a member's store, of etcd or of this project. */
export interface StoredRows {
  /** What the store takes on the disk, or would take when whole. */
  readonly bytes: number
  /** Names of the buckets, in bytewise order. */
  readonly buckets: readonly string[]
  /** In bytewise order of the keys. */
  rows(bucket: string): Rows
  close(): Promise<void>
}

/** The same store; `afterwards` runs once it is closed. */
export const afterClose = (store: StoredRows, afterwards: () => void): StoredRows => ({
  ...store,
  close: () => store.close().then(afterwards),
})

const encoder = new TextEncoder()

/** A row whose key is a text. */
export const textRow = (key: string, value: Uint8Array | string): BoltEntry => ({
  key: encoder.encode(key),
  value: typeof value === 'string' ? encoder.encode(value) : value,
})

/** A number as etcd's buckets have it: 8 bytes, the highest first. */
export function counterBytes(value: number): Uint8Array {
  const bytes = new Uint8Array(8)
  new DataView(bytes.buffer).setBigUint64(0, BigInt(value))
  return bytes
}

/** 17 bytes, as `key` and the marks of a compaction have it. */
export function revisionBytes(main: number): Uint8Array {
  const bytes = new Uint8Array(17)
  bytes.set(counterBytes(main))
  bytes[8] = 0x5f
  return bytes
}

/** The first counter of a row's key or value; 0 where it is too short to have one. */
export function counterOf(bytes: Uint8Array | undefined): number {
  if (bytes === undefined || bytes.length < 8) return 0
  return Number(new DataView(bytes.buffer, bytes.byteOffset, 8).getBigUint64(0))
}

/** How a bucket of a copy differs from the original. */
export interface BucketChange {
  /** Leaves the bucket's own rows out. */
  readonly isEmptied?: boolean
  readonly puts?: readonly BoltEntry[]
  /** Whether a row of the original is copied. Default: all are. */
  readonly keeps?: (key: Uint8Array) => boolean
}

/** The buckets of a store with changes, for a new database file. */
export function changedBuckets(
  store: Pick<StoredRows, 'buckets' | 'rows'>,
  changes: ReadonlyMap<string, BucketChange>,
): readonly BucketSource[] {
  const names = [...new Set([...store.buckets, ...changes.keys()])]
  return names.sort(byBytes).map((name) => {
    const change = changes.get(name)
    const has = store.buckets.includes(name) && change?.isEmptied !== true
    const own = (): Rows => {
      if (!has) return []
      const rows = store.rows(name)
      return change?.keeps === undefined ? rows : filtered(rows, change.keeps)
    }
    const puts = (change?.puts ?? []).toSorted((a, b) => compareBytes(a.key, b.key))
    return { name, rows: puts.length === 0 ? own : () => merged(own(), puts) }
  })
}

const byBytes = (a: string, b: string): number => compareBytes(encoder.encode(a), encoder.encode(b))

async function* filtered(
  rows: Rows,
  keeps: (key: Uint8Array) => boolean,
): AsyncGenerator<BoltEntry> {
  for await (const row of rows) if (keeps(row.key)) yield row
}

/** Merges two sorted lists; for a key in both, the row from `puts` wins. */
async function* merged(rows: Rows, puts: readonly BoltEntry[]): AsyncGenerator<BoltEntry> {
  let next = 0
  for await (const row of rows) {
    let put = puts[next]
    while (put !== undefined && compareBytes(put.key, row.key) < 0) {
      yield put
      put = puts[++next]
    }
    if (put !== undefined && compareBytes(put.key, row.key) === 0) continue
    yield row
  }
  yield* puts.slice(next)
}

/** One row of a small bucket. */
export async function valueAt(
  store: Pick<StoredRows, 'rows'>,
  bucket: string,
  key: string,
): Promise<Uint8Array | undefined> {
  const wanted = encoder.encode(key)
  for await (const row of store.rows(bucket)) {
    if (compareBytes(row.key, wanted) === 0) return row.value
  }
  return undefined
}
