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

/**
 * Splits a response stream into messages. Each message is a copy, so that a value that the caller
 * keeps does not retain the socket's buffer.
 */
export class MessageReader {
  readonly #bytesMax: number
  readonly #onLength: ((bytes: number) => void) | undefined
  readonly #prefix = new Uint8Array(PREFIX_BYTES)
  #prefixRead = 0
  #message = NO_BYTES
  #messageRead = 0

  constructor(bytesMax: number, onLength?: (bytes: number) => void) {
    this.#onLength = onLength
    this.#bytesMax = bytesMax
  }

  /** Whether a message is partially received. */
  get isInsideMessage(): boolean {
    return this.#prefixRead > 0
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
      const part = chunk.subarray(at, at + this.#message.length - this.#messageRead)
      at += part.length
      this.#message.set(part, this.#messageRead)
      this.#messageRead += part.length
      if (this.#messageRead < this.#message.length) return messages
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
    this.#onLength?.(length)
    // The pages of a large array take no memory until the data arrives.
    this.#message = new Uint8Array(length)
    this.#messageRead = 0
  }
}
