import {
  acquirePart,
  bytesOf,
  type Part,
  POOLED_BYTES_MAX,
  releaseParts,
} from '../../base/bytes/buffer-pool.js'
import { invariant } from '../../base/invariant.js'
import { ALLOWANCE_MS } from '../../base/scheduling/iteration-budget.js'
import type { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import { Writer } from '../../wire/writer.js'
import { BODY, FRAME_HEADER_BYTES, writeUint32 } from './frame-header.js'
import { FrameReader, type FrameReceiver } from './frame-reader.js'
import type { RingReader, RingWriter } from './ring-buffer.js'

/** This much buffered output is flushed immediately. */
const FLUSH_BYTES = 65_536
/** Bytes read from the ring per event-loop iteration. */
const QUANTUM_BYTES = 262_144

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
  readonly #reader: FrameReader
  readonly #budget: MemoryBudget | undefined
  readonly #writer = new Writer(2 * FLUSH_BYTES)
  #waiting: Part[] = []
  /** How much of the first waiting part is in the ring. */
  #sentBytes = 0
  #waitingBytes = 0
  /** Offset of the frame that is being written; -1 if there is none. */
  #start = -1
  /** The last frame, while `reopen` can extend it: its key and its offset. */
  #lastKey: readonly Part[] | undefined
  #lastStart = 0
  #isScheduled = false
  #isClosed = false
  #drainListener: (() => void) | undefined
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
    this.#reader = new FrameReader(incoming, onFrame)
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
  }

  /** Begins a frame. Write its payload to the writer, and then call `end` or `abort`. */
  begin(kind: number, tag: number, id: number, number = 0, flags = 0): Writer {
    invariant(this.#start < 0, 'one frame is written at a time')
    this.#lastKey = undefined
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

  /** Ends a frame. With a `key`, it can be extended until the next frame or flush. */
  end(key?: readonly Part[]): void {
    const writer = this.#writer
    const start = this.#start
    writeUint32(writer.buffer, start, writer.position - start - FRAME_HEADER_BYTES)
    this.#start = -1
    this.#lastKey = key
    this.#lastStart = start
    if (writer.position >= FLUSH_BYTES) this.flush()
  }

  /** The key of the last frame, if that frame can still be extended. */
  get lastKey(): readonly Part[] | undefined {
    return this.#lastKey
  }

  /** Continues the payload of the last frame. Call `end` afterwards. */
  reopen(): Writer {
    invariant(this.#lastKey !== undefined, 'only a frame with a key is extended')
    this.#start = this.#lastStart
    return this.#writer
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
   * Attaches a large payload to the next frame, and takes over its parts. They are copied straight
   * into the ring, and wait without a copy while it is full. `memory` is one of BODY_MEMORY.
   */
  attach(parts: readonly Part[], memory: number): void {
    const { buffer } = this.begin(BODY, memory, 0)
    writeUint32(buffer, this.#start, lengthOf(parts))
    this.#start = -1
    this.#writeBuffered()
    if (this.#isClosed) return
    for (const part of parts) this.#enqueue(part)
    this.#sendWaiting()
    if (this.#outgoing.usedBytes >= FLUSH_BYTES) this.#wakeReader()
  }

  /** Passes all buffered frames to the other side now. */
  flush(): void {
    this.#lastKey = undefined
    this.#writeBuffered()
    if (this.#waiting.length > 0) this.#sendWaiting()
    if (this.#outgoing.usedBytes > 0) this.#wakeReader()
  }

  #wakeReader(): void {
    if (!this.#isClosed && this.#outgoing.shouldWakeReader()) this.#wakeup.wake()
  }

  /** Empties the writer into the ring, or into the queue. */
  #writeBuffered(): void {
    const writer = this.#writer
    const { buffer, position } = writer
    let sent = this.#isClosed ? position : 0
    if (sent < position && this.#waiting.length === 0)
      sent = this.#outgoing.write(buffer, 0, position)
    if (position - sent > POOLED_BYTES_MAX) {
      this.#enqueue(buffer.subarray(sent, position))
      writer.buffer = new Uint8Array(2 * FLUSH_BYTES)
    } else if (sent < position) {
      const part = acquirePart(position - sent)
      bytesOf(part).set(buffer.subarray(sent, position))
      this.#enqueue(part)
    }
    writer.reset()
  }

  #enqueue(part: Part): void {
    this.#waiting.push(part)
    this.#waitingBytes += part.length
    this.#budget?.reserve('output', part.length)
  }

  #sendWaiting(): void {
    let at = 0
    for (;;) {
      const part = this.#waiting[at]
      if (part === undefined) break
      const sent = this.#outgoing.write(bytesOf(part), this.#sentBytes, part.length)
      this.#waitingBytes -= sent
      this.#budget?.release('output', sent)
      this.#sentBytes += sent
      if (this.#sentBytes === part.length) {
        this.#sentBytes = 0
        at++
      } else if (sent === 0 && this.#outgoing.waitForSpace()) break
    }
    if (at > 0) releaseParts(this.#waiting.splice(0, at))
  }

  #onWakeup(): void {
    if (this.#waiting.length > 0) {
      this.#sendWaiting()
      this.#wakeReader()
    }
    if (this.#waiting.length === 0) this.#drainListener?.()
    let receivedBytes = 0
    const untilMs = performance.now() + ALLOWANCE_MS.newInput
    while (!this.#isClosed) {
      const count = this.#reader.read(untilMs)
      if (count === 0) {
        if (this.#incoming.sleep(this.#reader.neededBytes)) return
        continue
      }
      if (this.#incoming.shouldWakeWriter()) this.#wakeup.wake()
      receivedBytes += count
      if (receivedBytes < QUANTUM_BYTES && performance.now() <= untilMs) continue
      // Yield to the event loop.
      setImmediate(this.#resume)
      return
    }
  }
}

/** The number of bytes in all parts. */
export function lengthOf(parts: readonly Part[]): number {
  let length = 0
  for (const part of parts) length += part.length
  return length
}
