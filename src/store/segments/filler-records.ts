/**
 * A filler is a valid record that stands in for the corrupt record of a deleted row, so that all
 * other rows keep their positions and offsets.
 */
import { crc32c } from '../../base/bytes/crc32c.js'
import { putWord } from '../../base/bytes/words.js'
import { VALUE_TAG } from '../../core/mvcc/stored-key-value.js'
import { type Extent, type RowRevision, searchRecords } from './record-search.js'
import {
  RECORD_BYTES_MIN,
  RECORD_PREFIX_BYTES,
  rowOfRecord,
  writeRecordHeader,
} from './segment-format.js'

/** Overwrites `record` with a filler, whose KeyValue has only a value of zeros. */
export function writeFiller(record: Uint8Array, { main, sub }: RowRevision): void {
  const value = record.fill(0).subarray(RECORD_BYTES_MIN)
  writeRecordHeader(record, 0, { main, sub, isTombstone: false, value })
  if (value.length > 0) {
    // The varint is padded, because the shortest form cannot fill every size.
    const varintBytes = Math.min(5, value.length - 1)
    let rest = value.length - 1 - varintBytes
    value[0] = VALUE_TAG
    for (let at = 1; at <= varintBytes; at++, rest >>>= 7) {
      value[at] = (rest & 0x7f) | (at < varintBytes ? 0x80 : 0)
    }
  }
  putWord(record, 0, crc32c(record, RECORD_PREFIX_BYTES, record.length))
}

/** What the segment list says about the records in some bytes. */
export interface ExpectedRecords {
  readonly count: number
  /** A revision before the first record. */
  readonly after: RowRevision
  /** By position within these bytes. */
  readonly isDeleted: (position: number) => boolean
}

/** An extent with the position of its first row, and its number of rows. */
export interface CountedExtent extends Extent {
  readonly position: number
  readonly count: number
}

/**
 * Assigns `rowCount` positions to the extents; undefined if they cannot have that many rows. The
 * positions between two gaps are unknown, so everything from the first to the last becomes one gap.
 */
export function countExtents(
  found: readonly Extent[],
  rowCount: number,
): readonly CountedExtent[] | undefined {
  const first = found.findIndex(({ kind }) => kind === 'gap')
  const last = found.findLastIndex(({ kind }) => kind === 'gap')
  const gap: Extent = { kind: 'gap', at: found[first]?.at ?? 0, end: found[last]?.end ?? 0 }
  const extents = first < 0 ? found : found.toSpliced(first, last - first + 1, gap)
  const counted: CountedExtent[] = []
  let position = 0
  for (const extent of extents) {
    const count = extent === gap ? rowCount - (extents.length - 1) : 1
    if (count < 1 || count * RECORD_BYTES_MIN > extent.end - extent.at) return undefined
    counted.push({ ...extent, position, count })
    position += count
  }
  return position === rowCount ? counted : undefined
}

/**
 * Replaces the corrupt records in `bytes` with fillers. Stops at an extent that may have a live
 * row, and returns it.
 */
export function fillCorruptRecords(
  bytes: Uint8Array,
  { after, count, isDeleted }: ExpectedRecords,
): Extent | undefined {
  const found = [...searchRecords(bytes, after)]
  const extents = countExtents(found, count)
  if (extents === undefined) return found.find(({ kind }) => kind !== 'intact')
  let last = after
  for (const extent of extents) {
    if (extent.kind === 'intact') {
      last = rowOfRecord(bytes, extent.at)
      continue
    }
    for (let row = 0; row < extent.count; row++) {
      if (!isDeleted(extent.position + row)) return extent
      const at = extent.at + row * RECORD_BYTES_MIN
      // No real row can have had a lower revision, so the order is preserved.
      last = { main: last.main, sub: last.sub + 1 }
      const end = row === extent.count - 1 ? extent.end : at + RECORD_BYTES_MIN
      writeFiller(bytes.subarray(at, end), last)
    }
  }
  return undefined
}
