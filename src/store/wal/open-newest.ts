import { ZERO_INDEX, ZERO_TERM } from '../../base/ids.js'
import type { WalPosition } from './replay.js'
import { hasSnapshotRecord } from './valid-snapshots.js'
import { type OpenedWal, Wal } from './wal.js'
import { WalError } from './wal-error.js'
import type { WalOptions } from './wal-options.js'

const BEGINNING: WalPosition = { index: ZERO_INDEX, term: ZERO_TERM }

/**
 * Opens the WAL at the newest snapshot that it has a record of, or else at its beginning.
 * `loadNewest` offers snapshots, newest first, and returns the one that was accepted. Throws the
 * same errors as `Wal.open`.
 */
export function openAtNewest<Snapshot>(
  options: WalOptions,
  loadNewest: (accepts: (position: WalPosition) => boolean) => Snapshot | undefined,
): { readonly opened: OpenedWal; readonly snapshot: Snapshot | undefined } {
  let opened: OpenedWal | undefined
  const snapshot = loadNewest((position) => {
    opened = maybeOpen(options, position)
    return opened !== undefined
  })
  return { opened: opened ?? Wal.open({ ...options, from: BEGINNING }), snapshot }
}

/**
 * Returns undefined, leaving the WAL unchanged, if the WAL has no record of the snapshot. That is
 * rare, so the WAL is opened first, and is read again only to find out why opening failed.
 */
function maybeOpen(options: WalOptions, from: WalPosition): OpenedWal | undefined {
  try {
    return Wal.open({ ...options, from, mustBeCommitted: true })
  } catch (error) {
    if (error instanceof WalError && !hasSnapshotRecord(options, from)) return undefined
    throw error
  }
}
