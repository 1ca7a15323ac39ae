import { STATUS } from '../../net/grpc/status.js'
import type { ClientStream, ResponseConsumer, StreamEnding } from '../../net/http2/client/stream.js'
import { ERROR } from '../../net/http2/protocol.js'
import type { GrpcStatus } from '../../ports/rpc.js'
import { ClientError, type ClientFailure } from '../client-error.js'
import { type Deadline, onDeadline } from '../deadline.js'
import { framed, MessageReader } from './message-reader.js'
import { type SharedWindow, type SharingStream, STREAM_WINDOW_BYTES } from './receive-windows.js'

/** Unread bytes at which the stream applies backpressure to the server. */
const UNREAD_BYTES_MAX = 1 << 20

const GRPC_TYPE = 'application/grpc'

/** Maps the HTTP status of a server or proxy that does not speak gRPC to a gRPC status. */
const HTTP_STATUS: Readonly<Record<number, GrpcStatus>> = {
  400: STATUS.INTERNAL,
  401: 16,
  403: 7,
  404: STATUS.UNIMPLEMENTED,
  429: STATUS.UNAVAILABLE,
  502: STATUS.UNAVAILABLE,
  503: STATUS.UNAVAILABLE,
  504: STATUS.UNAVAILABLE,
}

/** The failure for a stream that was reset without a gRPC status. */
function resetFailure(code: number): ClientFailure {
  const name = Object.entries(ERROR).find(([, value]) => value === code)?.[0] ?? `Code(${code})`
  const message = `stream terminated by RST_STREAM with error code: ${name}`
  switch (code) {
    case ERROR.REFUSED_STREAM:
      return { status: STATUS.UNAVAILABLE, message, isUnsent: true }
    case ERROR.CANCEL:
      return { status: STATUS.CANCELLED, message }
    case ERROR.ENHANCE_YOUR_CALM:
      return { status: STATUS.RESOURCE_EXHAUSTED, message }
    default:
      return { status: STATUS.INTERNAL, message }
  }
}

const LOST: ClientFailure = {
  status: STATUS.UNAVAILABLE,
  message: 'error reading from server: EOF',
}

const internal = (message: string): ClientFailure => ({ status: STATUS.INTERNAL, message })

/** Decodes `grpc-message`. Invalid escapes are kept as they are. */
function percentDecode(text: string): string {
  if (!text.includes('%')) return text
  const bytes = text.replace(/%([0-9A-Fa-f]{2})/g, (_, hex: string) =>
    String.fromCharCode(Number.parseInt(hex, 16)),
  )
  return Buffer.from(bytes, 'latin1').toString('utf8')
}

interface Reader {
  resolve(message: Uint8Array | undefined): void
  reject(error: ClientError): void
}

/** One gRPC call on an HTTP/2 stream. */
export class NetworkCall implements ResponseConsumer, SharingStream {
  readonly #stream: ClientStream
  readonly #messages: MessageReader
  readonly #shared: SharedWindow | undefined
  readonly #unread: Uint8Array[] = []
  #unreadBytes = 0
  #isPaused = false
  #reader: Reader | undefined
  /** Senders that wait for the stream to become writable. */
  #blockedSenders: (() => void)[] = []
  /** The response headers, and the trailers once they have arrived. */
  readonly #fields = new Map<string, string>()
  /** The final status. Status 0 has no message. */
  #ending: ClientFailure | undefined
  #unbind: (() => void) | undefined
  /** The endpoint that the call was sent to. */
  endpoint = ''
  /** Called once, when the call has finished. */
  onEnd: (() => void) | undefined
  /** Called before a message is buffered. May throw to cancel the call. */
  onMessageLength: ((bytes: number) => void) | undefined

