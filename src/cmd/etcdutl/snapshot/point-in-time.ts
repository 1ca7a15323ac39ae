/** Restores from a member's automatic backups. */
import { existsSync, readdirSync, rmSync } from 'node:fs'
import { mkdir } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { BackupReader, isDirectory, splitPath } from '../../../backup/backup-reader.js'
import {
  type BackupFiles,
  groupBackupFiles,
  type NamePrefix,
  parseBackupName,
  parseNamePrefix,
  positionOf,
} from '../../../backup/file-names.js'
import { isObjectStore } from '../../../backup/open-target.js'
import {
  endOf,
  gapAfter,
  type Point,
  pointText,
  rangesOf,
  usableSnapshots,
} from '../../../backup/restorable-ranges.js'
import { CommandFailure } from '../../../cli/command-failure.js'
import type { Log } from '../../../ports/log.js'
import type { StoreAccess } from '../backend/file-lock.js'
import { openDatabase, openLevelDbBackend } from '../backend/open-backend.js'
import { afterClose } from '../backend/stored-rows.js'
import { isGapBetweenMembers } from './member-succession.js'
import { choiceRequired, type FoundTimelines, findMergedTimelines } from './merged-timelines.js'
import { oldestRevisionOf } from './past-revision.js'
import type { RestoredContent, SourceOptions } from './saved-content.js'
import { savedContent } from './saved-content.js'
import {
  type Replayed,
  type RestoreTarget,
  replayTimeline,
  type TimelineSource,
} from './timeline-replay.js'
import {
  newerUnplacedFile,
  snapshotsWithoutPosition,
  type UnplacedFiles,
} from './unplaced-files.js'

/** Whether the restore needs a member's automatic backups, as opposed to a single snapshot file. */
export function needsBackupSet(path: string, target: RestoreTarget): boolean {
  if (isObjectStore(path) || isDirectory(path) || target.toTimeMs !== undefined) return true
  if (parseNamePrefix(basename(path)) !== undefined && !existsSync(path)) return true
  if (target.toRevision === 0 || parseBackupName(basename(path)) === undefined) return false
  return isTargetAfter(basename(path), groupBackupFiles(readdirSync(dirname(path))), target)
}

/** Whether the target may lie after this backup, so that the WAL archive is needed. */
const isTargetAfter = (store: string, files: BackupFiles, target: RestoreTarget): boolean =>
  target.toTimeMs !== undefined ||
  (positionOf(store, files)?.revision ?? Number.POSITIVE_INFINITY) < target.toRevision

/** The timelines that contain a snapshot: those of its member, or else its abandoned chain. */
export async function timelinesWith(store: string, reader: BackupReader): Promise<FoundTimelines> {
  const position = positionOf(store, reader.files)
  if (position === undefined)
    throw new CommandFailure(`${store} has no recorded WAL position: restore it without a target`)
  const select = async (only: NamePrefix): Promise<FoundTimelines> => {
    const found = await findMergedTimelines(reader, only)
    const current = found.current.filter(({ snapshots }) =>
      snapshots.some((one) => one.store === store),
    )
    return { ...found, current }
  }
  const own = await select({ member: position.member, chain: undefined })
  return own.current.length > 0 ? own : select(position)
}

/** The error for a location in which no timeline has a snapshot. */
export function noTimeline(
  reader: BackupReader,
  path: string,
  { snapshots }: UnplacedFiles,
): Error {
  const newest = snapshots.at(-1)
  if (newest === undefined) return new CommandFailure(`${path} has no backup`)
  return new CommandFailure(
    `${path} has no backup with a recorded WAL position: specify a snapshot file; the newest is ` +
      reader.pathOf(newest.name),
  )
}

/** Runs `open` with a temporary directory inside the new data directory, until the store closes. */
export async function inScratchDirectory(
  { dataDir }: SourceOptions,
  open: (directory: string) => Promise<RestoredContent>,
): Promise<RestoredContent> {
  const directory = join(dataDir, 'replayed')
  const remove = (): void => rmSync(directory, { recursive: true, force: true })
  try {
    await mkdir(directory, { recursive: true, mode: 0o700 })
    const content = await open(directory)
    return { ...content, store: afterClose(content.store, remove) }
  } catch (error) {
    remove()
    throw error
  }
}

/** Opens one snapshot of a backup location, like a plain snapshot file. */
export function openStoredSnapshot(
  reader: BackupReader,
  name: string,
  options: SourceOptions,
  log: Log,
): Promise<RestoredContent> {
  return inScratchDirectory(options, async (directory) => {
    const path = join(directory, 'store.db')
    if (!(await reader.fetch(name, path)))
      throw new CommandFailure(reader.unusable.get(name) ?? name)
    return savedContent(await openDatabase(path), options, log, { location: reader, name })
  })
}

/**
 * Rebuilds the state of a timeline at a revision or time, or its latest state. Throws if the
 * backups do not reach that far, unless the loss is accepted. `onReplayed` gets the end state.
 */
