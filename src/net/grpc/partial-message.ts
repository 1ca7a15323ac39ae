import type { MemoryAccount } from '../../base/scheduling/memory-account.js'
import type { RpcFailure } from '../../ports/rpc.js'
import { allocatePadded } from '../../wire/padded-buffer.js'
import { messageTooLarge, outOfMemory } from './call-failures.js'
import { messageLength, PREFIX_BYTES } from './length-prefixed-message.js'
import type { GrpcLimits } from './limits.js'

/** Minimum size of the first buffer, unless the whole message is smaller. */
const FIRST_BUFFER_BYTES = 16_384
/**
 * The buffer grows by this factor. It is small, because such a
 * buffer is used only until the message gets its full size.
 */
const GROWTH_FACTOR = 2
/**
 * A message of at most this multiple of the bytes received gets its full size at once, so most
 * messages need one buffer.
 */
const WHOLE_FACTOR = 16

const NO_BYTES = new Uint8Array(0)

/**
 * A request message that spans several frames. Its buffer grows with the bytes received, so a
 * length prefix alone cannot make the server allocate memory.
 */
export class PartialMessage {
  readonly #limits: GrpcLimits
  readonly #account: Pick<MemoryAccount, 'release' | 'tryCharge'>
  readonly #isHeldBack: (length: number) => boolean
  readonly #prefix = new Uint8Array(PREFIX_BYTES)
  #prefixRead = 0
  #body: Uint8Array = NO_BYTES
  #bodyRead = 0

  /** `isHeldBack` is asked, once the length is known, whether the rest of the message must wait. */
  constructor(
    limits: GrpcLimits,
    account: Pick<MemoryAccount, 'release' | 'tryCharge'>,
    isHeldBack: (length: number) => boolean = () => false,
  ) {
    this.#limits = limits
    this.#account = account
    this.#isHeldBack = isHeldBack
  }

  /** The compression flag. */
  get flag(): number {
    return this.#prefix[0] ?? 0
  }

  /** The message, once `isComplete`. */
  get body(): Uint8Array {
    return this.#body
  }

  get isComplete(): boolean {
    return this.#prefixRead === PREFIX_BYTES && this.#bodyRead === messageLength(this.#prefix, 0)
  }

  /**
   * Consumes the bytes that belong to this message. Returns the offset of the next message, or the
   * failure that ends the call.
   */
  take(bytes: Uint8Array, start: number, end: number): number | RpcFailure {
    let at = start
    while (this.#prefixRead < PREFIX_BYTES) {
      if (at === end) return at
      this.#prefix[this.#prefixRead++] = bytes[at++] ?? 0
    }
    const length = messageLength(this.#prefix, 0)
    const { receiveBytesMax } = this.#limits
    if (length > receiveBytesMax) return messageTooLarge('received', length, receiveBytesMax)
    const taken = Math.min(length - this.#bodyRead, end - at)
    const failure = this.#grow(this.#bodyRead + taken, length)
    if (failure !== undefined) return failure
    this.#body.set(bytes.subarray(at, at + taken), this.#bodyRead)
    this.#bodyRead += taken
    return at + taken
  }

  /** Removes the buffer from the connection's budget. */
  release(): void {
    this.#account.release(this.#body.length)
  }

  /**
   * Grows the buffer to hold `size` bytes, never beyond `length`. Fails if the budget is exhausted.
   */
  #grow(size: number, length: number): RpcFailure | undefined {
    const body = this.#body
    if (size <= body.length) return undefined
    const factor = this.#isHeldBack(length) ? GROWTH_FACTOR : WHOLE_FACTOR
    const isWhole = length <= Math.max(size * factor, FIRST_BUFFER_BYTES)
    const grownSize = isWhole
      ? length
      : Math.max(size, body.length * GROWTH_FACTOR, FIRST_BUFFER_BYTES)
    if (!this.#account.tryCharge(grownSize - body.length)) return outOfMemory('requests')
    this.#body = isWhole ? allocatePadded(length) : new Uint8Array(grownSize)
    this.#body.set(body.subarray(0, this.#bodyRead))
    return undefined
  }
}
