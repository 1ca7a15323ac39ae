/**
 * Splits a stream that arrives in arbitrary chunks into frames, without scanning any byte twice.
 */
import { invariant } from '../../../base/invariant.js'
import type { Message } from '../../../wire/raftpb.js'
import { type DecoderSizes, KEPT_BUFFER_FACTOR, PEER_SIZES } from '../context/peer-limits.js'

/** The peer sent malformed stream data. The connection is closed. */
export class StreamFormatError extends Error {
  override readonly name = 'StreamFormatError'
}

/** Size of a slab, in multiples of the largest frame that shares one. */
const SLAB_FRAMES = 4

/** Reads an unsigned big-endian 64-bit number; throws if it is not a safe integer. */
export function readU64(bytes: Uint8Array, at: number): number {
  // Creating a DataView would cost several times as much as the read itself.
  let high = 0
  let low = 0
  for (let next = at; next < at + 4; next++) {
    high = high * 256 + (bytes[next] ?? 0)
    low = low * 256 + (bytes[next + 4] ?? 0)
  }
  if (high > 0x1fffff) throw new StreamFormatError('rafthttp: error limit exceeded')
  return high * 0x1_0000_0000 + low
}

export interface FrameSink {
  /** `bytes` is the size of the message's frame. For a link heartbeat, `message` is undefined. */
  onFrame(message: Message | undefined, bytes: number): void
}

/**
 * States: between frames (nothing pending) or inside a frame (its bytes so far are pending). Memory
 * is allocated for bytes that have arrived, never for a declared length.
 */
export abstract class FrameDecoder {
  readonly #sink: FrameSink
  readonly #sizes: DecoderSizes
  #pending = new Uint8Array(0)
  #pendingBytes = 0
  #slab = new ArrayBuffer(0)
  #slabUsedBytes = 0
  #isStopped = false
  /** Whether a link heartbeat has arrived since a large `#pending` was last released. */
  #isReleaseDue = false
  /** The largest frame since then, bytes. */
  #largestBytes = 0

  constructor(sink: FrameSink, sizes: DecoderSizes = PEER_SIZES) {
    this.#sizes = sizes
    this.#sink = sink
  }

  /**
   * The end offset of the frame that begins at `start`, or -1 if more input is needed. An
   * implementation may remember how far it has scanned: the next call is for the same frame.
   */
  protected abstract frameEnd(bytes: Uint8Array, start: number, end: number): number

  /** Decodes one complete frame. The message takes ownership of the bytes. */
  protected abstract decode(frame: Uint8Array): Message | undefined

  /** Decodes a frame and copies what the message needs; undefined leaves it to `decode`. */
  protected decodeBorrowed?(frame: Uint8Array): Message | undefined

  /** Stops decoding and ignores the remaining input. May be called from `onFrame`. */
  stop(): void {
    this.#isStopped = true
    this.#pending = new Uint8Array(0)
    this.#pendingBytes = 0
  }

  /** Consumes the next chunk; the caller may reuse it afterwards. Throws StreamFormatError. */
  feed(input: Uint8Array): void {
    this.#decodeInput(input)
    if (this.#isReleaseDue && this.#pendingBytes === 0) this.#releaseLargePending()
  }

  #decodeInput(input: Uint8Array): void {
    if (this.#pendingBytes === 0) {
      const used = this.#decodeFrames(input, input.length)
      if (used < input.length && !this.#isStopped) this.#appendPending(input.subarray(used))
      return
    }
    this.#appendPending(input)
    const used = this.#decodeFrames(this.#pending, this.#pendingBytes)
    if (used === 0 || this.#isStopped) return
    this.#pending.copyWithin(0, used, this.#pendingBytes)
    this.#pendingBytes -= used
  }

  #releaseLargePending(): void {
    this.#isReleaseDue = false
    const neededBytes = KEPT_BUFFER_FACTOR * this.#largestBytes
    this.#largestBytes = 0
    if (this.#pending.length <= Math.max(this.#sizes.pendingKeptBytesMax, neededBytes)) return
    this.#pending = new Uint8Array(0)
  }

  #decodeFrames(bytes: Uint8Array, end: number): number {
    let start = 0
    while (start < end && !this.#isStopped) {
      const frameEnd = this.frameEnd(bytes, start, end)
      if (frameEnd < 0) break
      invariant(frameEnd > start && frameEnd <= end, 'a frame lies within the input')
      const frame = bytes.subarray(start, frameEnd)
      const message = this.decodeBorrowed?.(frame) ?? this.decode(this.#copy(frame))
      start = frameEnd
      if (frame.length > this.#largestBytes) this.#largestBytes = frame.length
      if (message === undefined) this.#isReleaseDue = true
      this.#sink.onFrame(message, frame.length)
    }
    return start
  }

  #copy(frame: Uint8Array): Uint8Array {
    const size = frame.length
    const isShared = size >= this.#sizes.sharedBytesMin && size < this.#sizes.sharedBytesMax
    const copy = isShared ? this.#allocateInSlab(size) : new Uint8Array(size)
    copy.set(frame)
    return copy
  }

  #allocateInSlab(bytes: number): Uint8Array {
    if (this.#slabUsedBytes + bytes > this.#slab.byteLength) {
      this.#slab = new ArrayBuffer(SLAB_FRAMES * this.#sizes.sharedBytesMax)
      this.#slabUsedBytes = 0
    }
    const view = new Uint8Array(this.#slab, this.#slabUsedBytes, bytes)
    this.#slabUsedBytes += bytes
    return view
  }

  #appendPending(input: Uint8Array): void {
    const needed = this.#pendingBytes + input.length
    if (needed > this.#pending.length) {
      const grown = new Uint8Array(
        Math.max(this.#sizes.pendingBytesMin, needed, this.#pending.length * 2),
      )
      grown.set(this.#pending.subarray(0, this.#pendingBytes))
      this.#pending = grown
    }
    this.#pending.set(input, this.#pendingBytes)
    this.#pendingBytes = needed
  }
}
