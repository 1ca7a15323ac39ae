/** Reads the WAL and the snapshot files without changing them. */

import { mark } from '../../base/fault-injection/buggify.js'
import {
  type ClusterId,
  clusterId,
  idToHex,
  type LogIndex,
  logIndex,
  type MemberId,
  memberId,
  NO_MEMBER,
  term,
  ZERO_INDEX,
  ZERO_TERM,
} from '../../base/ids.js'
import { type ReadableDisk, readSnapshotFile } from '../../store/snapshot/read-snapshot-file.js'
import { SnapshotError } from '../../store/snapshot/snapshot-error.js'
import { decodeSnapshotFile, type LargeSnapshot } from '../../store/snapshot/snapshot-file.js'
import { parseSnapshotName, snapshotName } from '../../store/snapshot/snapshot-name.js'
import { SPARE_SNAPSHOT } from '../../store/snapshot/spare-snapshot.js'
import { type Replay, replayWal, type WalPosition } from '../../store/wal/replay.js'
import { hasSnapshotRecord, validSnapshots } from '../../store/wal/valid-snapshots.js'
import { WalError, type WalErrorCode } from '../../store/wal/wal-error.js'
import { WalMetadata, type WalSnapshot } from '../../wire/disk-messages.js'
import type { Entry, HardState } from '../../wire/raftpb.js'
import { type DataLocation, isDiskError, memberPath, namesIn } from './data-location.js'
import { RESTORE_TERM, restoreSnapshotOf } from './restore-snapshot.js'
import { findHole, type WalHole } from './wal-hole.js'

/** The position before the first entry. */
export const WAL_START: WalPosition = { index: ZERO_INDEX, term: ZERO_TERM }

/** The errors of a WAL that is read from an outdated snapshot, or from its beginning. */
const OUTDATED_START: readonly WalErrorCode[] = [
  'FILE_NOT_FOUND',
  'SNAPSHOT_NOT_FOUND',
  'ENTRY_GAP',
  'COMMIT_OUT_OF_RANGE',
]

interface CorruptFile {
  readonly path: string
  readonly error: string
}

/** A WAL that can be read from a committed snapshot record to its end. */
export interface IntactWal {
  readonly kind: 'intact'
  readonly id: MemberId
  readonly clusterId: ClusterId
  /** The snapshot record that `entries` follow; index 0 for the beginning of the WAL. */
  readonly record: WalSnapshot
  /** The snapshot of `record`; undefined at index 0, and if it is lost. */
  readonly snapshot: LargeSnapshot | undefined
  readonly isSnapshotLost: boolean
  /** Where `snapshot` came from, if not from its file. */
  readonly snapshotSource?: 'spare' | 'wal' | undefined
  readonly corruptSnapshots: readonly CorruptFile[]
  readonly hardState: HardState
  readonly entries: readonly Entry[]
  readonly lastIndex: LogIndex
  readonly hole: WalHole | undefined
  /** Lets `Wal.open` continue without reading the files again. */
  readonly replay: Replay
}

export type WalFindings =
  | IntactWal
  | Readonly<{ kind: 'missing' }>
  | Readonly<{ kind: 'corrupt'; problem: string }>

/** Whether a directory has a WAL file. */
export const hasWal = (disk: DataLocation['disk'], directory: string): boolean =>
  namesIn(disk, directory).some((name) => name.endsWith('.wal'))

/** The snapshot files, newest first. */
export const snapshotNames = (location: Omit<DataLocation, 'walDir'>): readonly string[] =>
  namesIn(location.disk, memberPath(location, 'snap'))
    .filter((name) => parseSnapshotName(name) !== undefined)
    .reverse()

/**
 * Reads the WAL from the newest intact snapshot that it has a record of, or else from its
 * beginning. Throws DiskError.
 */
export function inspectWal(location: DataLocation, { usesSpare = true } = {}): WalFindings {
  if (!hasWal(location.disk, location.walDir)) return { kind: 'missing' }
  const corruptSnapshots: CorruptFile[] = []
  try {
    const wal = readFromNewest(location, intactSnapshots(location, usesSpare, corruptSnapshots))
    return { ...wal, corruptSnapshots }
  } catch (error) {
    if (error instanceof WalError) return { kind: 'corrupt', problem: error.message }
    throw error
  }
}

type Candidate = Pick<IntactWal, 'snapshotSource'> & { readonly snapshot: LargeSnapshot }
type ReadWal = Omit<IntactWal, 'corruptSnapshots'>

/**
 * Newest first, and only as far as the caller iterates. Adds the files that it skips to `corrupt`.
 */
