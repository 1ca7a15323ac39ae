import { existsSync, rmSync } from 'node:fs'
import { mkdir, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import type { BackupTarget } from '../../../backup/backup-target.js'
import { readVerified, verifiedContent } from '../../../backup/checksum.js'
import {
  groupBackupFiles,
  type NamePrefix,
  type PositionName,
  parseBackupName,
  parseNamePrefix,
  storeName,
} from '../../../backup/file-names.js'
import { isObjectStore, openTarget } from '../../../backup/open-target.js'
import type { Timeline } from '../../../backup/timelines.js'
import { CommandFailure } from '../../../cli/command-failure.js'
import { statPath } from '../../../platform/fs/stat-path.js'
import type { Log } from '../../../ports/log.js'
import { decodeSnapshotFile } from '../../../store/snapshot/snapshot-file.js'
import type { Snapshot } from '../../../wire/raftpb.js'
import type { StoreAccess } from '../backend/file-lock.js'
import { openDatabase, openLevelDbBackend } from '../backend/open-backend.js'
import { ReplayedStore } from '../backend/replayed-store.js'
import { afterClose } from '../backend/stored-rows.js'
import type { RestoredContent, RestoreOptions } from './restore.js'
import { chooseTimelines } from './select-backup.js'
import {
  type ReplayBase,
  type ReplayResult,
  readingsOf,
  rejectAmbiguousTime,
  replay,
} from './timeline-replay.js'

type Goal = Pick<RestoreOptions, 'path' | 'toRevision' | 'toTimeMs'>

const isDirectory = (path: string): boolean => statPath(path)?.isDirectory() === true

/** Whether the restore needs a member's automatic backups, as opposed to a single snapshot file. */
export async function needsBackupSet({ path, toRevision, toTimeMs }: Goal): Promise<boolean> {
  if (isObjectStore(path) || isDirectory(path) || toTimeMs !== undefined) return true
  if (parseNamePrefix(basename(path)) !== undefined && !existsSync(path)) return true
  if (toRevision === 0 || parseBackupName(basename(path)) === undefined) return false
  const names = await (await openTarget(dirname(path))).list()
  return isTargetAfter(basename(path), names, { toRevision, toTimeMs })
}

/** Whether the target may lie after this backup, so that the WAL archive is needed. */
function isTargetAfter(
  store: string,
  names: readonly string[],
  { toRevision, toTimeMs }: Omit<Goal, 'path'>,
): boolean {
  const place = groupBackupFiles(names).positions.find((one) => storeOf(one) === store)
  return toTimeMs !== undefined || (place !== undefined && place.revision < toRevision)
}

const storeOf = ({ member, timeMs }: PositionName): string => storeName(member, timeMs)

interface BackupSelection {
  /** The backup directory or object store prefix. */
  readonly location: string
  /** The backup file, if the path names one. */
  readonly store?: string
  /** The member or chain, if the path ends in their file name prefix. */
  readonly only?: NamePrefix | undefined
}

/** Splits a path into the backup location and the selection within it. */
export function splitPath(path: string): BackupSelection {
  const [address = '', query] = isObjectStore(path) ? path.split('?', 2) : [path]
  const name = basename(address)
  const isStore = parseBackupName(name)?.kind === 'store'
  const only = parseNamePrefix(name)
  if ((!isStore && only === undefined) || isDirectory(path)) return { location: path }
  const directory = dirname(address)
  const location = query === undefined ? directory : `${directory}?${query}`
  return isStore ? { location, store: name } : { location, only }
}

interface Chosen {
  readonly line: Timeline
  readonly place: PositionName
  /**
   * Whether the backup is at or before the target. `unsure` if a clock step makes that ambiguous.
   */
  readonly isBefore: boolean | 'unsure'
}

/** The newest backup of a timeline that is not after the target, or else its oldest. */
function chooseOn(line: Timeline, { toRevision, toTimeMs }: Goal): Chosen | undefined {
  const [oldest] = line.positions
  if (oldest === undefined) return undefined
  if (toTimeMs === undefined) {
    const place = line.positions.findLast(
      ({ revision }) => toRevision === 0 || revision <= toRevision,
    )
    return { line, place: place ?? oldest, isBefore: place !== undefined }
  }
  const settings = [...line.logs, ...line.positions].map(({ setMs }) => setMs)
  const [least, most] = settings.reduce(
    ([low, high], setMs) => [Math.min(low, setMs), Math.max(high, setMs)],
    [line.setMs, line.setMs],
  )
  // After a clock step, an entry before a backup can have a later timestamp than the backup.
  const place = line.positions.findLast(
    (one) => readingsOf(one, line).latestMs + most - least <= toTimeMs,
  )
  if (place !== undefined) return { line, place, isBefore: true }
  const { earliestMs, latestMs } = readingsOf(oldest, line)
  const isBefore = latestMs <= toTimeMs || (earliestMs <= toTimeMs && 'unsure')
  return { line, place: oldest, isBefore }
}

/** Among the timelines of several members, picks the newest suitable backup. */
function choose(timelines: readonly Timeline[], goal: Goal): Chosen {
  const { path, toTimeMs } = goal
  const found = timelines
    .flatMap((line) => chooseOn(line, goal) ?? [])
    .sort((a, b) => a.place.revision - b.place.revision)
  const [oldest] = found
  if (oldest === undefined) {
    throw new CommandFailure(
      `${path} has no backup with a recorded WAL position: specify a .db file`,
    )
  }
  const best = found.findLast(({ isBefore }) => isBefore === true)
  if (best !== undefined || toTimeMs === undefined) return best ?? oldest
  const unsure = found.find(({ isBefore }) => isBefore === 'unsure')
  if (unsure !== undefined) return unsure
  const firstMs = found.reduce(
    (ms, { place }) => Math.min(ms, place.timeMs),
    Number.POSITIVE_INFINITY,
  )
  const first = new Date(firstMs).toISOString()
  throw new CommandFailure(`the oldest backup in ${path} is from ${first}`)
}

function assertReached(reached: ReplayResult, revision: number, { toRevision }: Goal): void {
  if (reached.isAtGoal) return
  const end = `the backups end at revision ${revision}`
  const time =
    reached.lastTimeMs === undefined ? '' : ` of ${new Date(reached.lastTimeMs).toISOString()}`
  const why = reached.problem ?? `revision ${toRevision} is not in them`
  throw new CommandFailure(`${why}: ${end}${time}`)
}

/** The candidate timelines. If a backup file is named, only those that contain it. */
async function timelinesContaining(
  named: string | undefined,
  target: BackupTarget,
  names: readonly string[],
  asked: Parameters<typeof chooseTimelines>[2],
): Promise<readonly Timeline[]> {
  if (named === undefined) return chooseTimelines(target, names, asked)
  const found = groupBackupFiles(names).positions.find((place) => storeOf(place) === named)
  if (found === undefined) return []
  const { member, chain } = found
  // Fall back to the backup's own chain if it was abandoned and no later chain continues it.
  for (const only of [
    { member, chain: undefined },
    { member, chain },
  ]) {
    const timelines = (await chooseTimelines(target, names, { ...asked, only })).flatMap((line) => {
      const places = line.positions.filter((place) => storeOf(place) === named)
      return places.length === 0 ? [] : { ...line, places }
    })
    if (timelines.length > 0) return timelines
  }
  return []
}

/** Copies a backup into `directory`, verifying its checksum, and returns the path of the copy. */
async function storeFile(target: BackupTarget, name: string, directory: string): Promise<string> {
  const path = join(directory, 'store.db')
  // Work on the verified copy, so that the bytes used are the bytes checked.
  await writeFile(path, verifiedContent(target.read(name), name), { mode: 0o600 })
  return path
}

/**
 * Rebuilds a member's state at a revision or time, or its latest state. Takes the newest backup
 * before the target and replays the WAL archive on it, in a temporary backend inside the new data
 * directory.
 */
export async function openPointInTime(
  options: RestoreOptions,
  { log }: StoreAccess,
): Promise<RestoredContent> {
  const { location, store: named, only } = splitPath(options.path)
  if (!isObjectStore(location) && !isDirectory(location)) {
    throw new CommandFailure(`${location} is not a backup directory`)
  }
  const target = await openTarget(location)
  const directory = join(options.dataDir, 'replayed')
  const remove = (): void => rmSync(directory, { recursive: true, force: true })
  try {
    await mkdir(directory, { recursive: true, mode: 0o700 })
    const names = await target.list()
    if (named !== undefined && !isTargetAfter(named, names, options)) {
      // No replay is needed: restore it like a plain snapshot file.
      const store = await openDatabase(await storeFile(target, named, directory))
      const { toRevision } = options
      return { store: afterClose(store, remove), v2State: undefined, toRevision }
    }
    const timelines = await timelinesContaining(named, target, names, { location, only })
    const chosen = choose(timelines, options)
    const { line, place, isBefore } = chosen
    log.info('restoring from the backups of a member', {
      store: storeOf(place),
      revision: place.revision,
      'log-files': line.logs.length,
    })
    const snapshot = decodeSnapshotFile(await readVerified(target.read(place.name), place.name))
    const base = { ...chosen, target, snapshot }
    const v2State = await replayInto(directory, base, options, log)
    const store = await openLevelDbBackend(directory, log)
    // If all backups are newer than the target, their MVCC history may still reach back to it.
    return {
      store: afterClose(store, remove),
      v2State,
      toRevision: isBefore === false ? options.toRevision : 0,
    }
  } catch (error) {
    remove()
    throw error
  } finally {
    target.close()
  }
}

async function replayInto(
  directory: string,
  base: Chosen & ReplayBase & { readonly snapshot: Snapshot },
  options: RestoreOptions,
  log: Log,
): Promise<Uint8Array> {
  const { target, place, snapshot } = base
  const path = await storeFile(target, storeOf(place), directory)
  const member = join(directory, 'member')
  await mkdir(member, { mode: 0o700 })
  const store = await ReplayedStore.open(member, { path, snapshot }, log)
  try {
    if (base.isBefore === 'unsure' && options.toTimeMs !== undefined) {
      await rejectAmbiguousTime(store, base, options.toTimeMs)
    }
    const reached = await replay(store, base, options)
    assertReached(reached, store.revision, options)
    log.info('replayed the WAL archive', {
      revision: store.revision,
      ...(reached.lastTimeMs !== undefined && {
        'last-entry-time': new Date(reached.lastTimeMs).toISOString(),
      }),
      ...(reached.nextTimeMs !== undefined && {
        'left-out-from': new Date(reached.nextTimeMs).toISOString(),
      }),
    })
    return store.v2State
  } finally {
    await store.close()
    if (existsSync(path)) rmSync(path)
  }
}
