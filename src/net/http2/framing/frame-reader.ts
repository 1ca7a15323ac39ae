import { FLAG, FRAME, FRAME_BYTES_MAX, FRAME_HEADER_BYTES, PREFACE } from '../protocol.js'

/** Receives the frames of a connection in order. */
export interface FrameSink {
  /**
   * The payload is `bytes` from `start` to `end`. It may be kept, unless a client sent it in a full
   * DATA frame without padding: such a payload is valid only during the call.
   */
  onFrame(
    type: number,
    flags: number,
    streamId: number,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): void
  /** A frame header announces more than FRAME_BYTES_MAX; reading has stopped. */
  onFrameTooLarge(type: number, streamId: number, length: number): void
  /** The first bytes are not HTTP/2; reading has stopped. */
  onBadPreface(): void
  /** Asked after a DATA frame. On true, all further input waits for `FrameReader.resume`. */
  shouldYield?(): boolean
}

const FULL_FRAME_BYTES = FRAME_HEADER_BYTES + FRAME_BYTES_MAX

/** The buffer of a full DATA frame that spanned chunks, for the next such frame of any client. */
let spareFrame: Uint8Array | undefined

const lengthAt = (bytes: Uint8Array, at: number): number =>
  ((bytes[at] ?? 0) << 16) | ((bytes[at + 1] ?? 0) << 8) | (bytes[at + 2] ?? 0)

/** Whether the header of a full DATA frame without padding starts at `at`. */
const isFullData = (bytes: Uint8Array, at: number): boolean =>
  bytes.length - at >= FRAME_HEADER_BYTES &&
  lengthAt(bytes, at) === FRAME_BYTES_MAX &&
  bytes[at + 3] === FRAME.DATA &&
  ((bytes[at + 4] ?? 0) & FLAG.PADDED) === 0

/**
 * Splits socket chunks into frames, after the client preface. A frame within one chunk is passed on
 * without copying. A frame that spans chunks is assembled in a buffer of its own size.
 */
export class FrameReader {
  readonly #sink: FrameSink
  readonly #isFromClient: boolean
  #prefaceRead = 0
  /** The beginning of a frame that is not complete; undefined between frames. */
  #partial: Uint8Array | undefined
  #partialRead = 0
  #isStopped = false
  /** The input after the sink has yielded; undefined while it is reading. */
  #postponed: Uint8Array[] | undefined

  /** `from` is the side that sends the frames. Only a client sends the preface before them. */
  constructor(sink: FrameSink, from: 'client' | 'server' = 'client') {
    this.#sink = sink
    this.#isFromClient = from === 'client'
    if (from === 'server') this.#prefaceRead = PREFACE.length
  }

  /** Whether a frame has begun and is not complete. */
  get isInsideFrame(): boolean {
    return this.#partial !== undefined
  }

  /** Whether input waits for `resume`. The caller must limit how much more it pushes. */
  get hasYielded(): boolean {
    return this.#postponed !== undefined
  }

  /** The size of the input that waits. */
  get postponedBytes(): number {
    return this.#postponed?.reduce((sum, chunk) => sum + chunk.length, 0) ?? 0
  }

  /** Makes all further input wait for `resume`. */
  postpone(): void {
    this.#postponed ??= []
  }

  /** Continues with the input that has waited, until the sink yields again. */
  resume(): void {
    const chunks = this.#postponed ?? []
    this.#postponed = undefined
    for (const chunk of chunks) this.push(chunk)
  }

  /** Stops parsing and discards all further input. */
  stop(): void {
    this.#isStopped = true
    this.#postponed = undefined
    this.#partial = undefined
  }

