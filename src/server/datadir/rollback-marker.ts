/**
 * Marker files in `member/` that record what a leader has revealed about a restore of old files.
 * The member records this, because that leader may be gone when the member starts again.
 */
import { join } from 'node:path'
import { failureText } from '../../base/failure-text.js'
import { idToHex, logIndex, memberId, term } from '../../base/ids.js'
import type { Rollback } from '../../core/raft/rollback.js'
import { DivergedLog, LostEntries } from '../../member/raft/lost-entries.js'
import type { Disk } from '../../ports/disk.js'
import type { Log } from '../../ports/log.js'

/**
 * The first line of this file has the index, term and leader of a `Rollback`. 0.12.0 wrote only the
 * index.
 */
export const ROLLBACK_MARKER = 'rolled-back'
/**
 * This file keeps a later leader from overwriting what may be the newest data. Its contents are not
 * read.
 */
export const DIVERGENCE_MARKER = 'diverged'

type Location = Readonly<{ disk: Disk; dataDir: string }>

/** The contents of `ROLLBACK_MARKER`. */
export interface RollbackFindings {
  /** Infinite if the file is incomplete, and undefined if there is none. */
  readonly rollbackIndex: number | undefined
  /** Undefined unless the file names the leader. */
  readonly rollback?: Rollback | undefined
}

/** Throws DiskError. */
export function readRollback({ disk, dataDir }: Location): RollbackFindings {
  const path = join(dataDir, 'member', ROLLBACK_MARKER)
  if (disk.stat(path) === undefined) return { rollbackIndex: undefined }
  const text = new TextDecoder().decode(disk.read(path))
  const [, index, ofTerm, id] = /^(\d{1,15})(?: (\d{1,15}) ([\da-f]{1,16}))?\n/.exec(text) ?? []
  const rollbackIndex = Number(index ?? Number.POSITIVE_INFINITY)
  if (id === undefined) return { rollbackIndex }
  const position = { index: logIndex(rollbackIndex), term: term(Number(ofTerm)) }
  return { rollbackIndex, rollback: { ...position, leader: memberId(BigInt(`0x${id}`)) } }
}

/** Durably writes the marker, if any, for the `cause` for which a member stops. Never throws. */
export function rememberRollback(location: Location, cause: unknown, log: Log): void {
  try {
    if (cause instanceof DivergedLog) writeMarker(location, DIVERGENCE_MARKER, cause.message)
    if (!(cause instanceof LostEntries)) return
    const { index, term, leader } = cause.rollback
    writeMarker(location, ROLLBACK_MARKER, `${index} ${term} ${idToHex(leader)}`)
  } catch (error) {
    log.error('failed to record that the WAL has lost entries; do not restart this member', {
      error: failureText(error),
    })
  }
}

/** Call this once the member has applied a write that it proposed after its start. */
export function forgetRollback({ disk, dataDir }: Location, log: Log): void {
  const path = join(dataDir, 'member', ROLLBACK_MARKER)
  if (disk.stat(path) !== undefined) disk.remove(path)
  log.info("this member has caught up after its rollback, and serves the leader's data")
}

/** Durably writes the first line of a file in `member/`. Throws DiskError. */
export function writeMarker({ disk, dataDir }: Location, name: string, line: string): void {
  const directory = join(dataDir, 'member')
  const path = join(directory, name)
  const file = disk.open(path, { create: disk.stat(path) === undefined, isDurable: true })
  try {
    // An empty marker counts too, and fits on a full disk.
    disk.syncDirectory(directory)
    file.writeSync(new TextEncoder().encode(`${line}\n`), 0)
  } finally {
    file.close()
  }
}
