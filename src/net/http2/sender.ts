import type { Duplex } from 'node:stream'
import { returnParts } from '../../base/lent-parts.js'
import { Writer } from '../../wire/writer.js'
import type { Flushable, FlushQueue } from './flush-queue.js'
import {
  FLAG,
  FRAME,
  FRAME_BYTES_MAX,
  FRAME_HEADER_BYTES,
  INITIAL_TABLE_BYTES,
  INITIAL_WINDOW_BYTES,
} from './protocol.js'
import { asPlainSocket, type PlainSocket, writeSocket } from './socket-writer.js'
import type { Traffic } from './traffic.js'
import { WriteTurns } from './write-turns.js'

/** Size of a pooled output buffer: holds the replies of a usual turn. */
const OUTPUT_BUFFER_BYTES = 16_384
/** Output buffers that are kept for the next turn, over all connections. */
const POOLED_BUFFERS_MAX = 512
/**
 * Output of one turn beyond which it is written before the turn ends, so that the socket can push
 * back.
 */
const FLUSH_BYTES = 65_536
/**
 * Payloads from this size on go to the socket as they are instead of being copied behind their
 * header.
 */
const REFERENCED_BYTES_MIN = 4096

/** A dynamic table size update to 0 (RFC 7541 6.3). */
const TABLE_SIZE_0 = 0x20

const NOTHING = new Uint8Array(0)
const pool: Uint8Array[] = []

/** Frees the pooled output buffers: the next load makes them anew. */
export function forgetOutputBuffers(): void {
  pool.length = 0
}

/** What the sender asks of its connection. */
export interface SenderOwner {
  /** Runs right before collected output is written, and may add to it. */
  beforeFlush(): void
  /**
   * The socket is blocked and more than the limit waits for it (true), or it has drained (false).
   */
  onBacklog(isOver: boolean): void
}

export interface SenderOptions {
  readonly socket: Duplex
  readonly queue: FlushQueue
  readonly owner: SenderOwner
  readonly outputBacklogBytesMax: number
  /** Counts the frames that are sent here. */
  readonly traffic: Traffic
}

/** A stream whose data wait for their turn. */
interface WaitingStream {
  /** Sends up to so many bytes; returns whether there are more that can go now. */
  sendQueued(bytesMax: number): boolean
}

/**
 * The outgoing half of a connection: collects frames in one buffer per turn, keeps the connection's
 * send window, and moves queued data of streams when windows or the socket open. Buffers are held
 * only while there is output, so an idle connection has none.
 */
export class Sender implements Flushable {
  /**
   * Where frames are collected; write to it between `begin` and the next call of anything else
   * here.
   */
  readonly writer = new Writer(0)
  /** Bytes of DATA that the client still takes on the whole connection. */
  window = INITIAL_WINDOW_BYTES
  /** What a new stream may send: the client's SETTINGS_INITIAL_WINDOW_SIZE. */
  initialWindow = INITIAL_WINDOW_BYTES
  /** Bytes of one list of fields that the client takes: its SETTINGS_MAX_HEADER_LIST_SIZE. */
  headerListBytesMax = 0xffff_ffff
  /** The socket takes no more for now, or others have their turn: DATA waits on its stream. */
  isBlocked = false
  /** True while the connection reads a chunk: it flushes by itself at the chunk's end. */
  isHeld = false
  /** Bytes that wait on all streams. */
  queuedBytes = 0
  readonly traffic: Traffic

