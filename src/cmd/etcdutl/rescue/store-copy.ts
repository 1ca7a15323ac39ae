/** Makes a working copy of a member's backend, because opening a LevelDB modifies its files. */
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
  renameSync,
  rmSync,
  statSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { CommandFailure } from '../../../cli/command-failure.js'
import { statPath } from '../../../platform/fs/stat-path.js'
import type { Log } from '../../../ports/log.js'
import { BackendView } from '../../../store/backend/backend-view.js'
import { INSTALLING, LIVE } from '../../../store/backend/engine-names.js'
import { openLevelDbBackend } from '../backend/open-backend.js'

/** Files that LevelDB recreates on each open. */
const PER_PROCESS_FILES = new Set(['LOCK', 'LOG', 'LOG.old'])
/** Tables never change, and segments only when rows are appended: see `unlinkOpenSegment`. */
const LINKED = /\.(?:ldb|sst|seg)$/

/**
 * Throws if a process has the backend open. Taking LevelDB's lock would create files, so this reads
 * the kernel's lock list instead. Without /proc/locks, it relies on the user to have stopped the
 * member.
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

/** Hard-links tables and segments where possible, which needs no extra space. */
function copyFile(from: string, to: string): void {
  if (LINKED.test(from)) {
    try {
      linkSync(from, to)
      return
    } catch {
      // A different file system, or one without hard links.
    }
  }
  copyFileSync(from, to, constants.COPYFILE_FICLONE)
}

/** Copies the backend of `dataDir` into the directory `member`, for reading. */
export function copyLevelDbBackend(dataDir: string, member: string): void {
  const installing = join(dataDir, 'member', INSTALLING)
  // If a snapshot install was interrupted, the next start would use that snapshot.
  const from = existsSync(installing) ? installing : join(dataDir, 'member', LIVE)
  assertUnused(dataDir, from)
  const to = join(member, LIVE)
  mkdirSync(to, { recursive: true, mode: 0o700 })
  if (process.getuid?.() === 0) {
    // Hard links share their owner with the original file.
    const { uid, gid } = statSync(from)
    chownSync(to, uid, gid)
  }
  copyFiles(from, to)
}

/**
 * Makes a copy of a backend writable: its open segment, the only file that writes change, gets
 * contents of its own.
 */
export async function unlinkOpenSegment(copyDir: string, log: Log): Promise<void> {
  const store = await openLevelDbBackend(copyDir, log)
  try {
    const view = await BackendView.open(store.engine)
    view.close()
    const last = view.segments.at(-1)?.segment
    if (last === undefined || last.index !== undefined) return
    const path = store.engine.segmentFiles.pathOf(last.id)
    copyFileSync(path, `${path}.tmp`, constants.COPYFILE_FICLONE)
    renameSync(`${path}.tmp`, path)
  } finally {
    await store.close()
  }
}

/** Subdirectories have segments, unverified tables, or logs that were retained for a copy. */
function copyFiles(from: string, to: string): void {
  for (const entry of readdirSync(from, { withFileTypes: true })) {
    const [source, target] = [join(from, entry.name), join(to, entry.name)]
    if (entry.isDirectory()) {
      mkdirSync(target, { mode: 0o700 })
      copyFiles(source, target)
    } else if (!PER_PROCESS_FILES.has(entry.name)) copyFile(source, target)
  }
}

/**
 * Runs `work` in a temporary directory, next to the data directory if that location is writable.
 */
export async function withScratch<Result>(
  dataDir: string,
  work: (directory: string) => Promise<Result>,
): Promise<Result> {
  const make = (parent: string): string => mkdtempSync(join(parent, '.etcdutl-rescue-'))
  let directory: string
  try {
    directory = make(dirname(resolve(dataDir)))
  } catch {
    directory = make(tmpdir())
  }
  try {
    return await work(directory)
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
}
