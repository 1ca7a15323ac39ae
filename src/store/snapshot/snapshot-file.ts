import { crc32c } from '../../base/bytes/crc32c.js'
import { crc32cCombine } from '../../base/bytes/crc32c-combine.js'
import {
  chunkBytesMax,
  chunksOf,
  type LargeBytes,
  wholeBytes,
} from '../../base/bytes/large-bytes.js'
import { invariant } from '../../base/invariant.js'
import { SnapshotFile } from '../../wire/disk-messages.js'
import { Snapshot, type SnapshotMetadata } from '../../wire/raftpb.js'
import { Reader, WireError } from '../../wire/reader.js'
import { Writer } from '../../wire/writer.js'
import { SnapshotError } from './snapshot-error.js'

/** A Raft snapshot whose data, the v2 store, need not be in memory. */
export interface LargeSnapshot {
  readonly data: LargeBytes
  readonly metadata: SnapshotMetadata
}

/** The snapshot with its data in memory, so that it no longer depends on a file. */
export const wholeSnapshot = ({ data, metadata }: LargeSnapshot): Snapshot => ({
  data: wholeBytes(data),
  metadata,
})

/** Encodes a snapshot file: the checksum, then the encoded snapshot. */
export function encodeSnapshotFile(snapshot: Snapshot): Uint8Array {
  const data = Snapshot.encode(snapshot)
  return SnapshotFile.encode({ crc: crc32c(data), data })
}

/** Tags of the file's checksum and content, and of `Snapshot.data` in that content. */
const [CRC_TAG, CONTENT_TAG, DATA_TAG] = [0x08, 0x12, 0x0a]
/** Three tags, each with a varint. */
export const HEADER_BYTES_MAX = 33
/** The longest input that `crc32cCombine` can skip at once. */
const COMBINED_BYTES_MAX = 2 ** 32 - 1

/** The checksum of a file's content: the data, with the bytes before and after it. */
export function fileCrc(before: Uint8Array, data: LargeBytes, after: Uint8Array): number {
  let crc = crc32c(before)
  for (let rest = data.length; rest > 0; rest -= COMBINED_BYTES_MAX)
    crc = crc32cCombine(crc, 0, Math.min(rest, COMBINED_BYTES_MAX))
  crc ^= 'crc' in data ? data.crc : crc32c(data)
  return crc32c(after, 0, after.length, crc)
}

/**
 * The bytes of `encodeSnapshotFile` in consecutive parts, each valid only until the next is
 * requested. A small file is one part, because each part costs a sync.
 */
export function* snapshotFileParts({
  data,
  metadata,
}: LargeSnapshot): Generator<Uint8Array, void, void> {
  if (data.length <= chunkBytesMax()) {
    yield encodeSnapshotFile(wholeSnapshot({ data, metadata }))
    return
  }
  const out = new Writer()
  out.byte(DATA_TAG)
  out.counter(data.length)
  const before = out.take()
  const after = Snapshot.encode({ metadata })
  out.byte(CRC_TAG)
  out.uint32(fileCrc(before, data, after))
  out.byte(CONTENT_TAG)
  out.counter(before.length + data.length + after.length)
  out.raw(before)
  yield out.take()
  let length = 0
  let crc = 0
  for (const chunk of chunksOf(data)) {
    length += chunk.length
    crc = crc32c(chunk, 0, chunk.length, crc)
    yield chunk
  }
  const isSame = length === data.length && (!('crc' in data) || crc === data.crc)
  invariant(isSame, 'the data of a snapshot file matches its header')
  yield after
}

/** Where the data is in a snapshot file. */
interface SnapshotHeader {
  readonly crc: number
  /** The content before the data. */
  readonly before: Uint8Array
  readonly dataStart: number
  readonly dataBytes: number
  /** The size of the file. */
  readonly end: number
}

/** Decodes the first bytes of a file, whose fields are in order. Throws SnapshotError. */
export function decodeSnapshotHeader(bytes: Uint8Array): SnapshotHeader {
  const reader = new Reader(bytes)
  const expect = (tag: number): Reader => {
    if (reader.tag() !== tag) throw new WireError('unexpected field')
    return reader
  }
  return decoded(() => {
    const crc = expect(CRC_TAG).uint32()
    const contentBytes = expect(CONTENT_TAG).counter()
    const contentStart = reader.position
    // Empty data is omitted, and the metadata follows.
    const dataBytes = bytes[contentStart] === DATA_TAG ? expect(DATA_TAG).counter() : 0
    const dataStart = reader.position
    const before = bytes.subarray(contentStart, dataStart)
    return { crc, before, dataStart, dataBytes, end: contentStart + contentBytes }
  })
}

/** Decodes the content after the data. Throws SnapshotError. */
export const decodeMetadata = (after: Uint8Array): SnapshotMetadata =>
  decoded(() => Snapshot.decode(after)).metadata

/** Decodes a file written by `encodeSnapshotFile` or by etcd. Throws SnapshotError. */
export function decodeSnapshotFile(bytes: Uint8Array): Snapshot {
  if (bytes.length === 0) throw new SnapshotError('EMPTY')
  const { crc, data } = decoded(() => SnapshotFile.decode(bytes))
  if (data === undefined || data.length === 0) throw new SnapshotError('EMPTY')
  if (crc32c(data) !== crc) throw new SnapshotError(crc === 0 ? 'EMPTY' : 'CRC_MISMATCH')
  return decoded(() => Snapshot.decode(data))
}

function decoded<Value>(decode: () => Value): Value {
  try {
    return decode()
  } catch (error) {
    if (!(error instanceof WireError)) throw error
    throw new SnapshotError('UNREADABLE', error)
  }
}
