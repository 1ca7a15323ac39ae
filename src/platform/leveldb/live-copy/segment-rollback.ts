/** Repairs a copy whose LevelDB log was copied later than its segments. */
import { copyFileSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { basename, join } from 'node:path'
import { Level } from 'level'
import { bytesFromLatin1 } from '../../../base/bytes/latin1.js'
import type { Log } from '../../../ports/log.js'
import { engineKey } from '../../../store/backend/buckets.js'
import {
  listedId,
  listedSegment,
  SEGMENT_LIST_RANGE,
  validBytes,
} from '../../../store/segments/segment-list.js'
import { nodeDisk } from '../../fs/disk.js'
import { type LogChange, logChanges, scanLog } from '../format/level-format.js'
import { type CheckedDirectory, cutLog } from '../verify/level-check.js'
import { assertUnlocked } from './copy-repair.js'

const CONSISTENT_INDEX = engineKey('meta', bytesFromLatin1('consistent_index'))
/** A temporary database with only the tables, within the backend's directory. */
const TABLES_ONLY_DIRECTORY = 'tables-only'

type Files = Pick<CheckedDirectory, 'logs' | 'tables'>

/** A batch in a LevelDB log, and the offset at which it starts. */
interface LoggedBatch {
  readonly path: string
  readonly offset: number
  readonly changes: readonly LogChange[]
}

/** Follows the segment list through a sequence of changes, and compares it with the files. */
class SegmentCoverage {
  readonly #sizes: ReadonlyMap<number, number>
  /** The listed segments whose files are missing or too short. */
  readonly incompleteIds = new Set<number>()
  /** False while a backend is being built: such a state belongs to no Raft entry. */
  #hasConsistentIndex = false

  constructor(sizes: ReadonlyMap<number, number>) {
    this.#sizes = sizes
  }

  /** Whether a member can start from the state after the changes so far. */
  get isUsable(): boolean {
    return this.#hasConsistentIndex && this.incompleteIds.size === 0
  }

  apply(changes: readonly LogChange[]): void {
    for (const { key, value } of changes) {
      this.#hasConsistentIndex ||= Buffer.compare(key, CONSISTENT_INDEX) === 0
      const id = listedId(key)
      if (id === undefined) continue
      const listed = value && listedSegment({ key, value })
      if (listed && (this.#sizes.get(id) ?? 0) < validBytes(listed)) this.incompleteIds.add(id)
      else this.incompleteIds.delete(id)
    }
  }
}

/**
 * If the LevelDB logs list segment data that the directory lacks, cuts them after the last batch
 * whose segments are complete. The member then replays the WAL from that batch. Changes nothing if
 * there is no such batch. Returns whether the logs were cut. The tables must have been verified.
 */
export async function maybeRollBackToSegments(
  directory: string,
  files: Files,
  { segmentSizes, log }: { segmentSizes: () => ReadonlyMap<number, number>; log: Log | undefined },
): Promise<boolean> {
  const logged = loggedBatches(files)
  const newest = new SegmentCoverage(segmentSizes())
  for (const { changes } of logged) newest.apply(changes)
  if (newest.incompleteIds.size === 0) return false
  // The files of a running member changed while they were read.
  await assertUnlocked(directory)
  const coverage = new SegmentCoverage(segmentSizes())
  coverage.apply(await entriesInTables(directory, files))
  let firstDropped: LoggedBatch | undefined
  for (const batch of loggedBatches(files)) {
    if (coverage.isUsable) firstDropped = batch
    coverage.apply(batch.changes)
  }
  if (coverage.isUsable || firstDropped === undefined) return false
  const { path, offset } = firstDropped
  log?.warn('rolling back a LevelDB log that lists missing segment data, as in a live copy', {
    path,
    offset,
    segments: [...coverage.incompleteIds],
    'kept-in': `${path}.broken`,
  })
  cutLog(nodeDisk, path, offset)
  // Each step is complete in itself: the next start sets aside a log that follows a gap.
  for (const later of files.logs.slice(files.logs.indexOf(path) + 1)) {
    nodeDisk.rename(later, `${later}.broken`)
  }
  return true
}

function loggedBatches({ logs }: Files): readonly LoggedBatch[] {
  return logs.flatMap((path) => {
    const { records, starts } = scanLog(readFileSync(path))
    return records.map((record, at) => ({
      path,
      offset: starts[at] as number,
      changes: logChanges(record),
    }))
  })
}

/** The segment list and the consistent index as they were before the first logged batch. */
async function entriesInTables(directory: string, { tables }: Files): Promise<LogChange[]> {
  const temporary = join(directory, TABLES_ONLY_DIRECTORY)
  const metadata = readdirSync(directory).filter((name) => /^(CURRENT|MANIFEST-\d+)$/.test(name))
  rmSync(temporary, { recursive: true, force: true })
  mkdirSync(temporary, { mode: 0o700 })
  try {
    for (const name of [...metadata, ...tables.map((path) => basename(path))]) {
      copyFileSync(join(directory, name), join(temporary, name))
    }
    const encodings = { keyEncoding: 'view', valueEncoding: 'view' } as const
    const database = new Level<Uint8Array, Uint8Array>(temporary, encodings)
    try {
      const { start, end } = SEGMENT_LIST_RANGE
      const entries = await database.iterator({ gte: start, lt: end }).all()
      const index = await database.get(CONSISTENT_INDEX)
      if (index !== undefined) entries.push([CONSISTENT_INDEX, index])
      return entries.map(([key, value]) => ({ key, value }))
    } finally {
      await database.close()
    }
  } finally {
    rmSync(temporary, { recursive: true })
  }
}
