/** Reads the records of one WAL file, and continues after corrupt ones. */
import { crc32c } from '../../base/bytes/crc32c.js'
import { WalRecord } from '../../wire/disk-messages.js'
import { WireError } from '../../wire/reader.js'
import { FRAME_HEADER_BYTES, RECORD_CRC, readFrameHeader } from './record.js'
import { isStartOfRecord, isTornRecord } from './torn-write.js'

export interface FoundRecord {
  /**
   * `unverified` has the form of a record, but not the right checksum. `unreadable` stands for any
   * number of records. `torn` is either of these, and could be an interrupted write.
   */
  readonly state: 'intact' | 'unverified' | 'unreadable' | 'torn'
  readonly offset: number
  readonly type: number
  readonly data: Uint8Array
}

const NOTHING = new Uint8Array(0)
/** The first byte of every record. */
const TYPE_TAG = 0x08

/** The result of `decode`; undefined if the bytes are not such a message. */
export function tryDecode<Value>(decode: () => Value): Value | undefined {
  try {
    return decode()
  } catch (error) {
    if (error instanceof WireError) return undefined
    throw error
  }
}

function frameAt(bytes: Uint8Array, at: number): { record: WalRecord; end: number } | undefined {
  const start = at + FRAME_HEADER_BYTES
  const header = bytes[start] === TYPE_TAG ? readFrameHeader(bytes, at) : undefined
  if (header === undefined || !isStartOfRecord(bytes, start, header)) return undefined
  const end = start + header.recordBytes
  const record = tryDecode(() => WalRecord.decode(bytes.subarray(start, end)))
  return record && end <= bytes.length ? { record, end: end + header.paddingBytes } : undefined
}

function isTornAt(bytes: Uint8Array, at: number): boolean {
  const start = at + FRAME_HEADER_BYTES
  const header = readFrameHeader(bytes, at)
  if (header === undefined) return false
  const end = start + header.recordBytes + header.paddingBytes
  return end <= bytes.length && isTornRecord(bytes, start, end, header)
}

function isZero(bytes: Uint8Array): boolean {
  return !bytes[0] && Buffer.compare(bytes.subarray(1), bytes.subarray(0, -1)) === 0
}

/**
 * Each checksum continues the previous one. The first record after unreadable bytes therefore
 * cannot be verified, but the records after it can.
 */
export function* walRecords(bytes: Uint8Array): Generator<FoundRecord> {
  /** After a mismatch, either the stored or the computed checksum is the right one. */
  let seeds: readonly number[] = [0]
  for (let offset = 0; offset < bytes.length; ) {
    const frame = frameAt(bytes, offset)
    if (frame === undefined) {
      if (isZero(bytes.subarray(offset))) return
      yield {
        state: isTornAt(bytes, offset) ? 'torn' : 'unreadable',
        offset,
        type: 0,
        data: NOTHING,
      }
      do offset = bytes.indexOf(TYPE_TAG, offset + FRAME_HEADER_BYTES + 1) - FRAME_HEADER_BYTES
      while (offset >= 0 && frameAt(bytes, offset) === undefined)
      if (offset < 0) return
      continue
    }
    const { type, crc, data = NOTHING } = frame.record
    const sums = seeds.map((seed) => crc32c(data, 0, data.length, seed))
    const isIntact = sums.includes(crc)
    if (type !== RECORD_CRC || offset > 0) {
      const failed = !isIntact && isTornAt(bytes, offset) ? 'torn' : 'unverified'
      yield { state: isIntact ? 'intact' : failed, offset, type, data }
    }
    seeds = isIntact ? [crc] : [crc, ...sums.slice(0, 1)]
    offset = frame.end
  }
}
