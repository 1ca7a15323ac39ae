import { STATUS } from '../../net/grpc/status.js'
import { ClientError } from '../client-error.js'

/** The gRPC message prefix: one byte for the compressed flag, and four for the length. */
const PREFIX_BYTES = 5
/** A larger message is cheaper to send as a part of its own than to copy. */
const COPIED_BYTES_MAX = 16 * 1024
const NO_BYTES = new Uint8Array(0)

/** A message with its prefix, as it is sent. A large message must not change afterwards. */
export function framed(message: Uint8Array, isCompressed = false): readonly Uint8Array[] {
  const isCopied = message.length <= COPIED_BYTES_MAX
  const frame = Buffer.allocUnsafe(PREFIX_BYTES + (isCopied ? message.length : 0))
  frame[0] = isCompressed ? 1 : 0
  frame.writeUInt32BE(message.length, 1)
  if (!isCopied) return [frame, message]
  frame.set(message, PREFIX_BYTES)
  return [frame]
}

interface MessageHooks {
  /** Called before a message is buffered. May throw. */
  onLength(bytes: number): void
  /** While true, the message's buffer grows with its data instead of taking its final size. */
  isWaiting(): boolean
}

/**
 * Splits a response stream into messages. Each message is a copy, so that a value that the caller
 * keeps does not retain the socket's buffer.
 */
export class MessageReader {
  readonly #bytesMax: number
  readonly #hooks: MessageHooks | undefined
  readonly #prefix = new Uint8Array(PREFIX_BYTES)
  #prefixRead = 0
  #message = NO_BYTES
  #messageLength = 0
  #messageRead = 0

  constructor(bytesMax: number, hooks?: MessageHooks) {
    this.#hooks = hooks
    this.#bytesMax = bytesMax
  }

  /** Whether a message is partially received. */
  get isInsideMessage(): boolean {
    return this.#prefixRead > 0
  }

  /** The bytes that the current message still lacks; 0 until its length is known. */
  get missingBytes(): number {
    return this.#messageLength - this.#messageRead
  }

  /** Returns the messages that this chunk completes. Throws a ClientError if one is too large. */
  push(chunk: Uint8Array): Uint8Array[] {
    const messages: Uint8Array[] = []
    let at = 0
    for (;;) {
      while (this.#prefixRead < PREFIX_BYTES) {
        const byte = chunk[at]
        if (byte === undefined) return messages
        at += 1
        this.#prefix[this.#prefixRead++] = byte
        if (this.#prefixRead === PREFIX_BYTES) this.#begin()
      }
      const part = chunk.subarray(at, at + this.missingBytes)
      at += part.length
      this.#makeSpace(this.#messageRead + part.length)
      this.#message.set(part, this.#messageRead)
      this.#messageRead += part.length
      if (this.missingBytes > 0) return messages
      messages.push(this.#message)
      this.#message = NO_BYTES
      this.#prefixRead = 0
    }
  }

  #begin(): void {
    const [flag = 0] = this.#prefix
    const length = new DataView(this.#prefix.buffer).getUint32(1)
    if (flag !== 0)
      throw new ClientError({
        status: STATUS.INTERNAL,
        message: 'grpc: the server sent a compressed message, which was not asked for',
      })
    if (length > this.#bytesMax)
      throw new ClientError({
        status: STATUS.RESOURCE_EXHAUSTED,
        message: `grpc: received message larger than max (${length} vs. ${this.#bytesMax})`,
      })
    this.#hooks?.onLength(length)
    this.#messageLength = length
    this.#messageRead = 0
  }

  #makeSpace(bytes: number): void {
    const received = this.#message
    if (bytes <= received.length) return
    const length = this.#messageLength
    const isWaiting = this.#hooks?.isWaiting() === true
    // The pages of a large array take no memory until the data arrives.
    this.#message = new Uint8Array(isWaiting ? Math.min(2 * bytes, length) : length)
    if (received.length > 0) this.#message.set(received)
  }
}
