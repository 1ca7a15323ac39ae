/** Reads the rows of segment files, and describes those that are corrupt. */
import { crc32c } from '../../../base/bytes/crc32c.js'
import { getWord } from '../../../base/bytes/words.js'
import { keyText } from '../../../base/format/key-text.js'
import { encodeRowKey } from '../../../core/mvcc/row-key.js'
import type { Row } from '../../../core/mvcc/rows.js'
import type { EngineEntry } from '../../../ports/key-value-engine.js'
import type { SegmentFiles } from '../../../ports/segment-files.js'
import { DeletedRows } from '../../../store/segments/deleted-rows.js'
import { countExtents } from '../../../store/segments/filler-records.js'
import {
  compareRevisions,
  type RowRevision,
  searchRecords,
} from '../../../store/segments/record-search.js'
import { RowTable } from '../../../store/segments/row-table.js'
import {
  isRecordIntact,
  rowOfRecord,
  SEGMENT_HEADER_BYTES,
  valueOffset,
} from '../../../store/segments/segment-format.js'
import { readSegmentIndex } from '../../../store/segments/segment-index.js'
import {
  type ListedSegment,
  listedChunk,
  listedSegment,
  validBytes,
} from '../../../store/segments/segment-list.js'
import { KeyValue } from '../../../wire/mvccpb.js'
import { type OnDamage, readDamagedFile } from './read-file.js'

export interface FoundRow extends Row {
  readonly kind: 'row'
  /** Whether a compaction has deleted the row. */
  readonly isDeleted?: boolean
  /** Set if the record is corrupt. `value` then comes from the key index, and lacks the value. */
  readonly lostChecksum?: number
}

/** Consecutive records of which not even the keys are known. At least one of them was live. */
export interface RowGap {
  readonly kind: 'gap'
  /** The revisions of the rows lie strictly between these. */
  readonly after: RowRevision
  readonly before: RowRevision
  /** For each record, whether a compaction has deleted its row. */
  readonly deleted: readonly boolean[]
  /** What the file has in place of the records. */
  readonly bytes: Uint8Array
  /** Intact rows within the gap. Their positions are unknown, so they may be deleted ones. */
  readonly remains: readonly Row[]
}

export type RowItem = FoundRow | RowGap

const BEFORE_ALL: RowRevision = { main: 0, sub: -1 }
const AFTER_ALL: RowRevision = { main: Number.POSITIVE_INFINITY, sub: 0 }

type Files = Pick<SegmentFiles, 'list' | 'pathOf'>

/** The checksum that a row's record has. */
export const checksumOf = ({ main, sub, isTombstone, value }: Row): number =>
  crc32c(value, 0, value.length, crc32c(encodeRowKey(main, sub, isTombstone)))

/** A row that does not keep the file that it was read from in memory. */
export const detached = <Each extends Row>(row: Each): Each => ({
  ...row,
  value: new Uint8Array(row.value),
})

const revisionOf = ({ main, sub }: RowRevision): RowRevision => ({ main, sub })

export const revisionText = ({ main, sub }: RowRevision): string => `${main}.${sub}`

export const isInGap = ({ after, before }: RowGap, row: RowRevision): boolean =>
  compareRevisions(after, row) < 0 && compareRevisions(row, before) < 0

/** Whether a row matches the checksum or the value that is left of a gap's only record. */
export const isOnlyRecordOf = ({ bytes, deleted }: RowGap, row: Row): boolean =>
  deleted.length === 1 &&
  (getWord(bytes, 0) === checksumOf(row) ||
    Buffer.compare(bytes.subarray(valueOffset(row.isTombstone)), row.value) === 0)

function deletedRowsOf(list: readonly EngineEntry[], id: number): DeletedRows {
  const deleted = new DeletedRows()
  for (const entry of list) {
    const listed = listedChunk(entry)
    if (listed?.id === id) deleted.chunks[listed.number] = listed.chunk
  }
  return deleted
}

/** The contents of the segments that `list` names, in revision order; one batch for each file. */
export function* listedRows(
  files: Files,
  list: readonly EngineEntry[],
  onDamage: OnDamage,
): Generator<readonly RowItem[]> {
  const firstOf = (one: ListedSegment): RowRevision => ({ main: one.firstMain, sub: one.firstSub })
  const segments = list
    .flatMap((entry) => listedSegment(entry) ?? [])
    .sort((a, b) => compareRevisions(firstOf(a), firstOf(b)))
  for (const [at, listed] of segments.entries()) {
    const path = files.pathOf(listed.id)
    const read = readDamagedFile(path, onDamage)
    const bytes =
      read.length >= validBytes(listed) ? read : Buffer.concat([read], validBytes(listed))
    const file: SegmentFile = {
      bytes,
      listed,
      deleted: deletedRowsOf(list, listed.id),
      onDamage: (offset, text) => onDamage(`${path} at offset ${offset}: ${text}`),
    }
    const index = bytes.subarray(listed.recordsEnd, validBytes(listed))
    const next = segments[at + 1]
    if (crc32c(index) === listed.index?.checksum) yield indexedRows(file, index)
    else yield searchedRows(file, next === undefined ? AFTER_ALL : firstOf(next))
  }
}

