import { bytesFromLatin1, latin1FromBytes } from '../../../../src/base/bytes/latin1.js'
import { engineKey } from '../../../../src/store/backend/buckets.js'
import { DeletedRows } from '../../../../src/store/segments/deleted-rows.js'
import {
  claimedRecordBytes,
  isTombstoneRecord,
  RECORD_PREFIX_BYTES,
  SEGMENT_HEADER_BYTES,
  valueOffset,
} from '../../../../src/store/segments/segment-format.js'
import { listedChunk, listedSegment } from '../../../../src/store/segments/segment-list.js'
import type { Change } from './level-files.js'

/** The changes that turn an engine's contents into data format 1: rows in the engine, and no segment list. */
export function changesToFormatOne(
  content: ReadonlyMap<string, Uint8Array>,
  readSegment: (id: number) => Uint8Array,
): Change[] {
  const entries = [...content].map(([name, value]) => ({ key: bytesFromLatin1(name), value }))
  const chunks = entries.flatMap((entry) => listedChunk(entry) ?? [])
  const changes = entries
    .filter((entry) => (listedSegment(entry) ?? listedChunk(entry)) !== undefined)
    .map(({ key }): Change => [latin1FromBytes(key), undefined])
  for (const { id, rowCount } of entries.flatMap((entry) => listedSegment(entry) ?? [])) {
    const deleted = new DeletedRows()
    for (const one of chunks) if (one.id === id) deleted.chunks[one.number] = one.chunk
    const file = readSegment(id)
    for (let position = 0, at = SEGMENT_HEADER_BYTES; position < rowCount; position++) {
      const valueAt = at + valueOffset(isTombstoneRecord(file, at))
      const key = engineKey('key', file.subarray(at + RECORD_PREFIX_BYTES, valueAt))
      at += claimedRecordBytes(file, at)
      if (!deleted.has(position)) changes.push([latin1FromBytes(key), file.slice(valueAt, at)])
    }
  }
  return changes
}
