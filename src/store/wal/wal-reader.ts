import { crc32c } from '../../base/bytes/crc32c.js'
import { failureText } from '../../base/failure-text.js'
import type { LogIndex } from '../../base/ids.js'
import type { Disk } from '../../ports/disk.js'
import { WalRecord, WalSnapshot } from '../../wire/disk-messages.js'
import type { Entry } from '../../wire/raftpb.js'
import {
  FRAME_HEADER_BYTES,
  RECORD_CRC,
  RECORD_ENTRY,
  RECORD_METADATA,
  RECORD_SNAPSHOT,
  RECORD_STATE,
  readFrameHeader,
} from './record.js'
import { decodeEntry, decodeHardState, decodeRecord } from './replay.js'
import { type SegmentName, segmentsAmong, segmentsFrom } from './segment-name.js'
import { WalError } from './wal-error.js'

/** A longer record counts as corrupt, so that a corrupt length cannot exhaust the memory. */
const FRAME_BYTES_MAX = 32 * 1024 * 1024

/** The end of the durable records. */
export interface WalEnd {
  readonly sequence: number
  readonly offset: number
}

/** The start of a record. */
export interface RecordPosition {
  readonly segment: SegmentName
  readonly offset: number
  /** Running checksum before the record; 0 before the first record that is read. */
  readonly crc: number
  /** Bytes that a read from here needs to make progress. */
  readonly bytesMin: number
}

/** Receives verified records in the order in which they were written. */
export interface RecordVisitor {
  /** The entry's data is a view of the read buffer. */
  onEntry(entry: Entry): void
  onSnapshot?(snapshot: WalSnapshot): void
}

/** `isAtEnd`: every record that was durable when the read began has been visited. */
export type ReadResult =
  | Readonly<{ kind: 'read'; next: RecordPosition; isAtEnd: boolean }>
  | Readonly<{ kind: 'failed'; reason: string }>

/**
 * Reads the durable records of a WAL that is open for appending, off the main thread. It keeps no
 * file open, so the WAL may be purged or closed at any time; a read then fails.
 */
export class WalReader {
  readonly #disk: Disk
  readonly #directory: string
  readonly #end: () => WalEnd
  /** The first entry that is still to be read, if any. A purge may spare its segment. */
  neededIndex: LogIndex | undefined

  constructor(disk: Disk, directory: string, end: () => WalEnd) {
    this.#disk = disk
    this.#directory = directory
    this.#end = end
  }

  /**
   * The start of the segment from which the entry at `index` and all later ones are found;
   * undefined if it was purged. Throws DiskError.
   */
  startFor(index: LogIndex): RecordPosition | undefined {
    const segment = segmentsFrom(this.#segments(), index)?.[0]
    return segment && { segment, offset: 0, crc: 0, bytesMin: FRAME_HEADER_BYTES }
  }

  /**
   * Visits the records from `from` on that fit into `buffer`, or one longer record. `done` is never
   * called synchronously. Some records may have been visited before a failure.
   */
  read(
    from: RecordPosition,
    buffer: Uint8Array,
    visitor: RecordVisitor,
    done: (result: ReadResult) => void,
  ): void {
    const end = this.#end()
    const path = `${this.#directory}/${from.segment.name}`
    const isTail = from.segment.sequence >= end.sequence
    const whole = from.bytesMin > buffer.length ? new Uint8Array(from.bytesMin) : buffer
    const target = isTail ? whole.subarray(0, end.offset - from.offset) : whole
    this.#disk.readIntoAsync(path, from.offset, target, (failure, count) => {
      let result: ReadResult
      try {
        if (failure !== undefined) throw failure
        const next = visitRecords(from, target.subarray(0, count), visitor)
        const isAtEnd = isTail && next.offset === end.offset
        // A segment ends in zeros or with its file. The next one's checksum detects an early end.
        const hasEnded = next.bytesMin === 0 || count < from.bytesMin
        if (hasEnded && isTail && !isAtEnd) throw new WalError('TORN')
        result = { kind: 'read', next: hasEnded && !isTail ? this.#after(next) : next, isAtEnd }
      } catch (error) {
        result = { kind: 'failed', reason: `${from.segment.name}: ${failureText(error)}` }
      }
      done(result)
    })
  }

  #segments(): readonly SegmentName[] {
    return segmentsAmong(this.#disk.list(this.#directory))
  }

  #after({ segment: previous, crc }: RecordPosition): RecordPosition {
    // Without a checksum, the next segment could not show that this one has ended early.
    if (crc === 0) throw new WalError('TORN')
    const segment = this.#segments().find(({ sequence }) => sequence === previous.sequence + 1)
    if (segment === undefined) throw new WalError('FILE_NOT_FOUND')
    return { segment, offset: 0, crc, bytesMin: FRAME_HEADER_BYTES }
  }
}

/** Visits the complete records. The result's `bytesMin` is 0 if zeros follow. Throws WalError. */
function visitRecords(
  from: RecordPosition,
  bytes: Uint8Array,
  visitor: RecordVisitor,
): RecordPosition {
  let { crc } = from
  let at = 0
  const stop = (bytesMin: number): RecordPosition => ({
    segment: from.segment,
    offset: from.offset + at,
    crc,
    bytesMin,
  })
  while (at + FRAME_HEADER_BYTES <= bytes.length) {
    const header = readFrameHeader(bytes, at)
    if (header === undefined) return stop(0)
    const frameBytes = FRAME_HEADER_BYTES + header.recordBytes + header.paddingBytes
    if (!header.isPlausible || frameBytes > FRAME_BYTES_MAX) throw new WalError('BAD_LENGTH')
    if (at + frameBytes > bytes.length) return stop(frameBytes)
    const start = at + FRAME_HEADER_BYTES
    const record = decodeRecord(decodeFrame, bytes.subarray(start, start + header.recordBytes))
    const { type, data = NOTHING } = record
    const isFirst = type === RECORD_CRC && crc === 0
    crc = isFirst ? record.crc : crc32c(data, 0, data.length, crc)
    if (crc !== record.crc) throw new WalError('RECORD_CRC_MISMATCH')
    visit(type, data, visitor)
    at += frameBytes
  }
  return stop(FRAME_HEADER_BYTES)
}

const NOTHING = new Uint8Array(0)
const decodeFrame = (bytes: Uint8Array): WalRecord => WalRecord.decode(bytes)

function visit(type: number, data: Uint8Array, visitor: RecordVisitor): void {
  if (type === RECORD_ENTRY) visitor.onEntry(decodeEntry(data))
  // The checksum does not cover the type, so a hard state may be an entry whose type is corrupt.
  else if (type === RECORD_STATE) decodeHardState(data)
  else if (type === RECORD_SNAPSHOT)
    visitor.onSnapshot?.(decodeRecord((bytes) => WalSnapshot.decode(bytes), data))
  else if (type !== RECORD_METADATA && type !== RECORD_CRC) throw new WalError('UNKNOWN_RECORD')
}