  push(chunk: Uint8Array): void {
    if (this.#isStopped) return
    let at = 0
    if (this.#prefaceRead < PREFACE.length) {
      at = this.#readPreface(chunk)
      if (at < 0) return
    }
    const end = chunk.length
    while (at < end && !this.#isStopped) {
      if (this.#postponed !== undefined) {
        this.#postponed.push(chunk.subarray(at))
        return
      }
      if (this.#partial !== undefined) {
        at = this.#continuePartial(this.#partial, chunk, at)
        continue
      }
      if (end - at < FRAME_HEADER_BYTES) {
        this.#beginPartial(FRAME_HEADER_BYTES, chunk, at)
        return
      }
      const length = lengthAt(chunk, at)
      if (length > FRAME_BYTES_MAX) {
        this.#tooLarge(chunk, at, length)
        return
      }
      const payload = at + FRAME_HEADER_BYTES
      if (end - payload < length) {
        this.#beginPartial(FRAME_HEADER_BYTES + length, chunk, at)
        return
      }
      at = payload + length
      const type = chunk[payload - 6] ?? 0
      this.#sink.onFrame(
        type,
        chunk[payload - 5] ?? 0,
        readStreamId(chunk, payload - 4),
        chunk,
        payload,
        at,
      )
      const mayYield = type === FRAME.DATA && at < end && !this.#isStopped
      if (mayYield && this.#sink.shouldYield?.() === true) this.postpone()
    }
  }

  /**
   * Like `push`, for a client's chunk after the preface, which the caller reuses. Copies everything
   * except the full DATA frames.
   */
  pushBorrowed(chunk: Uint8Array): void {
    for (let at = 0; at < chunk.length && !this.#isStopped; ) {
      if (this.#postponed !== undefined) {
        this.#postponed.push(new Uint8Array(chunk.subarray(at)))
        return
      }
      if (this.#partial !== undefined) {
        at = this.#continuePartial(this.#partial, chunk, at)
        continue
      }
      let end = at
      while (end < chunk.length && !isFullData(chunk, end))
        end += FRAME_HEADER_BYTES + lengthAt(chunk, end)
      const isCopied = end > at
      const frames = chunk.subarray(at, isCopied ? end : at + FULL_FRAME_BYTES)
      at += frames.length
      this.push(isCopied ? new Uint8Array(frames) : frames)
    }
  }

  /** Returns the offset of the first frame, or -1 if the preface is invalid. */
  #readPreface(chunk: Uint8Array): number {
    let at = 0
    while (at < chunk.length && this.#prefaceRead < PREFACE.length) {
      if (chunk[at] !== PREFACE[this.#prefaceRead]) {
        this.stop()
        this.#sink.onBadPreface()
        return -1
      }
      at++
      this.#prefaceRead++
    }
    return at
  }

  #beginPartial(needed: number, chunk: Uint8Array, at: number): void {
    const spare = this.#isFromClient && isFullData(chunk, at) ? spareFrame : undefined
    if (spare !== undefined) spareFrame = undefined
    const partial = spare ?? new Uint8Array(needed)
    partial.set(chunk.subarray(at))
    this.#partial = partial
    this.#partialRead = chunk.length - at
  }

  /** Returns the offset of the first unused byte of the chunk. */
  #continuePartial(partial: Uint8Array, chunk: Uint8Array, at: number): number {
    const take = Math.min(partial.length - this.#partialRead, chunk.length - at)
    partial.set(chunk.subarray(at, at + take), this.#partialRead)
    this.#partialRead += take
    if (this.#partialRead < partial.length) return at + take
    const length = lengthAt(partial, 0)
    if (partial.length === FRAME_HEADER_BYTES && length > 0) {
      if (length > FRAME_BYTES_MAX) this.#tooLarge(partial, 0, length)
      else {
        const whole = new Uint8Array(FRAME_HEADER_BYTES + length)
        whole.set(partial)
        this.#partial = whole
      }
      return at + take
    }
    this.#partial = undefined
    this.#sink.onFrame(
      partial[3] ?? 0,
      partial[4] ?? 0,
      readStreamId(partial, 5),
      partial,
      FRAME_HEADER_BYTES,
      partial.length,
    )
    if (this.#isFromClient && isFullData(partial, 0)) spareFrame = partial
    return at + take
  }

  #tooLarge(bytes: Uint8Array, at: number, length: number): void {
    this.stop()
    this.#sink.onFrameTooLarge(bytes[at + 3] ?? 0, readStreamId(bytes, at + 5), length)
  }
}

/** Reads four bytes without the reserved top bit: a stream id or a window increment. */
export function readStreamId(bytes: Uint8Array, at: number): number {
  return (
    (((bytes[at] ?? 0) & 0x7f) << 24) |
    ((bytes[at + 1] ?? 0) << 16) |
    ((bytes[at + 2] ?? 0) << 8) |
    (bytes[at + 3] ?? 0)
  )
}

/** Reads an unsigned 32-bit number: a setting's value or an error code. */
export function readUint32(bytes: Uint8Array, at: number): number {
  return readStreamId(bytes, at) + ((bytes[at] ?? 0) >= 0x80 ? 0x8000_0000 : 0)
}