export function openTimeline(
  source: TimelineSource & { readonly unplaced: UnplacedFiles },
  options: SourceOptions,
  log: Log,
  onReplayed?: (reached: Replayed) => void,
): Promise<RestoredContent> {
  const { reader, timeline, unplaced } = source
  const { toRevision } = options
  return inScratchDirectory(options, async (directory) => {
    const reached = await replayTimeline(source, options, directory, log)
    const { base, index, revision, timeMs, nextTimeMs, v2State } = reached
    onReplayed?.(reached)
    if (!reached.isAtTarget) {
      if (toRevision > 0 && isGapBetweenMembers(timeline, index)) {
        const content = await openLaterSnapshot(source, reached, { toRevision, directory }, log)
        if (content !== undefined) return content
      }
      const loss =
        gapAfter(timeline, index, reader.unusable) ??
        (await newerUnplacedFile(reader, unplaced, reached, join(directory, 'newer.db'))) ??
        (toRevision > 0 ? `revision ${toRevision} is not in them` : undefined)
      if (loss !== undefined) reportLoss(loss, source, reached, options, log)
    }
    log.info('replayed the WAL archive', {
      revision,
      snapshot: base.store,
      'last-entry-time': new Date(timeMs).toISOString(),
      ...(nextTimeMs !== undefined && { 'left-out-from': new Date(nextTimeMs).toISOString() }),
    })
    const store = await openLevelDbBackend(directory, log)
    // If all snapshots are newer than the target, their MVCC history may still reach back to it.
    return { store, v2State, toRevision: base.revision > toRevision ? toRevision : 0 }
  })
}

/** Opens the first readable snapshot after `reached`, if its MVCC history has the target. */
async function openLaterSnapshot(
  { reader, timeline }: TimelineSource,
  reached: Point,
  { toRevision, directory }: Readonly<{ toRevision: number; directory: string }>,
  log: Log,
): Promise<RestoredContent | undefined> {
  const path = join(directory, 'later.db')
  for (const later of timeline.snapshots.filter(({ index }) => index > reached.index)) {
    if (later.revision <= toRevision) return undefined
    const position = await reader.position(later)
    if (position === undefined || !(await reader.fetch(later.store, path))) continue
    const store = await openDatabase(path)
    let hasRevision = false
    try {
      hasRevision = (await oldestRevisionOf(store)) <= toRevision
    } finally {
      if (!hasRevision) await store.close()
    }
    if (!hasRevision) return undefined
    log.warn(
      'the revision is not in the WAL archive; rolling back only the keys of a later snapshot',
      {
        revision: toRevision,
        snapshot: later.store,
      },
    )
    return { store, v2State: position.data, toRevision }
  }
  return undefined
}

function reportLoss(
  loss: string,
  { reader, timeline }: TimelineSource,
  reached: Point,
  { acceptsDataLoss, toRevision }: SourceOptions,
  log: Log,
): void {
  const newer = [
    ...timeline.snapshots
      .filter(({ index }) => index > reached.index)
      .flatMap(({ name, store }) => [name, store]),
    ...timeline.logs.filter((one) => endOf(one) > reached.index).map(({ name }) => name),
  ]
  const [, keyProblem] =
    [...reader.needsKey].find(([name, problem]) => problem === loss || newer.includes(name)) ?? []
  // A forgotten key must not pass for a loss that the operator has accepted.
  if (keyProblem !== undefined) {
    throw new CommandFailure(
      `${keyProblem}. Without that key the backups end at ${pointText(reached)}: to restore that ` +
        `state instead, use --to-revision ${reached.revision}`,
    )
  }
  const next = rangesOf(timeline, reader.unusable).find(({ from }) => from.index > reached.index)
  const resumes = next === undefined ? '' : `, and resume at ${pointText(next.from)}`
  const text = `${loss}: the backups end at ${pointText(reached)}${resumes}`
  if (acceptsDataLoss !== true) {
    const later = usableSnapshots(timeline, reader.unusable).find(
      ({ revision }) => toRevision > 0 && revision > toRevision,
    )
    const fromHistory =
      later === undefined
        ? ''
        : `. If revision ${toRevision} was not compacted yet, restore ` +
          `${reader.pathOf(later.store)} with the same --to-revision to get its keys`
    throw new CommandFailure(
      `${text}. To restore revision ${reached.revision} instead, add --accept-data-loss${fromHistory}`,
    )
  }
  log.warn('restoring an earlier state, as --accept-data-loss allows', { reason: text })
}

/** Opens what `options.path` selects in a backup directory or bucket. */
export function openPointInTime(
  options: SourceOptions,
  { log }: StoreAccess,
  onReplayed?: (reached: Replayed) => void,
): Promise<RestoredContent> {
  const { path, identityFiles } = options
  const { location, store, only } = splitPath(path)
  return BackupReader.use(location, { identityFiles, log }, async (reader) => {
    if (store !== undefined && !isTargetAfter(store, reader.files, options))
      return openStoredSnapshot(reader, store, options, log)
    const found = await (store === undefined
      ? findMergedTimelines(reader, only)
      : timelinesWith(store, reader))
    const snapshots = store === undefined ? snapshotsWithoutPosition(reader, only) : []
    const unplaced = { snapshots, strays: found.strays }
    const [timeline, ...others] = found.current
    if (timeline === undefined) throw noTimeline(reader, path, unplaced)
    if (others.length > 0) throw choiceRequired(reader, found)
    return openTimeline({ reader, timeline, unplaced }, options, log, onReplayed)
  })
}
