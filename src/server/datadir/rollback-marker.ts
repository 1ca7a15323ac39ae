/**
 * `member/rolled-back` holds an entry that the member had acknowledged and that its WAL lacks. Only
 * the leader knows of such an entry, and it may be gone when the member starts again.
 */
import { join } from 'node:path'
import { failureText } from '../../base/failure-text.js'
import { LostEntries } from '../../member/raft/lost-entries.js'
import type { Disk } from '../../ports/disk.js'
import type { Log } from '../../ports/log.js'

export const ROLLBACK_MARKER = 'rolled-back'

type Location = Readonly<{ disk: Disk; dataDir: string }>

/** The index in the marker: infinite if the file is incomplete, and undefined if there is none. */
export function readRollback({ disk, dataDir }: Location): number | undefined {
  const path = join(dataDir, 'member', ROLLBACK_MARKER)
  if (disk.stat(path) === undefined) return undefined
  const digits = /^(\d+)\n$/.exec(new TextDecoder().decode(disk.read(path)))?.[1]
  return digits === undefined ? Number.POSITIVE_INFINITY : Number(digits)
}

/** Durably writes the marker if `cause`, for which a member stops, is LostEntries. Never throws. */
export function rememberRollback({ disk, dataDir }: Location, cause: unknown, log: Log): void {
  if (!(cause instanceof LostEntries)) return
  const directory = join(dataDir, 'member')
  try {
    const file = disk.open(join(directory, ROLLBACK_MARKER), { create: true, isDurable: true })
    try {
      // An empty marker counts too, and fits on a full disk.
      disk.syncDirectory(directory)
      file.writeSync(new TextEncoder().encode(`${cause.index}\n`), 0)
    } finally {
      file.close()
    }
  } catch (error) {
    log.error('failed to record that the WAL has lost entries; do not restart this member', {
      error: failureText(error),
    })
  }
}
