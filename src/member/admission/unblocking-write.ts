import type { HistorySize } from '../../core/mvcc/key-index/history-sizes.js'
import type { Operation } from '../../wire/raft-envelope.js'

/** The largest write that is admitted in this way. */
const WRITE_BYTES_MAX = 64 * 1024
/** Deleted keys of this total size take more memory than that write, so the member cannot grow. */
const TOMBSTONE_BYTES_MIN = 2 * WRITE_BYTES_MAX

/**
 * Whether a write is admitted in spite of a memory shortage, because the newest revision deleted
 * many keys. A compaction keeps the tombstones of its own revision, so without another revision an
 * emptied member would stay full. The write must be the member's only pending proposal.
 */
export const isUnblockingWrite = (
  operation: Operation,
  encoded: Uint8Array,
  { pendingCount, tombstones }: Readonly<{ pendingCount: number; tombstones: HistorySize }>,
): boolean =>
  (operation === 'put' || operation === 'txn') &&
  encoded.length <= WRITE_BYTES_MAX &&
  tombstones.valueBytes >= TOMBSTONE_BYTES_MIN &&
  pendingCount === 0
