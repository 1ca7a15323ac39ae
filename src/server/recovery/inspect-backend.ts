import { type LogIndex, logIndex } from '../../base/ids.js'
import {
  type BackendPosition,
  metaCounter,
  readBackendPosition,
} from '../../member/compose/backend-position.js'
import { SegmentDirectory } from '../../platform/fs/segment-directory.js'
import { BackendCorrupt } from '../../platform/leveldb/verify/level-check.js'
import type { KeyValueEngine } from '../../ports/key-value-engine.js'
import { rowsOf } from '../../store/backend/backend-view.js'
import { LIVE } from '../../store/backend/engine-names.js'
import { needsMigration } from '../../store/backend/migrate-backend.js'
import { settled } from '../../store/backend/promised.js'
import { UnreadableStore } from '../../store/backend/unreadable-store.js'
import { v2StateOfDatabase } from '../../store/backend/v2-bucket.js'
import { checkDatabase } from '../../store/bolt/bolt-check.js'
import { BoltFileError } from '../../store/bolt/bolt-page.js'
import { CorruptSegment } from '../../store/segments/corrupt-segment.js'
import { loadSegments } from '../../store/segments/load-segments.js'
import { withDatabase } from '../datadir/etcd-database-file.js'
import { type DataLocation, memberPath, namesIn } from './data-location.js'
import { type FileRepair, setAside } from './file-repairs.js'
import { type BackendFiles, CONSISTENT_INDEX, inspectLevelDb } from './inspect-leveldb.js'
import { areChecksumsIntact, verifySegment } from './segment-checksums.js'

/** The engine directories of a member. The simulator keeps them apart from its other files. */
export interface BackendDirectories {
  names(): readonly string[]
  open(name: string): BackendFiles & { close(): Promise<void> }
}

/** The engine directories in `member/` on the real disk. */
export const backendDirectories = (location: Omit<DataLocation, 'walDir'>): BackendDirectories => ({
  names: () => namesIn(location.disk, memberPath(location)).filter((name) => name.startsWith(LIVE)),
  open: (name) => {
    const directory = memberPath(location, name)
    const segmentFiles = new SegmentDirectory(directory, { isReadOnly: true })
    return { disk: location.disk, directory, segmentFiles, close: () => segmentFiles.close() }
  },
})

/** A backend of this server that opens after its repairs. */
export interface EngineFindings {
  readonly kind: 'engine'
  readonly name: string
  readonly position: BackendPosition
  /** Why the repairs drop batches; undefined if they drop none. */
  readonly damage: string | undefined
  /**
   * Whether the dropped batches are left over from before an older copy was unpacked over this
   * directory.
   */
  readonly isOverlaid?: boolean
  /** The last entry that is known to have been applied, including the dropped batches. */
  readonly newestIndex: LogIndex
  /** Whether this or an earlier repair drops batches. */
  readonly wasCut: boolean
  /** Set aside the rows of the dropped batches, which the member would delete or overwrite. */
  readonly segmentRepairs: readonly FileRepair[]
  readonly levelRepairs: readonly FileRepair[]
  /** The read-only contents, if they have data format 1. */
  readonly unmigrated: KeyValueEngine | undefined
}

/** A database file of etcd, from which a start builds the backend. */
type DatabaseFindings = Readonly<{
  kind: 'database'
  path: string
  position: BackendPosition
  /** Whether the file is a saved snapshot with the v2 store as of `position`. */
  hasV2?: boolean
}>
type CorruptBackend = Readonly<{ kind: 'corrupt'; problem: string }>
export type BackendFindings =
  | EngineFindings
  | DatabaseFindings
  | CorruptBackend
  | Readonly<{ kind: 'missing' }>

/** The message of an error that reports corrupt backend data; undefined for any other error. */
export function corruptionIn(error: unknown): string | undefined {
  const isCorruption =
    error instanceof BackendCorrupt ||
    error instanceof CorruptSegment ||
    error instanceof UnreadableStore
  return isCorruption ? error.problem : undefined
}

/**
 * Verifies all that a start reads: LevelDB's files, the key indexes and the open segment. Also
 * verifies the rows of the segment file `suspect`.
 */
export async function inspectEngine(
  backends: BackendDirectories,
  name: string,
  suspect?: string,
): Promise<EngineFindings | CorruptBackend> {
  const files = backends.open(name)
  try {
    const { engine, newest, repairs, damage, isOverlaid } = inspectLevelDb(files)
    const unmigrated = (await needsMigration(engine)) ? engine : undefined
    const isIntact = damage === undefined && (await settled(areChecksumsIntact(engine)))
    // Loading the segments rejects unless the corrupt data is redundant.
    const unused = isIntact ? [] : await unusedSegmentData(engine)
    if (suspect !== undefined) await settled(verifySegment(engine, suspect))
    return {
      kind: 'engine',
      name,
      position: await readBackendPosition((bucket) => rowsOf(engine, bucket, engine.snapshot())),
      damage,
      isOverlaid,
      newestIndex: logIndex(metaCounter(newest.get(CONSISTENT_INDEX))),
      wasCut:
        damage !== undefined ||
        namesIn(files.disk, files.directory).some((one) => one.endsWith('.broken')),
      segmentRepairs: damage === undefined ? [] : unused,
      levelRepairs: repairs,
      unmigrated,
    }
  } catch (error) {
    const problem = corruptionIn(error)
    if (problem === undefined) throw error
    return { kind: 'corrupt', problem }
  } finally {
    await files.close()
  }
}

/** Loads the segments, and returns the repairs that set aside what their list does not cover. */
async function unusedSegmentData(engine: KeyValueEngine): Promise<readonly FileRepair[]> {
  const files = engine.segmentFiles
  const { unlistedIds, writer } = await settled(loadSegments(engine, () => undefined))
  const repairs = unlistedIds.map((id) => setAside(files.pathOf(id)))
  if (writer === undefined) return repairs
  const { id, recordsEnd: bytes } = writer.segment
  if (files.list().get(id) === bytes) return repairs
  return [...repairs, { kind: 'truncate', path: files.pathOf(id), bytes }]
}

/** Reads the position of a database file. `checksPages` also reads all of the file. */
export async function inspectDatabase(
  path: string,
  { checksPages = false } = {},
): Promise<DatabaseFindings | CorruptBackend> {
  try {
    const [fault] = checksPages ? withDatabase(path, checkDatabase) : []
    if (fault !== undefined) throw new BoltFileError(fault)
    const position = await readBackendPosition((bucket) =>
      withDatabase(path, (file) => [...file.entries(bucket)]),
    )
    const hasV2 = withDatabase(path, v2StateOfDatabase) !== undefined
    return { kind: 'database', path, position, ...(hasV2 && { hasV2 }) }
  } catch (error) {
    const reason = error instanceof BoltFileError ? error.message : corruptionIn(error)
    if (reason === undefined) throw error
    return { kind: 'corrupt', problem: `cannot import ${path}: ${reason}` }
  }
}
