import type { ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { invariant } from '../../../base/invariant.js'
import type { Message } from '../../../wire/raftpb.js'
import { Writer } from '../../../wire/writer.js'
import type { PeerContext } from '../context/peer-context.js'
import { KEPT_BUFFER_FACTOR } from '../context/peer-limits.js'
import type { FrameEncoder } from '../frames/frame-encoder.js'
import { networkErrorText } from '../http/dial.js'
import { isChunked } from './stream-response.js'

/**
 * `XXXXXXXX\r\n`: the size line of a chunk, written when its content is known. Leading zeros are
 * legal.
 */
const CHUNK_HEADER_BYTES = 10
/** Tells the reader that the stream was closed deliberately. */
const LAST_CHUNK = '0\r\n\r\n'
/**
 * Bytes that a slow peer must accept per `streamStuckMs`. Node reports only the completion of a
 * write, not its progress, so the timeout grows with the size of the write.
 */
const SLOW_PEER_BYTES = 4 * 1024 * 1024
/** Buffers that are kept for reuse while the socket drains them. */
const LENT_MAX = 4
const CR = 13
const LF = 10
const HEX = '0123456789abcdef'

interface OutgoingStreamEvents {
  /** Bytes were handed to the kernel. */
  onSent(bytes: number): void
  /** The connection was lost; `lostMessages` were not handed to the kernel. */
  onLost(action: 'write' | 'heartbeat', reason: string, lostMessages: number): void
}

/**
 * A long-lived HTTP response that frames are written to. Messages queued by one synchronous run of
 * code go into one chunk and one socket write as soon as that code has returned; no timer is
 * involved. States: open → closed.
 */
export class OutgoingStream {
  readonly #context: PeerContext
  readonly #socket: Socket
  readonly #isChunked: boolean
  readonly #encoder: FrameEncoder
  readonly #events: OutgoingStreamEvents
  readonly #stopHeartbeats: () => void
  readonly #onClose = (): void => this.#lose('write', 'EOF')
  readonly #onError = (error: Error): void => this.#lose('write', networkErrorText(error))
  #out: Writer
  /** Buffers that the socket did not drain at once, oldest first, and where each ends. */
  #lent: { readonly out: Writer; readonly endBytes: number }[] = []
  /** The largest write since the last link heartbeat, bytes. */
  #largestBytes = 0
  #isFlushQueued = false
  #isOpen = true
  /** Messages in `#out`, then running totals: written to the socket, and accepted by the kernel. */
  #queuedMessages = 0
  #writtenMessages = 0
  #acceptedMessages = 0
  /** The same totals in bytes; `#acceptedBytes` is as of the last check. */
  #writtenBytes = 0
  #acceptedBytes = 0
  /** At the last check, the socket still held bytes that the kernel had not accepted. */
  #hasBacklog = false
  /** The time of the last check that found that the kernel had accepted bytes. */
  #lastProgressMs: number

  constructor(
    context: PeerContext,
    response: ServerResponse,
    encoder: FrameEncoder,
    events: OutgoingStreamEvents,
  ) {
    const socket = response.socket
    invariant(socket !== null && response.headersSent, 'a stream is attached to an open response')
    this.#context = context
    this.#socket = socket
    this.#isChunked = isChunked(response)
    this.#encoder = encoder
    this.#events = events
    this.#lastProgressMs = context.clock.monotonicMs()
    this.#out = new Writer(context.sizes.outputBytes)
    this.#out.position = CHUNK_HEADER_BYTES
    socket.setNoDelay(true)
    // #beat detects a stalled stream. The server's socket timeout would be reset on every write.
    socket.setTimeout(0)
    socket.on('close', this.#onClose)
    socket.on('error', this.#onError)
    this.#stopHeartbeats = context.linkHeartbeats.add(() => this.#beat())
  }

  get pendingMessages(): number {
    return this.#queuedMessages + this.#writtenMessages - this.#acceptedMessages
  }

  /** Queues one message. Returns false, without queuing it, if the send buffer is full. */
  send(message: Message): boolean {
    invariant(this.#isOpen, 'a closed stream takes no messages')
    const messages = this.#queuedMessages + this.#writtenMessages - this.#acceptedMessages
    invariant(messages >= 0, 'the kernel accepts only messages that were written')
    const { sizes } = this.#context
    if (messages >= sizes.streamMessagesMax) return false
    const waitingBytes = this.#hasBacklog ? this.#socket.writableLength : 0
    if (waitingBytes + this.#out.position > sizes.streamBytesMax) return false
    this.#encoder.message(message, this.#out)
    this.#queuedMessages++
    if (!this.#isFlushQueued) {
      this.#isFlushQueued = true
      this.#context.unsent.add(this)
    }
    return true
  }

  /**
   * Closes the connection. A graceful close first sends the queued data, for at most `lingerMs`.
   */
  close(isGraceful: boolean): void {
    if (!this.#isOpen) return
    if (isGraceful) this.flush()
    this.#detach()
    const socket = this.#socket
    if (!isGraceful || socket.destroyed) {
      socket.destroy()
      return
    }
    const { timers, timings } = this.#context
    const cancelTimeout = timers.later(timings.lingerMs, () => socket.destroy())
    socket.once('close', cancelTimeout)
    socket.end(this.#isChunked ? LAST_CHUNK : '', () => socket.destroySoon())
  }

  /** Writes the queued frames to the socket now. */
  flush(): void {
    this.#isFlushQueued = false
    if (!this.#isOpen) return
    const out = this.#out
    const contentBytes = out.position - CHUNK_HEADER_BYTES
    if (contentBytes === 0) return
    const bytes = this.#isChunked
      ? completeChunk(out, contentBytes)
      : out.view().subarray(CHUNK_HEADER_BYTES)
    this.#writtenMessages += this.#queuedMessages
    this.#writtenBytes += bytes.length
    if (bytes.length > this.#largestBytes) this.#largestBytes = bytes.length
    this.#queuedMessages = 0
    const written = this.#writtenMessages
    // Usually the kernel accepts everything at once, so a callback is used only under backpressure.
    if (this.#hasBacklog) {
      this.#socket.write(bytes, () => {
        if (written > this.#acceptedMessages) this.#acceptedMessages = written
      })
    } else this.#socket.write(bytes)
    const waitingBytes = this.#socket.writableLength
    if (waitingBytes === 0) this.#acceptedMessages = written
    else if (!this.#hasBacklog) this.#noteProgress(waitingBytes)
    this.#hasBacklog = waitingBytes > 0
    const { largeOutputBytes, outputBytes } = this.#context.sizes
    // The socket owns the buffer until it has drained.
    if (this.#hasBacklog) {
      const isLarge = contentBytes > largeOutputBytes / 4
      const isDrained =
        (this.#lent[0]?.endBytes ?? Number.POSITIVE_INFINITY) <= this.#writtenBytes - waitingBytes
      const spare = isDrained ? this.#lent.shift()?.out : undefined
      if (this.#lent.length < LENT_MAX) this.#lent.push({ out, endBytes: this.#writtenBytes })
      this.#out = spare ?? new Writer(isLarge ? largeOutputBytes : outputBytes)
    }
    this.#out.position = CHUNK_HEADER_BYTES
    this.#events.onSent(contentBytes)
  }

  /** Records that the kernel has accepted all but `waitingBytes`. */
  #noteProgress(waitingBytes: number): void {
    const acceptedBytes = this.#writtenBytes - waitingBytes
    const isProgress = acceptedBytes > this.#acceptedBytes || waitingBytes === 0
    this.#acceptedBytes = acceptedBytes
    if (isProgress) this.#lastProgressMs = this.#context.clock.monotonicMs()
  }

  #beat(): void {
    const waitingBytes = this.#socket.writableLength
    const isStuck = waitingBytes > 0
    if (!isStuck) {
      this.#hasBacklog = false
      this.#acceptedMessages = this.#writtenMessages
    }
    this.#noteProgress(waitingBytes)
    const now = this.#context.clock.monotonicMs()
    const allowedMs = this.#context.timings.streamStuckMs * (1 + waitingBytes / SLOW_PEER_BYTES)
    if (now - this.#lastProgressMs > allowedMs) {
      this.#lose('heartbeat', 'i/o timeout')
      return
    }
    // On a stalled connection, heartbeats would only pile up after the queued data.
    if (isStuck) return
    this.#releaseLargeBuffers()
    this.#encoder.linkHeartbeat(this.#out)
    this.flush()
  }

  /** Releases the buffers that recent writes have not needed. */
  #releaseLargeBuffers(): void {
    const neededBytes = KEPT_BUFFER_FACTOR * this.#largestBytes
    this.#largestBytes = 0
    this.#lent = this.#lent.filter(({ out }) => out.buffer.length <= neededBytes)
    if (this.#out.position > CHUNK_HEADER_BYTES) return
    this.#out.reset(Math.max(this.#context.sizes.largeOutputBytes, neededBytes))
    this.#out.position = CHUNK_HEADER_BYTES
  }

  #lose(action: 'write' | 'heartbeat', reason: string): void {
    if (!this.#isOpen) return
    const lost = this.pendingMessages
    this.#detach()
    this.#socket.destroy()
    this.#events.onLost(action, reason, lost)
  }

  #detach(): void {
    this.#isOpen = false
    this.#stopHeartbeats()
    this.#socket.off('close', this.#onClose)
    this.#socket.off('error', this.#onError)
    // Ignore a late reset of the abandoned connection.
    this.#socket.on('error', () => undefined)
  }
}

/** Adds the size line and the final CRLF to the content in `out`, and returns the whole chunk. */
function completeChunk(out: Writer, contentBytes: number): Uint8Array {
  writeChunkHeader(out.buffer, contentBytes)
  if (out.position + 2 > out.buffer.length) out.reserve(2)
  out.buffer[out.position++] = CR
  out.buffer[out.position++] = LF
  return out.view()
}

function writeChunkHeader(buffer: Uint8Array, contentBytes: number): void {
  let rest = contentBytes
  for (let at = 7; at >= 0; at--) {
    buffer[at] = HEX.charCodeAt(rest & 15)
    rest >>>= 4
  }
  buffer[8] = CR
  buffer[9] = LF
}