interface SegmentFile {
  readonly bytes: Uint8Array
  readonly listed: ListedSegment
  readonly deleted: DeletedRows
  readonly onDamage: (offset: number, text: string) => void
}

function indexedRows({ bytes, deleted, onDamage }: SegmentFile, index: Uint8Array): FoundRow[] {
  const table = new RowTable()
  const rows: FoundRow[] = []
  readSegmentIndex(index, table, (indexed, valueBytes) => {
    const position = table.count - 1
    const [offset, end] = [table.offset(position), table.offset(position + 1)]
    const [checksum, isDeleted] = [table.checksum(position), deleted.has(position)]
    // The index has all of a row without a value, such as a tombstone.
    const isInIndex = valueBytes === indexed.value.length
    const value = isInIndex ? indexed.value : bytes.subarray(end - valueBytes, end)
    const { main, sub, isTombstone } = indexed
    const row: FoundRow = { kind: 'row', main, sub, isTombstone, value, isDeleted }
    const isIntact = isRecordIntact(bytes, offset, end, checksum)
    const hasValue = isIntact || checksumOf(row) === checksum
    rows.push(hasValue ? row : { ...row, value: indexed.value, lostChecksum: checksum })
    if (isIntact || isDeleted) return
    const key = keyText(KeyValue.decode(indexed.value).key)
    onDamage(offset, `the row of revision ${main}.${sub} is corrupt (key ${key})`)
  })
  return rows
}

function searchedRows(file: SegmentFile, next: RowRevision): RowItem[] {
  const { firstMain, firstSub, recordsEnd, rowCount } = file.listed
  const bytes = file.bytes.subarray(SEGMENT_HEADER_BYTES, recordsEnd)
  let last: RowRevision = { main: firstMain, sub: firstSub - 1 }
  const found = [...searchRecords(bytes, last)]
  const whole = { kind: 'gap', at: 0, end: bytes.length, position: 0, count: rowCount }
  const items: RowItem[] = []
  for (const { kind, at, end, position, count } of countExtents(found, rowCount) ?? [whole]) {
    if (kind === 'intact') {
      const row = rowOfRecord(bytes, at)
      items.push({ kind: 'row', isDeleted: file.deleted.has(position), ...row })
      last = row
      continue
    }
    const deleted = Array.from({ length: count }, (_, row) => file.deleted.has(position + row))
    if (!deleted.includes(false)) continue
    file.onDamage(
      SEGMENT_HEADER_BYTES + at,
      count === 1 ? 'a row is corrupt' : `up to ${count} rows are corrupt or missing`,
    )
    items.push({
      kind: 'gap',
      after: revisionOf(last),
      before: end === bytes.length ? next : revisionOf(rowOfRecord(bytes, end)),
      deleted,
      bytes: bytes.subarray(at, end),
      remains: found
        .filter((one) => one.kind === 'intact' && one.at >= at && one.at < end)
        .map((one) => rowOfRecord(bytes, one.at)),
    })
  }
  return items
}

/**
 * The intact rows of all files, for a backend whose segment list is incomplete. The output of a
 * merge and its inputs have the same live rows, so a revision range is taken from either.
 */
export function* unlistedRows(
  files: Files,
  list: readonly EngineEntry[],
): Generator<readonly FoundRow[]> {
  function* rowsOf(id: number): Generator<FoundRow, undefined> {
    const bytes = readDamagedFile(files.pathOf(id), () => undefined).subarray(SEGMENT_HEADER_BYTES)
    let deleted = deletedRowsOf(list, id)
    let position = 0
    for (const { kind, at } of searchRecords(bytes, BEFORE_ALL)) {
      if (kind === 'gap') deleted = new DeletedRows()
      const isDeleted = deleted.has(position++)
      if (kind !== 'intact') continue
      const row = rowOfRecord(bytes, at)
      // A tombstone stays, because the deletion of the older rows of its key may be unknown.
      yield { kind: 'row', isDeleted: isDeleted && !row.isTombstone, ...row }
    }
    return undefined
  }
  const starts = [...files.list().keys()].flatMap((id) => {
    const first = rowsOf(id).next().value
    return first === undefined ? [] : [{ id, ...revisionOf(first) }]
  })
  let last = BEFORE_ALL
  for (const { id } of starts.sort(compareRevisions)) {
    const rows = [...rowsOf(id)].filter((row) => compareRevisions(row, last) > 0)
    last = rows.at(-1) ?? last
    yield rows
  }
}
