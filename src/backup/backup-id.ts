import { randomBytes } from 'node:crypto'
import {
  closeSync,
  fstatSync,
  fsyncSync,
  openSync,
  readFileSync,
  renameSync,
  statSync,
  writeSync,
} from 'node:fs'

const CONTENT = /^([0-9a-f]{8}) (\d+)$/

/**
 * Returns the id of this data directory, which is part of its backups' file names. The member id is
 * not enough: two clusters started with the same flags have the same member ids.
 *
 * The id is stored at `path` together with the inode of that file, which is created if missing. A
 * copy of the directory has a different inode and therefore gets a new id.
 */
export function backupIdOf(path: string): string {
  const stored = readBackupId(path)
  if (stored !== undefined) return stored
  const id = randomBytes(4).toString('hex')
  const file = openSync(`${path}.tmp`, 'w', 0o600)
  try {
    writeSync(file, `${id} ${fstatSync(file, { bigint: true }).ino}`)
    fsyncSync(file)
  } finally {
    closeSync(file)
  }
  renameSync(`${path}.tmp`, path)
  return id
}

/** Undefined if there is no id yet, or the directory is a copy. */
export function readBackupId(path: string): string | undefined {
  try {
    const [, id, inode] = CONTENT.exec(readFileSync(path, 'latin1')) ?? []
    return inode === String(statSync(path, { bigint: true }).ino) ? id : undefined
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw error
  }
}
