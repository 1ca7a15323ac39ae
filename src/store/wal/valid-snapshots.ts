import { crc32c } from '../../base/bytes/crc32c.js'
import type { LogIndex } from '../../base/ids.js'
import type { Disk } from '../../ports/disk.js'
import { WalRecord, WalSnapshot } from '../../wire/disk-messages.js'
import { HardState } from '../../wire/raftpb.js'
import { WireError } from '../../wire/reader.js'
import {
  FRAME_HEADER_BYTES,
  RECORD_CRC,
  RECORD_SNAPSHOT,
  RECORD_STATE,
  readFrameHeader,
} from './record.js'
import { decodeRecord, listSegments, type WalPosition } from './replay.js'
import { segmentsFrom } from './segment-name.js'
import { hasZeroSector, isTornRecord } from './torn-write.js'
import { WalError } from './wal-error.js'

const NOTHING = new Uint8Array(0)

type WalDirectory = Readonly<{ disk: Disk; directory: string }>

/**
 * The committed snapshots that the WAL has records of, oldest first. A member may restart only from
 * one of these.
 *
 * Entries are not checksummed here, but when the WAL is opened. Each record's checksum continues
 * the one stored in the previous record, so the few relevant records can be verified on their own.
 * Throws WalError on corruption. A torn tail is left for `Wal.open` to repair.
 */
export function validSnapshots(options: {
  readonly disk: Disk
  readonly directory: string
  /** Snapshots below this index may be omitted, so that their segments need not be read. */
  readonly from?: LogIndex
}): readonly WalSnapshot[] {
  const { disk, directory, from } = options
  const all = listSegments(disk, directory)
  const segments = from === undefined ? all : (segmentsFrom(all, from) ?? all)
  const scan = new SnapshotScan()
  for (const [at, { name }] of segments.entries()) {
    try {
      scan.segment(disk.read(`${directory}/${name}`), at === segments.length - 1)
    } catch (error) {
      throw error instanceof WalError ? error.at(`${directory}/${name}`, scan.offset) : error
    }
  }
  return scan.snapshots.filter(({ index }) => index <= scan.commit)
}

/**
 * Whether the WAL has a record of this snapshot, which is required to start from it. Reads only the
 * segments that can contain the record.
 */
export function hasSnapshotRecord(log: WalDirectory, { index, term }: WalPosition): boolean {
  const recorded = validSnapshots({ ...log, from: index })
  return recorded.some((one) => one.index === index && one.term === term)
}

class SnapshotScan {
  readonly snapshots: WalSnapshot[] = []
  commit = 0
  /** Offset of the current record in its segment. */
  offset = 0
  /** Checksum stored in the previous record. */
  #crc = 0

  segment(bytes: Uint8Array, isLast: boolean): void {
    for (let offset = 0; offset + FRAME_HEADER_BYTES <= bytes.length; ) {
      this.offset = offset
      const header = readFrameHeader(bytes, offset)
      if (header === undefined) return
      const start = offset + FRAME_HEADER_BYTES
      const end = start + header.recordBytes + header.paddingBytes
      if (end > bytes.length) {
        if (isLast) return
        throw new WalError('TORN')
      }
      const hasHole = isLast && hasZeroSector(bytes, start, end)
      const failure = this.#record(bytes.subarray(start, start + header.recordBytes), hasHole)
      if (failure !== undefined) {
        if (isLast && isTornRecord(bytes, start, end, header)) return
        throw failure
      }
      offset = end
    }
  }

  /** Returns the error of an invalid record; undefined if the record is valid or irrelevant. */
  #record(bytes: Uint8Array, hasHole: boolean): WalError | undefined {
    const record = parseRecord(bytes)
    if (record === undefined) return new WalError('BAD_RECORD')
    const { type, crc, data = NOTHING } = record
    const before = this.#crc
    this.#crc = crc
    if (type === RECORD_CRC) {
      const isContinued = before === 0 || before === crc
      return isContinued ? undefined : new WalError('CHAIN_CRC_MISMATCH')
    }
    const matters = type === RECORD_STATE || type === RECORD_SNAPSHOT
    if (!matters && !hasHole) return undefined
    if (crc32c(data, 0, data.length, before) !== crc) return new WalError('RECORD_CRC_MISMATCH')
    if (type === RECORD_STATE) {
      this.commit = decodeRecord((input) => HardState.decode(input), data).commit
    } else if (type === RECORD_SNAPSHOT) {
      this.snapshots.push(decodeRecord((input) => WalSnapshot.decode(input), data))
    }
    return undefined
  }
}

function parseRecord(bytes: Uint8Array): WalRecord | undefined {
  try {
    return WalRecord.decode(bytes)
  } catch (error) {
    if (error instanceof WireError) return undefined
    throw error
  }
}
