import { isCallerGone, type WaitingCaller } from '../../base/caller-gone.js'
import { InvariantViolation, invariant } from '../../base/invariant.js'
import type {
  GrpcStatus,
  PeerCertificate,
  PiecedResponse,
  RequestListener,
  RpcFailure,
  RpcMethod,
  StreamCall,
  UnaryCall,
} from '../../ports/rpc.js'
import {
  CANCELLED,
  DEADLINE_PASSED,
  failureOfHandler,
  NO_REQUEST,
  SECOND_REQUEST,
  unreadableRequest,
} from './call-failures.js'
import type { CallHost } from './call-host.js'
import type { ClientCallOptions } from './client-channel.js'
import type { DeadlineEntry } from './deadline-wheel.js'
import { PieceSender } from './piece-sender.js'
import { RpcError } from './rpc-error.js'
import { STATUS } from './status.js'

/** What a caller within the process says beside its requests; `-bin` metadata as latin1. */
export interface MemoryCallOptions extends ClientCallOptions {
  /** For whom the call is made, when it is for a client that came another way. */
  readonly remoteAddress?: string
  readonly peerCertificate?: PeerCertificate | undefined
  /** That client. Unlike an aborted `signal`, its departure does not end the call. */
  readonly client?: WaitingCaller
}

/** Gets a response, `undefined` behind the last one, or why there is none. */
export interface Answered {
  resolve(response: Uint8Array | undefined): void
  /** Gets a response that comes in pieces, and closes it; by default it is put together first. */
  resolvePieces?(pieces: PiecedResponse): void
  reject(error: RpcError): void
}
/** A request that waits for its turn; without bytes, the end of the requests. */
interface HeldRequest {
  readonly bytes: Uint8Array | undefined
  taken(): void
}

/**
 * One call within the process, seen from both sides: the caller gives requests and takes responses,
 * encoded, the handler sees what it sees of a call from the network.
 */
export class MemoryCall implements DeadlineEntry, UnaryCall<unknown>, StreamCall<unknown> {
  wheelTick = -1
  wheelNext: DeadlineEntry | undefined = undefined
  wheelPrevious: DeadlineEntry | undefined = undefined
  isCancelled = false
  queuedBytes = 0
  readonly deadlineMs: number
  readonly remoteAddress: string
  readonly peerCertificate: PeerCertificate | undefined

  readonly #host: CallHost
  readonly #method: RpcMethod
  readonly #options: MemoryCallOptions
  readonly #startedMs: number
  readonly #responses: Uint8Array[] = []
  readonly #held: HeldRequest[] = []
  readonly #onAbort = (): void => this.#cancel(failureOfAbort(this.#options.signal?.reason))
  #listener: RequestListener<unknown> | undefined
  #cancelListener: (() => void) | undefined
  #drainListener: (() => void) | undefined
  #reader: Answered | undefined
  /** Puts a response together that comes in pieces. */
  #sender: PieceSender | undefined
  #hasRequest = false
  /** More responses wait than may: requests wait too. */
  #isHolding = false
  #wantsDrain = false
  /** How it ended; status 0 has no text. */
  #ending: RpcFailure | undefined

  constructor(host: CallHost, method: RpcMethod, options: MemoryCallOptions) {
    this.#host = host
    this.#method = method
    this.#options = options
    this.#startedMs = host.nowMs()
    this.deadlineMs = this.#startedMs + (options.timeoutMs ?? Number.POSITIVE_INFINITY)
    this.remoteAddress = options.remoteAddress ?? 'memory'
    this.peerCertificate = options.peerCertificate
  }