export function* intactSnapshots(
  location: DataLocation,
  usesSpare: boolean,
  corrupt: CorruptFile[],
): Generator<Candidate> {
  const disk = retrying(location.disk)
  // Read the spare snapshot whole, because it is small, and is overwritten in place.
  const sparePath = memberPath(location, SPARE_SNAPSHOT)
  const readWhole = (path: string): LargeSnapshot => decodeSnapshotFile(disk.read(path))
  const read = (path: string, skipped: CorruptFile[]): LargeSnapshot | undefined => {
    try {
      return (
        disk.stat(path) && (path === sparePath ? readWhole(path) : readSnapshotFile(disk, path))
      )
    } catch (error) {
      if (!(error instanceof SnapshotError || (isDiskError(error) && error.code === 'IO')))
        throw error
      mark('recovery/corrupt-snapshot')
      skipped.push({ path, error: error.message })
      return undefined
    }
  }
  const spare = usesSpare ? read(sparePath, []) : undefined
  const spareName = spare && snapshotName(spare.metadata)
  for (const name of new Set(
    snapshotNames(location)
      .concat(spareName ?? [])
      .sort()
      .reverse(),
  )) {
    const snapshot = read(memberPath(location, 'snap', name), corrupt)
    if (snapshot !== undefined) yield { snapshot }
    else if (spare !== undefined && name === spareName)
      yield { snapshot: spare, snapshotSource: 'spare' }
  }
}

/** A read error is not corruption until it repeats. */
function retried<Result>(read: () => Result): Result {
  try {
    return read()
  } catch {
    return read()
  }
}

const retrying = (disk: DataLocation['disk']): ReadableDisk => ({
  stat: (path) => disk.stat(path),
  read: (path) => retried(() => disk.read(path)),
  readInto: (path, offset, target) => retried(() => disk.readInto(path, offset, target)),
})

function readFromNewest(location: DataLocation, candidates: Iterable<Candidate>): ReadWal {
  const files = { disk: location.disk, directory: location.walDir }
  let from = WAL_START
  try {
    for (const candidate of candidates) {
      from = candidate.snapshot.metadata
      try {
        return { ...readFrom(location, from), ...candidate }
      } catch (error) {
        // A snapshot file may lack its WAL record, if the member crashed between writing the two.
        if (!(error instanceof WalError) || hasSnapshotRecord(files, from)) throw error
      }
    }
    from = WAL_START
    return readWithoutSnapshot(location)
  } catch (error) {
    if (!(error instanceof WalError && OUTDATED_START.includes(error.code))) throw error
    const newest = validSnapshots(files)
      .toSorted((a, b) => a.index - b.index)
      .at(-1)
    if (newest === undefined || newest.index <= from.index) throw error
    return { ...readFrom(location, newest), isSnapshotLost: true }
  }
}

/**
 * The WAL of a restore can be replayed from its first entry, but the restored keys are in no entry.
 * Without its snapshot, a leader would send a new member that log instead of the backend.
 */
function readWithoutSnapshot(location: DataLocation): ReadWal {
  const wal = readFrom(location, WAL_START)
  const record = wal.replay.records.find((one) => one.term === RESTORE_TERM)
  if (record === undefined || record.index > wal.hardState.commit) return wal
  const snapshot = restoreSnapshotOf(wal, record)
  return { ...readFrom(location, record), snapshot, snapshotSource: 'wal' }
}

function readFrom(location: DataLocation, from: WalPosition): ReadWal {
  const replay = replayWal({ disk: location.disk, directory: location.walDir, from })
  const { entries, metadata } = replay.contents
  const saved = replay.contents.hardState ?? {
    term: ZERO_TERM,
    vote: NO_MEMBER,
    commit: ZERO_INDEX,
  }
  const tailPath = `${location.walDir}/${replay.segments.at(-1)?.name}`
  const failure = (code: WalErrorCode): WalError =>
    new WalError(code).at(tailPath, replay.end.offset)
  if (replay.snapshot === undefined || saved.commit < from.index)
    throw failure('SNAPSHOT_NOT_FOUND')
  if (metadata === undefined) throw failure('METADATA_MISSING')
  const ids = WalMetadata.decode(metadata)
  const lastIndex = logIndex(from.index + entries.length)
  if (saved.commit > lastIndex) {
    throw new WalError('COMMIT_OUT_OF_RANGE', {
      message:
        `${idToHex(ids.NodeID)} state.commit ${saved.commit} is out of range [${from.index}, ` +
        `${lastIndex}]: the end of the WAL or a snapshot is missing or corrupt`,
    })
  }
  return {
    kind: 'intact',
    id: memberId(ids.NodeID),
    clusterId: clusterId(ids.ClusterID),
    record: replay.snapshot,
    snapshot: undefined,
    isSnapshotLost: false,
    hardState: { ...saved, term: term(Math.max(saved.term, from.term)) },
    entries,
    lastIndex,
    hole: findHole(location.disk, tailPath, replay.end),
    replay,
  }
}
