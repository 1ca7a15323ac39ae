import { invariant } from '../../base/invariant.js'
import { Writer } from '../../wire/writer.js'
import type { RingReader, RingWriter } from './byte-ring.js'

/**
 * Before each frame: length of what follows (4 bytes), kind, tag, two bytes for flags, id (4) and
 * number (4), the lowest byte first.
 */
export const FRAME_HEAD_BYTES = 16
/** Collected output of this size leaves before the turn ends. */
const FLUSH_BYTES = 65_536
/** Bytes that one look into the ring takes, and one turn of the event loop. */
const TAKEN_BYTES_MAX = 65_536
const TURN_BYTES_MAX = 262_144

/** What a frame says before its content. One object for all frames: copy what is kept. */
export interface FrameHead {
  readonly kind: number
  /** A small number, by kind: a method, a status. */
  readonly tag: number
  readonly flags: number
  /** Of a call, a connection or a tunnel. */
  readonly id: number
  readonly number: number
}

/** Gets each frame as it came; the bytes are the receiver's, and do not change. */
export type FrameReceiver = (head: FrameHead, bytes: Uint8Array, start: number, end: number) => void

/** Wakes the thread at the other end, and is woken by it. */
export interface Bell {
  ring(): void
  onRing(listener: () => void): void
}

export interface FrameLinkOptions {
  readonly incoming: RingReader
  readonly outgoing: RingWriter
  readonly bell: Bell
  readonly onFrame: FrameReceiver
}

const returned = Promise.resolve()

/**
 * Frames between two threads, in both directions and in order. What is written in one turn of the
 * event loop leaves together, and wakes the other side once, if it sleeps. What the ring has no
 * room for waits here; `waitingBytes` is for those who can hold back.
 */
