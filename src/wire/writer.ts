import { bytesFromText } from '../base/bytes/byte-text.js'
import { invariant } from '../base/invariant.js'

const words = new Uint32Array(2)
const wide = new BigUint64Array(words.buffer)
const utf8 = new TextEncoder()

/** Strings of at least this length are worth a call into the platform's encoder. */
const INTO_LENGTH_MIN = 64
/** Longer strings are encoded separately, to avoid reserving three times their length here. */
const INTO_LENGTH_MAX = 64 * 1024
/** Maximum number of UTF-8 bytes per UTF-16 code unit. */
const UTF8_BYTES_MAX = 3

/** Larger buffers are released after use instead of being kept for the next message. */
const KEPT_BYTES_MAX = 1 << 20
/** Capacity for the small fields after a large one, which would otherwise double the buffer. */
const SPARE_BYTES = 64

/**
 * A growing output buffer to which messages are appended. `take` returns a copy of the bytes and
 * resets the writer; `view` returns them without a copy, valid until the next call.
 */
export class Writer {
  buffer: Uint8Array
  position = 0

  constructor(bytes = 1024) {
    this.buffer = new Uint8Array(bytes)
  }

  /**
   * Ensures capacity for `bytes` more, which may then be written directly into `buffer`. Callers
   * that reserve for every field check the capacity first, to avoid the call.
   */
  reserve(bytes: number): void {
    const needed = this.position + bytes
    if (needed <= this.buffer.length) return
    const grown = new Uint8Array(Math.max(needed + SPARE_BYTES, this.buffer.length * 2))
    grown.set(this.buffer.subarray(0, this.position))
    this.buffer = grown
  }

  /** Empties the writer, and releases a buffer larger than `keptBytesMax`. */
  reset(keptBytesMax = KEPT_BYTES_MAX): void {
    this.position = 0
    if (this.buffer.length > keptBytesMax) this.buffer = new Uint8Array(1024)
  }

  /** Frees the unused capacity. */
  shrink(): void {
    this.buffer = this.buffer.slice(0, this.position)
  }

  /** The bytes so far, valid until the next write or reset. */
  view(): Uint8Array {
    return this.buffer.subarray(0, this.position)
  }

  /** A copy of the bytes so far, in a buffer of its own. The writer is empty afterwards. */
  take(): Uint8Array {
    const taken = this.buffer.slice(0, this.position)
    this.reset()
    return taken
  }

  byte(value: number): void {
    if (this.position + 1 > this.buffer.length) this.reserve(1)
    this.buffer[this.position++] = value
  }

  uint32(value: number): void {
    if (this.position + 5 > this.buffer.length) this.reserve(5)
    let rest = value >>> 0
    while (rest > 0x7f) {
      this.buffer[this.position++] = (rest & 0x7f) | 0x80
      rest >>>= 7
    }
    this.buffer[this.position++] = rest
  }

  /** An integer within +-(2^53 - 1). A negative one takes ten bytes, as protobuf's int64. */
  counter(value: number): void {
    if (value >= 0 && value <= 0xffffffff) {
      this.uint32(value)
      return
    }
    invariant(Number.isSafeInteger(value), 'a counter must be a safe integer')
    this.id(BigInt(value))
  }

  id(value: bigint): void {
    if (this.position + 10 > this.buffer.length) this.reserve(10)
    wide[0] = value
    const buffer = this.buffer
    let position = this.position
    let low = words[0] as number
    let high = words[1] as number
    while (high > 0 || low > 0x7f) {
      buffer[position++] = (low & 0x7f) | 0x80
      low = ((low >>> 7) | (high << 25)) >>> 0
      high >>>= 7
    }
    buffer[position++] = low
    this.position = position
  }

  int32(value: number): void {
    if (value >= 0) this.uint32(value)
    else this.id(BigInt(value))
  }

  bool(value: boolean): void {
    if (this.position + 1 > this.buffer.length) this.reserve(1)
    this.buffer[this.position++] = value ? 1 : 0
  }

  /** Inlined by hand, because this runs for every key and value. */
  bytes(value: Uint8Array): void {
    const { length } = value
    if (this.position + length + 5 > this.buffer.length) this.reserve(length + 5)
    const buffer = this.buffer
    let position = this.position
    let rest = length
    for (; rest > 0x7f; rest >>>= 7) buffer[position++] = (rest & 0x7f) | 0x80
    buffer[position++] = rest
    buffer.set(value, position)
    this.position = position + length
  }

  /** Bytes as they are, without a length. */
  raw(value: Uint8Array): void {
    if (this.position + value.length > this.buffer.length) this.reserve(value.length)
    this.buffer.set(value, this.position)
    this.position += value.length
  }

  /** Writes a string, including any raw bytes that `textFromBytes` escaped in it. */
  string(value: string): void {
    const length = value.length
    if (length >= INTO_LENGTH_MIN) {
      this.#longString(value)
      return
    }
    if (this.position + length + 1 > this.buffer.length) this.reserve(length + 1)
    const buffer = this.buffer
    const start = this.position
    let position = start + 1
    for (let at = 0; at < length; at++) {
      const code = value.charCodeAt(at)
      if (code > 0x7f) {
        this.bytes(bytesFromText(value))
        return
      }
      buffer[position++] = code
    }
    buffer[start] = length
    this.position = position
  }

  /**
   * Encodes in place, because a temporary array would cost several times the encoding. The length
   * prefix first assumes ASCII, which is nearly always right.
   */
  #longString(value: string): void {
    if (value.length > INTO_LENGTH_MAX) {
      this.bytes(bytesFromText(value))
      return
    }
    const start = this.position
    this.reserve(value.length * UTF8_BYTES_MAX + 5)
    this.uint32(value.length)
    const { written } = utf8.encodeInto(value, this.buffer.subarray(this.position))
    if (written === value.length) {
      this.position += written
      return
    }
    this.position = start
    this.bytes(bytesFromText(value))
  }

  /** Begins a nested message; give the result to `close` once its fields are written. */
  open(): number {
    if (this.position + 1 > this.buffer.length) this.reserve(1)
    return this.position++
  }

  /** Ends the nested message that `open` began, and writes its length prefix. */
  close(start: number): void {
    const length = this.position - start - 1
    if (length <= 0x7f) {
      this.buffer[start] = length
      return
    }
    let extra = 0
    for (let rest = length >>> 7; rest > 0; rest >>>= 7) extra++
    if (this.position + extra > this.buffer.length) this.reserve(extra)
    this.buffer.copyWithin(start + 1 + extra, start + 1, this.position)
    this.position += extra
    let rest = length
    let at = start
    while (rest > 0x7f) {
      this.buffer[at++] = (rest & 0x7f) | 0x80
      rest >>>= 7
    }
    this.buffer[at] = rest
  }
}
