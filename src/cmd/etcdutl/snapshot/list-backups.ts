/** `etcdutl snapshot list`: what a backup location can restore, and a test of the restore. */
import { join } from 'node:path'
import { BackupReader, splitPath } from '../../../backup/backup-reader.js'
import { isEncryptedName, type NamePrefix } from '../../../backup/file-names.js'
import {
  gapAfter,
  type MergedTimeline,
  type Point,
  type Range,
  rangesOf,
} from '../../../backup/restorable-ranges.js'
import { failureText } from '../../../base/failure-text.js'
import { CommandFailure, EXIT } from '../../../cli/command-failure.js'
import type { Log } from '../../../ports/log.js'
import { walPath } from '../backend/open-backend.js'
import { withTemporaryDirectory } from '../context/temporary-directory.js'
import { verifyDirectory } from '../datadir/verify.js'
import type {
  BackupListing,
  EncryptedRange,
  ListedRange,
  ListedTimeline,
  Verification,
} from './backup-listing.js'
import { findMergedTimelines } from './merged-timelines.js'
import { noTimeline, openStoredSnapshot, openTimeline } from './point-in-time.js'
import { type RestoreOptions, restoreSnapshot } from './restore.js'
import type { RestoredContent } from './saved-content.js'
import { NoUsableSnapshot, replayTimeline } from './timeline-replay.js'
import { snapshotsWithoutPosition, type UnplacedFiles } from './unplaced-files.js'

export interface ListOptions {
  readonly path: string
  readonly identityFiles: readonly string[]
  /** Whether to restore and verify the newest state of each current timeline. */
  readonly verifies: boolean
}

/** The member that a test restore creates. It is never started. */
const TEST_MEMBER = {
  name: 'default',
  peerUrls: 'http://127.0.0.1:2380',
  initialCluster: 'default=http://127.0.0.1:2380',
  token: 'etcd-cluster',
  skipsHashCheck: false,
  memoryMapBytes: 0,
  bumpRevision: 0,
  toRevision: 0,
} as const

/** The known last states of a timeline's ranges, by entry index. */
type RangeEnds = Map<number, Point>

/** Restores into a temporary directory, and checks that as `etcdutl verify` does. */
async function verified(
  path: string,
  open: (options: RestoreOptions) => Promise<RestoredContent>,
  log: Log,
): Promise<Verification> {
  // The lines about the new member would only confuse.
  const access = { log: { ...log, info: () => undefined } }
  try {
    return await withTemporaryDirectory(async (directory) => {
      const dataDir = join(directory, 'restored')
      const paths = { dataDir, walDir: walPath(dataDir) }
      await restoreSnapshot({ ...TEST_MEMBER, ...paths, path }, access, open)
      return { isRestorable: true, revision: (await verifyDirectory(paths, access)).revision }
    })
  } catch (error) {
    return { isRestorable: false, error: failureText(error) }
  }
}

/** Replays a range from its last snapshot. Undefined if all its snapshots prove unusable. */
async function endOfRange(
  reader: BackupReader,
  timeline: MergedTimeline,
  { snapshots }: Range,
  log: Log,
): Promise<Point | undefined> {
  const source = { reader, timeline: { ...timeline, snapshots } }
  try {
    const { index, revision, timeMs } = await withTemporaryDirectory((directory) =>
      replayTimeline(source, { toRevision: 0 }, directory, log),
    )
    return { index, revision, timeMs }
  } catch (error) {
    if (error instanceof NoUsableSnapshot) return undefined
    throw error
  }
}

async function listedRanges(
  reader: BackupReader,
  timeline: MergedTimeline,
  ends: RangeEnds,
  log: Log,
): Promise<readonly ListedRange[]> {
  const unusableBefore = reader.unusable.size
  const listed: ListedRange[] = []
  for (const range of rangesOf(timeline, reader.unusable)) {
    const to = ends.get(range.lastIndex) ?? (await endOfRange(reader, timeline, range, log))
    if (to === undefined) continue
    ends.set(to.index, to)
    listed.push({ from: range.from, to, gap: gapAfter(timeline, to.index, reader.unusable) })
  }
  // A file that proved unusable changes the ranges.
  return reader.unusable.size > unusableBefore ? listedRanges(reader, timeline, ends, log) : listed
}

