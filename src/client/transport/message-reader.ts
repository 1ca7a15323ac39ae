import { STATUS } from '../../net/grpc/status.js'
import { ClientError } from '../client-error.js'

/** The gRPC message prefix: one byte for the compressed flag, and four for the length. */
const PREFIX_BYTES = 5

/** A message with its prefix, as it is sent. */
export function framed(message: Uint8Array): Buffer {
  const frame = Buffer.allocUnsafe(PREFIX_BYTES + message.length)
  frame[0] = 0
  frame.writeUInt32BE(message.length, 1)
  frame.set(message, PREFIX_BYTES)
  return frame
}

/** Like `framed`, for a compressed message. */
export function framedCompressed(message: Uint8Array): Buffer {
  const frame = framed(message)
  frame[0] = 1
  return frame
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
  #parts: Uint8Array[] = []
  #partsBytes = 0
  #length = 0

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
      const part = chunk.subarray(at, at + this.#length - this.#partsBytes)
      at += part.length
      this.#partsBytes += part.length
      if (this.#partsBytes < this.#length) {
        // Copy, because the socket's buffer is reused.
        if (part.length > 0) this.#parts.push(new Uint8Array(part))
        return messages
      }
      messages.push(this.#whole(part))
      this.#prefixRead = 0
    }
  }

  #begin(): void {
    const [flag = 0] = this.#prefix
    this.#length = new DataView(this.#prefix.buffer).getUint32(1)
    this.#partsBytes = 0
    if (flag !== 0)
      throw new ClientError({
        status: STATUS.INTERNAL,
        message: 'grpc: the server sent a compressed message, which was not asked for',
      })
    if (this.#length > this.#bytesMax)
      throw new ClientError({
        status: STATUS.RESOURCE_EXHAUSTED,
        message: `grpc: received message larger than max (${this.#length} vs. ${this.#bytesMax})`,
      })
    this.#onLength?.(this.#length)
  }

  #whole(last: Uint8Array): Uint8Array {
    if (this.#parts.length === 0) return new Uint8Array(last)
    const whole = new Uint8Array(this.#length)
    let at = 0
    for (const part of this.#parts) {
      whole.set(part, at)
      at += part.length
    }
    whole.set(last, at)
    this.#parts = []
    return whole
  }
}
