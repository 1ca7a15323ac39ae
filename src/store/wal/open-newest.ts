import { ZERO_INDEX, ZERO_TERM } from '../../base/ids.js'
import type { WalPosition } from './replay.js'
import { isBacked } from './valid-snapshots.js'
import { type OpenedWal, Wal } from './wal.js'
import { WalError } from './wal-error.js'
import type { WalOptions } from './wal-options.js'

const BEGINNING: WalPosition = { index: ZERO_INDEX, term: ZERO_TERM }

/**
 * Opens a log behind the newest snapshot that it backs, or at its beginning. `loadNewest` offers
 * snapshots, the newest first, and returns the one that was accepted. Throws as `Wal.open` does.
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
 * Undefined when the log does not back the snapshot; it is not changed then. Nearly always it does:
 * so it is opened at once, and read a second time only to find out why that failed.
 */
function maybeOpen(options: WalOptions, from: WalPosition): OpenedWal | undefined {
  try {
    return Wal.open({ ...options, from, mustBeCommitted: true })
  } catch (error) {
    if (error instanceof WalError && !isBacked(options, from)) return undefined
    throw error
  }
}
