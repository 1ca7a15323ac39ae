import { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import {
  type Part,
  POOLED_BYTES_MAX,
  POOLED_PAYLOAD_BYTES,
  POOLED_SPARE_BYTES,
  PooledBuffer,
} from '../../../base/bytes/buffer-pool.js'
import { invariant } from '../../../base/invariant.js'
import { Writer } from '../../../wire/writer.js'
import {
  FLAG,
  FRAME,
  FRAME_BYTES_MAX,
  FRAME_HEADER_BYTES,
  INITIAL_TABLE_BYTES,
  INITIAL_WINDOW_BYTES,
} from '../protocol.js'
import type { Flushable, FlushQueue } from './flush-queue.js'
import type { QueuedOutput } from './queued-output.js'
import type { TrafficCounters } from './traffic-counters.js'
import { WriteQuantum } from './write-quantum.js'

/** Size of a pooled output buffer: enough for the responses of a typical event-loop iteration. */
const OUTPUT_BUFFER_BYTES = 16_384
/** Size of the buffer pool, which all connections share. */
const POOLED_BUFFERS_MAX = 512
/** This much buffered output is flushed early, so that the socket can apply backpressure. */
const FLUSH_BYTES = 65_536
/** A block is flushed once it has less space than this. */
const BLOCK_SPARE_BYTES = POOLED_SPARE_BYTES
invariant(BLOCK_SPARE_BYTES >= FRAME_HEADER_BYTES + FRAME_BYTES_MAX, 'a block fits its last frame')
/** Size of a block while output takes much memory, because a stalled socket keeps its block. */
const SMALL_BLOCK_BYTES = POOLED_BYTES_MAX / 4
/**
 * By how many bytes of DATA the other streams may get ahead of the large responses that are
 * waiting.
 */
const OVERTAKING_BYTES_MAX = 256 * 1024
/** Payloads of at least this size are written to the socket without being copied. */
const REFERENCED_BYTES_MIN = 4096

/** A dynamic table size update to 0 (RFC 7541 6.3). */
const TABLE_SIZE_0 = 0x20

const NOTHING = new Uint8Array(0)
const pool: Uint8Array[] = []

function recycle(buffer: Uint8Array): void {
  if (buffer.length === OUTPUT_BUFFER_BYTES && pool.length < POOLED_BUFFERS_MAX) pool.push(buffer)
}

/** Frees the pooled output buffers. They are reallocated on demand. */
export function releaseOutputBuffers(): void {
  pool.length = 0
}

/** What the sender needs from its connection. */
export interface SenderOwner {
  /** Runs right before buffered output is written, and may add to it. */
  beforeFlush(): void
  /** The socket is blocked with a backlog over the limit (true), or it has drained (false). */
  onBacklog(isOver: boolean): void
}

export interface SenderOptions {
  readonly socket: Duplex
  readonly queue: FlushQueue
  readonly owner: SenderOwner
  readonly outputBacklogBytesMax: number
  /** Bytes that all streams may queue before reading pauses, without `output`. Default: 0. */
  readonly queuedBytesMax?: number
  /** The sender counts its frames here. */
  readonly traffic: TrafficCounters
  /** Accounts for the queues of the streams. Default: they are not counted. */
  readonly output?: QueuedOutput | undefined
}

/** A stream with queued DATA. */
interface WaitingStream {
  /** Whether it sends a large response, which yields to other streams. */
  readonly isBulk: boolean
  /** Sends at most `bytesMax` bytes. Returns whether more can be sent now. */
  sendQueued(bytesMax: number): boolean
}

/**
 * The outgoing half of a connection: buffers frames until the next flush, tracks the connection's
 * send window, and sends the queued DATA of streams when flow control and the socket allow. It
 * holds a buffer only while there is output, so an idle connection has none.
 */
export class Sender implements Flushable {
  /** The output buffer. Write to it only between `begin` and the next call of another method. */
  readonly writer = new Writer(0)
  /** The connection's send window, in bytes. */
  window = INITIAL_WINDOW_BYTES
  /** The send window of a new stream: the peer's SETTINGS_INITIAL_WINDOW_SIZE. */
  initialWindow = INITIAL_WINDOW_BYTES
  /** The peer's SETTINGS_MAX_HEADER_LIST_SIZE. */
  headerListBytesMax = 0xffff_ffff
  /** The socket is full or the write quantum is used up, so DATA stays queued on its stream. */
  isBlocked = false
  /** True while the connection processes a chunk of input, after which it flushes by itself. */
  isHeld = false
  /** Bytes queued on all streams. */
  queuedBytes = 0
  readonly traffic: TrafficCounters
  readonly output: QueuedOutput | undefined

  /**
   * Our encoder's dynamic table as the peer knows it: 4,096 bytes that we never use, or none after
   * a size update.
   */
  #table: 'initial' | 'to-be-dropped' | 'none' = 'initial'
  readonly #options: SenderOptions
  /** Streams with queued DATA and an open stream window, in round-robin order. */
  readonly #waiting = new Set<WaitingStream>()
  /** The same for large responses. */
  readonly #bulk = new Set<WaitingStream>()
  /** The current lead of `#waiting` over `#bulk`, bytes. */
  #overtakingBytes = 0
  /** Output that precedes the bytes of `writer` from `#sealedTo` on. */
  #parts: Uint8Array[] | undefined
  #partBytes = 0
  #sealedTo = 0
  /** The buffer of a large write, while `writer` uses it. The write then becomes its owner. */
  #block: PooledBuffer | undefined
  /** Blocks whose write has not completed. */
  #lentCount = 0
  /**
   * Whether the socket is a plain net.Socket. Only such a socket reliably reports whether it still
   * references written bytes: TLS keeps them for a while, and other streams may pass them on and
   * still count them as written. Those sockets get exact-size copies.
   */
  readonly #isPlainSocket: boolean
  #isDirty = false
  #isOverBacklog = false
  readonly #writeQuantum = new WriteQuantum(() => {
    // A full socket emits 'drain' by itself.
    if (!this.#options.socket.writableNeedDrain) this.onDrain()
  })

  constructor(options: SenderOptions) {
    this.#options = options
    this.traffic = options.traffic
    this.output = options.output
    this.#isPlainSocket = options.socket instanceof Socket && !('encrypted' in options.socket)
    this.writer.buffer = NOTHING
  }

  /** Acquires an output buffer, schedules a flush, and returns the writer. */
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
   * Applies the peer's SETTINGS_HEADER_TABLE_SIZE. Below the initial size, the next header block
   * must begin with a size update (RFC 9113 4.3.1). We send 0, so one update is enough.
   */
  limitTable(bytesMax: number): void {
    if (bytesMax < INITIAL_TABLE_BYTES && this.#table === 'initial') this.#table = 'to-be-dropped'
  }

  /** Appends a header block, in CONTINUATION frames where it is larger than a frame. */
  headers(streamId: number, fields: Uint8Array, endStream: boolean): void {
    let block = fields
    if (this.#table === 'to-be-dropped') {
      this.#table = 'none'
      block = new Uint8Array(1 + fields.length)
      block[0] = TABLE_SIZE_0
      block.set(fields, 1)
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
   * Appends a part from `start` to `end` as payload. A pooled part is copied, so it stays with the
   * caller. Other large payloads may be referenced, and must not be modified afterwards.
   */
  payload(part: Part, start: number, end: number): void {
    if (part instanceof PooledBuffer) {
      if (this.#block === undefined) this.#maybeBeginBlock()
      this.writer.raw(part.bytes.subarray(start, end))
      return
    }
    // TLS would join the frames of a write in a new buffer, so a block costs it no further copy.
    const fillsBlock = !this.#isPlainSocket && part.length >= POOLED_PAYLOAD_BYTES
    if (fillsBlock && this.#block === undefined && this.output?.isLarge === false)
      this.#maybeBeginBlock()
    const bytes = end - start === part.length ? part : part.subarray(start, end)
    if (bytes.length < REFERENCED_BYTES_MIN || (fillsBlock && this.#block !== undefined)) {
      this.writer.raw(bytes)
      return
    }
    this.#seal()
    this.#parts?.push(bytes)
    this.#partBytes += bytes.length
  }

  /**
   * Continues the output in a block, so that many frames leave in one contiguous write. That costs
   * less than a header and a payload for each, and TLS does not have to join them.
   */
  #maybeBeginBlock(): void {
    const { writer } = this
    const { socket } = this.#options
    // Use blocks only with a real socket. Another kind of stream may report a write as complete
    // while it still refers to the bytes.
    if (!(socket instanceof Socket)) return
    // With a tiny window, a full socket would collect many blocks that are almost empty.
    if (this.#lentCount > 0 && socket.writableLength > 0) return
    const bytes = this.output?.isLarge === true ? SMALL_BLOCK_BYTES : POOLED_BYTES_MAX
    if (writer.position > bytes - BLOCK_SPARE_BYTES) return
    this.#block = new PooledBuffer(bytes)
    this.#block.bytes.set(writer.view())
    if (this.#parts === undefined) recycle(writer.buffer)
    writer.buffer = this.#block.bytes
  }

  /** Appends a frame of one 32-bit number: RST_STREAM, WINDOW_UPDATE. */
  uint32Frame(type: number, streamId: number, value: number): void {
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

  /** Schedules a stream with queued DATA, to be sent when flow control and the socket allow. */
  schedule(stream: WaitingStream): void {
    this.#queueOf(stream).add(stream)
    if (this.isBlocked) this.#checkBacklog()
  }

  unschedule(stream: WaitingStream): void {
    this.#waiting.delete(stream)
    if (stream.isBulk) this.#bulk.delete(stream)
  }

  #queueOf({ isBulk }: WaitingStream): Set<WaitingStream> {
    return isBulk ? this.#bulk : this.#waiting
  }

  /**
   * Sends queued DATA round-robin, one frame per stream, as far as flow control and the socket
   * allow. The next call continues with the next stream. Large responses come last, so they do not
   * delay small ones and watch events, but they keep half of a busy connection.
   */
  pump(): void {
    // Each stream is deleted when it is visited, so all others are ahead of these iterators.
    const [waiting, bulk] = [this.#waiting.values(), this.#bulk.values()]
    while (!this.isBlocked && this.window > 0) {
      const isBulkDue = this.#waiting.size === 0 || this.#overtakingBytes >= OVERTAKING_BYTES_MAX
      const isBulk = isBulkDue && this.#bulk.size > 0
      const stream = (isBulk ? bulk : waiting).next().value
      if (stream === undefined) return
      const { window } = this
      this.unschedule(stream)
      if (stream.sendQueued(FRAME_BYTES_MAX)) this.#queueOf(stream).add(stream)
      const lead = this.#overtakingBytes + (isBulk ? this.window - window : window - this.window)
      this.#overtakingBytes = this.#bulk.size === 0 ? 0 : Math.max(0, lead)
    }
  }

  /** Whether a frame was begun since the last flush. */
  get hasOutput(): boolean {
    return this.writer.buffer.length > 0
  }

  /** Buffered output that has not been written to the socket. */
  get pendingBytes(): number {
    return this.writer.position - this.#sealedTo + this.#partBytes
  }

  /** Flushes if so much is buffered that the socket may have to apply backpressure. */
  flushIfLarge(): void {
    const bytesMin =
      this.#block === undefined ? FLUSH_BYTES : this.#block.length - BLOCK_SPARE_BYTES
    if (this.pendingBytes >= bytesMin) this.flush()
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
      this.#release(true)
      return
    }
    const hadParts = this.#parts !== undefined
    // Writes complete in order, so the callback of the last one covers all earlier ones.
    const onWritten = this.#lendBlock()
    if (hadParts) this.#writeParts(socket, onWritten)
    else if (this.#isPlainSocket || onWritten !== undefined) socket.write(writer.view(), onWritten)
    else socket.write(Buffer.from(writer.view()))
    this.#release(this.#isPlainSocket ? socket.writableLength === 0 : !hadParts)
    this.traffic.bytesSent += pendingBytes
    this.#writeQuantum.onWritten(pendingBytes)
    this.isBlocked = this.#writeQuantum.isExhausted || socket.writableNeedDrain
    this.#checkBacklog()
  }

  /** Passes the block, if any, to a write. Returns the write's callback, which releases it. */
  #lendBlock(): (() => void) | undefined {
    const block = this.#block
    if (block === undefined) return undefined
    this.#block = undefined
    this.#lentCount++
    this.output?.hold(block)
    return () => {
      this.#lentCount--
      this.output?.release(block)
      block.release()
    }
  }

  /**
   * While the socket is the bottleneck, input from the client only causes more output, so reading
   * pauses when the backlog exceeds the limit. Queued DATA and a block count only once output takes
   * much memory, so that small requests are served between large responses.
   */
  #checkBacklog(): void {
    const { socket, owner, outputBacklogBytesMax, queuedBytesMax = 0 } = this.#options
    if (this.#isOverBacklog || !this.isBlocked) return
    const isLarge = this.output?.isLarge ?? this.queuedBytes > queuedBytesMax
    const blockBytes = this.#lentCount > 0 ? POOLED_BYTES_MAX : 0
    const backlogBytes = socket.writableLength + (isLarge ? this.queuedBytes : -blockBytes)
    if (backlogBytes <= outputBacklogBytesMax) return
    this.#isOverBacklog = true
    owner.onBacklog(true)
  }

  /** The socket has drained, or the next write quantum has started. */
  onDrain(): void {
    if (this.#writeQuantum.isExhausted) return
    this.isBlocked = false
    if (this.#isOverBacklog) {
      this.#isOverBacklog = false
      this.#options.owner.onBacklog(false)
    }
    this.pump()
  }

  #writeParts(socket: Duplex, onWritten: (() => void) | undefined): void {
    this.#seal()
    const parts = this.#parts ?? []
    socket.cork()
    for (const [at, part] of parts.entries())
      socket.write(part, at === parts.length - 1 ? onWritten : undefined)
    socket.uncork()
    this.#parts = undefined
  }

  /** Moves the buffered bytes to `#parts`. Writing continues after them in the same buffer. */
  #seal(): void {
    this.#parts ??= []
    const { buffer, position } = this.writer
    if (position === this.#sealedTo) return
    this.#parts.push(buffer.subarray(this.#sealedTo, position))
    this.#partBytes += position - this.#sealedTo
    this.#sealedTo = position
  }

  /** Returns the buffer to the pool, unless the socket still references it. */
  #release(isFree: boolean): void {
    if (isFree) recycle(this.writer.buffer)
    this.#block?.release()
    this.#block = undefined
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
