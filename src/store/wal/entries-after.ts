import { type ReplayOptions, readWal, type WalContents, type WalPosition } from './replay.js'
import { validSnapshots } from './valid-snapshots.js'
import { WalError } from './wal-error.js'

/**
 * Reads the WAL after an applied entry, which need not be a snapshot's. Returns undefined if the
 * WAL does not continue from that entry: segments were purged, or a snapshot from the leader
 * replaced entries. Throws WalError for a corrupt WAL. Cost: reads every segment.
 */
export function readWalAfter(
  wal: Omit<ReplayOptions, 'from'>,
  applied: WalPosition,
): WalContents | undefined {
  const records = validSnapshots(wal)
  // The backend of etcd 3.4 does not store the term.
  const from = records.find(({ index }) => index === applied.index) ?? applied
  let contents: WalContents
  try {
    contents = readWal({ ...wal, from })
  } catch (error) {
    const isGap = error instanceof WalError && ['FILE_NOT_FOUND', 'ENTRY_GAP'].includes(error.code)
    if (isGap) return undefined
    throw error
  }
  const { entries } = contents
  // If the entry at a snapshot's index has its term, all entries up to it are the committed ones
  // (Raft §5.3).
  const isCommitted = records.every(
    ({ index, term }) => index <= from.index || entries[index - from.index - 1]?.term === term,
  )
  return isCommitted && (entries[0]?.term ?? applied.term) >= applied.term ? contents : undefined
}
