import { type LeaseId, NO_LEASE } from '../../../base/ids.js'
import { invariant } from '../../../base/invariant.js'
import { KeyIndex } from '../key-index/key-index.js'
import type { HashSeed } from '../key-index/slot-table.js'
import type { Row } from '../rows.js'
import { readStoredKey, readStoredMetadata } from '../stored-key-value.js'

/** An index that is being built from rows at startup. */
export interface RestoringIndex {
  readonly index: KeyIndex
  /** Main revision of the newest row. */
  currentRevision: number
}

/**
 * Adds a row of bucket `key` to an index, and its lease to `leases`. Rows arrive in revision order.
 * Returns false if the index already had the row.
 */
export function addRowToIndex(
  into: RestoringIndex,
  leases: Map<string, LeaseId>,
  row: Row,
): boolean {
  const { main, sub } = row
  const bytes = row.value.length
  invariant(main >= into.currentRevision || main <= 1, 'rows are restored in revision order')
  into.currentRevision = Math.max(into.currentRevision, main)
  if (row.isTombstone) {
    const key = readStoredKey(row.value)
    const fields = { main, sub, createRevision: 0, version: 0, bytes }
    if (!into.index.restore(key, fields)) return false
    leases.delete(key)
    return true
  }
  const { key, createRevision, version, lease } = readStoredMetadata(row.value)
  // A row without content only raises the revision (etcdutl snapshot restore --bump-revision).
  const seenVersion = Math.max(1, version)
  const fields = { main, sub, createRevision, version: seenVersion, bytes }
  if (!into.index.restore(key, fields)) return false
  if (lease !== NO_LEASE) leases.set(key, lease)
  else if (leases.size > 0) leases.delete(key)
  return true
}

/** A key index that is built before the MVCC store exists. The store then adopts it. */
export class PreloadedIndex implements RestoringIndex {
  readonly index: KeyIndex
  readonly leases = new Map<string, LeaseId>()
  currentRevision = 1

  constructor(seed: HashSeed) {
    this.index = new KeyIndex(seed)
  }

  add(row: Row): void {
    addRowToIndex(this, this.leases, row)
  }

  /** Sorts the keys, which is slow. No row may follow. */
  end(): void {
    this.index.endRestore()
  }
}
