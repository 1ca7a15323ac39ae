import type { Disk } from '../../ports/disk.js'
import { readWal } from '../../store/wal/replay.js'
import { validSnapshots } from '../../store/wal/valid-snapshots.js'
import { WalError } from '../../store/wal/wal-error.js'
import type { Entry } from '../../wire/raftpb.js'

/**
 * Returns the entries after `last` up to `through`, which startup does not replay. They were
 * applied but not archived before a crash, and are usually still in the WAL. If they are not, the
 * result is empty and the archive gets a gap. Reads the WAL only if entries are missing.
 */
export function missedEntries(
  log: { readonly disk: Disk; readonly directory: string },
  { last, through }: { readonly last: number; readonly through: number },
): readonly Entry[] {
  if (last === 0 || through <= last) return []
  try {
    const from = validSnapshots(log).findLast(({ index }) => index <= last)
    if (from === undefined) return []
    const { entries } = readWal({ ...log, from })
    return entries.filter(({ index }) => index > last && index <= through)
  } catch (error) {
    if (!(error instanceof WalError)) throw error
    return []
  }
}
