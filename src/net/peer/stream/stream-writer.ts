import type { ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { idToHex, type MemberId } from '../../../base/ids.js'
import type { LogFields } from '../../../ports/log.js'
import type { PeerContext } from '../context/peer-context.js'
import type { PeerStatus } from '../context/peer-status.js'
import { AppendFrameEncoder } from '../frames/append-frames.js'
import { MessageFrameEncoder } from '../frames/message-frames.js'
import { OutgoingStream } from './outgoing-stream.js'
import { STREAM_NAMES, type StreamKind } from './stream-kind.js'
import { isChunked } from './stream-response.js'

/**
 * Read timeouts that a stream over HTTP/1.0 must outlast before it carries Raft messages. The
 * peer's timeout may be several times this member's.
 */
const TRIAL_TIMEOUTS = 24

interface StreamWriterOptions {
  readonly context: PeerContext
  readonly kind: StreamKind
  readonly peerId: MemberId
  readonly status: PeerStatus
}

/**
 * Holds the outgoing stream of one kind to a peer. States: idle ↔ attached; a new connection
 * replaces the previous one. A proxy may buffer a stream over HTTP/1.0, so at first such a stream
 * carries only link heartbeats. The peer closes it if they do not arrive.
 */
export class StreamWriter {
  readonly #options: StreamWriterOptions
  /** The attached stream, if any. Only this class assigns it. */
  stream: OutgoingStream | undefined
  /** The connection of the last stream. */
  #socket: Socket | undefined
  /** Closes the stream that is on trial, if any. */
  #abortTrial: (() => void) | undefined

  constructor(options: StreamWriterOptions) {
    this.#options = options
    this.#options.context.log.info('started stream writer with remote peer', {
      'local-member-id': options.context.idText,
      'remote-peer-id': idToHex(options.peerId),
    })
  }

  /** Attaches a response whose headers have been sent. */
  attach(response: ServerResponse): void {
    const { context, kind, status, peerId } = this.#options
    this.#abortTrial?.()
    if (this.stream !== undefined) {
      this.#closeStream(false)
      context.log.warn('closed TCP streaming connection with remote peer', this.#fields())
    }
    this.#socket = response.req.socket
    const encoder = kind === 'append' ? new AppendFrameEncoder() : new MessageFrameEncoder()
    context.log.info('set message encoder', {
      from: context.idText,
      to: idToHex(peerId),
      'stream-type': STREAM_NAMES[kind],
    })
    const stream = new OutgoingStream(context, response, encoder, {
      onSent: (bytes) => context.observer?.sent(peerId, bytes),
      onLost: (action, reason, lostMessages) => {
        if (this.stream !== stream) {
          this.#abortTrial?.()
          return
        }
        this.stream = undefined
        status.deactivate({ source: STREAM_NAMES[kind], action, reason })
        context.observer?.sendFailed(peerId)
        context.log.warn('lost TCP streaming connection with remote peer', this.#fields())
        if (lostMessages > 0) context.events.unreachable(peerId)
      },
    })
    if (isChunked(response)) this.#establish(stream)
    else this.#beginTrial(stream)
  }

  #beginTrial(stream: OutgoingStream): void {
    const { timers, timings } = this.#options.context
    const cancelTimer = timers.later(TRIAL_TIMEOUTS * timings.streamIdleMs, () => {
      this.#abortTrial = undefined
      this.#establish(stream)
    })
    this.#abortTrial = () => {
      this.#abortTrial = undefined
      cancelTimer()
      stream.close(false)
    }
  }

  #establish(stream: OutgoingStream): void {
    const { context, status } = this.#options
    status.activate()
    this.stream = stream
    context.log.info('established TCP streaming connection with remote peer', this.#fields())
  }

  /** Drops the connection. The peer dials again. */
  disconnect(): void {
    this.#abortTrial?.()
    const { stream } = this
    this.stream = undefined
    stream?.close(false)
  }

  /** Ends the stream, after its queued data, if the peer would not be admitted to it again. */
  checkKey(): void {
    const { context, peerId } = this.#options
    if (this.#socket === undefined || context.gate?.admits(peerId, this.#socket) !== false) return
    this.#abortTrial?.()
    this.#closeStream(true)
  }

  /** With `isGraceful`, queued data is still sent. */
  stop(isGraceful: boolean): void {
    const { log } = this.#options.context
    this.#abortTrial?.()
    if (this.stream !== undefined) {
      this.#closeStream(isGraceful)
      log.warn('closed TCP streaming connection with remote peer', this.#fields())
    }
    log.info('stopped TCP streaming connection with remote peer', this.#fields())
  }

  #closeStream(isGraceful: boolean): void {
    const stream = this.stream
    if (stream === undefined) return
    const { context, peerId } = this.#options
    this.stream = undefined
    if (!isGraceful && stream.pendingMessages > 0) context.events.unreachable(peerId)
    stream.close(isGraceful)
  }

  #fields(): LogFields {
    return {
      'stream-writer-type': STREAM_NAMES[this.#options.kind],
      'local-member-id': this.#options.context.idText,
      'remote-peer-id': idToHex(this.#options.peerId),
    }
  }
}
