/** How long a body may take, ms: as long as Node's server lets a request take. */
export const BODY_MS_MAX = 5 * 60 * 1000
/** Room that a request gets at first, bytes: a client may announce much and send little. */
const FIRST_ROOM_BYTES = 4 * 1024

/** The start of a request whose body is still on its way, in however many pieces it comes. */
export class PartialRequest {
  readonly #wholeLength: number
  readonly #timer: NodeJS.Timeout
  #bytes: Buffer
  #length: number

  /** `length`: bytes that the whole request has; `start` is shorter. */
  constructor(start: Buffer, length: number, onSlow: () => void) {
    this.#wholeLength = length
    this.#bytes = Buffer.allocUnsafe(this.#roomFor(start.length))
    this.#length = start.copy(this.#bytes)
    this.#timer = setTimeout(onSlow, BODY_MS_MAX)
  }

  /** Adds what was read. Gives the whole request, and what came behind it; undefined = not yet. */
  add(chunk: Buffer): Buffer | undefined {
    const taken = Math.min(chunk.length, this.#wholeLength - this.#length)
    const length = this.#length + taken
    if (length > this.#bytes.length) {
      const larger = Buffer.allocUnsafe(this.#roomFor(length))
      this.#bytes.copy(larger, 0, 0, this.#length)
      this.#bytes = larger
    }
    chunk.copy(this.#bytes, this.#length, 0, taken)
    this.#length = length
    if (length < this.#wholeLength) return undefined
    const all = this.stop()
    return taken === chunk.length ? all : Buffer.concat([all, chunk.subarray(taken)])
  }

  /** Waits for no more of it. Gives what has come. */
  stop(): Buffer {
    clearTimeout(this.#timer)
    return this.#bytes.subarray(0, this.#length)
  }

  /** Twice of what has come, so that each byte is copied twice at most, on average. */
  #roomFor(length: number): number {
    return Math.min(this.#wholeLength, Math.max(FIRST_ROOM_BYTES, 2 * length))
  }
}
