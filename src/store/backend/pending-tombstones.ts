import { encodeRowKey } from '../../core/mvcc/row-key.js'
import type { TombstoneRun } from '../../core/mvcc/rows.js'
import { encodeTombstone } from '../../core/mvcc/stored-key-value.js'
import { KEY_BUCKET_BYTE } from './buckets.js'

/** Rows encoded in one step, which blocks the event loop for about 2 ms. */
const ROWS_PER_CHUNK = 1000

interface PendingRun {
  readonly run: TombstoneRun
  readonly done: () => void
  next: number
}

/**
 * Tombstones of large deletions that are not in an engine batch yet, because there are too many to
 * encode in one step. They are added in chunks, and the batch is not written until it has all.
 */
export class PendingTombstones {
  readonly #runs: PendingRun[] = []
  /** Read-only outside this class. */
  isEmpty = true

  add(run: TombstoneRun, done: () => void): void {
    this.#runs.push({ run, done, next: 0 })
    this.isEmpty = false
  }

  /** Passes the next chunk of rows to `put`. */
  encodeChunk(put: (key: Uint8Array, value: Uint8Array) => void): void {
    const pending = this.#runs[0]
    if (pending === undefined) return
    const { main, sub, keys } = pending.run
    const until = Math.min(keys.length, pending.next + ROWS_PER_CHUNK)
    for (; pending.next < until; pending.next++) {
      const rowKey = encodeRowKey(main, sub + pending.next, true)
      put(withBucket(rowKey), encodeTombstone(keys[pending.next] as string))
    }
    if (until < keys.length) return
    this.#runs.shift()
    this.isEmpty = this.#runs.length === 0
    pending.done()
  }

  /** Drops all rows. Called when nothing will be written any more. */
  clear(): void {
    this.#runs.length = 0
    this.isEmpty = true
  }
}

function withBucket(rowKey: Uint8Array): Uint8Array {
  const key = new Uint8Array(rowKey.length + 1)
  key[0] = KEY_BUCKET_BYTE
  key.set(rowKey, 1)
  return key
}