/** The ranges that the file names show, if some files need a key that was not given. */
function encryptedRanges(
  { needsKey, unusable }: BackupReader,
  timeline: MergedTimeline,
): readonly EncryptedRange[] {
  const isCorrupt = (name: string): boolean => unusable.has(name) && !needsKey.has(name)
  return rangesOf(timeline, { has: isCorrupt }).flatMap(({ from, lastIndex, snapshots }) => {
    const logs = timeline.logs.filter(({ first, last }) => last > from.index && first <= lastIndex)
    const names = [...snapshots, ...logs].map(({ name }) => name)
    const last = snapshots.at(-1)
    if (last === undefined || !names.some((name) => needsKey.has(name))) return []
    const { index, revision, timeMs } = last
    return [{ from, lastSnapshot: { index, revision, timeMs }, lastIndex }]
  })
}

function sizeOf(reader: BackupReader, names: readonly string[]): number {
  return [...new Set(names)].reduce((sum, name) => sum + (reader.sizes.get(name) ?? 0), 0)
}

async function listedTimeline(
  reader: BackupReader,
  timeline: MergedTimeline,
  state: ListedTimeline['state'],
  { unplaced, log }: { readonly unplaced: UnplacedFiles | undefined; readonly log: Log },
): Promise<ListedTimeline> {
  const { path, parts, snapshots, logs } = timeline
  const ends: RangeEnds = new Map()
  const outcome =
    unplaced &&
    (await verified(
      path,
      (options) =>
        openTimeline({ reader, timeline, unplaced }, options, log, ({ index, revision, timeMs }) =>
          ends.set(index, { index, revision, timeMs }),
        ),
      log,
    ))
  // The rows of a backend do not show its revision if the last changes were compacted deletions.
  const [restored] = ends.values()
  const verification =
    outcome?.isRestorable && restored ? { ...outcome, revision: restored.revision } : outcome
  // A position file is small, and has the same recipients as its snapshot.
  for (const one of snapshots) if (isEncryptedName(one.name)) await reader.position(one)
  const ranges = await listedRanges(reader, timeline, ends, log)
  const archived = [...new Set(logs.map(({ name }) => name))]
  return {
    path,
    state,
    members: [...new Set(parts.map(({ member }) => member))].sort(),
    ranges,
    encryptedRanges: encryptedRanges(reader, timeline),
    snapshots: snapshots.map(({ store, name, revision, timeMs }) => {
      return { name: store, revision, timeMs, bytes: sizeOf(reader, [store, name]) }
    }),
    archive: { files: archived.length, bytes: sizeOf(reader, archived) },
    verification,
  }
}

async function listingOf(
  reader: BackupReader,
  only: NamePrefix | undefined,
  { path, verifies }: ListOptions,
  log: Log,
): Promise<BackupListing> {
  const { current, abandoned, strays } = await findMergedTimelines(reader, only)
  const unplaced = { snapshots: snapshotsWithoutPosition(reader, only), strays }
  const newest = current.length === 0 ? unplaced.snapshots.at(-1) : undefined
  if (current.length === 0 && newest === undefined && verifies)
    throw noTimeline(reader, path, unplaced)
  const timelines: ListedTimeline[] = []
  for (const [state, some] of [
    ['current', current],
    ['abandoned', abandoned],
    ['no snapshot', strays],
  ] as const) {
    const test = { unplaced: verifies && state === 'current' ? unplaced : undefined, log }
    for (const timeline of some) timelines.push(await listedTimeline(reader, timeline, state, test))
  }
  const verification =
    verifies && newest !== undefined
      ? await verified(
          path,
          (options) => openStoredSnapshot(reader, newest.name, options, log),
          log,
        )
      : undefined
  return {
    timelines,
    otherSnapshots: unplaced.snapshots.map((one) => ({
      name: one.name,
      timeMs: one.timeMs,
      bytes: sizeOf(reader, [one.name]),
      verification: one === newest ? verification : undefined,
    })),
    unusableFiles: [...reader.unusable]
      .filter(([name]) => !reader.needsKey.has(name))
      .map(([name, error]) => ({ name, error })),
    keyProblem: [...reader.needsKey.values()][0],
  }
}

export function listBackups(options: ListOptions, log: Log): Promise<BackupListing> {
  const { path, identityFiles } = options
  const { location, store, only } = splitPath(path)
  if (store !== undefined) {
    const reason = `${path} is a snapshot file: give the backup directory or bucket`
    throw new CommandFailure(reason, EXIT.badArguments)
  }
  return BackupReader.use(location, { identityFiles, log }, (reader) =>
    listingOf(reader, only, options, log),
  )
}
