/** Reads the segments at startup: the index of each sealed one, and all of the open one. */
import { crc32c } from '../../base/bytes/crc32c.js'
import { getWord } from '../../base/bytes/words.js'
import { type Steps, wait } from '../../base/scheduling/steps.js'
import { readMain, readSub } from '../../core/mvcc/row-key.js'
import type { EngineEntry, KeyValueEngine } from '../../ports/key-value-engine.js'
import type { SegmentFiles } from '../../ports/segment-files.js'
import { CorruptSegment } from './corrupt-segment.js'
import { CHUNK_ROWS } from './deleted-rows.js'
import { BLOCK_BYTES, type SealedIndex, Segment } from './segment.js'
import {
  claimedRecordBytes,
  headerProblem,
  isRecordIntact,
  isTombstoneRecord,
  RECORD_PREFIX_BYTES,
  recordBytes,
  SEGMENT_HEADER_BYTES,
  valueOffset,
} from './segment-format.js'
import { type OnIndexedRow, readSegmentIndex, SegmentIndexWriter } from './segment-index.js'
import {
  type ListedSegment,
  listedChunk,
  listedSegment,
  SEGMENT_LIST_RANGE,
  validBytes,
} from './segment-list.js'
import { SegmentWriter } from './segment-writer.js'

const ENTRIES_PER_READ = 1000

/** The segments of a backend, as they were found. */
export interface LoadedSegments {
  /** In revision order. */
  readonly segments: Segment[]
  /** Continues the last segment, unless that is sealed. */
  readonly writer: SegmentWriter | undefined
  /** Files that the list does not name: left by a crash, or not removed yet. */
  readonly unlistedIds: readonly number[]
  /** Higher than the id of every file. */
  readonly nextId: number
}

/**
 * Loads the listed segments, and passes their live rows to `onRow` in revision order. Changes no
 * file. Throws CorruptSegment.
 */
export function* loadSegments(engine: KeyValueEngine, onRow: OnIndexedRow): Steps<LoadedSegments> {
  const files = engine.segmentFiles
  const sizes = files.list()
  const entries = yield* readList(engine)
  const list = entries.flatMap((entry) => listedSegment(entry) ?? [])
  list.sort((a, b) => a.firstMain - b.firstMain || a.firstSub - b.firstSub)
  const found = new Map(list.map((one) => [one.id, inspect(files, one, sizes.get(one.id))]))
  const rowCounts = new Map(list.map(({ id, rowCount }) => [id, rowCount]))
  for (const entry of entries) {
    if (listedSegment(entry) !== undefined) continue
    const listed = listedChunk(entry)
    const segment = listed && found.get(listed.id)
    if (listed === undefined || segment === undefined) throw invalidList()
    if (listed.number * CHUNK_ROWS >= (rowCounts.get(listed.id) ?? 0)) throw invalidList()
    segment.deleted.chunks[listed.number] = listed.chunk
  }
  const segments: Segment[] = []
  let writer: SegmentWriter | undefined
  for (const listed of list) {
    const segment = found.get(listed.id) as Segment
    const last = segments.at(-1)
    const overlaps = last?.table.lowerBound(listed.firstMain, listed.firstSub) !== last?.rowCount
    if (writer !== undefined || overlaps) {
      throw segment.corrupt(SEGMENT_HEADER_BYTES, 'the segment is out of revision order')
    }
    writer = yield* loadSegment(segment, listed, onRow)
    segments.push(segment)
  }
  const ids = [...sizes.keys()]
  const nextId = ids.reduce((highest, id) => Math.max(highest, id), 0) + 1
  return { segments, writer, unlistedIds: ids.filter((id) => !found.has(id)), nextId }
}

const invalidList = (): Error => new Error('the segment list is invalid')

function* readList(engine: KeyValueEngine): Steps<readonly EngineEntry[]> {
  const iterator = engine.iterator(SEGMENT_LIST_RANGE)
  const entries: EngineEntry[] = []
  try {
    for (;;) {
      const next = yield* wait<readonly EngineEntry[]>((done) =>
        iterator.next(ENTRIES_PER_READ, done),
      )
      if (next.length === 0) return entries
      entries.push(...next)
    }
  } finally {
    iterator.close()
  }
}

