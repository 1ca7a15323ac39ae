import { crc32c } from '../../base/bytes/crc32c.js'
import { SnapshotFile } from '../../wire/disk-messages.js'
import { Snapshot } from '../../wire/raftpb.js'
import { WireError } from '../../wire/reader.js'
import { Writer } from '../../wire/writer.js'
import { SnapshotError } from './snapshot-error.js'

/** Encodes a snapshot file: the checksum, then the encoded snapshot. */
export function encodeSnapshotFile(snapshot: Snapshot): Uint8Array {
  const data = Snapshot.encode(snapshot)
  return SnapshotFile.encode({ crc: crc32c(data), data })
}

/** Data of at least this size is written without a copy. Each part costs a sync, a copy memory. */
const ZERO_COPY_BYTES_MIN = 1024 ** 2
/** Tags of `Snapshot.data`, and of the file's checksum and data. */
const [STATE_TAG, CRC_TAG, DATA_TAG] = [0x0a, 0x08, 0x12]

/** The bytes of `encodeSnapshotFile` in consecutive parts. Large data is one part, not a copy. */
export function snapshotFileParts(snapshot: Snapshot): readonly Uint8Array[] {
  const { data, metadata } = snapshot
  if (data.length < ZERO_COPY_BYTES_MIN) return [encodeSnapshotFile(snapshot)]
  const out = new Writer()
  out.byte(STATE_TAG)
  out.counter(data.length)
  const before = out.take()
  const after = Snapshot.encode({ metadata })
  const parts = [before, data, after]
  out.byte(CRC_TAG)
  out.uint32(parts.reduce((crc, part) => crc32c(part, 0, part.length, crc), 0))
  out.byte(DATA_TAG)
  out.counter(before.length + data.length + after.length)
  out.raw(before)
  return [out.take(), data, after]
}

/** Decodes a file written by `encodeSnapshotFile` or by etcd. Throws SnapshotError. */
export function decodeSnapshotFile(bytes: Uint8Array): Snapshot {
  if (bytes.length === 0) throw new SnapshotError('EMPTY')
  const { crc, data } = decoded(() => SnapshotFile.decode(bytes))
  if (data === undefined || data.length === 0 || crc === 0) throw new SnapshotError('EMPTY')
  if (crc32c(data) !== crc) throw new SnapshotError('CRC_MISMATCH')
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
