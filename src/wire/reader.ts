import { textFromBytes } from '../base/bytes/byte-text.js'
import { MAX_COUNTER } from './max-counter.js'

/** The bytes are not a valid protobuf encoding of the message that was expected. */
export class WireError extends Error {
  override readonly name = 'WireError'
}

/** The message has more elements of repeated fields than `Reader.elementsLeft` allowed. */
export class TooManyElements extends WireError {}

/** The largest small integer of V8, which no message reaches. */
export const ELEMENTS_UNLIMITED = 2 ** 30 - 1

/** A byte order mark is preserved, as in Go. */
const utf8 = new TextDecoder('utf-8', { ignoreBOM: true })
const EMPTY = new Uint8Array(0)
/** The low and the high half of the integer that was read last. */
const words = new Uint32Array(2) as Uint32Array & { 0: number; 1: number }
const wide = new BigUint64Array(words.buffer)

/**
 * A cursor over protobuf bytes. Bytes fields are returned as views of the input, so a caller that
 * keeps one beyond the input's lifetime must copy it. As strict as etcd's decoder: a known field
 * with the wrong wire type, an unmatched end-group, and wire types 6 and 7 are errors. These errors
 * are what distinguishes a v2 Raft entry from a v3 one.
 */
export class Reader {
  bytesIn: Uint8Array
  position: number
  /** Elements of repeated fields that may still be decoded. Each takes far more than its bytes. */
  elementsLeft = ELEMENTS_UNLIMITED

  constructor(bytesIn: Uint8Array, position = 0) {
    this.bytesIn = bytesIn
    this.position = position
  }

  /** A field's tag: its number and wire type. Numbers above 2^29 - 1 are errors. */
  tag(): number {
    const bytes = this.bytesIn
    const first = bytes[this.position]
    if (first !== undefined && first < 0x80) {
      this.position++
      return first
    }
    readVarint(this)
    if (words[1] !== 0) throw new WireError('illegal tag')
    return words[0]
  }

  /** The low 32 bits of an unsigned varint (enums, uint32). */
  uint32(): number {
    const bytes = this.bytesIn
    const first = bytes[this.position]
    if (first !== undefined && first < 0x80) {
      this.position++
      return first
    }
    readVarint(this)
    return words[0]
  }

  /** Reads a length prefix. The data that follows must not extend past `end`. */
  length(end: number): number {
    const first = this.bytesIn[this.position]
    if (first !== undefined && first < 0x80 && first < end - this.position) {
      this.position++
      return first
    }
    readVarint(this)
    if (words[1] !== 0 || words[0] > end - this.position) throw new WireError('unexpected EOF')
    return words[0]
  }

  bool(): boolean {
    readVarint(this)
    return words[0] !== 0 || words[1] !== 0
  }

  /** uint64 as number; saturates at 2^53 - 1, beyond which no counter of ours can be. */
  counter(): number {
    const bytes = this.bytesIn
    const first = bytes[this.position]
    if (first !== undefined && first < 0x80) {
      this.position++
      return first
    }
    readVarint(this)
    if (words[1] >= 0x200000) return MAX_COUNTER
    return words[1] * 0x1_0000_0000 + words[0]
  }

  /** int64 as number; saturates at +-(2^53 - 1). */
  signedCounter(): number {
    const bytes = this.bytesIn
    const first = bytes[this.position]
    if (first !== undefined && first < 0x80) {
      this.position++
      return first
    }
    readVarint(this)
    const high = words[1] | 0
    if (high >= 0x200000) return MAX_COUNTER
    if (high < -0x200000) return -MAX_COUNTER
    const value = high * 0x1_0000_0000 + words[0]
    return Math.max(value, -MAX_COUNTER)
  }

  int32(): number {
    readVarint(this)
    return words[0] | 0
  }

  id(): bigint {
    readVarint(this)
    return wide[0] as bigint
  }

  signedId(): bigint {
    return BigInt.asIntN(64, this.id())
  }

  bytes(end: number): Uint8Array {
    const length = this.length(end)
    if (length === 0) return EMPTY
    const { bytesIn, position } = this
    this.position = position + length
    // `subarray` looks up the species constructor first, and takes twice as long.
    return new Uint8Array(bytesIn.buffer, bytesIn.byteOffset + position, length)
  }

  string(end: number): string {
    const length = this.length(end)
    if (length === 0) return ''
    const start = this.position
    this.position = start + length
    return utf8.decode(this.bytesIn.subarray(start, this.position))
  }

  /** A string that can hold arbitrary bytes, as Go's can (see `textFromBytes`). */
  text(end: number): string {
    return textFromBytes(this.bytes(end))
  }

  /** Skips the value of an unknown field whose tag was just read. */
  skip(tag: number, end: number, depth = 0): void {
    if (tag >>> 3 === 0) throw new WireError(`illegal tag ${tag}`)
    switch (tag & 7) {
      case 0:
        readVarint(this)
        break
      case 1:
        this.position += 8
        break
      case 2: {
        const length = this.length(end)
        this.position += length
        break
      }
      case 3: {
        if (depth >= 64) throw new WireError('groups are nested too deeply')
        for (;;) {
          if (this.position >= end) throw new WireError('unexpected EOF')
          const inner = this.tag()
          if ((inner & 7) === 4) break
          this.skip(inner, end, depth + 1)
        }
        break
      }
      case 5:
        this.position += 4
        break
      default:
        throw new WireError(`illegal wire type ${tag & 7}`)
    }
    if (this.position > end) throw new WireError('unexpected EOF')
  }
}

/** Reads an integer of up to 64 bits into `words`. */
function readVarint(reader: Reader): void {
  const bytes = reader.bytesIn
  let low = 0
  let high = 0
  let shift = 0
  for (;;) {
    const byte = bytes[reader.position++]
    if (byte === undefined) throw new WireError('unexpected EOF')
    const part = byte & 0x7f
    if (shift < 28) low |= part << shift
    else if (shift === 28) {
      low |= part << 28
      high = part >>> 4
    } else high |= part << (shift - 32)
    if (byte < 0x80) break
    shift += 7
    if (shift > 63) throw new WireError('integer overflow')
  }
  words[0] = low
  words[1] = high
}
