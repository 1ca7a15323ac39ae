/**
 * Assembles segments record by record with valid checksums, including sequences that no writer
 * produces.
 */
import { crc32c } from '../../../src/base/bytes/crc32c.js'
import { logIndex } from '../../../src/base/ids.js'
import { writeFrameHeader } from '../../../src/store/wal/record.js'
import { segmentName } from '../../../src/store/wal/segment-name.js'
import { WalRecord, WalSnapshot } from '../../../src/wire/disk-messages.js'
import { Entry, HardState } from '../../../src/wire/raftpb.js'
import { MemoryDisk } from './memory-disk.js'
import { DIRECTORY, entryAt, METADATA, snapshotAt, stateOf } from './wal-under-test.js'

export interface PlainRecord {
  readonly type: number
  readonly data?: Uint8Array
  /** Default: the correct checksum. */
  readonly crc?: number
}

export function frameOf(record: PlainRecord): Uint8Array {
  const encoded = WalRecord.encode(record)
  const frame = new Uint8Array(8 + Math.ceil(encoded.length / 8) * 8)
  writeFrameHeader(frame, 0, encoded.length)
  frame.set(encoded, 8)
  return frame
}

export const records = {
  chain: { type: 4 },
  metadata: (data: Uint8Array = METADATA) => ({ type: 1, data }),
  entry: (index: number, term = 1, data = 'e') => ({
    type: 2,
    data: Entry.encode(entryAt(index, data, term)),
  }),
  state: (commit: number) => ({ type: 3, data: HardState.encode(stateOf(commit)) }),
  snapshot: (index: number, term = 1) => ({
    type: 5,
    data: WalSnapshot.encode(snapshotAt(index, term)),
  }),
}

/** The initial records of a new WAL. */
export const OPENING = [records.chain, records.metadata(), records.snapshot(0, 0)]

export const pathOf = (sequence: number): string =>
  `${DIRECTORY}/${segmentName(sequence, logIndex(sequence * 100)).name}`

/** A disk with these segments. Raw bytes among the records are written verbatim. */
export function diskWith(...segments: readonly (readonly (PlainRecord | Uint8Array)[])[]) {
  const disk = new MemoryDisk()
  disk.makeDirectory(DIRECTORY)
  let crc = 0
  for (const [sequence, parts] of segments.entries()) {
    const frames = parts.map((part) => {
      if (part instanceof Uint8Array) return part
      if (part.data !== undefined) crc = crc32c(part.data, 0, part.data.length, crc)
      return frameOf({ crc, ...part })
    })
    const bytes = Uint8Array.from(Buffer.concat(frames))
    disk.files.set(pathOf(sequence), { bytes, isLocked: false })
  }
  return disk
}
