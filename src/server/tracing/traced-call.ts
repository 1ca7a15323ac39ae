import type {
  GrpcStatus,
  PeerCertificate,
  RpcFailure,
  StreamCall,
  UnaryCall,
} from '../../ports/rpc.js'

type Call = UnaryCall<unknown> & StreamCall<unknown>

/** Wraps a call to report the status with which it ends. */
export class TracedCall implements UnaryCall<unknown>, StreamCall<unknown> {
  readonly #call: Call
  readonly #onEnd: (status: GrpcStatus, message: string) => void
  #cancelListener: (() => void) | undefined

  /** `onEnd` may be called more than once. Only the first call counts. */
  constructor(
    call: UnaryCall<unknown> | StreamCall<unknown>,
    onEnd: (status: GrpcStatus, message: string) => void,
  ) {
    // Every transport uses one class for unary and streaming calls. A handler uses only its own
    // kind.
    this.#call = call as Call
    this.#onEnd = onEnd
    call.onCancel(() => {
      const isLate = performance.now() >= call.deadlineMs
      if (isLate) onEnd(4, 'context deadline exceeded')
      else onEnd(1, 'context canceled')
      this.#cancelListener?.()
    })
  }

  metadata(key: string): string | undefined {
    return this.#call.metadata(key)
  }

  get remoteAddress(): string {
    return this.#call.remoteAddress
  }

  get peerCertificate(): PeerCertificate | undefined {
    return this.#call.peerCertificate
  }

  get deadlineMs(): number {
    return this.#call.deadlineMs
  }

  get isCancelled(): boolean {
    return this.#call.isCancelled
  }

  get isAbandoned(): boolean | undefined {
    return this.#call.isAbandoned
  }

  get queuedBytes(): number {
    return this.#call.queuedBytes
  }

  onCancel(listener: () => void): void {
    this.#cancelListener = listener
  }

  onDrain(listener: () => void): void {
    this.#call.onDrain(listener)
  }

  reply(response: unknown): void {
    this.#call.reply(response)
    this.#onEnd(0, '')
  }

  send(response: unknown): boolean {
    return this.#call.send(response)
  }

  sendEncoded(parts: readonly Uint8Array[]): boolean {
    return this.#call.sendEncoded(parts)
  }

  end(): void {
    this.#call.end()
    this.#onEnd(0, '')
  }

  fail(failure: RpcFailure): void {
    this.#call.fail(failure)
    this.#onEnd(failure.status, failure.message)
  }
}
