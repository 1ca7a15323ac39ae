/** Reads the segments at startup: the index of each sealed one, and all of the open one. */
import { crc32c } from '../../base/bytes/crc32c.js'
import { bytesFromLatin1 } from '../../base/bytes/latin1.js'
import { getWord } from '../../base/bytes/words.js'
import { type Steps, wait } from '../../base/scheduling/steps.js'
import { readStoredKey } from '../../core/mvcc/stored-key-value.js'
import type { EngineEntry, KeyValueEngine } from '../../ports/key-value-engine.js'
import type { SegmentFiles } from '../../ports/segment-files.js'
import { WireError } from '../../wire/reader.js'
import { CorruptSegment, keySuffix, UnreadableSegment } from './corrupt-segment.js'
import { CHUNK_ROWS } from './deleted-rows.js'
import { fillCorruptRecords } from './filler-records.js'
import { faultIn } from './read-around-errors.js'
import { compareRevisions, type RowRevision } from './record-search.js'
import { BLOCK_BYTES, Segment } from './segment.js'
import {
  claimedRecordBytes,
  isRecordIntact,
  RECORD_BYTES_MIN,
  RECORD_PREFIX_BYTES,
  recordBytes,
  rowOfRecord,
  SEGMENT_HEADER_BYTES,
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
 * file. Throws CorruptSegment, unless only redundant data is corrupt: see `Segment.damage`.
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
    if (sizes.get(listed.id) !== validBytes(listed)) assertNotShifted(segment)
    segments.push(segment)
  }
  const ids = [...sizes.keys()]
  const nextId = ids.reduce((highest, id) => Math.max(highest, id), 0) + 1
  return { segments, writer, unlistedIds: ids.filter((id) => !found.has(id)), nextId }
}

/**
 * If bytes were inserted into a sealed file or removed from it, a deleted row may be in the
 * position of a live one. A rebuilt key index must then equal the original.
 */
function assertNotShifted(segment: Segment): void {
  const { index, memoryIndex } = segment
  if (index === undefined || memoryIndex === undefined) return
  if (crc32c(memoryIndex.view()) === index.checksum) return
  throw segment.corrupt(SEGMENT_HEADER_BYTES, 'the file has a wrong size and corrupt rows')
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

/** Checks the length of a listed segment's file. */
function inspect(files: SegmentFiles, listed: ListedSegment, size?: number): Segment {
  const { id } = listed
  const corrupt = (offset: number, reason: string): Error =>
    new CorruptSegment(files.pathOf(id), offset, reason)
  if (size === undefined) throw corrupt(0, 'the file is missing')
  if (size < listed.recordsEnd) {
    throw corrupt(size, `the file is truncated; it must have ${validBytes(listed)} bytes`)
  }
  const rowsMax = listed.recordsEnd / recordBytes(false, 0)
  if (listed.rowCount === 0 || listed.rowCount > rowsMax) throw invalidList()
  // An index entry is less than twice as long as its record.
  if ((listed.index?.bytes ?? 0) > 2 * listed.recordsEnd) throw invalidList()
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
  yield* segment.checkHeader()
  const stored = listed.index && (yield* segment.readIndex(listed.recordsEnd, listed.index))
  if (stored === undefined) segment.memoryIndex = yield* scanRecords(segment, listed, onEach)
  else readSegmentIndex(stored, table, onEach)
  segment.rowCount = table.count
  segment.index = listed.index
  if (segment.rowCount !== listed.rowCount || segment.recordsEnd !== listed.recordsEnd) {
    throw segment.corrupt(segment.recordsEnd, 'the rows do not match the segment list')
  }
  if (listed.index !== undefined || segment.memoryIndex === undefined) return undefined
  return new SegmentWriter(segment, segment.memoryIndex, listed.recordsEnd)
}

/** Reads and verifies all records of a segment, and builds its key index from them. */
function* scanRecords(
  segment: Segment,
  listed: ListedSegment,
  onRow: OnIndexedRow,
): Steps<SegmentIndexWriter> {
  const index = new SegmentIndexWriter()
  const end = listed.recordsEnd
  let offset = SEGMENT_HEADER_BYTES
  let last: RowRevision = { main: listed.firstMain, sub: listed.firstSub - 1 }
  /** Returns the size of the first incomplete record; infinity at a corrupt one. */
  const addRecords = (bytes: Uint8Array): number => {
    for (let at = 0; at + RECORD_PREFIX_BYTES <= bytes.length; ) {
      const length = claimedRecordBytes(bytes, at)
      if (at + length > bytes.length) return length
      const checksum = getWord(bytes, at)
      if (!isRecordIntact(bytes, at, at + length, checksum)) return Number.POSITIVE_INFINITY
      const row = rowOfRecord(bytes, at)
      // A misdirected write can leave a valid record in the position of another.
      if (compareRevisions(row, last) <= 0) return Number.POSITIVE_INFINITY
      last = row
      segment.table.push(row.main, row.sub, row.isTombstone, row.value.length, checksum)
      index.add(row, checksum)
      onRow(row, row.value.length)
      at += length
      offset += length
    }
    return RECORD_PREFIX_BYTES
  }
  for (let neededBytes = RECORD_PREFIX_BYTES; offset + neededBytes <= end; ) {
    const length = Math.min(end - offset, Math.max(neededBytes, BLOCK_BYTES))
    neededBytes = addRecords((yield* segment.read({ id: segment.id, offset, length })).bytes)
  }
  if (offset < end) addRecords(yield* readWithFillers(segment, listed, last))
  return index
}

/**
 * Reads the records that the table lacks, the first of which is corrupt. Throws CorruptSegment
 * unless all corrupt records are of deleted rows.
 */
function* readWithFillers(
  segment: Segment,
  listed: ListedSegment,
  after: RowRevision,
): Steps<Uint8Array> {
  const { id, table, deleted } = segment
  const from = table.count
  const offset = table.offset(from)
  const { bytes, faults } = yield* segment.read({ id, offset, length: listed.recordsEnd - offset })
  const live = fillCorruptRecords(bytes, {
    count: listed.rowCount - from,
    after,
    isDeleted: (position) => deleted.has(from + position),
  })
  if (live !== undefined) {
    const fault = faultIn(faults, offset + live.at, offset + live.end)
    if (!(fault instanceof UnreadableSegment)) {
      throw fault ?? segment.corrupt(offset + live.at, 'a row has a wrong checksum')
    }
    const key =
      live.kind === 'corrupt' ? keyIn(bytes.subarray(live.at, fault.offset - offset)) : undefined
    throw new UnreadableSegment(
      fault.path,
      fault.offset,
      `a row cannot be read: ${fault.reason}${keySuffix(key)}`,
    )
  }
  segment.damage ??= faults[0]?.error ?? segment.corrupt(offset, 'a deleted row is corrupt')
  return bytes
}

/** The key in the readable start of a record; undefined if that ends too early. */
function keyIn(start: Uint8Array): Uint8Array | undefined {
  if (start.length <= RECORD_BYTES_MIN + 1) return undefined
  try {
    return bytesFromLatin1(readStoredKey(rowOfRecord(start, 0).value))
  } catch (error) {
    if (error instanceof WireError) return undefined
    throw error
  }
}