  /** Begins the call; a method with a stream of requests meets its handler here. */
  start(): void {
    const { signal } = this.#options
    this.#host.observer?.started(this.#method)
    if (signal?.aborted) {
      this.#onAbort()
      return
    }
    if (this.deadlineMs <= this.#startedMs) {
      this.onDeadline()
      return
    }
    signal?.addEventListener('abort', this.#onAbort)
    if (this.deadlineMs !== Number.POSITIVE_INFINITY) {
      this.#host.deadlines.add(this, this.deadlineMs)
    }
    const method = this.#method
    if (method.kind !== 'client-stream' && method.kind !== 'bidi-stream') return
    this.#guarded(() => {
      this.#listener = method.handle(this)
    })
  }

  // The caller's side.

  /**
   * Gives the next request, or the end of them. Resolves once the handler has taken it, which it
   * does not while too many of its responses are unread; or once the call is over.
   */
  give(bytes: Uint8Array | undefined): Promise<void> {
    if (this.#isHolding && this.#ending === undefined) {
      return new Promise((resolve) => this.#held.push({ bytes, taken: resolve }))
    }
    this.#onRequest(bytes)
    return Promise.resolve()
  }

  /** The next response; undefined after the last. Rejects when the call has failed. */
  next(): Promise<Uint8Array | undefined> {
    invariant(this.#reader === undefined, 'one response is waited for at a time')
    const response = this.#responses.shift()
    if (response !== undefined) {
      this.queuedBytes -= response.length
      if (this.#responses.length === 0) this.#onEmptied()
      return Promise.resolve(response)
    }
    return new Promise((resolve, reject) => {
      this.#reader = { resolve, reject }
      this.#tellEnding()
    })
  }

  /** The same as `next`, by a callback. */
  hear(reader: Answered): void {
    invariant(this.#reader === undefined, 'one response is waited for at a time')
    this.#reader = reader
    this.#tellEnding()
  }

  /** The caller wants no more of it; what it has not read is dropped. */
  cancel(): void {
    this.#cancel(CANCELLED)
  }

  onDeadline(): void {
    this.#cancel(DEADLINE_PASSED)
  }

  // The handler's side.

  get isAbandoned(): boolean {
    return isCallerGone(this.#options.client)
  }

  metadata(key: string): string | undefined {
    return this.#options.metadata?.[key]
  }

  onCancel(listener: () => void): void {
    this.#cancelListener = listener
  }

  onDrain(listener: () => void): void {
    this.#drainListener = listener
  }

  reply(response: unknown): void {
    const method = this.#method
    const pieces = method.kind === 'unary' ? method.inPieces?.(response) : undefined
    if (pieces !== undefined) {
      this.#replyInPieces(pieces)
      return
    }
    this.send(response)
    this.end()
  }

  #replyInPieces(pieces: PiecedResponse): void {
    const reader = this.#reader
    if (this.#ending !== undefined) pieces.close()
    else if (reader?.resolvePieces !== undefined) {
      this.#host.observer?.sent(this.#method, pieces.length)
      this.#reader = undefined
      reader.resolvePieces(pieces)
      this.end()
    } else {
      const all: Uint8Array[] = []
      this.#sender = new PieceSender(pieces, {
        write: (parts) => {
          for (const part of parts) all.push(part)
          return true
        },
        end: () => {
          this.sendEncoded(all)
          this.end()
        },
        fail: (failure) => this.fail(failure),
      })
      this.#sender.resume()
    }
  }

  send(response: unknown): boolean {
    if (this.#ending !== undefined) return true
    let encoded: Uint8Array
    try {
      encoded = this.#method.response.encode(response)
    } catch (error) {
      this.#onThrown(error)
      return true
    }
    return this.sendEncoded([encoded])
  }

  sendEncoded(parts: readonly Uint8Array[]): boolean {
    if (this.#ending !== undefined) return true
    const response = joined(parts)
    this.#host.observer?.sent(this.#method, response.length)
    const reader = this.#reader
    if (reader !== undefined) {
      this.#reader = undefined
      reader.resolve(response)
      return true
    }
    this.#responses.push(response)
    this.queuedBytes += response.length
    if (!this.#isFull()) return true
    this.#wantsDrain = true
    return false
  }

  end(): void {
    this.#finish({ status: STATUS.OK, message: '' })
  }

  fail(failure: RpcFailure): void {
    this.#finish(failure)
  }

  #isFull(): boolean {
    return this.queuedBytes > this.#host.limits.sendQueueBytesMax
  }

  #onRequest(bytes: Uint8Array | undefined): void {
    if (this.#ending !== undefined) return
    if (bytes === undefined) {
      if (this.#listener !== undefined) this.#guarded(() => this.#listener?.onRequestsEnd())
      else if (!this.#hasRequest) this.fail(NO_REQUEST)
      return
    }
    const method = this.#method
    if (this.#hasRequest && this.#listener === undefined) {
      this.fail(SECOND_REQUEST)
      return
    }
    this.#hasRequest = true
    this.#host.observer?.received(method, bytes.length)
    let request: unknown
    try {
      request = method.request.decode(bytes)
    } catch (error) {
      if (error instanceof InvariantViolation) this.#onThrown(error)
      else this.fail(unreadableRequest(error as Error))
      return
    }
    this.#guarded(() => {
      if (method.kind === 'unary') method.handle(request, this, bytes)
      else if (method.kind === 'server-stream') method.handle(request, this)
      else this.#listener?.onRequest(request)
    })
    this.#isHolding = this.#isFull()
  }

  /** All responses were read: the handler goes on, and so do the requests that waited. */
  #onEmptied(): void {
    if (this.#wantsDrain && this.#ending === undefined) {
      this.#wantsDrain = false
      this.#guarded(() => this.#drainListener?.())
    }
    this.#isHolding = this.#isFull()
    while (!this.#isHolding) {
      const held = this.#held.shift()
      if (held === undefined) return
      this.#onRequest(held.bytes)
      held.taken()
    }
  }

  #cancel(failure: RpcFailure): void {
    if (this.#ending !== undefined) return
    this.isCancelled = true
    this.#responses.length = 0
    this.queuedBytes = 0
    this.#finish(failure)
    const listener = this.#cancelListener
    this.#cancelListener = undefined
    this.#guarded(() => listener?.())
  }

  #finish(ending: RpcFailure): void {
    if (this.#ending !== undefined) return
    this.#ending = ending
    this.#host.deadlines.remove(this)
    this.#sender?.close()
    this.#options.signal?.removeEventListener('abort', this.#onAbort)
    const status: GrpcStatus = ending.status
    this.#host.observer?.handled(this.#method, status, this.#host.nowMs() - this.#startedMs, this)
    for (const held of this.#held.splice(0)) held.taken()
    this.#tellEnding()
  }

  /** The caller has read all responses. */
  #tellEnding(): void {
    const reader = this.#reader
    if (reader === undefined || this.#ending === undefined) return
    this.#reader = undefined
    if (this.#ending.status === STATUS.OK) reader.resolve(undefined)
    else reader.reject(new RpcError(this.#ending))
  }

  #guarded(work: () => void): void {
    try {
      work()
    } catch (error) {
      this.#onThrown(error)
    }
  }

  #onThrown(error: unknown): void {
    this.fail(failureOfHandler(error, (thrown) => this.#host.onError(thrown)))
  }
}

/** A caller may say why it wants no more; by default it has hung up. */
const failureOfAbort = (reason: unknown): RpcFailure =>
  reason instanceof RpcError ? reason : CANCELLED

function joined(parts: readonly Uint8Array[]): Uint8Array {
  const [first] = parts
  if (parts.length === 1 && first !== undefined) return first
  const whole = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0))
  let at = 0
  for (const part of parts) {
    whole.set(part, at)
    at += part.length
  }
  return whole
}
