import { crc32c } from '../../base/bytes/crc32c.js'
import { type ChunkedBytes, chunkBytesMax } from '../../base/bytes/large-bytes.js'
import type { Disk } from '../../ports/disk.js'
import { SnapshotError } from './snapshot-error.js'
import {
  decodeMetadata,
  decodeSnapshotFile,
  decodeSnapshotHeader,
  fileCrc,
  HEADER_BYTES_MAX,
  type LargeSnapshot,
} from './snapshot-file.js'

export type ReadableDisk = Pick<Disk, 'read' | 'readInto' | 'stat'>

/** The metadata has at most the ids of all members. */
const METADATA_BYTES_MAX = 1024 ** 2

/**
 * Reads and verifies a snapshot file. Large data stays in the file, which must not be moved until
 * the data has been read. Throws SnapshotError or DiskError, and so does reading that data.
 */
export function readSnapshotFile(disk: ReadableDisk, path: string): LargeSnapshot {
  const fileBytes = disk.stat(path)?.bytes ?? 0
  if (fileBytes <= chunkBytesMax()) return decodeSnapshotFile(disk.read(path))
  const start = readAt(disk, path, 0, new Uint8Array(Math.min(HEADER_BYTES_MAX, fileBytes)))
  const { crc: expected, before, dataStart, dataBytes, end } = decodeSnapshotHeader(start)
  const dataEnd = dataStart + dataBytes
  if (end !== fileBytes || dataEnd > end || end - dataEnd > METADATA_BYTES_MAX)
    throw new SnapshotError('UNREADABLE')
  let crc = 0
  for (const chunk of stored(disk, path, dataStart, dataEnd))
    crc = crc32c(chunk, 0, chunk.length, crc)
  const data = bytesInFile(disk, path, { start: dataStart, length: dataBytes, crc })
  const after = readAt(disk, path, dataEnd, new Uint8Array(end - dataEnd))
  if (fileCrc(before, data, after) !== expected) throw new SnapshotError('CRC_MISMATCH')
  return { data, metadata: decodeMetadata(after) }
}

/** A range of a file. Reading it throws SnapshotError or DiskError. */
export const bytesInFile = (
  disk: ReadableDisk,
  path: string,
  { start, length, crc }: Readonly<{ start: number; length: number; crc: number }>,
): ChunkedBytes => ({
  length,
  crc,
  chunks: () => verified(stored(disk, path, start, start + length), crc),
})

function readAt(disk: ReadableDisk, path: string, offset: number, target: Uint8Array): Uint8Array {
  if (disk.readInto(path, offset, target) < target.length) throw new SnapshotError('UNREADABLE')
  return target
}

function* stored(disk: ReadableDisk, path: string, start: number, end: number) {
  const buffer = new Uint8Array(chunkBytesMax())
  for (let at = start; at < end; at += buffer.length)
    yield readAt(disk, path, at, buffer.subarray(0, end - at))
}

/** A disk may return other bytes than it did the first time. */
function* verified(chunks: Iterable<Uint8Array>, expected: number): Generator<Uint8Array> {
  let crc = 0
  for (const chunk of chunks) {
    crc = crc32c(chunk, 0, chunk.length, crc)
    yield chunk
  }
  if (crc !== expected) throw new SnapshotError('CRC_MISMATCH')
}
