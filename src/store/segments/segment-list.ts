/**
 * The engine entries that say which segments exist, how much of each is valid, and which rows are
 * deleted. They change in the same atomic batch as the consistent index.
 */
import { getWord, putWord } from '../../base/bytes/words.js'
import { ROW_KEY_BYTES, readMain, readSub, writeRevision } from '../../core/mvcc/row-key.js'
import type { EngineBatch, EngineEntry, EngineRange } from '../../ports/key-value-engine.js'
import { CHUNK_BYTES } from './deleted-rows.js'
import type { SealedIndex, Segment } from './segment.js'

/** Key prefixes. They sort below those of the buckets. */
const DELETED_BYTE = 0x0c
const SEGMENT_BYTE = 0x0d
const SEGMENT_KEY_BYTES = 5
const DELETED_KEY_BYTES = 9
const FIRST_REVISION_AT = 16
const SEGMENT_VALUE_BYTES = FIRST_REVISION_AT + ROW_KEY_BYTES

/** All engine keys of the segment list. */
export const SEGMENT_LIST_RANGE: EngineRange = {
  start: Uint8Array.of(DELETED_BYTE),
  end: Uint8Array.of(SEGMENT_BYTE + 1),
}

/** A segment as the list describes it. */
export interface ListedSegment {
  readonly id: number
  /** The revision of its first row. */
  readonly firstMain: number
  readonly firstSub: number
  readonly rowCount: number
  /** The offset at which its valid records end. */
  readonly recordsEnd: number
  /** Undefined for the open segment. */
  readonly index: SealedIndex | undefined
}

function keyOf(prefix: number, ...numbers: readonly number[]): Uint8Array {
  const key = new Uint8Array(1 + 4 * numbers.length)
  key[0] = prefix
  for (const [at, number] of numbers.entries()) putWord(key, 1 + 4 * at, number)
  return key
}

export function putSegment(batch: EngineBatch, segment: Segment): void {
  const value = new Uint8Array(SEGMENT_VALUE_BYTES)
  putWord(value, 0, segment.rowCount)
  putWord(value, 4, segment.recordsEnd)
  putIndex(value, segment.index)
  writeRevision(value, FIRST_REVISION_AT, segment.table.main(0), segment.table.sub(0))
  batch.put(keyOf(SEGMENT_BYTE, segment.id), value)
}

function putIndex(value: Uint8Array, index: SealedIndex | undefined): void {
  putWord(value, 8, index?.bytes ?? 0)
  putWord(value, 12, index?.checksum ?? 0)
}

/** A copy of the entry that lists a segment, for a file with this key index. */
export function withIndex(entry: EngineEntry, index: SealedIndex): EngineEntry {
  const value = new Uint8Array(entry.value)
  putIndex(value, index)
  return { key: entry.key, value }
}

export function putDeletedChunk(batch: EngineBatch, segment: Segment, number: number): void {
  const chunk = segment.deleted.chunks[number]
  if (chunk !== undefined) batch.put(keyOf(DELETED_BYTE, segment.id, number), chunk)
}

export function deleteSegment(batch: EngineBatch, { id, deleted }: Segment): void {
  batch.delete(keyOf(SEGMENT_BYTE, id))
  for (const [number, chunk] of deleted.chunks.entries()) {
    if (chunk !== undefined) batch.delete(keyOf(DELETED_BYTE, id, number))
  }
}

/** The id of the segment that an engine key lists; undefined for any other key. */
export const listedId = (key: Uint8Array): number | undefined =>
  key[0] === SEGMENT_BYTE && key.length === SEGMENT_KEY_BYTES ? getWord(key, 1) : undefined

/** Decodes an entry that lists a segment; undefined for any other entry. */
export function listedSegment({ key, value }: EngineEntry): ListedSegment | undefined {
  const id = listedId(key)
  if (id === undefined || value.length !== SEGMENT_VALUE_BYTES) return undefined
  const bytes = getWord(value, 8)
  const index = bytes === 0 ? undefined : { bytes, checksum: getWord(value, 12) }
  return {
    id,
    firstMain: readMain(value, FIRST_REVISION_AT),
    firstSub: readSub(value, FIRST_REVISION_AT),
    rowCount: getWord(value, 0),
    recordsEnd: getWord(value, 4),
    index,
  }
}

/** Decodes an entry with a chunk of deleted rows; undefined for any other entry. */
export function listedChunk({
  key,
  value,
}: EngineEntry): Readonly<{ id: number; number: number; chunk: Uint8Array }> | undefined {
  const isChunk = key[0] === DELETED_BYTE && key.length === DELETED_KEY_BYTES
  if (!isChunk || value.length !== CHUNK_BYTES) return undefined
  return { id: getWord(key, 1), number: getWord(key, 5), chunk: new Uint8Array(value) }
}

/** The length that a listed segment's file must have at least. */
export const validBytes = ({ recordsEnd, index }: ListedSegment): number =>
  recordsEnd + (index?.bytes ?? 0)
