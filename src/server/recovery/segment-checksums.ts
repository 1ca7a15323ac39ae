import { basename } from 'node:path'
import { getWord } from '../../base/bytes/words.js'
import type { Steps } from '../../base/scheduling/steps.js'
import type { ReadOnlyLevel } from '../../platform/leveldb/read-only-level.js'
import { loadSegments } from '../../store/segments/load-segments.js'
import { BLOCK_BYTES, Segment } from '../../store/segments/segment.js'
import {
  claimedRecordBytes,
  isRecordIntact,
  RECORD_PREFIX_BYTES,
  SEGMENT_HEADER_BYTES,
} from '../../store/segments/segment-format.js'
import { listedSegment, SEGMENT_LIST_RANGE, validBytes } from '../../store/segments/segment-list.js'
import { SegmentView } from '../../store/segments/segment-view.js'

/**
 * Whether all that `loadSegments` reads has the right checksum. Decodes no row, so that a start on
 * intact files does not decode every row twice.
 */
export function* areChecksumsIntact(engine: ReadOnlyLevel): Steps<boolean> {
  const sizes = engine.segmentFiles.list()
  for (const entry of engine.entries(SEGMENT_LIST_RANGE)) {
    const listed = listedSegment(entry)
    if (listed === undefined) continue
    if ((sizes.get(listed.id) ?? 0) < validBytes(listed)) return false
    const segment = new Segment(engine.segmentFiles, listed.id)
    yield* segment.checkHeader()
    if (listed.index !== undefined) yield* segment.readIndex(listed.recordsEnd, listed.index)
    else if (!(yield* areRecordsIntact(segment, listed.recordsEnd))) return false
    if (segment.damage !== undefined) return false
  }
  return true
}

/**
 * Reads every live row of a segment, if it is still in use. Throws CorruptSegment. Requests read
 * the page cache and the scrub reads the device, so both must be intact.
 */
export function* verifySegment(engine: ReadOnlyLevel, path: string): Steps {
  const { segments } = yield* loadSegments(engine, () => undefined)
  const segment = segments.find(({ files, id }) => basename(files.pathOf(id)) === basename(path))
  if (segment === undefined) return
  for (const isUncached of [false, true])
    for (const chunk of new SegmentView(segment, { isUncached }).fileChunks()) yield* chunk
}

function* areRecordsIntact(segment: Segment, end: number): Steps<boolean> {
  const buffer = new Uint8Array(Math.min(end, BLOCK_BYTES))
  let offset = SEGMENT_HEADER_BYTES
  for (let neededBytes = RECORD_PREFIX_BYTES; offset + neededBytes <= end; ) {
    const length = Math.min(end - offset, Math.max(neededBytes, BLOCK_BYTES))
    const { bytes } = yield* segment.read({ id: segment.id, offset, length }, buffer)
    for (let at = 0; ; at += neededBytes, offset += neededBytes) {
      const hasPrefix = at + RECORD_PREFIX_BYTES <= length
      neededBytes = hasPrefix ? claimedRecordBytes(bytes, at) : RECORD_PREFIX_BYTES
      if (at + neededBytes > length) break
      if (!isRecordIntact(bytes, at, at + neededBytes, getWord(bytes, at))) return false
    }
  }
  return offset === end
}
