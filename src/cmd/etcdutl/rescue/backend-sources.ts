/** The ways to read a backend. None of them changes a file. */
import { nodeDisk } from '../../../platform/fs/disk.js'
import { SegmentDirectory } from '../../../platform/fs/segment-directory.js'
import { BackendCorrupt, currentManifest } from '../../../platform/leveldb/verify/level-check.js'
import type { EngineEntry, EngineRange } from '../../../ports/key-value-engine.js'
import { readV2State } from '../../../server/datadir/etcd-database-file.js'
import { isDiskError, namesIn } from '../../../server/recovery/data-location.js'
import { inspectLevelDb } from '../../../server/recovery/inspect-leveldb.js'
import { BUCKETS, bucketRange, engineKey } from '../../../store/backend/buckets.js'
import { originOfDatabase } from '../../../store/backend/snapshot-origin.js'
import { v2StateOfDatabase } from '../../../store/backend/v2-bucket.js'
import { SEGMENT_LIST_RANGE } from '../../../store/segments/segment-list.js'
import type { StoreAccess } from '../backend/file-lock.js'
import { rowOf } from '../backend/offline-store.js'
import { openDatabase } from '../backend/open-backend.js'
import type { BackendSource } from './backend-copy.js'
import type { OnDamage } from './read-file.js'
import { type SalvagedLevelDb, salvageLevelDb } from './salvage-leveldb.js'
import { type FoundRow, listedRows, unlistedRows } from './segment-rows.js'

const SMALL_BUCKETS = BUCKETS.filter((bucket) => bucket !== 'key')
const ROWS_PER_BATCH = 100

type ReadRange = (range: EngineRange) => Iterable<EngineEntry>

function* rowBatches(entries: Iterable<EngineEntry>, prefixBytes: number): Generator<FoundRow[]> {
  const batch: FoundRow[] = []
  for (const { key, value } of entries) {
    const row = rowOf({ key: key.subarray(prefixBytes), value })
    if (row !== undefined) batch.push({ kind: 'row', ...row })
    if (batch.length === ROWS_PER_BATCH) yield batch.splice(0)
  }
  yield batch
}

/** A database file of etcd, or a backup. */
export async function boltSource(path: string, access: StoreAccess): Promise<BackendSource> {
  async function* rows(): AsyncGenerator<readonly FoundRow[]> {
    const { file, close } = await openDatabase(path, access)
    try {
      yield* rowBatches(file.entries('key'), 0)
    } finally {
      await close()
    }
  }
  const { file, close } = await openDatabase(path, access)
  try {
    const smallBuckets = SMALL_BUCKETS.flatMap((bucket) =>
      Array.from(file.entries(bucket), ({ key, value }) => ({
        key: engineKey(bucket, key),
        value: new Uint8Array(value),
      })),
    )
    const v2State = v2StateOfDatabase(file) && (() => readV2State(path))
    return { kind: 'bbolt', path, smallBuckets, v2State, origin: originOfDatabase(file), rows }
  } finally {
    await close()
  }
}

/** Only listed, so it opens no file and need not be closed. */
const segmentsOf = (path: string): SegmentDirectory =>
  new SegmentDirectory(path, { isReadOnly: true })

function sourceOf(
  { kind, path }: Pick<BackendSource, 'kind' | 'path'>,
  read: ReadRange,
  onDamage: OnDamage,
): BackendSource {
  const list = [...read(SEGMENT_LIST_RANGE)]
  return {
    kind,
    path,
    smallBuckets: SMALL_BUCKETS.flatMap((bucket) => [...read(bucketRange(bucket))]),
    *rows() {
      // In data format 1, LevelDB itself has the rows.
      yield* rowBatches(read(bucketRange('key')), 1)
      if (kind === 'fragments') yield* unlistedRows(segmentsOf(path), list)
      else yield* listedRows(segmentsOf(path), list, onDamage)
    },
  }
}

const rangesOf =
  ({ entries }: SalvagedLevelDb): ReadRange =>
  ({ start, end }) =>
    entries.filter(({ key }) => Buffer.compare(start, key) <= 0 && Buffer.compare(key, end) < 0)

/** Whatever is intact in a LevelDB directory, which need not exist. */
export const fragmentsSource = (path: string): BackendSource =>
  sourceOf({ kind: 'fragments', path }, rangesOf(salvageLevelDb(path)), () => undefined)

/** The text of an error that means corrupt contents. Throws any other error. */
function problemOf(error: unknown): string {
  if (error instanceof BackendCorrupt) return error.problem
  if (isDiskError(error) && error.code === 'IO') return error.message
  throw error
}

/** Whether an intact manifest names a table that does not exist. */
function lacksTable(path: string): boolean {
  try {
    const numbers = namesIn(nodeDisk, path).map((name) => Number(/^(\d+)\.ldb$/.exec(name)?.[1]))
    const { tables } = currentManifest(nodeDisk, path).manifest
    return [...tables.keys()].some((number) => !numbers.includes(number))
  } catch (error) {
    problemOf(error)
    return false
  }
}

/** The states of a LevelDB directory that belong to a Raft entry. */
export function levelSources(path: string, onDamage: OnDamage): readonly BackendSource[] {
  const sources: BackendSource[] = []
  try {
    const files = { disk: nodeDisk, directory: path, segmentFiles: segmentsOf(path) }
    const { damage, engine, isOverlaid, newest } = inspectLevelDb(files)
    for (const each of new Set([newest, engine])) {
      sources.push(sourceOf({ kind: 'leveldb', path }, (range) => each.entries(range), onDamage))
    }
    if (damage === undefined || newest !== engine) return sources
    onDamage(damage)
    // A salvage would combine the old and the new files.
    if (isOverlaid) return sources
  } catch (error) {
    onDamage(problemOf(error))
  }
  const salvaged = salvageLevelDb(path)
  if (!salvaged.isWhole || lacksTable(path)) return sources
  return [...sources, sourceOf({ kind: 'unverified', path }, rangesOf(salvaged), onDamage)]
}
