import { crc32c } from '../../base/bytes/crc32c.js'
import { invariant } from '../../base/invariant.js'
import { WalRecord } from '../../wire/disk-messages.js'
import { WireError } from '../../wire/reader.js'
import {
  FRAME_HEADER_BYTES,
  type FrameHeader,
  RECORD_CRC,
  readFrameHeader,
  SECTOR_BYTES,
} from './record.js'
import type { SegmentWindow } from './segment-window.js'
import { isStartOfRecord, isTornRecord, isZeroToSectorEnd } from './torn-write.js'
import { WalError } from './wal-error.js'

/** Where reading ended. */
export interface ReadEnd {
  /** Index of the segment in which reading ended. */
  readonly segment: number
  /** Offset after the last valid record in that segment. */
  readonly offset: number
  /** Offset after the segment's last non-zero byte; at least `offset`. */
  readonly contentEnd: number
  /** Running checksum after the last valid record. */
  readonly crc: number
  /** Whether a partially written record follows. */
  readonly isTorn: boolean
}

/** After a zero length field, the rest of its sector and the record's first byte are checked. */
const HEADER_VIEW_BYTES = FRAME_HEADER_BYTES + SECTOR_BYTES

/**
 * Reads the records of consecutive segments and verifies the running checksum. Throws WalError on
 * corruption. A partially written record ends the iteration, but only in the last segment.
 */
export class RecordReader {
  readonly #paths: readonly string[]
  readonly #window: SegmentWindow
  #segmentIndex = -1
  #offset = 0
  #crc = 0
  #isTorn = false

  constructor(paths: readonly string[], window: SegmentWindow) {
    invariant(paths.length > 0, 'there is a segment to read')
    this.#paths = paths
    this.#window = window
    this.#open(0)
  }

  /** Index of the segment that the last record came from. */
  get segment(): number {
    return this.#segmentIndex
  }

  /** Offset after the last valid record in that segment. */
  get offset(): number {
    return this.#offset
  }

  /** The next record, or undefined at the end. Its data is overwritten by the next call. */
  next(): WalRecord | undefined {
    for (;;) {
      if (this.#isTorn) return undefined
      const at = this.#window.seek(this.#offset, HEADER_VIEW_BYTES)
      const { bytes } = this.#window
      const left = bytes.length - at
      if (left > 0 && left < FRAME_HEADER_BYTES) return this.#torn('TORN')
      const header = left <= 0 ? undefined : readFrameHeader(bytes, at)
      if (header !== undefined) return this.#record(header)
      if (!isUnwritten(bytes, at)) throw new WalError('BAD_LENGTH')
      if (this.#isLast) return undefined
      this.#open(this.#segmentIndex + 1)
    }
  }

  /** Where reading ended; call it once, when `next` gave undefined. */
  end(): ReadEnd {
    return {
      segment: this.#segmentIndex,
      offset: this.#offset,
      contentEnd: this.#window.endOfContent(this.#offset),
      crc: this.#crc,
      isTorn: this.#isTorn,
    }
  }

  get #isLast(): boolean {
    return this.#segmentIndex === this.#paths.length - 1
  }

  #open(at: number): void {
    const path = this.#paths[at]
    invariant(path !== undefined, 'a segment to open exists')
    this.#segmentIndex = at
    this.#offset = 0
    this.#window.open(path)
  }

  #record(header: FrameHeader): WalRecord | undefined {
    const frameBytes = FRAME_HEADER_BYTES + header.recordBytes + header.paddingBytes
    const at = this.#window.seek(this.#offset, frameBytes)
    const { bytes } = this.#window
    const start = at + FRAME_HEADER_BYTES
    if (at + frameBytes > bytes.length) return this.#beyondEnd(header, start)
    if (!header.isPlausible) throw new WalError('BAD_LENGTH')
    let record: WalRecord
    try {
      record = WalRecord.decode(bytes.subarray(start, start + header.recordBytes))
    } catch (error) {
      if (!(error instanceof WireError)) throw error
      return this.#tornOrCorrupt(header, start, () => new WalError('BAD_RECORD', { cause: error }))
    }
    if (record.type === RECORD_CRC) this.#chain(record.crc)
    else {
      const { data } = record
      const crc = data === undefined ? this.#crc : crc32c(data, 0, data.length, this.#crc)
      if (crc !== record.crc) {
        return this.#tornOrCorrupt(header, start, () => new WalError('RECORD_CRC_MISMATCH'))
      }
      this.#crc = crc
    }
    this.#offset += frameBytes
    return record
  }

  /** The first segment read sets the running checksum; each later segment must continue it. */
  #chain(crc: number): void {
    if (this.#crc !== 0 && crc !== this.#crc) throw new WalError('CHAIN_CRC_MISMATCH')
    this.#crc = crc
  }

  /**
   * Handles a frame that extends past the end of the file. It is a torn write if the bytes present
   * are the start of a record of that length. Otherwise the length field is corrupt.
   */
  #beyondEnd(header: FrameHeader, start: number): undefined {
    const { bytes } = this.#window
    if (isStartOfRecord(bytes, start, header)) return this.#torn('TORN')
    const { recordBytes, paddingBytes } = header
    const fileBytes = this.#window.start + bytes.length
    const limit = fileBytes - this.#offset - paddingBytes
    throw new WalError('RECORD_TOO_LONG', {
      message:
        `wal: max entry size limit exceeded, recBytes: ${recordBytes}, ` +
        `fileSize(${fileBytes}) - offset(${this.#offset}) - padBytes(${paddingBytes}) = ` +
        `entryLimit(${limit})`,
    })
  }

  #tornOrCorrupt(header: FrameHeader, start: number, error: () => WalError): undefined {
    const end = start + header.recordBytes + header.paddingBytes
    if (this.#isLast && isTornRecord(this.#window.bytes, start, end, header))
      return this.#torn('TORN')
    throw error()
  }

  #torn(code: 'TORN'): undefined {
    if (!this.#isLast) throw new WalError(code)
    this.#isTorn = true
    return undefined
  }
}

/**
 * Whether a zero length field marks the end of the written data. Sector writes are atomic, so a
 * torn write cannot omit only the length. However, the next write, which was in flight at the same
 * time, may have reached the same sector. No record starts with a zero byte.
 */
function isUnwritten(bytes: Uint8Array, at: number): boolean {
  return bytes[at + FRAME_HEADER_BYTES] === 0 || isZeroToSectorEnd(bytes, at)
}
