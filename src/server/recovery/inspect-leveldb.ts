import { join } from 'node:path'
import { bytesFromLatin1, latin1FromBytes } from '../../base/bytes/latin1.js'
import { compareBytes } from '../../core/mvcc/compare-bytes.js'
import { metaCounter } from '../../member/compose/backend-position.js'
import {
  checkTable,
  type LogChange,
  logChanges,
  salvageLog,
} from '../../platform/leveldb/format/level-format.js'
import { tableEntries } from '../../platform/leveldb/format/table-reader.js'
import { LOG_OR_TABLE } from '../../platform/leveldb/live-copy/obsolete-files.js'
import { type LevelTable, ReadOnlyLevel } from '../../platform/leveldb/read-only-level.js'
import type { Disk } from '../../ports/disk.js'
import type { SegmentFiles } from '../../ports/segment-files.js'
import { engineKey } from '../../store/backend/buckets.js'
import { listedId, listedSegment, SEGMENT_LIST_RANGE } from '../../store/segments/segment-list.js'
import { isDiskError, namesIn } from './data-location.js'
import { type FileRepair, setAside } from './file-repairs.js'
import { cutLogs, findLaterRun, findLogs, type LoggedBatch, readLogs } from './leveldb-logs.js'
import { inspectTables, setAsideOtherTables } from './leveldb-tables.js'

/** The engine key of the last Raft entry that a backend has applied. */
export const CONSISTENT_INDEX = engineKey('meta', bytesFromLatin1('consistent_index'))

/** The files of one backend. */
export interface BackendFiles {
  readonly disk: Disk
  readonly directory: string
  readonly segmentFiles: SegmentFiles
}

interface InspectedLevelDb {
  /** The contents after `repairs`: the last intact batch whose segments are complete, if any is. */
  readonly engine: ReadOnlyLevel
  /** The contents after the last intact batch, whatever its segments lack. */
  readonly newest: ReadOnlyLevel
  /** The intact batches in the logs. */
  readonly batches: readonly LoggedBatch[]
  /** What must be done before LevelDB opens the directory. */
  readonly repairs: readonly FileRepair[]
  /** Why `engine` may lack batches that were written; undefined if nothing shows that. */
  readonly damage: string | undefined
  /** Whether an older copy was unpacked over the directory. `engine` is then that copy. */
  readonly isOverlaid: boolean
}

/** Throws BackendCorrupt if no earlier state is intact either, or DiskError. */
export function inspectLevelDb({ disk, directory, segmentFiles }: BackendFiles): InspectedLevelDb {
  const view = (tables: readonly LevelTable[], batches: readonly LoggedBatch[]): ReadOnlyLevel =>
    new ReadOnlyLevel({
      disk,
      segmentFiles,
      tables,
      changes: batches.flatMap((one) => one.changes),
    })
  // A database whose creation was interrupted has none of these files yet.
  if (!namesIn(disk, directory).some((name) => name === 'CURRENT' || LOG_OR_TABLE.test(name))) {
    return {
      engine: view([], []),
      newest: view([], []),
      batches: [],
      repairs: [],
      damage: undefined,
      isOverlaid: false,
    }
  }
  const { logs, repairs } = findLogs(disk, directory)
  const { manifest, tables, ...rollback } = inspectTables(
    disk,
    directory,
    logs.map(({ number }) => number),
  )
  const laterRun = findLaterRun(disk, directory, logs)
  const ownLogs = laterRun === undefined ? logs : logs.slice(0, logs.indexOf(laterRun.log))
  const { batches, cut = laterRun } = readLogs(disk, ownLogs, manifest)
  const incomplete = findIncompleteBatches(view(tables, []), batches)
  const end = incomplete === undefined ? cut : batches[incomplete.from]
  const damage = rollback.damage ?? cut?.damage ?? incomplete?.damage
  const newest = view(tables, batches)
  return {
    engine: incomplete === undefined ? newest : view(tables, batches.slice(0, incomplete.from)),
    newest,
    batches,
    damage,
    isOverlaid: laterRun !== undefined,
    repairs: [
      ...repairs,
      ...(damage === undefined ? [] : setAsideOtherTables(disk, directory, manifest)),
      ...rollback.repairs,
      ...(end === undefined ? [] : cutLogs(logs, end)),
      ...(laterRun === undefined ? [] : [setAside(laterRun.manifestPath)]),
    ],
  }
}

/** The highest consistent index in any intact table or log record of a corrupt backend, or 0. */
export function salvageAppliedIndex({ disk, directory }: BackendFiles): number {
  const key = latin1FromBytes(CONSISTENT_INDEX)
  const valuesIn = (path: string): readonly (Uint8Array | undefined)[] => {
    const bytes = disk.read(path)
    if (path.endsWith('.log')) {
      const changes = salvageLog(bytes).batches.flatMap(logChanges)
      return changes.filter((one) => latin1FromBytes(one.key) === key).map(({ value }) => value)
    }
    if (checkTable(bytes) !== undefined) return []
    const [first] = tableEntries(disk, { path, bytes: bytes.length }, key)
    return first?.key === key ? [first.value] : []
  }
  let index = 0
  for (const name of namesIn(disk, directory).filter((one) => LOG_OR_TABLE.test(one))) {
    const path = join(directory, name)
    if (disk.stat(path)?.kind !== 'file') continue
    try {
      for (const value of valuesIn(path)) index = Math.max(index, metaCounter(value))
    } catch (error) {
      if (!isDiskError(error)) throw error
    }
  }
  return index
}

/**
 * Finds the newest batches if they list segment data that the directory lacks, as in a copy whose
 * logs were copied after its segments. Undefined if the last state is complete, or if none is.
 */
function findIncompleteBatches(
  tables: ReadOnlyLevel,
  batches: readonly LoggedBatch[],
): { readonly from: number; readonly damage: string } | undefined {
  const sizes = tables.segmentFiles.list()
  const incompleteIds = new Set<number>()
  // A backend that is being built has no consistent index, and belongs to no Raft entry.
  let hasIndex = tables.get(CONSISTENT_INDEX) !== undefined
  const apply = (changes: Iterable<LogChange>): void => {
    for (const { key, value } of changes) {
      hasIndex ||= compareBytes(key, CONSISTENT_INDEX) === 0
      const id = listedId(key)
      if (id === undefined) continue
      const listed = value && listedSegment({ key, value })
      if (listed && (sizes.get(id) ?? 0) < listed.recordsEnd) incompleteIds.add(id)
      else incompleteIds.delete(id)
    }
  }
  apply(tables.entries(SEGMENT_LIST_RANGE))
  let from: number | undefined
  for (const [at, { changes }] of batches.entries()) {
    if (hasIndex && incompleteIds.size === 0) from = at
    apply(changes)
  }
  const [id] = incompleteIds
  if (id === undefined || from === undefined) return undefined
  const location = `${tables.segmentFiles.pathOf(id)} at offset ${sizes.get(id) ?? 0}`
  return {
    from,
    damage: `store: ${location}: the file is ${sizes.has(id) ? 'truncated' : 'missing'}`,
  }
}
