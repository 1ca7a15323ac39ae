import type { ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { invariant } from '../../base/invariant.js'
import type { Message } from '../../wire/raftpb.js'
import { Writer } from '../../wire/writer.js'
import { networkErrorText } from './dial.js'
import type { FrameEncoder } from './frame-encoder.js'
import type { PeerContext } from './peer-context.js'
import { STREAM_BYTES_MAX, STREAM_MESSAGES_MAX } from './peer-limits.js'

/**
 * `XXXXXXXX\r\n`: the size line of a chunk, written when its content is known. Leading zeros are
 * legal.
 */
const CHUNK_HEAD_BYTES = 10
/** Makes the reader see that the stream ends on purpose. */
const LAST_CHUNK = '0\r\n\r\n'
const OUTPUT_BYTES = 16 * 1024
/**
 * Follows a chunk of more than a quarter of it: each chunk that waits for a slow peer holds its
 * whole buffer. glibc returns one of this size to the system, but not those it would grow through.
 */
const LARGE_OUTPUT_BYTES = 256 * 1024
/**
 * What a slow peer must take in each idle period: Node reports a write when it is done, not how
 * far it got, so a large one is given its time.
 */
const SLOW_PEER_BYTES = 4 * 1024 * 1024
const CR = 13
const LF = 10
const HEX = '0123456789abcdef'

export interface OutgoingStreamEvents {
  /** Bytes were handed to the kernel. */
  onSent(bytes: number): void
  /** The connection ended without our wish; `lostMessages` were not handed to the kernel. */
  onLost(action: 'write' | 'heartbeat', reason: string, lostMessages: number): void
}

/**
 * One response that we write frames to, for as long as its connection lives. What is written within
 * one turn goes into one chunk and one socket write, made as soon as the code that wrote it has
 * returned: nothing waits for a timer. States: open → closed, once.
 */
export class OutgoingStream {
  readonly #context: PeerContext
  readonly #socket: Socket
  readonly #encoder: FrameEncoder
  readonly #events: OutgoingStreamEvents
  readonly #endHeartbeats: () => void
  readonly #onClose = (): void => this.#lose('write', 'EOF')
  readonly #onError = (error: Error): void => this.#lose('write', networkErrorText(error))
  #out = new Writer(OUTPUT_BYTES)
  #isFlushQueued = false
  #isOpen = true
  /** Messages in `#out`; since the start, those given to the socket and those that left it. */
  #turnMessages = 0
  #givenMessages = 0
  #takenMessages = 0
  /** The same in bytes; `#takenBytes` is as of the last look. */
  #givenBytes = 0
  #takenBytes = 0
  /** The socket had more than the kernel took when it was looked at last. */
  #isBehind = false
  /** When the kernel took something last, as far as a look at the socket can say. */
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
    this.#encoder = encoder
    this.#events = events
    this.#lastProgressMs = context.clock.monotonicMs()
    this.#out.position = CHUNK_HEAD_BYTES
    socket.setNoDelay(true)
    // A stuck stream is noticed by #beat; the server's timer would be set anew for each write.
    socket.setTimeout(0)
    socket.on('close', this.#onClose)
    socket.on('error', this.#onError)
    this.#endHeartbeats = context.linkHeartbeats.add(() => this.#beat())
  }

  get pendingMessages(): number {
    return this.#turnMessages + this.#givenMessages - this.#takenMessages
  }

  /** Queues one message; false = there is no room, and the message was not taken. */
  send(message: Message): boolean {
    invariant(this.#isOpen, 'a closed stream takes no messages')
    const messages = this.#turnMessages + this.#givenMessages - this.#takenMessages
    if (messages >= STREAM_MESSAGES_MAX) return false
    const waitingBytes = this.#isBehind ? this.#socket.writableLength : 0
    if (waitingBytes + this.#out.position > STREAM_BYTES_MAX) return false
    this.#encoder.message(message, this.#out)
    this.#turnMessages++
    if (!this.#isFlushQueued) {
      this.#isFlushQueued = true
      this.#context.unsent.add(this)
    }
    return true
  }

  /** Ends the connection: at once, or behind what was sent if the peer takes that quickly. */
  close(isGraceful: boolean): void {
    if (!this.#isOpen) return
    if (isGraceful) this.flush()
    this.#detach()
    const socket = this.#socket
    if (!isGraceful || socket.destroyed) {
      socket.destroy()
      return
    }
    const timer = setTimeout(() => socket.destroy(), this.#context.timings.lingerMs)
    socket.once('close', () => clearTimeout(timer))
    socket.end(LAST_CHUNK, () => socket.destroySoon())
  }

  /** Gives what was written to the socket, without waiting for the end of the turn. */
  flush(): void {
    this.#isFlushQueued = false
    if (!this.#isOpen) return
    const out = this.#out
    const contentBytes = out.position - CHUNK_HEAD_BYTES
    if (contentBytes === 0) return
    writeChunkHead(out.buffer, contentBytes)
    if (out.position + 2 > out.buffer.length) out.reserve(2)
    out.buffer[out.position++] = CR
    out.buffer[out.position++] = LF
    this.#givenMessages += this.#turnMessages
    this.#givenBytes += out.position
    this.#turnMessages = 0
    const given = this.#givenMessages
    // Most often the kernel takes all at once, and a callback would only say so.
    if (this.#isBehind) {
      this.#socket.write(out.view(), () => {
        if (given > this.#takenMessages) this.#takenMessages = given
      })
    } else this.#socket.write(out.view())
    const waitingBytes = this.#socket.writableLength
    if (waitingBytes === 0) this.#takenMessages = given
    else if (!this.#isBehind) this.#noteProgress(waitingBytes)
    this.#isBehind = waitingBytes > 0
    // The bytes are the socket's until it is empty again.
    if (this.#isBehind || out.buffer.length > LARGE_OUTPUT_BYTES) {
      const isLarge = contentBytes > LARGE_OUTPUT_BYTES / 4
      this.#out = new Writer(isLarge ? LARGE_OUTPUT_BYTES : OUTPUT_BYTES)
    }
    this.#out.position = CHUNK_HEAD_BYTES
    this.#events.onSent(contentBytes)
  }

  /** The kernel has all but `waitingBytes`. */
  #noteProgress(waitingBytes: number): void {
    const takenBytes = this.#givenBytes - waitingBytes
    const isProgress = takenBytes > this.#takenBytes || waitingBytes === 0
    this.#takenBytes = takenBytes
    if (isProgress) this.#lastProgressMs = this.#context.clock.monotonicMs()
  }

  #beat(): void {
    const waitingBytes = this.#socket.writableLength
    const isStuck = waitingBytes > 0
    if (!isStuck) {
      this.#isBehind = false
      this.#takenMessages = this.#givenMessages
    }
    this.#noteProgress(waitingBytes)
    const now = this.#context.clock.monotonicMs()
    const allowedMs = this.#context.timings.streamStuckMs * (1 + waitingBytes / SLOW_PEER_BYTES)
    if (now - this.#lastProgressMs > allowedMs) {
      this.#lose('heartbeat', 'i/o timeout')
      return
    }
    // A stuck connection has enough to bring; beats behind it would only pile up.
    if (isStuck) return
    this.#encoder.linkHeartbeat(this.#out)
    this.flush()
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
    this.#endHeartbeats()
    this.#socket.off('close', this.#onClose)
    this.#socket.off('error', this.#onError)
    // A late reset of a connection that we gave up changes nothing.
    this.#socket.on('error', () => undefined)
  }
}

function writeChunkHead(buffer: Uint8Array, contentBytes: number): void {
  let rest = contentBytes
  for (let at = 7; at >= 0; at--) {
    buffer[at] = HEX.charCodeAt(rest & 15)
    rest >>>= 4
  }
  buffer[8] = CR
  buffer[9] = LF
}