  /**
   * `begin` starts the stream that delivers its response to this call. The reader of a call with a
   * shared window must never stall, because other streams may wait for its message.
   */
  constructor(
    begin: (call: ResponseConsumer) => ClientStream,
    responseBytesMax: number,
    shared?: SharedWindow,
  ) {
    this.#shared = shared
    shared?.add(this)
    this.#messages = new MessageReader(responseBytesMax, {
      onLength: (bytes) => {
        this.onMessageLength?.(bytes)
        shared?.beginMessage(this, bytes)
      },
      isWaiting: () => shared?.isWaiting(this) === true,
    })
    this.#stream = begin(this)
  }

  get windowBytes(): number {
    return this.#shared?.windowOf(this, this.#messages.missingBytes) ?? STREAM_WINDOW_BYTES
  }

  updateWindow(bytesMin?: number): void {
    this.#stream.updateWindow(bytesMin)
  }

  /** Cancels the call at the deadline. */
  setDeadline(deadline: Deadline): void {
    this.#unbind = onDeadline(deadline, (why) => this.cancel(why))
  }

  /** Sends a message. Resolves once flow control has let it through, or the call has finished. */
  send(message: Uint8Array): Promise<void> {
    this.#stream.send(framed(message))
    if (!this.#stream.isWaiting) return Promise.resolve()
    return new Promise((resolve) => this.#blockedSenders.push(resolve))
  }

  /** Sends the last message, if any, and half-closes the stream. */
  finish(message?: Uint8Array, isCompressed = false): void {
    this.#stream.finish(message && framed(message, isCompressed))
  }

  /** The next message of the server; undefined after the last. Rejects when the call failed. */
  next(): Promise<Uint8Array | undefined> {
    const message = this.#unread.shift()
    if (message !== undefined) {
      this.#unreadBytes -= message.length
      if (this.#isPaused && this.#unread.length === 0) {
        this.#isPaused = false
        this.#stream.resumeReading()
      }
      return Promise.resolve(message)
    }
    return new Promise((resolve, reject) => {
      this.#reader = { resolve, reject }
      this.#reportEnding()
    })
  }

  /** Cancels the call. The caller sees `failure`. */
  cancel(failure: ClientFailure): void {
    if (this.#ending !== undefined) return
    this.#unread.length = 0
    this.#stream.reset(ERROR.CANCEL)
    this.#end(failure)
  }

  onFields(fields: readonly string[]): void {
    for (let at = 0; at < fields.length; at += 2) {
      this.#fields.set(fields[at] ?? '', fields[at + 1] ?? '')
    }
  }

  onData(chunk: Uint8Array): void {
    if (!this.#isGrpc) return
    let messages: Uint8Array[]
    try {
      messages = this.#messages.push(chunk)
    } catch (error) {
      this.cancel(ClientError.from(error))
      return
    }
    if (this.#messages.missingBytes === 0) this.#shared?.endMessage(this)
    for (const message of messages) {
      const reader = this.#reader
      if (reader === undefined) {
        this.#unread.push(message)
        this.#unreadBytes += message.length
      } else {
        this.#reader = undefined
        reader.resolve(message)
      }
    }
    if (this.#unreadBytes <= UNREAD_BYTES_MAX || this.#isPaused) return
    this.#isPaused = true
    this.#stream.pauseReading()
  }

  onWritable(): void {
    const senders = this.#blockedSenders
    this.#blockedSenders = []
    for (const resolve of senders) resolve()
  }

  onClosed(ending: StreamEnding): void {
    if (this.#ending === undefined) this.#end(this.#readEnding(ending))
  }

  #end(ending: ClientFailure): void {
    this.#ending = ending
    this.#shared?.remove(this)
    this.#unbind?.()
    this.onEnd?.()
    this.onWritable()
    this.#reportEnding()
  }

  /** Whether the response comes from a gRPC server, and not from a proxy or a web server. */
  get #isGrpc(): boolean {
    const type = this.#fields.get('content-type') ?? GRPC_TYPE
    return this.#fields.get(':status') === '200' && type.startsWith(GRPC_TYPE)
  }

  #readEnding(ending: StreamEnding): ClientFailure {
    const http = this.#fields.get(':status')
    if (http !== undefined && !this.#isGrpc) {
      const type = this.#fields.get('content-type') ?? ''
      const status = HTTP_STATUS[Number(http)] ?? STATUS.UNKNOWN
      const message = `unexpected HTTP status code received from server: ${http}`
      return { status, message: `${message}; transport: received content-type "${type}"` }
    }
    const given = this.#fields.get('grpc-status')
    if (given !== undefined) {
      const status = Number(given) as GrpcStatus
      if (status === STATUS.OK && this.#messages.isInsideMessage) return internal('unexpected EOF')
      const message = percentDecode(this.#fields.get('grpc-message') ?? '')
      const details = Buffer.from(this.#fields.get('grpc-status-details-bin') ?? '', 'base64')
      return { status, message, details: details.length === 0 ? undefined : details }
    }
    if (ending === 'unsent') return { ...LOST, isUnsent: true }
    if (ending === 'complete') return internal('server closed the stream without sending trailers')
    return ending === 'lost' ? LOST : resetFailure(ending)
  }

  #reportEnding(): void {
    const reader = this.#reader
    if (reader === undefined || this.#ending === undefined) return
    this.#reader = undefined
    if (this.#ending.status === STATUS.OK) reader.resolve(undefined)
    else reader.reject(new ClientError(this.#ending))
  }
}
