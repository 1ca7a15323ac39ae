/** Finds the intact records in corrupt segment data, without the key index. */
import { crc32c } from '../../base/bytes/crc32c.js'
import { getWord } from '../../base/bytes/words.js'
import {
  claimedRecordBytes,
  isRecordIntact,
  RECORD_BYTES_MIN,
  RECORD_PREFIX_BYTES,
  rowOfRecord,
} from './segment-format.js'

export interface RowRevision {
  readonly main: number
  readonly sub: number
}

/** Negative if `one` is older than `other`. */
export const compareRevisions = (one: RowRevision, other: RowRevision): number =>
  one.main - other.main || one.sub - other.sub

/** One intact record, one corrupt record, or an unknown number of corrupt records. */
export interface Extent {
  readonly kind: 'intact' | 'corrupt' | 'gap'
  readonly at: number
  readonly end: number
}

/** The offset of the `_` between the main and the sub revision. */
const SEPARATOR_AT = RECORD_PREFIX_BYTES + 8
const SEPARATOR = 0x5f

/** Divides `bytes`, which begin at a record boundary. Intact records are newer than `after`. */
export function* searchRecords(bytes: Uint8Array, after: RowRevision): Generator<Extent> {
  let last = after
  const claimedEnd = (at: number): number => at + claimedRecordBytes(bytes, at)
  const isIntact = (at: number): boolean =>
    at + RECORD_BYTES_MIN <= bytes.length &&
    bytes[at + SEPARATOR_AT] === SEPARATOR &&
    // The upper half of a sub revision is zero. This saves most checksums during a search.
    getWord(bytes, at + SEPARATOR_AT + 1) === 0 &&
    isRecordIntact(bytes, at, claimedEnd(at), getWord(bytes, at)) &&
    compareRevisions(rowOfRecord(bytes, at), last) > 0

  function corruptExtent(at: number): Extent {
    let end = Math.min(bytes.length, at + RECORD_BYTES_MIN)
    while (end < bytes.length && !isIntact(end)) end++
    if (end - at < RECORD_BYTES_MIN) return { kind: 'gap', at, end }
    const isOnlyLengthWrong = crc32c(bytes, at + RECORD_PREFIX_BYTES, end) === getWord(bytes, at)
    if (isOnlyLengthWrong) return { kind: 'corrupt', at, end }
    // A plausible length overrules the search, because a value may itself contain records.
    const claimed = claimedEnd(at)
    const isPlausible = claimed === bytes.length || isIntact(claimed)
    return isPlausible ? { kind: 'corrupt', at, end: claimed } : { kind: 'gap', at, end }
  }

  for (let at = 0; at < bytes.length; ) {
    const extent: Extent = isIntact(at)
      ? { kind: 'intact', at, end: claimedEnd(at) }
      : corruptExtent(at)
    if (extent.kind === 'intact') last = rowOfRecord(bytes, at)
    yield extent
    at = extent.end
  }
}