  /**
   * Our encoder's table, as the client knows it: 4,096 bytes that we never use, or none since we
   * said so.
   */
  #table: 'initial' | 'to-be-dropped' | 'none' = 'initial'
  readonly #options: SenderOptions
  /** Streams with queued data that their own windows let through, in the order of their turns. */
  readonly #waiting = new Set<WaitingStream>()
  /** Finished parts of the output before what is collected in `writer` from `#sealedTo` on. */
  #parts: Uint8Array[] | undefined
  #partBytes = 0
  #sealedTo = 0
  /** Parts whose last bytes are in the output that is collected. */
  #endedParts: Uint8Array[] | undefined
  /**
   * The socket, if it takes bytes at once or says that it did not. Only a plain net.Socket is
   * believed: TLS keeps them for a while, and other streams may hand them on and still count them
   * as written. Those are given copies, which are small and exact.
   */
  readonly #direct: PlainSocket | undefined
  #isDirty = false
  #isOverBacklog = false
  readonly #turns = new WriteTurns(() => {
    // A socket that is full says by itself when it has room.
    if (!this.#options.socket.writableNeedDrain) this.onDrain()
  })

  constructor(options: SenderOptions) {
    this.#options = options
    this.traffic = options.traffic
    this.#direct = asPlainSocket(options.socket)
    this.writer.buffer = NOTHING
  }

  /** Prepares for output and returns where it goes. */
  begin(): Writer {
    const writer = this.writer
    if (writer.buffer.length === 0) {
      writer.buffer = pool.pop() ?? new Uint8Array(OUTPUT_BUFFER_BYTES)
    }
    if (!this.#isDirty && !this.isHeld) {
      this.#isDirty = true
      this.#options.queue.add(this)
    }
    return writer
  }

  /** Appends a frame header and returns the writer for its payload. */
  frame(type: number, flags: number, streamId: number, length: number): Writer {
    const writer = this.begin()
    if (writer.position + FRAME_HEADER_BYTES > writer.buffer.length) {
      writer.reserve(FRAME_HEADER_BYTES)
    }
    writeFrameHeader(writer.buffer, writer.position, type, flags, streamId, length)
    writer.position += FRAME_HEADER_BYTES
    return writer
  }

  /**
   * The client takes no HPACK table larger than this. Below the initial size the next header block
   * must begin with the new one (RFC 9113 4.3.1); we say 0, and need not say it again.
   */
  limitTable(bytesMax: number): void {
    if (bytesMax < INITIAL_TABLE_BYTES && this.#table === 'initial') this.#table = 'to-be-dropped'
  }

  /** Appends a header block, in CONTINUATION frames where it is larger than a frame. */
  headers(streamId: number, fields: Uint8Array, endStream: boolean): void {
    let block = fields
    if (this.#table === 'to-be-dropped') {
      this.#table = 'none'
      block = Uint8Array.of(TABLE_SIZE_0, ...fields)
    }
    this.traffic.headerFramesSent++
    const streamFlag = endStream ? FLAG.END_STREAM : 0
    if (block.length <= FRAME_BYTES_MAX) {
      const writer = this.frame(
        FRAME.HEADERS,
        FLAG.END_HEADERS | streamFlag,
        streamId,
        block.length,
      )
      if (writer.position + block.length > writer.buffer.length) writer.reserve(block.length)
      const { buffer } = writer
      let position = writer.position
      for (let at = 0; at < block.length; at++) buffer[position++] = block[at] ?? 0
      writer.position = position
      return
    }
    for (let at = 0; at < block.length; at += FRAME_BYTES_MAX) {
      const end = Math.min(at + FRAME_BYTES_MAX, block.length)
      const type = at === 0 ? FRAME.HEADERS : FRAME.CONTINUATION
      const flags = (at === 0 ? streamFlag : 0) | (end === block.length ? FLAG.END_HEADERS : 0)
      this.frame(type, flags, streamId, end - at).raw(block.subarray(at, end))
    }
  }

  /**
   * Appends bytes of a frame's payload; large ones are referenced, and must not change any more.
   */
  payload(bytes: Uint8Array): void {
    if (bytes.length < REFERENCED_BYTES_MIN) {
      this.writer.raw(bytes)
      return
    }
    this.#seal()
    this.#parts?.push(bytes)
    this.#partBytes += bytes.length
  }

  /** All of a part was given to `payload`: if it is lent, it goes back once the kernel has it. */
  returnWhenSent(part: Uint8Array): void {
    if (this.#direct === undefined) return
    this.#endedParts ??= []
    this.#endedParts.push(part)
  }

  /** Appends a frame of one 32-bit number: RST_STREAM, WINDOW_UPDATE. */
  number(type: number, streamId: number, value: number): void {
    const writer = this.frame(type, 0, streamId, 4)
    writeUint32(writer, value)
  }

  settings(settings: readonly (readonly [id: number, value: number])[]): void {
    const writer = this.frame(FRAME.SETTINGS, 0, 0, settings.length * 6)
    for (const [id, value] of settings) {
      writer.reserve(6)
      writer.buffer[writer.position++] = id >>> 8
      writer.buffer[writer.position++] = id
      writeUint32(writer, value)
    }
  }

  goAway(lastStreamId: number, code: number, debugData: Uint8Array): void {
    const writer = this.frame(FRAME.GOAWAY, 0, 0, 8 + debugData.length)
    writeUint32(writer, lastStreamId)
    writeUint32(writer, code)
    writer.raw(debugData)
  }

  /** A stream has data that waits: it takes its turn when windows and the socket allow. */
  wait(stream: WaitingStream): void {
    this.#waiting.add(stream)
    if (this.isBlocked) this.#checkBacklog()
  }

  forget(stream: WaitingStream): void {
    this.#waiting.delete(stream)
  }

  /**
   * Sends what waits on streams, one frame of each in turn, as far as windows and the socket allow.
   * The next call goes on with the stream whose turn it is: large answers do not hold up events.
   */
  pump(): void {
    for (const stream of this.#waiting) {
      if (this.isBlocked || this.window <= 0) return
      this.#waiting.delete(stream)
      if (stream.sendQueued(FRAME_BYTES_MAX)) this.#waiting.add(stream)
    }
  }

  /** Whether a frame was begun since the last flush. */
  get hasOutput(): boolean {
    return this.writer.buffer.length > 0
  }

  /** Output collected and not yet given to the socket. */
  get pendingBytes(): number {
    return this.writer.position - this.#sealedTo + this.#partBytes
  }

  /** Writes when so much was collected that the socket may have to push back. */
  relieve(): void {
    if (this.pendingBytes >= FLUSH_BYTES) this.flush()
  }

  flush(): void {
    this.#options.owner.beforeFlush()
    this.#isDirty = false
    const { pendingBytes, writer } = this
    if (pendingBytes === 0) {
      this.#release(true)
      return
    }
    const { socket } = this.#options
    if (socket.destroyed || !socket.writable) {
      this.#parts = undefined
      this.#endedParts = undefined
      this.#release(true)
      return
    }
    const direct = this.#direct
    const hadParts = this.#parts !== undefined
    if (hadParts) this.#writeParts(socket)
    else if (direct === undefined) socket.write(Buffer.from(writer.view()))
    else writeSocket(direct, writer.buffer, writer.position)
    this.#release(direct === undefined ? !hadParts : socket.writableLength === 0)
    if (this.#endedParts !== undefined) this.#returnEnded(socket, this.#endedParts)
    this.traffic.bytesSent += pendingBytes
    this.#turns.onWritten(pendingBytes)
    this.isBlocked = this.#turns.isOver || socket.writableNeedDrain
    this.#checkBacklog()
  }

  /**
   * While the socket is the bottleneck, nothing that the client could send helps, and what it sends
   * makes more output: beyond the limit its requests stay unread. What waits for windows alone does
   * not count.
   */
  #checkBacklog(): void {
    const { socket, owner, outputBacklogBytesMax } = this.#options
    if (this.#isOverBacklog || !this.isBlocked) return
    if (socket.writableLength + this.queuedBytes <= outputBacklogBytesMax) return
    this.#isOverBacklog = true
    owner.onBacklog(true)
  }

  /** The socket has given everything to the network, or the next turn has come. */
  onDrain(): void {
    if (this.#turns.isOver) return
    this.isBlocked = false
    if (this.#isOverBacklog) {
      this.#isOverBacklog = false
      this.#options.owner.onBacklog(false)
    }
    this.pump()
  }

  #returnEnded(socket: Duplex, parts: readonly Uint8Array[]): void {
    this.#endedParts = undefined
    if (socket.writableLength === 0) returnParts(parts)
    // Writes end in order: an empty one reports when those before it are done.
    else socket.write(NOTHING, () => returnParts(parts))
  }

  #writeParts(socket: Duplex): void {
    this.#seal()
    socket.cork()
    for (const part of this.#parts ?? []) socket.write(part)
    socket.uncork()
    this.#parts = undefined
  }

  /**
   * Moves what was collected so far behind the finished parts. The buffer is written on behind it.
   */
  #seal(): void {
    this.#parts ??= []
    const { buffer, position } = this.writer
    if (position === this.#sealedTo) return
    this.#parts.push(buffer.subarray(this.#sealedTo, position))
    this.#partBytes += position - this.#sealedTo
    this.#sealedTo = position
  }

  /**
   * The buffer goes back to the pool when the socket is through with it, else it belongs to the
   * socket.
   */
  #release(isFree: boolean): void {
    const { buffer } = this.writer
    if (isFree && buffer.length === OUTPUT_BUFFER_BYTES && pool.length < POOLED_BUFFERS_MAX) {
      pool.push(buffer)
    }
    this.writer.buffer = NOTHING
    this.writer.position = 0
    this.#sealedTo = 0
    this.#partBytes = 0
  }
}

/** Writes the nine bytes of a frame header at `at`. */
export function writeFrameHeader(
  buffer: Uint8Array,
  at: number,
  type: number,
  flags: number,
  streamId: number,
  length: number,
): void {
  buffer[at] = length >>> 16
  buffer[at + 1] = length >>> 8
  buffer[at + 2] = length
  buffer[at + 3] = type
  buffer[at + 4] = flags
  buffer[at + 5] = streamId >>> 24
  buffer[at + 6] = streamId >>> 16
  buffer[at + 7] = streamId >>> 8
  buffer[at + 8] = streamId
}

function writeUint32(writer: Writer, value: number): void {
  writer.reserve(4)
  writer.buffer[writer.position++] = value >>> 24
  writer.buffer[writer.position++] = value >>> 16
  writer.buffer[writer.position++] = value >>> 8
  writer.buffer[writer.position++] = value
}
