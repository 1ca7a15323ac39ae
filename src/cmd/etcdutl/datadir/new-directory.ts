import { existsSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { isAbsolute, join, relative, resolve } from 'node:path'
import { CommandFailure, EXIT, goFailure } from '../../../cli/command-failure.js'
import { makeDurableDirectory } from '../../../member/compose/durable-directory.js'
import { nodeDisk } from '../../../platform/fs/disk.js'
import { statPath } from '../../../platform/fs/stat-path.js'
import { UNFINISHED } from '../../../server/datadir/incomplete-restore.js'
import { reservedPathProblem } from '../../../server/datadir/reserved-paths.js'
import { removeBusyDirectory, withInterruptCleanup } from '../context/interrupt-cleanup.js'

/** The directories of a member. */
export interface DataPaths {
  readonly dataDir: string
  readonly walDir: string
}

/** The content of the marker file `member`, which exists while the directory is incomplete. */
interface Marker {
  readonly process: number
  /** A WAL directory outside the data directory that this run creates. */
  readonly walDir: string | undefined
}

const markerPath = (dataDir: string): string => join(dataDir, 'member')

const isInside = (directory: string, path: string): boolean =>
  !relative(directory, path).startsWith('..') &&
  // The path to another drive is absolute.
  !isAbsolute(relative(directory, path))

const markerText = ({ process: id, walDir }: Marker): string =>
  'This data directory is half-made: etcdutl is at work here, or was cut off.\n' +
  'Run the same command again, or remove the directory.\n' +
  `${JSON.stringify({ process: id, walDir })}\n`

function readMarker(dataDir: string): Marker | undefined {
  if (statPath(markerPath(dataDir))?.isFile() !== true) return undefined
  const [, , last = ''] = readFileSync(markerPath(dataDir), 'utf8').split('\n')
  try {
    const { process: id, walDir } = JSON.parse(last) as Record<string, unknown>
    return { process: Number(id), walDir: typeof walDir === 'string' ? walDir : undefined }
  } catch {
    // A power failure can leave the file without its content.
    return { process: 0, walDir: undefined }
  }
}

/** Containers reuse process ids quickly, so our own id must stem from an earlier run. */
function isRunning({ process: id }: Marker): boolean {
  if (id === 0 || id === process.pid) return false
  try {
    return process.kill(id, 0)
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM'
  }
}

/** Removes the remains of a killed run. Throws if that run is still alive. */
export function removeIncomplete(dataDir: string): void {
  const marker = readMarker(dataDir)
  if (marker === undefined) {
    // The run was killed between removing the marker and renaming the directory.
    const isLeft =
      existsSync(join(dataDir, UNFINISHED, 'member')) && !existsSync(markerPath(dataDir))
    if (isLeft) rmSync(join(dataDir, UNFINISHED), { recursive: true, force: true })
    return
  }
  if (isRunning(marker)) {
    throw new CommandFailure(
      `process ${marker.process} writes ${JSON.stringify(dataDir)}: wait for it, or stop it and ` +
        'remove the directory',
    )
  }
  if (marker.walDir !== undefined) rmSync(marker.walDir, { recursive: true, force: true })
  rmSync(join(dataDir, UNFINISHED), { recursive: true, force: true })
  rmSync(markerPath(dataDir))
}

/** Rejects an empty output path, typically an unset shell variable. */
export function assertOutputNamed(path: string, flag: string): void {
  if (path !== '') return
  throw new CommandFailure(`--${flag} is empty: name the output directory`, EXIT.badArguments)
}

const namesIn = (directory: string): readonly string[] =>
  statPath(directory)?.isDirectory() === true ? readdirSync(directory) : []

function assertUsable(paths: DataPaths): void {
  const { dataDir, walDir } = paths
  const problem = reservedPathProblem(paths)
  if (problem !== undefined) throw new CommandFailure(problem, EXIT.badArguments)
  if (namesIn(walDir).some((name) => name.endsWith('.wal'))) {
    throw new CommandFailure(
      `${JSON.stringify(walDir)} already contains a WAL: choose an empty WAL directory`,
    )
  }
  const unfinished = join(dataDir, UNFINISHED)
  if (existsSync(unfinished) && !existsSync(markerPath(dataDir))) {
    throw new CommandFailure(
      `${JSON.stringify(unfinished)} exists, and that name is needed for temporary files: ` +
        'move it away or choose another output directory',
    )
  }
}

/**
 * Creates a data directory atomically. `fill` writes to a temporary directory, which is renamed at
 * the end. Until then, a marker file occupies the name `member`, so that neither this project nor
 * etcd starts there. The data directory may already exist if it holds no member. If `fill` fails
 * or a signal ends the process, all changes are undone: the files may hold decrypted data.
 */
export async function makeDataDirectory<Result>(
  { dataDir, walDir }: DataPaths,
  fill: (paths: DataPaths) => Promise<Result>,
): Promise<Result> {
  assertUsable({ dataDir, walDir })
  const isNew = !existsSync(dataDir)
  const namesBefore = new Set(namesIn(walDir))
  const marker = markerPath(dataDir)
  const unfinished = join(dataDir, UNFINISHED)
  const isWalInside = isInside(marker, walDir)
  const isWalNew = !isWalInside && !existsSync(walDir)
  makeDurableDirectory(nodeDisk, resolve(dataDir))
  const content = { process: process.pid, walDir: isWalNew ? resolve(walDir) : undefined }
  try {
    writeFileSync(marker, markerText(content), { flag: 'wx', mode: 0o600, flush: true })
  } catch (error) {
    throw goFailure('open', marker, error)
  }
  nodeDisk.syncDirectory(dataDir)
  const undo = (): void => {
    if (isWalNew) removeBusyDirectory(walDir)
    else if (!isWalInside) removeAdded(walDir, namesBefore)
    removeBusyDirectory(unfinished)
    rmSync(marker, { force: true })
    if (isNew) removeBusyDirectory(dataDir)
  }
  let result: Result
  try {
    makeDurableDirectory(nodeDisk, join(unfinished, 'member'))
    result = await withInterruptCleanup(undo, () =>
      fill({
        dataDir: unfinished,
        walDir: isWalInside ? join(unfinished, 'member', relative(marker, walDir)) : walDir,
      }),
    )
  } catch (error) {
    undo()
    throw error
  }
  rmSync(marker)
  renameSync(join(unfinished, 'member'), marker)
  nodeDisk.syncDirectory(dataDir)
  rmSync(unfinished, { recursive: true, force: true })
  return result
}

/** Removes what this run added to a directory that already existed. */
function removeAdded(directory: string, namesBefore: ReadonlySet<string>): void {
  for (const name of namesIn(directory)) {
    if (!namesBefore.has(name)) rmSync(join(directory, name), { recursive: true })
  }
}
