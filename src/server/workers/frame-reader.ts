import { acquirePart, bytesOf, type Part, POOLED_BYTES_MAX } from '../../base/bytes/buffer-pool.js'
import { allocatePadded } from '../../wire/padded-buffer.js'
import {
  BODY,
  BODY_MEMORY,
  FRAME_HEADER_BYTES,
  type FrameHeader,
  readUint32,
} from './frame-header.js'
import type { RingReader } from './ring-buffer.js'

/** Consecutive frames share one buffer of at most this size. */
const BATCH_BYTES_MAX = 65_536
const NO_SPACE = Buffer.alloc(0)

/** Receives each frame in order. It may keep `bytes`, which are never overwritten. */
export type FrameReceiver = (
  header: FrameHeader,
  bytes: Uint8Array,
  start: number,
  end: number,
) => void

/** Reads frames from a ring buffer. Each byte is copied once, to where its receiver needs it. */
export class FrameReader {
  readonly #ring: RingReader
  readonly #onFrame: FrameReceiver
  readonly #header = {
    kind: 0,
    tag: 0,
    flags: 0,
    id: 0,
    number: 0,
    body: undefined as Part[] | undefined,
  }
  readonly #bodyHeader = Buffer.alloc(FRAME_HEADER_BYTES)
  /** The frames that are being read; undefined while a body is read. */
  #batch: Buffer | undefined
  /** The unfilled rest of the batch, or of the last part of the body. */
  #space: Buffer = NO_SPACE
  /** Bytes of the body that have no part yet. */
  #bodyBytesLeft = 0
  /** The frames of a batch for which there was no time. */
  #undelivered: Uint8Array | undefined

  constructor(ring: RingReader, onFrame: FrameReceiver) {
    this.#ring = ring
    this.#onFrame = onFrame
  }

  /** How many bytes the ring must hold for `read` to make progress. */
  get neededBytes(): number {
    return this.#space.length > 0 || this.#bodyBytesLeft > 0 ? 1 : FRAME_HEADER_BYTES
  }

  /**
   * Reads a batch of frames or a part of a body, and returns the number of bytes. The frames after
   * `untilMs`, a time of `performance.now`, are delivered by the next call.
   */
  read(untilMs = Number.POSITIVE_INFINITY): number {
    const undelivered = this.#undelivered
    if (undelivered !== undefined) return this.#deliver(undelivered, untilMs)
    const usedBytes = this.#ring.usedBytes
    if (usedBytes < this.neededBytes) return 0
    if (this.#space.length === 0) {
      if (this.#bodyBytesLeft > 0) this.#addPart()
      else if (this.#ring.peek(4) === BODY) return this.#beginBody()
      else this.#space = this.#batch = Buffer.allocUnsafeSlow(this.#batchBytes(usedBytes))
    }
    const count = this.#ring.read(this.#space)
    this.#space = count === this.#space.length ? NO_SPACE : this.#space.subarray(count)
    const batch = this.#batch
    if (batch !== undefined && this.#space.length === 0) {
      this.#batch = undefined
      this.#deliver(batch, untilMs)
    }
    return count
  }

  /** The size of the next frame, and of the complete frames after it that can share its buffer. */
  #batchBytes(usedBytes: number): number {
    const bytesMax = Math.min(usedBytes, BATCH_BYTES_MAX)
    let bytes = this.#frameBytes(0)
    while (bytes + FRAME_HEADER_BYTES <= bytesMax && this.#ring.peek(bytes + 4) !== BODY) {
      const end = bytes + this.#frameBytes(bytes)
      if (end > bytesMax) break
      bytes = end
    }
    return bytes
  }

  #frameBytes(offset: number): number {
    const ring = this.#ring
    const low = ring.peek(offset) | (ring.peek(offset + 1) << 8) | (ring.peek(offset + 2) << 16)
    return FRAME_HEADER_BYTES + low + ring.peek(offset + 3) * 0x100_0000
  }

  #beginBody(): number {
    const header = this.#bodyHeader
    this.#ring.read(header)
    const length = readUint32(header, 0)
    this.#header.body = []
    if (header[5] === BODY_MEMORY.POOLED) this.#bodyBytesLeft = length
    else this.#fill(allocatePadded(length))
    return FRAME_HEADER_BYTES
  }

  #addPart(): void {
    const length = Math.min(this.#bodyBytesLeft, POOLED_BYTES_MAX)
    this.#bodyBytesLeft -= length
    this.#fill(acquirePart(length))
  }

  /** The body is delivered with the next frame, so all bytes of the part are overwritten first. */
  #fill(part: Part): void {
    const { buffer, byteOffset, length } = bytesOf(part)
    this.#header.body?.push(part)
    this.#space = Buffer.from(buffer, byteOffset, length)
  }

  /** Returns the size of the delivered frames. */
  #deliver(bytes: Uint8Array, untilMs: number): number {
    this.#undelivered = undefined
    const header = this.#header
    for (let at = 0; at < bytes.length; ) {
      const start = at + FRAME_HEADER_BYTES
      header.kind = bytes[at + 4] as number
      header.tag = bytes[at + 5] as number
      header.flags = bytes[at + 6] as number
      header.id = readUint32(bytes, at + 8)
      header.number = readUint32(bytes, at + 12)
      at = start + readUint32(bytes, at)
      this.#onFrame(header, bytes, start, at)
      header.body = undefined
      if (at < bytes.length && performance.now() > untilMs) {
        this.#undelivered = bytes.subarray(at)
        return at
      }
    }
    return bytes.length
  }
}
