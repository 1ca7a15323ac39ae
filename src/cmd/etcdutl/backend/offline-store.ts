import { invariant } from '../../../base/invariant.js'
import { CommandFailure } from '../../../cli/command-failure.js'
import { type HashKvResult, MvccStore } from '../../../core/mvcc/mvcc-store.js'
import {
  ROW_KEY_BYTES,
  readMain,
  readSub,
  TOMBSTONE_KEY_BYTES,
} from '../../../core/mvcc/row-key.js'
import type { Row, RowCursor, RowStore } from '../../../core/mvcc/rows.js'
import type { BoltEntry } from '../../../store/bolt/bolt-file.js'
import type { StoredRows } from './stored-rows.js'

/** A row of bucket `key`; undefined when its key is not a revision. */
export function rowOf({ key, value }: BoltEntry): Row | undefined {
  if (key.length !== ROW_KEY_BYTES && key.length !== TOMBSTONE_KEY_BYTES) return undefined
  const isTombstone = key.length === TOMBSTONE_KEY_BYTES
  return { main: readMain(key), sub: readSub(key), isTombstone, value }
}

/** Feeds the rows of a backend file to an MVCC store, in order. Writes are ignored. */
class FileRows implements RowStore {
  readonly #store: StoredRows
  readonly #meta: ReadonlyMap<string, Uint8Array>

  constructor(store: StoredRows, meta: ReadonlyMap<string, Uint8Array>) {
    this.#store = store
    this.#meta = meta
  }

  getRow(): undefined {
    invariant(false, 'rows of a file are read in order only')
  }

  getRows(_mains: unknown, _subs: unknown, done: (values: readonly undefined[]) => void): void {
    setImmediate(() => done([]))
  }

  appendRow(): void {
    invariant(false, 'a file is only read')
  }

  deleteRow(): void {
    invariant(false, 'a file is only read')
  }

  putMeta(): void {
    // The store marks compactions here; the file is only read.
  }

  getMeta(key: string): Uint8Array | undefined {
    return this.#meta.get(key)
  }

  rowCursor(fromMain: number, toMain: number): RowCursor {
    const rows = rowsBetween(this.#store, fromMain, toMain)
    return {
      next: (rowsMax, done) => {
        void take(rows, rowsMax).then((taken) => setImmediate(() => done(taken)))
      },
      close: () => {
        void rows.return(undefined)
      },
    }
  }
}

async function* rowsBetween(
  store: StoredRows,
  fromMain: number,
  toMain: number,
): AsyncGenerator<Row, undefined> {
  for await (const entry of store.rows('key')) {
    const row = rowOf(entry)
    if (row === undefined || row.main < fromMain) continue
    if (row.main > toMain) return undefined
    yield row
  }
  return undefined
}

async function take(rows: AsyncGenerator<Row, undefined>, rowsMax: number): Promise<Row[]> {
  const taken: Row[] = []
  while (taken.length < rowsMax) {
    const { value } = await rows.next()
    if (value === undefined) break
    taken.push(value)
  }
  return taken
}

function restoreEntry(keys: MvccStore, entry: BoltEntry): void {
  const row = rowOf(entry)
  if (row === undefined) return
  try {
    keys.restoreRow(row)
  } catch (error) {
    throw corruptRowError(row.main, error)
  }
}

/**
 * The error for a corrupt row of bucket `key`. Corruption may also surface as an invariant
 * violation.
 */
export function corruptRowError(revision: number, error: unknown): CommandFailure {
  const why = error instanceof Error ? error.message : String(error)
  return new CommandFailure(
    `the database is corrupt, use another copy: revision ${revision}: ${why}`,
  )
}

/** etcd's HashKV at a revision, 0 = the newest. Keeps the index of all keys in memory. */
export async function hashOfKeys(store: StoredRows, revision: number): Promise<HashKvResult> {
  const meta = new Map<string, Uint8Array>()
  const decoder = new TextDecoder()
  for await (const { key, value } of store.rows('meta')) meta.set(decoder.decode(key), value)
  const keys = new MvccStore({
    rows: new FileRows(store, meta),
    attachments: { leaseOf: () => 0n as never, attach: () => {}, detach: () => {} },
  })
  for await (const entry of store.rows('key')) restoreEntry(keys, entry)
  keys.finishRestore()
  return new Promise((resolve, reject) => {
    const refused = keys.hashKv(revision, resolve)
    if (refused === undefined) return
    const reason =
      refused.code === 'COMPACTED'
        ? 'mvcc: required revision has been compacted'
        : 'mvcc: required revision is a future revision'
    reject(new CommandFailure(reason))
  })
}
