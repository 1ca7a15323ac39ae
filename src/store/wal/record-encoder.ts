import { crc32c } from '../../base/bytes/crc32c.js'
import { invariant } from '../../base/invariant.js'
import { entrySize, varintSize } from '../../core/raft/entry-size.js'
import { WalSnapshot } from '../../wire/disk-messages.js'
import { Entry, HardState } from '../../wire/raftpb.js'
import { Writer } from '../../wire/writer.js'
import {
  FRAME_HEADER_BYTES,
  RECORD_CRC,
  RECORD_ENTRY,
  RECORD_METADATA,
  RECORD_SNAPSHOT,
  RECORD_STATE,
  writeFrameHeader,
} from './record.js'

/** Offset of the checksum in a record: after the type's tag, the type and the checksum's tag. */
const CRC_OFFSET = 3
const CRC_BYTES_MAX = 5
/** Tags of walpb.Record: 1 type, 2 crc, 3 data. */
const TAG_TYPE = 0x08
const TAG_CRC = 0x10
const TAG_DATA = 0x1a
/** Temporary buffer for encoding a hard state. */
const scratch = new Writer(64)
/** The encoder writes a frame's length as a 32-bit number. */
const RECORD_BYTES_MAX = 0x7fff_ffff

/**
 * Encodes framed records directly into the write buffer, and maintains the running checksum over
 * the data of all records.
 */
export class RecordEncoder {
  #crc: number

  /** @param crc Running checksum of all earlier records; 0 at the beginning of a WAL. */
  constructor(crc: number) {
    this.#crc = crc
  }

  /** Running checksum after the last record. */
  get crc(): number {
    return this.#crc
  }

  /** Appends an entry record and returns the size of its frame. */
  entry(out: Writer, entry: Entry): number {
    const start = out.position
    const dataBytes = entrySize(entry)
    const dataAt = this.#begin(out, RECORD_ENTRY, dataBytes)
    Entry.write(entry, out)
    return this.#finish(out, start, dataAt, dataBytes)
  }

  state(out: Writer, state: HardState): number {
    scratch.position = 0
    HardState.write(state, scratch)
    return this.#record(out, RECORD_STATE, scratch.view())
  }

  snapshot(out: Writer, snapshot: WalSnapshot): number {
    return this.#record(out, RECORD_SNAPSHOT, WalSnapshot.encode(snapshot))
  }

  metadata(out: Writer, metadata: Uint8Array): number {
    return this.#record(out, RECORD_METADATA, metadata)
  }

  /**
   * Appends the CRC record that starts a segment. It has no data and leaves the checksum unchanged.
   */
  chain(out: Writer): number {
    const start = out.position
    out.reserve(FRAME_HEADER_BYTES + CRC_OFFSET + CRC_BYTES_MAX)
    out.position += FRAME_HEADER_BYTES
    const { buffer } = out
    buffer[out.position++] = TAG_TYPE
    buffer[out.position++] = RECORD_CRC
    buffer[out.position++] = TAG_CRC
    out.uint32(this.#crc)
    return this.#close(out, start)
  }

  #record(out: Writer, type: number, data: Uint8Array): number {
    const start = out.position
    const dataAt = this.#begin(out, type, data.length)
    out.raw(data)
    return this.#finish(out, start, dataAt, data.length)
  }

  /**
   * Writes the fields before the data, leaving space for the longest checksum. Returns the offset
   * of the data.
   */
  #begin(out: Writer, type: number, dataBytes: number): number {
    invariant(dataBytes <= RECORD_BYTES_MAX, 'a record fits its frame')
    const frameBytesMax = FRAME_HEADER_BYTES + CRC_OFFSET + CRC_BYTES_MAX + 1 + 5 + dataBytes + 8
    if (out.position + frameBytesMax > out.buffer.length) out.reserve(frameBytesMax)
    out.position += FRAME_HEADER_BYTES
    const { buffer } = out
    buffer[out.position++] = TAG_TYPE
    buffer[out.position++] = type
    buffer[out.position++] = TAG_CRC
    out.position += CRC_BYTES_MAX
    buffer[out.position++] = TAG_DATA
    let rest = dataBytes
    for (; rest > 0x7f; rest >>>= 7) buffer[out.position++] = (rest & 0x7f) | 0x80
    buffer[out.position++] = rest
    return out.position
  }

  /** Writes the checksum of the data, and closes the gap that a short checksum leaves. */
  #finish(out: Writer, start: number, dataAt: number, dataBytes: number): number {
    invariant(out.position === dataAt + dataBytes, 'the data has the size that was declared')
    this.#crc = crc32c(out.buffer, dataAt, out.position, this.#crc)
    const end = out.position
    const crcAt = start + FRAME_HEADER_BYTES + CRC_OFFSET
    // Most checksums need all five bytes.
    const spare = this.#crc >= 0x1000_0000 ? 0 : CRC_BYTES_MAX - varintSize(this.#crc)
    if (spare > 0) out.buffer.copyWithin(crcAt + CRC_BYTES_MAX - spare, crcAt + CRC_BYTES_MAX, end)
    out.position = crcAt
    out.uint32(this.#crc)
    out.position = end - spare
    return this.#close(out, start)
  }

  /** Writes the frame header and zeroes the padding, because a reused buffer holds old bytes. */
  #close(out: Writer, start: number): number {
    const recordBytes = out.position - start - FRAME_HEADER_BYTES
    const padding = writeFrameHeader(out.buffer, start, recordBytes)
    if (out.position + padding > out.buffer.length) out.reserve(padding)
    out.buffer.fill(0, out.position, out.position + padding)
    out.position += padding
    return out.position - start
  }
}
