import { compareBytes } from '../../../core/mvcc/compare-bytes.js'
import { readMain } from '../../../core/mvcc/row-key.js'
import { V2_BUCKET, v2StateOfDatabase } from '../../../store/backend/v2-bucket.js'
import type { BoltEntry, BoltFile } from '../../../store/bolt/bolt-file.js'
import type { BucketSource } from '../../../store/bolt/database-writer.js'

export type Rows = AsyncIterable<BoltEntry> | Iterable<BoltEntry>

/** Read access to a member's backend, in bbolt or LevelDB format. */
export interface StoredRows {
  /** The size of the backend on disk. For a truncated file, the size that it should have. */
  readonly bytes: number
  /** Names of the buckets, in bytewise order. */
  readonly buckets: readonly string[]
  /** In bytewise order of the keys. For `isTransient`, see `BoltFile.entries`. */
  rows(bucket: string, options?: { readonly isTransient?: boolean }): Rows
  close(): Promise<void>
}

/** Wraps a backend so that `afterwards` runs once it is closed. */
export const afterClose = (store: StoredRows, afterwards: () => void): StoredRows => ({
  ...store,
  close: () => store.close().then(afterwards),
})

/**
 * Passes each row of a bucket to `visit`, until that returns false. A row is valid only during the
 * call. Several times faster than `for await`.
 */
export async function scanRows(
  store: Pick<StoredRows, 'rows'>,
  bucket: string,
  visit: (row: BoltEntry) => unknown,
): Promise<void> {
  const rows = store.rows(bucket, { isTransient: true })
  if (Symbol.iterator in rows) {
    for (const row of rows) if (visit(row) === false) return
  } else for await (const row of rows) if (visit(row) === false) return
}

const encoder = new TextEncoder()

/** A row with a string key. */
export const textRow = (key: string, value: Uint8Array | string): BoltEntry => ({
  key: encoder.encode(key),
  value: typeof value === 'string' ? encoder.encode(value) : value,
})

/** Encodes a number as etcd's buckets do: 8 bytes, big-endian. */
export function counterBytes(value: number): Uint8Array {
  const bytes = new Uint8Array(8)
  new DataView(bytes.buffer).setBigUint64(0, BigInt(value))
  return bytes
}

/** The 17-byte revision encoding of bucket `key` and of the compaction markers. */
export function revisionBytes(main: number): Uint8Array {
  const bytes = new Uint8Array(17)
  bytes.set(counterBytes(main))
  bytes[8] = 0x5f
  return bytes
}

/** Decodes the first 8 bytes as a big-endian number. Returns 0 if there are fewer. */
export function counterOf(bytes: Uint8Array | undefined): number {
  return bytes === undefined || bytes.length < 8 ? 0 : readMain(bytes)
}

/** How a bucket of a copy differs from the original. */
export interface BucketChange {
  /** Drops all original rows. */
  readonly isEmptied?: boolean
  readonly puts?: readonly BoltEntry[]
  /** Whether a row of the original is copied. Default: all are. */
  readonly keeps?: (key: Uint8Array, value: Uint8Array) => boolean
}

/** The buckets of a backend with changes applied, as input for a new bbolt file. */
export function changedBuckets(
  store: Pick<StoredRows, 'buckets' | 'rows'> & { readonly file?: BoltFile },
  changes: ReadonlyMap<string, BucketChange>,
): readonly BucketSource[] {
  // The copy looks unmodified, so outdated v2 data in it could pass for current.
  const keepsV2 = store.file !== undefined && v2StateOfDatabase(store.file) !== undefined
  const copied = store.buckets.filter((name) => keepsV2 || name !== V2_BUCKET)
  const names = [...new Set([...copied, ...changes.keys()])]
  return names.sort(byBytes).map((name) => {
    const change = changes.get(name)
    const has = store.buckets.includes(name) && change?.isEmptied !== true
    const own = (): Rows => {
      if (!has) return []
      const rows = store.rows(name, { isTransient: true })
      return change?.keeps === undefined ? rows : filtered(rows, change.keeps)
    }
    const puts = (change?.puts ?? []).toSorted((a, b) => compareBytes(a.key, b.key))
    return { name, rows: puts.length === 0 ? own : () => merged(own(), puts) }
  })
}

const byBytes = (a: string, b: string): number => compareBytes(encoder.encode(a), encoder.encode(b))

async function* filtered(
  rows: Rows,
  keeps: (key: Uint8Array, value: Uint8Array) => boolean,
): AsyncGenerator<BoltEntry> {
  for await (const row of rows) if (keeps(row.key, row.value)) yield row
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

/** Looks up one key by scanning. For small buckets only. */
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
