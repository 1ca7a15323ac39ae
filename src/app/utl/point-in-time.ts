import { existsSync, rmSync } from 'node:fs'
import { mkdir, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { statPath } from '../../platform/stat-path.js'
import type { Log } from '../../ports/log.js'
import { decodeSnapshotFile } from '../../store/snapshot/snapshot-file.js'
import type { Snapshot } from '../../wire/raftpb.js'
import {
  backupsAmong,
  type PlaceName,
  parseBackupName,
  parseSharedName,
  type SharedName,
  storeName,
} from '../backup/backup-names.js'
import type { BackupTarget } from '../backup/backup-target.js'
import type { Line } from '../backup/lines.js'
import { isObjectStore, openTarget } from '../backup/open-target.js'
import { readSummed, summedContent } from '../backup/summed.js'
import { CommandFailure } from '../command-line/command-failure.js'
import { chooseLines } from './backup-choice.js'
import type { StoreAccess } from './file-guard.js'
import { type Reached, type ReplayBase, readingsOf, refuseUnsure, replay } from './line-replay.js'
import { openDatabase, openOwnStore } from './open-store.js'
import { ReplayedStore } from './replayed-store.js'
import type { RestoredContent, RestoreOptions } from './restore.js'
import { afterClose } from './stored-rows.js'

type Goal = Pick<RestoreOptions, 'path' | 'toRevision' | 'toTimeMs'>

const isFolder = (path: string): boolean => statPath(path)?.isDirectory() === true

/** Whether a state is to be found among the backups of a member, not in one snapshot alone. */
export async function isOfBackups({ path, toRevision, toTimeMs }: Goal): Promise<boolean> {
  if (isObjectStore(path) || isFolder(path) || toTimeMs !== undefined) return true
  if (parseSharedName(basename(path)) !== undefined && !existsSync(path)) return true
  if (toRevision === 0 || parseBackupName(basename(path)) === undefined) return false
  const names = await (await openTarget(dirname(path))).list()
  return isBehind(basename(path), names, { toRevision, toTimeMs })
}

/** Whether the goal is behind this store, so that the log is needed to get there. */
function isBehind(
  store: string,
  names: readonly string[],
  { toRevision, toTimeMs }: Omit<Goal, 'path'>,
): boolean {
  const place = backupsAmong(names).places.find((one) => storeOf(one) === store)
  return toTimeMs !== undefined || (place !== undefined && place.revision < toRevision)
}

const storeOf = ({ member, timeMs }: PlaceName): string => storeName(member, timeMs)

interface Asked {
  /** The folder of the backups. */
  readonly location: string
  /** One store that was named. */
  readonly store?: string
  /** The member or chain whose files were named by their common beginning. */
  readonly only?: SharedName | undefined
}

/** The folder of the backups that a path leads to, and what of it was named. */
export function splitPath(path: string): Asked {
  const [address = '', query] = isObjectStore(path) ? path.split('?', 2) : [path]
  const name = basename(address)
  const isStore = parseBackupName(name)?.kind === 'store'
  const only = parseSharedName(name)
  if ((!isStore && only === undefined) || isFolder(path)) return { location: path }
  const folder = dirname(address)
  const location = query === undefined ? folder : `${folder}?${query}`
  return isStore ? { location, store: name } : { location, only }
}

interface Chosen {
  readonly line: Line
  readonly place: PlaceName
  /** Whether the store is not behind the goal; not known where the clock was set. */
  readonly isBefore: boolean | 'unsure'
}

/** The newest store of one history that is not behind the goal, or the oldest one. */
function chooseOn(line: Line, { toRevision, toTimeMs }: Goal): Chosen | undefined {
  const [oldest] = line.places
  if (oldest === undefined) return undefined
  if (toTimeMs === undefined) {
    const place = line.places.findLast(({ revision }) => toRevision === 0 || revision <= toRevision)
    return { line, place: place ?? oldest, isBefore: place !== undefined }
  }
  const settings = [...line.logs, ...line.places].map(({ setMs }) => setMs)
  const [least, most] = settings.reduce(
    ([low, high], setMs) => [Math.min(low, setMs), Math.max(high, setMs)],
    [line.setMs, line.setMs],
  )
  // Where the clock was set, something in front of a store may have a later time than the store.
  const place = line.places.findLast(
    (one) => readingsOf(one, line).latestMs + most - least <= toTimeMs,
  )
  if (place !== undefined) return { line, place, isBefore: true }
  const { earliestMs, latestMs } = readingsOf(oldest, line)
  const isBefore = latestMs <= toTimeMs || (earliestMs <= toTimeMs && 'unsure')
  return { line, place: oldest, isBefore }
}

/** Of the histories of several members the one with the newest store that will do. */
function choose(lines: readonly Line[], goal: Goal): Chosen {
  const { path, toTimeMs } = goal
  const found = lines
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
  const first = new Date(Math.min(...found.map(({ place }) => place.timeMs))).toISOString()
  throw new CommandFailure(`the oldest backup in ${path} is from ${first}`)
}

function assertReached(reached: Reached, revision: number, { toRevision }: Goal): void {
  if (reached.isAtGoal) return
  const end = `the backups end at revision ${revision}`
  const time =
    reached.lastTimeMs === undefined ? '' : ` of ${new Date(reached.lastTimeMs).toISOString()}`
  const why = reached.problem ?? `revision ${toRevision} is not in them`
  throw new CommandFailure(`${why}: ${end}${time}`)
}

/** The histories to choose from; with the name of a store, the one that it is part of. */
async function linesThrough(
  named: string | undefined,
  target: BackupTarget,
  names: readonly string[],
  asked: Parameters<typeof chooseLines>[2],
): Promise<readonly Line[]> {
  if (named === undefined) return chooseLines(target, names, asked)
  const found = backupsAmong(names).places.find((place) => storeOf(place) === named)
  if (found === undefined) return []
  const { member, chain } = found
  // The chain itself where it was left, and no later one goes on from it.
  for (const only of [
    { member, chain: undefined },
    { member, chain },
  ]) {
    const lines = (await chooseLines(target, names, { ...asked, only })).flatMap((line) => {
      const places = line.places.filter((place) => storeOf(place) === named)
      return places.length === 0 ? [] : { ...line, places }
    })
    if (lines.length > 0) return lines
  }
  return []
}

/** The path of a store's file; one from an object store is fetched into the folder first. */
async function storeFile(target: BackupTarget, name: string, folder: string): Promise<string> {
  const path = join(folder, 'store.db')
  // What is read here is checked, and what was checked is used.
  await writeFile(path, summedContent(target.read(name), name), { mode: 0o600 })
  return path
}

/**
 * The state of a member at a revision or time, or its newest one: its newest store before that, and
 * the log behind it, applied in a store of its own in the place where the new directory is made.
 */
export async function openPointInTime(
  options: RestoreOptions,
  { log }: StoreAccess,
): Promise<RestoredContent> {
  const { location, store: named, only } = splitPath(options.path)
  if (!isObjectStore(location) && !isFolder(location)) {
    throw new CommandFailure(`${location} is not a backup directory`)
  }
  const target = await openTarget(location)
  const folder = join(options.dataDir, 'replayed')
  const remove = (): void => rmSync(folder, { recursive: true, force: true })
  try {
    await mkdir(folder, { recursive: true, mode: 0o700 })
    const names = await target.list()
    if (named !== undefined && !isBehind(named, names, options)) {
      // As a file of this name would be restored.
      const store = await openDatabase(await storeFile(target, named, folder))
      const { toRevision } = options
      return { store: afterClose(store, remove), v2State: undefined, toRevision }
    }
    const lines = await linesThrough(named, target, names, { location, only })
    const chosen = choose(lines, options)
    const { line, place, isBefore } = chosen
    log.info('restoring from the backups of a member', {
      store: storeOf(place),
      revision: place.revision,
      'log-files': line.logs.length,
    })
    const snapshot = decodeSnapshotFile(await readSummed(target.read(place.name), place.name))
    const base = { ...chosen, target, snapshot }
    const v2State = await replayInto(folder, base, options, log)
    const store = await openOwnStore(folder, log)
    // Where all backups are newer, their own history may reach back.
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
  folder: string,
  base: Chosen & ReplayBase & { readonly snapshot: Snapshot },
  options: RestoreOptions,
  log: Log,
): Promise<Uint8Array> {
  const { target, place, snapshot } = base
  const path = await storeFile(target, storeOf(place), folder)
  const member = join(folder, 'member')
  await mkdir(member, { mode: 0o700 })
  const store = await ReplayedStore.open(member, { path, snapshot }, log)
  try {
    if (base.isBefore === 'unsure' && options.toTimeMs !== undefined) {
      await refuseUnsure(store, base, options.toTimeMs)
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
