/** A member's store beside the original: opening a LevelDB changes its files. */
import {
  chownSync,
  constants,
  copyFileSync,
  existsSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { statPath } from '../../../platform/stat-path.js'
import { INSTALLING, LIVE } from '../../../store/backend/engine-names.js'
import { CommandFailure } from '../../command-line/command-failure.js'

/** What a process makes for itself. */
const OF_A_PROCESS = new Set(['LOCK', 'LOG', 'LOG.old'])
/** Tables are written once, and only removed later. */
const TABLE = /\.(?:ldb|sst)$/

/**
 * Refuses a store that a process has open. To try LevelDB's own lock would create files; the kernel
 * lists it without that. Where there is no such list, the user's word counts that no member runs.
 */
function assertUnused(dataDir: string, store: string): void {
  const lock = statPath(join(store, 'LOCK'))
  if (lock === undefined || !existsSync('/proc/locks')) return
  const isHeld = readFileSync('/proc/locks', 'utf8')
    .split('\n')
    .some((line) => line.split(/\s+/)[5]?.split(':')[2] === String(lock.ino))
  if (isHeld)
    throw new CommandFailure(`${dataDir} is in use: stop the member that runs on it first`)
}

/** A table needs no space where the copy is on the same disk. */
function copyFile(from: string, to: string): void {
  if (TABLE.test(from)) {
    try {
      linkSync(from, to)
      return
    } catch {
      // Another disk, or one without links.
    }
  }
  copyFileSync(from, to, constants.COPYFILE_FICLONE)
}

/** Copies the store of a data directory of this project into the folder `member` of another one. */
export function copyOwnStore(dataDir: string, member: string): void {
  const installing = join(dataDir, 'member', INSTALLING)
  // A snapshot that was being installed when the process ended is what the next start takes.
  const from = existsSync(installing) ? installing : join(dataDir, 'member', LIVE)
  assertUnused(dataDir, from)
  const to = join(member, LIVE)
  mkdirSync(to, { recursive: true, mode: 0o700 })
  if (process.getuid?.() === 0) {
    // Links share their owner with the original.
    const { uid, gid } = statSync(from)
    chownSync(to, uid, gid)
  }
  copyFiles(from, to)
}

/** Subdirectories have unverified tables, or logs that were retained for a copy. */
function copyFiles(from: string, to: string): void {
  for (const entry of readdirSync(from, { withFileTypes: true })) {
    const [source, target] = [join(from, entry.name), join(to, entry.name)]
    if (entry.isDirectory()) {
      mkdirSync(target, { mode: 0o700 })
      copyFiles(source, target)
    } else if (!OF_A_PROCESS.has(entry.name)) copyFile(source, target)
  }
}

/** Runs `work` with an empty folder: beside the data directory, where that may be written. */
export async function withScratch<Result>(
  dataDir: string,
  work: (folder: string) => Promise<Result>,
): Promise<Result> {
  const make = (parent: string): string => mkdtempSync(join(parent, '.etcdutl-rescue-'))
  let folder: string
  try {
    folder = make(dirname(resolve(dataDir)))
  } catch {
    folder = make(tmpdir())
  }
  try {
    return await work(folder)
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}
