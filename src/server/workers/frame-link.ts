import { bytesOf, type Part } from '../../base/bytes/buffer-pool.js'
import { ownedBytes } from '../../base/bytes/owned-bytes.js'
import { invariant } from '../../base/invariant.js'
import type { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import { Writer } from '../../wire/writer.js'
import type { RingReader, RingWriter } from './ring-buffer.js'

/**
 * The frame header, little-endian: payload length (4 bytes), kind (1), tag (1), flags (2), id (4)
 * and number (4).
 */
export const FRAME_HEADER_BYTES = 16
/** This much buffered output is flushed immediately. */
const FLUSH_BYTES = 65_536
/** Bytes read from the ring at once, and per event-loop iteration. */
const READ_BYTES_MAX = 65_536
const QUANTUM_BYTES = 262_144

/** A frame header. The object is reused for all frames, so copy any value that you keep. */
export interface FrameHeader {
  readonly kind: number
  /** A method index or a status, depending on the kind. */
  readonly tag: number
  readonly flags: number
  /** Of a call, a connection or a tunnel. */
  readonly id: number
  readonly number: number
}

/** Receives each frame in order. It may keep `bytes`, which are never overwritten. */
export type FrameReceiver = (
  header: FrameHeader,
  bytes: Uint8Array,
  start: number,
  end: number,
) => void

/** Wakes the thread at the other end, and is woken by it. */
export interface Wakeup {
  wake(): void
  onWake(listener: () => void): void
}

interface FrameLinkOptions {
  readonly incoming: RingReader
  readonly outgoing: RingWriter
  readonly wakeup: Wakeup
  readonly onFrame: FrameReceiver
  /** Counts `waitingBytes` as output. */
  readonly budget?: MemoryBudget | undefined
}

const resolved = Promise.resolve()

/**
 * An ordered, bidirectional frame channel between two threads. Frames written in one event-loop
 * iteration are flushed together, and wake the other side at most once. Frames that do not fit the
 * ring are queued without a limit, so writers should check `waitingBytes`.
 */
export class FrameLink {
  readonly #incoming: RingReader
  readonly #outgoing: RingWriter
  readonly #wakeup: Wakeup
  readonly #onFrame: FrameReceiver
  readonly #budget: MemoryBudget | undefined
  readonly #writer = new Writer(2 * FLUSH_BYTES)
  readonly #header = { kind: 0, tag: 0, flags: 0, id: 0, number: 0 }
  #waiting: Uint8Array[] = []
  #waitingBytes = 0
  /** Offset of the frame that is being written; -1 if there is none. */
  #start = -1
  /** The payload of `sendShared`, while its frame is open. */
  #shared: readonly Part[] | undefined
  #sharedBytes = 0
  #sharedStart = 0
  #isScheduled = false
  #isClosed = false
  #drainListener: (() => void) | undefined
  /** A partially received frame. */
  #partial: Uint8Array | undefined
  #partialBytes = 0
  readonly #flushScheduled = (): void => {
    this.#isScheduled = false
    this.flush()
  }
  readonly #resume = (): void => this.#onWakeup()

  constructor({ incoming, outgoing, wakeup, onFrame, budget }: FrameLinkOptions) {
    this.#budget = budget
    this.#incoming = incoming
    this.#outgoing = outgoing
    this.#wakeup = wakeup
    this.#onFrame = onFrame
    wakeup.onWake(() => this.#onWakeup())
  }

  /** Bytes queued because the ring is full. */
  get waitingBytes(): number {
    return this.#waitingBytes
  }

  /** Calls `listener` after each wakeup that leaves no bytes waiting; replaces an earlier one. */
  onDrain(listener: () => void): void {
    this.#drainListener = listener
  }

  /** Starts receiving frames. */
  start(): void {
    this.#onWakeup()
  }

  /** Nothing is sent or received any more. */
  close(): void {
    this.#isClosed = true
    this.#waiting = []
    this.#budget?.release('output', this.#waitingBytes)
    this.#waitingBytes = 0
    this.#partial = undefined
  }

  /** Begins a frame. Write its payload to the writer, and then call `end` or `abort`. */
  begin(kind: number, tag: number, id: number, number = 0, flags = 0): Writer {
    invariant(this.#start < 0, 'one frame is written at a time')
    if (this.#shared !== undefined) this.#endShared()
    if (!this.#isScheduled) {
      this.#isScheduled = true
      void resolved.then(this.#flushScheduled)
    }
    const writer = this.#writer
    if (writer.position + FRAME_HEADER_BYTES > writer.buffer.length)
      writer.reserve(FRAME_HEADER_BYTES)
    const { buffer, position: start } = writer
    this.#start = start
    buffer[start + 4] = kind
    buffer[start + 5] = tag
    buffer[start + 6] = flags
    buffer[start + 7] = 0
    writeUint32(buffer, start + 8, id)
    writeUint32(buffer, start + 12, number)
    writer.position = start + FRAME_HEADER_BYTES
    return writer
  }

  end(): void {
    const writer = this.#writer
    const start = this.#start
    writeUint32(writer.buffer, start, writer.position - start - FRAME_HEADER_BYTES)
    this.#start = -1
    if (writer.position >= FLUSH_BYTES) this.flush()
  }

  /** Discards what was written since `begin`. */
  abort(): void {
    this.#writer.position = this.#start
    this.#start = -1
  }

  /** Sends a whole frame, with an optional payload. */
  send(kind: number, id: number, payload?: Uint8Array, number = 0, tag = 0): void {
    const writer = this.begin(kind, tag, id, number)
    if (payload !== undefined) writer.raw(payload)
    this.end()
  }

  /**
   * Sends one payload to many calls. If `parts` is the same array as in the previous call, only the
   * id is appended to that frame. The frame has `number` bytes of payload, followed by the ids.
   * Returns the payload's length.
   */
  sendShared(kind: number, id: number, parts: readonly Part[]): number {
    const writer = this.#writer
    if (parts !== this.#shared) {
      this.begin(kind, 0, 0)
      const from = writer.position
      for (const part of parts) writer.raw(bytesOf(part))
      writeUint32(writer.buffer, this.#start + 12, writer.position - from)
      this.#shared = parts
      this.#sharedBytes = writer.position - from
      this.#sharedStart = this.#start
      this.#start = -1
    }
    if (writer.position + 4 > writer.buffer.length) writer.reserve(4)
    writeUint32(writer.buffer, writer.position, id)
    writer.position += 4
    return this.#sharedBytes
  }
  #endShared(): void {
    this.#shared = undefined
    this.#start = this.#sharedStart
    this.end()
  }

  /** Passes all buffered frames to the other side now. */
  flush(): void {
    if (this.#shared !== undefined) this.#endShared()
    const writer = this.#writer
    const { buffer, position } = writer
    if (position === 0 || this.#isClosed) {
      writer.reset()
      return
    }
    let sent = 0
    if (this.#waiting.length === 0) sent = this.#outgoing.write(buffer, 0, position)
    if (sent === position) writer.reset()
    else {
      const rest = buffer.subarray(sent, position)
      const owned = ownedBytes(rest)
      this.#waiting.push(owned)
      this.#waitingBytes += owned.length
      this.#budget?.reserve('output', owned.length)
      // Without a copy, the queue has taken over the buffer.
      if (owned === rest) writer.buffer = new Uint8Array(2 * FLUSH_BYTES)
      writer.reset()
      this.#sendWaiting()
    }
    if (this.#outgoing.shouldWakeReader()) this.#wakeup.wake()
  }

  #sendWaiting(): void {
    let at = 0
    for (;;) {
      const bytes = this.#waiting[at]
      if (bytes === undefined) break
      const sent = this.#outgoing.write(bytes, 0, bytes.length)
      this.#waitingBytes -= sent
      this.#budget?.release('output', sent)
      if (sent === bytes.length) {
        at++
        continue
      }
      this.#waiting[at] = bytes.subarray(sent)
      if (sent === 0 && this.#outgoing.waitForSpace()) break
    }
    if (at > 0) this.#waiting = this.#waiting.slice(at)
  }

  #onWakeup(): void {
    if (this.#waiting.length > 0) {
      this.#sendWaiting()
      if (this.#outgoing.shouldWakeReader()) this.#wakeup.wake()
    }
    if (this.#waiting.length === 0) this.#drainListener?.()
    let receivedBytes = 0
    while (!this.#isClosed) {
      const bytes = this.#incoming.read(READ_BYTES_MAX)
      if (bytes === undefined) {
        if (this.#incoming.sleep()) return
        continue
      }
      if (this.#incoming.shouldWakeWriter()) this.#wakeup.wake()
      this.#receive(bytes)
      receivedBytes += bytes.length
      if (receivedBytes < QUANTUM_BYTES) continue
      // Yield to the event loop.
      setImmediate(this.#resume)
      return
    }
  }

  #receive(bytes: Uint8Array): void {
    let at = 0
    if (this.#partial !== undefined) {
      at = this.#continuePartial(bytes)
      if (at < 0) return
    }
    while (at + FRAME_HEADER_BYTES <= bytes.length) {
      const end = at + FRAME_HEADER_BYTES + readUint32(bytes, at)
      if (end > bytes.length) break
      this.#deliver(bytes, at, end)
      at = end
    }
    if (at < bytes.length) this.#storePartial(bytes.subarray(at))
  }

  /** Stores the start of a frame, in a buffer for the whole frame once its length is known. */
  #storePartial(rest: Uint8Array): void {
    const isKnown = rest.length >= FRAME_HEADER_BYTES
    const length = FRAME_HEADER_BYTES + (isKnown ? readUint32(rest, 0) : 0)
    this.#partial = new Uint8Array(length)
    this.#partial.set(rest)
    this.#partialBytes = rest.length
  }

  /**
   * Continues the partial frame. Returns the offset of the next frame, or -1 if it is still
   * incomplete.
   */
  #continuePartial(bytes: Uint8Array): number {
    let at = 0
    for (;;) {
      const partial = this.#partial as Uint8Array
      const count = Math.min(partial.length - this.#partialBytes, bytes.length - at)
      partial.set(bytes.subarray(at, at + count), this.#partialBytes)
      this.#partialBytes += count
      at += count
      if (this.#partialBytes < partial.length) return -1
      const length = FRAME_HEADER_BYTES + readUint32(partial, 0)
      if (length > partial.length) {
        this.#storePartial(partial)
        continue
      }
      this.#partial = undefined
      this.#deliver(partial, 0, length)
      return at
    }
  }

  #deliver(bytes: Uint8Array, at: number, end: number): void {
    const header = this.#header
    header.kind = bytes[at + 4] as number
    header.tag = bytes[at + 5] as number
    header.flags = bytes[at + 6] as number
    header.id = readUint32(bytes, at + 8)
    header.number = readUint32(bytes, at + 12)
    this.#onFrame(header, bytes, at + FRAME_HEADER_BYTES, end)
  }
}

/** Reads an unsigned 32-bit little-endian number. */
function readUint32(bytes: Uint8Array, at: number): number {
  return (
    ((bytes[at] as number) |
      ((bytes[at + 1] as number) << 8) |
      ((bytes[at + 2] as number) << 16) |
      ((bytes[at + 3] as number) << 24)) >>>
    0
  )
}

function writeUint32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value
  bytes[at + 1] = value >>> 8
  bytes[at + 2] = value >>> 16
  bytes[at + 3] = value >>> 24
}
