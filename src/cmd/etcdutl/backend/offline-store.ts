import { isError } from '../../../base/any-realm.js'
import { invariant } from '../../../base/invariant.js'
import { CommandFailure } from '../../../cli/command-failure.js'
import { type HashKvResult, MvccStore } from '../../../core/mvcc/mvcc-store.js'
import {
  ROW_KEY_BYTES,
  readMain,
  readSub,
  TOMBSTONE_KEY_BYTES,
} from '../../../core/mvcc/row-key.js'
import type { Row, RowHasher, RowStore } from '../../../core/mvcc/rows.js'
import type { BoltEntry } from '../../../store/bolt/bolt-file.js'
import { RowChecksum } from './row-checksum.js'
import { type StoredRows, scanRows } from './stored-rows.js'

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
  readonly #onFailure: (failure: unknown) => void

  constructor(
    store: StoredRows,
    meta: ReadonlyMap<string, Uint8Array>,
    onFailure: (failure: unknown) => void,
  ) {
    this.#onFailure = onFailure
    this.#store = store
    this.#meta = meta
  }

  getRow(): undefined {
    invariant(false, 'the rows of an offline store are read only sequentially')
  }

  getRows(): void {
    invariant(false, 'the rows of an offline store are read only sequentially')
  }

  rowCursor(): never {
    invariant(false, 'the rows of an offline store are only hashed')
  }

  defer(task: () => void): void {
    setImmediate(task)
  }

  appendRow(): void {
    invariant(false, 'an offline store is read-only')
  }

  deleteRow(): void {
    invariant(false, 'an offline store is read-only')
  }

  putMeta(): void {
    // The store marks compactions here; the file is only read.
  }

  getMeta(key: string): Uint8Array | undefined {
    return this.#meta.get(key)
  }

  rowHasher(): RowHasher {
    const selected = new Set<string>()
    const hashAll = async (bounds: Parameters<RowHasher['hash']>[0]): Promise<number> => {
      const hash = new RowChecksum(bounds.seed)
      await scanRows(this.#store, 'key', (entry) => {
        const row = rowOf(entry)
        if (row === undefined) return true
        if (row.main > bounds.toMain) return false
        if (row.main > bounds.selectedToMain || selected.has(`${row.main}.${row.sub}`)) {
          hash.add(entry.key)
          hash.add(entry.value)
        }
        return true
      })
      return hash.value()
    }
    return {
      select: (main, sub) => void selected.add(`${main}.${sub}`),
      hash: (bounds, done) => void hashAll(bounds).then(done, this.#onFailure),
    }
  }
}

function restoreEntry(keys: MvccStore, entry: BoltEntry): void {
  const row = rowOf(entry)
  if (row === undefined) return
  try {
    keys.restoreRow(row, row.value.length)
  } catch (error) {
    throw corruptRowError(row.main, error)
  }
}

/**
 * The error for a corrupt row of bucket `key`. Corruption may also surface as an invariant
 * violation.
 */
export function corruptRowError(revision: number, error: unknown): CommandFailure {
  const why = isError(error) ? error.message : String(error)
  return new CommandFailure(
    `the database is corrupt, use another copy: revision ${revision}: ${why}`,
  )
}

/** etcd's HashKV at a revision, 0 = the newest. Keeps the index of all keys in memory. */
export async function hashOfKeys(store: StoredRows, revision: number): Promise<HashKvResult> {
  const meta = new Map<string, Uint8Array>()
  const decoder = new TextDecoder()
  for await (const { key, value } of store.rows('meta')) meta.set(decoder.decode(key), value)
  let onFailure: (failure: unknown) => void = () => undefined
  const keys = new MvccStore({
    rows: new FileRows(store, meta, (failure) => onFailure(failure)),
    attachments: {
      useKeys: () => {},
      leaseOf: () => 0n as never,
      attach: () => {},
      detach: () => {},
    },
  })
  await scanRows(store, 'key', (entry) => restoreEntry(keys, entry))
  keys.finishRestore()
  return new Promise((resolve, reject) => {
    onFailure = reject
    const refused = keys.hashKv(revision, resolve)
    if (refused === undefined) return
    const reason =
      refused.code === 'COMPACTED'
        ? 'mvcc: required revision has been compacted'
        : 'mvcc: required revision is a future revision'
    reject(new CommandFailure(reason))
  })
}