export class FrameLink {
  readonly #incoming: RingReader
  readonly #outgoing: RingWriter
  readonly #bell: Bell
  readonly #onFrame: FrameReceiver
  readonly #writer = new Writer(2 * FLUSH_BYTES)
  readonly #head = { kind: 0, tag: 0, flags: 0, id: 0, number: 0 }
  #waiting: Uint8Array[] = []
  #waitingBytes = 0
  /** Where the frame begins that is being written. */
  #start = -1
  /** The content that several calls get, while its frame is open. */
  #shared: readonly Uint8Array[] | undefined
  #sharedBytes = 0
  #sharedStart = 0
  #isScheduled = false
  #isClosed = false
  #drainListener: (() => void) | undefined
  /** A frame of which not all has come. */
  #partial: Uint8Array | undefined
  #partialBytes = 0
  readonly #endTurn = (): void => {
    this.#isScheduled = false
    this.flush()
  }
  readonly #goOn = (): void => this.#onRing()

  constructor({ incoming, outgoing, bell, onFrame }: FrameLinkOptions) {
    this.#incoming = incoming
    this.#outgoing = outgoing
    this.#bell = bell
    this.#onFrame = onFrame
    bell.onRing(() => this.#onRing())
  }

  /** Bytes that found no room in the ring. */
  get waitingBytes(): number {
    return this.#waitingBytes
  }

  /** Calls `listener` after each wakeup that leaves no bytes waiting; replaces an earlier one. */
  onDrain(listener: () => void): void {
    this.#drainListener = listener
  }

  /** Looks for frames now and from now on. */
  start(): void {
    this.#onRing()
  }

  /** Nothing is sent or received any more. */
  close(): void {
    this.#isClosed = true
    this.#waiting = []
    this.#waitingBytes = 0
    this.#partial = undefined
  }

  /** Begins a frame; its content goes into the writer, and then `end` or `abort` follows. */
  begin(kind: number, tag: number, id: number, number = 0, flags = 0): Writer {
    invariant(this.#start < 0, 'one frame is written at a time')
    if (this.#shared !== undefined) this.#endShared()
    if (!this.#isScheduled) {
      this.#isScheduled = true
      void returned.then(this.#endTurn)
    }
    const writer = this.#writer
    if (writer.position + FRAME_HEAD_BYTES > writer.buffer.length) writer.reserve(FRAME_HEAD_BYTES)
    const { buffer, position: start } = writer
    this.#start = start
    buffer[start + 4] = kind
    buffer[start + 5] = tag
    buffer[start + 6] = flags
    buffer[start + 7] = 0
    writeNumber(buffer, start + 8, id)
    writeNumber(buffer, start + 12, number)
    writer.position = start + FRAME_HEAD_BYTES
    return writer
  }

  end(): void {
    const writer = this.#writer
    const start = this.#start
    writeNumber(writer.buffer, start, writer.position - start - FRAME_HEAD_BYTES)
    this.#start = -1
    if (writer.position >= FLUSH_BYTES) this.flush()
  }

  /** Takes back what was written since `begin`. */
  abort(): void {
    this.#writer.position = this.#start
    this.#start = -1
  }

  /** A frame without content, or with this one. */
  send(kind: number, id: number, content?: Uint8Array, number = 0, tag = 0): void {
    const writer = this.begin(kind, tag, id, number)
    if (content !== undefined) writer.raw(content)
    this.end()
  }

  /**
   * The same content for many calls: who gives the very parts that the last one gave adds only its
   * id. The frame has the content, `number` bytes of it, and the ids behind it. Returns its bytes.
   */
  sendShared(kind: number, id: number, parts: readonly Uint8Array[]): number {
    const writer = this.#writer
    if (parts !== this.#shared) {
      this.begin(kind, 0, 0)
      const from = writer.position
      for (const part of parts) writer.raw(part)
      writeNumber(writer.buffer, this.#start + 12, writer.position - from)
      this.#shared = parts
      this.#sharedBytes = writer.position - from
      this.#sharedStart = this.#start
      this.#start = -1
    }
    if (writer.position + 4 > writer.buffer.length) writer.reserve(4)
    writeNumber(writer.buffer, writer.position, id)
    writer.position += 4
    return this.#sharedBytes
  }
  #endShared(): void {
    this.#shared = undefined
    this.#start = this.#sharedStart
    this.end()
  }

  /** Gives everything written to the other side now. */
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
      // The buffer stays with what waits.
      this.#waiting.push(buffer.subarray(sent, position))
      this.#waitingBytes += position - sent
      writer.buffer = new Uint8Array(2 * FLUSH_BYTES)
      writer.position = 0
      this.#sendWaiting()
    }
    if (this.#outgoing.takeSleeper()) this.#bell.ring()
  }

  #sendWaiting(): void {
    let at = 0
    for (;;) {
      const bytes = this.#waiting[at]
      if (bytes === undefined) break
      const sent = this.#outgoing.write(bytes, 0, bytes.length)
      this.#waitingBytes -= sent
      if (sent === bytes.length) {
        at++
        continue
      }
      this.#waiting[at] = bytes.subarray(sent)
      if (sent === 0 && this.#outgoing.askForRoom()) break
    }
    if (at > 0) this.#waiting = this.#waiting.slice(at)
  }

  #onRing(): void {
    if (this.#waiting.length > 0) {
      this.#sendWaiting()
      if (this.#outgoing.takeSleeper()) this.#bell.ring()
    }
    if (this.#waiting.length === 0) this.#drainListener?.()
    let turnBytes = 0
    while (!this.#isClosed) {
      const bytes = this.#incoming.take(TAKEN_BYTES_MAX)
      if (bytes === undefined) {
        if (this.#incoming.sleep()) return
        continue
      }
      if (this.#incoming.takeWaiter()) this.#bell.ring()
      this.#receive(bytes)
      turnBytes += bytes.length
      if (turnBytes < TURN_BYTES_MAX) continue
      // Others have their turn, too.
      setImmediate(this.#goOn)
      return
    }
  }

  #receive(bytes: Uint8Array): void {
    let at = 0
    if (this.#partial !== undefined) {
      at = this.#complete(bytes)
      if (at < 0) return
    }
    while (at + FRAME_HEAD_BYTES <= bytes.length) {
      const end = at + FRAME_HEAD_BYTES + readNumber(bytes, at)
      if (end > bytes.length) break
      this.#give(bytes, at, end)
      at = end
    }
    if (at < bytes.length) this.#keep(bytes.subarray(at))
  }

  /** Keeps the beginning of a frame, with room for all of it once its length is known. */
  #keep(rest: Uint8Array): void {
    const isKnown = rest.length >= FRAME_HEAD_BYTES
    const length = FRAME_HEAD_BYTES + (isKnown ? readNumber(rest, 0) : 0)
    this.#partial = new Uint8Array(length)
    this.#partial.set(rest)
    this.#partialBytes = rest.length
  }

  /** Adds to the frame that was kept. Returns where the next one begins; -1 = all was needed. */
  #complete(bytes: Uint8Array): number {
    let at = 0
    for (;;) {
      const partial = this.#partial as Uint8Array
      const count = Math.min(partial.length - this.#partialBytes, bytes.length - at)
      partial.set(bytes.subarray(at, at + count), this.#partialBytes)
      this.#partialBytes += count
      at += count
      if (this.#partialBytes < partial.length) return -1
      const length = FRAME_HEAD_BYTES + readNumber(partial, 0)
      if (length > partial.length) {
        this.#keep(partial)
        continue
      }
      this.#partial = undefined
      this.#give(partial, 0, length)
      return at
    }
  }

  #give(bytes: Uint8Array, at: number, end: number): void {
    const head = this.#head
    head.kind = bytes[at + 4] as number
    head.tag = bytes[at + 5] as number
    head.flags = bytes[at + 6] as number
    head.id = readNumber(bytes, at + 8)
    head.number = readNumber(bytes, at + 12)
    this.#onFrame(head, bytes, at + FRAME_HEAD_BYTES, end)
  }
}

/** Four bytes, the lowest first. */
export function readNumber(bytes: Uint8Array, at: number): number {
  return (
    ((bytes[at] as number) |
      ((bytes[at + 1] as number) << 8) |
      ((bytes[at + 2] as number) << 16) |
      ((bytes[at + 3] as number) << 24)) >>>
    0
  )
}

function writeNumber(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value
  bytes[at + 1] = value >>> 8
  bytes[at + 2] = value >>> 16
  bytes[at + 3] = value >>> 24
}