/** Checks the length and the header of a listed segment's file. */
function inspect(files: SegmentFiles, listed: ListedSegment, size?: number): Segment {
  const { id } = listed
  const corrupt = (offset: number, reason: string): Error =>
    new CorruptSegment(files.pathOf(id), offset, reason)
  if (size === undefined) throw corrupt(0, 'the file is missing')
  if (size < validBytes(listed)) {
    throw corrupt(size, `the file is truncated; it must have ${validBytes(listed)} bytes`)
  }
  const rowsMax = listed.recordsEnd / recordBytes(false, 0)
  if (listed.rowCount === 0 || listed.rowCount > rowsMax) throw invalidList()
  const problem = headerProblem(files.readSync({ id, offset: 0, length: SEGMENT_HEADER_BYTES }))
  if (problem !== undefined) throw corrupt(0, problem)
  return new Segment(files, id, listed.rowCount)
}

/** Fills a segment's table. Returns a writer if the segment is open. */
function* loadSegment(
  segment: Segment,
  listed: ListedSegment,
  onRow: OnIndexedRow,
): Steps<SegmentWriter | undefined> {
  const { table, deleted } = segment
  const onEach: OnIndexedRow = (row, valueBytes) => {
    if (deleted.has(table.count - 1)) segment.countGarbage(table.count - 1)
    else onRow(row, valueBytes)
  }
  let writer: SegmentWriter | undefined
  if (listed.index === undefined) writer = yield* scanRecords(segment, listed.recordsEnd, onEach)
  else readSegmentIndex(yield* readIndex(segment, listed.recordsEnd, listed.index), table, onEach)
  segment.rowCount = table.count
  segment.index = listed.index
  if (segment.rowCount !== listed.rowCount || segment.recordsEnd !== listed.recordsEnd) {
    throw segment.corrupt(segment.recordsEnd, 'the rows do not match the segment list')
  }
  return writer
}

/** Reads and verifies the index of a sealed segment. */
export function* readIndex(
  segment: Segment,
  offset: number,
  index: SealedIndex,
): Steps<Uint8Array> {
  const bytes = yield* segment.read({ id: segment.id, offset, length: index.bytes })
  if (crc32c(bytes) === index.checksum) return bytes
  throw segment.corrupt(offset, 'the key index has a wrong checksum')
}

/** Reads and verifies all records of a segment that has no index yet. */
function* scanRecords(segment: Segment, end: number, onRow: OnIndexedRow): Steps<SegmentWriter> {
  const index = new SegmentIndexWriter()
  let offset = SEGMENT_HEADER_BYTES
  for (let neededBytes = RECORD_PREFIX_BYTES; offset < end; ) {
    if (offset + neededBytes > end) throw segment.corrupt(offset, 'a row has a wrong length')
    const length = Math.min(end - offset, Math.max(neededBytes, BLOCK_BYTES))
    const bytes = yield* segment.read({ id: segment.id, offset, length })
    for (let at = 0; ; at += neededBytes, offset += neededBytes) {
      const hasPrefix = at + RECORD_PREFIX_BYTES <= length
      neededBytes = hasPrefix ? claimedRecordBytes(bytes, at) : RECORD_PREFIX_BYTES
      if (at + neededBytes > length) break
      const checksum = getWord(bytes, at)
      if (!isRecordIntact(bytes, at, at + neededBytes, checksum)) {
        throw segment.corrupt(offset, 'a row has a wrong checksum')
      }
      const isTombstone = isTombstoneRecord(bytes, at)
      const main = readMain(bytes, at + RECORD_PREFIX_BYTES)
      const sub = readSub(bytes, at + RECORD_PREFIX_BYTES)
      const value = bytes.subarray(at + valueOffset(isTombstone), at + neededBytes)
      const row = { main, sub, isTombstone, value }
      segment.table.push(main, sub, isTombstone, value.length, checksum)
      index.add(row, checksum)
      onRow(row, value.length)
    }
  }
  return new SegmentWriter(segment, index, end)
}
