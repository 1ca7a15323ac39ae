/** Sends a directory listing or a long value while it is produced, with backpressure. */
import type { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import type { V2Listing } from '../../core/v2store/listing.js'
import type { ChunkWriter, IndexHeaders, Reply } from '../../net/http1/response/reply.js'
import type { HeaderList } from '../../net/http1/response/send.js'
import { CHUNK_LENGTH, writePaced } from './paced-text.js'
import { queueStep } from './step-queue.js'

/** A longer value is sent in chunks. */
export const WHOLE_VALUE_LENGTH_MAX = 4 * CHUNK_LENGTH

/** JSON that is produced in bounded steps. */
export type SteppedJson = Pick<
  V2Listing,
  'walkBytes' | 'valueLength' | 'isEnd' | 'isAscii' | 'next' | 'preserve' | 'close'
>

interface ListingResponseOptions {
  readonly status: number
  readonly reply: Reply
  readonly headers: HeaderList
  readonly indexes: IndexHeaders
  readonly listing: SteppedJson
  readonly budget: MemoryBudget
  /** Called once, unless the client leaves first: the response begins, or the caller must fail. */
  readonly onOutcome: (outcome: 'accepted' | 'rejected') => void
}

/**
 * A small listing is sent by `start`, as one body. A large one reserves its memory, and is rejected
 * if the budget has no capacity, or loses its connection if the response has begun by then.
 */
export class ListingResponse {
  readonly #options: ListingResponseOptions
  #writer: ChunkWriter | undefined
  #unsent = ''
  /** The reservation for producing and sending the JSON, and that for the store's old state. */
  #sendingBytes = 0
  #retainedBytes = 0
  #isDone = false

  constructor(options: ListingResponseOptions) {
    this.#options = options
  }

  start(): void {
    this.#step()
    if (!this.#isDone) this.#options.listing.preserve((bytes) => this.#retain(bytes))
  }

  readonly #step = (): void => {
    const { listing } = this.#options
    if (this.#isDone || this.#writer?.needsDrain === true) return
    if (this.#unsent === '' && !listing.isEnd && !this.#produce()) return
    if (this.#unsent !== '') {
      this.#writer ??= this.#begin()
      this.#unsent = writePaced(this.#writer, this.#unsent)
    }
    if (this.#writer?.needsDrain === true) return
    if (this.#unsent === '' && listing.isEnd) {
      this.#finish()
      this.#writer?.end('')
    } else this.#continue()
  }

  readonly #continue = (): void => queueStep(this.#step)

  /** Runs one step of the listing. Returns false if that has ended the response. */
  #produce(): boolean {
    const { status, headers, indexes, listing, onOutcome, reply } = this.#options
    const body = `${listing.next(CHUNK_LENGTH) ?? ''}${listing.isEnd ? '\n' : ''}`
    const hasBegun = this.#writer !== undefined
    if (!hasBegun && listing.isEnd && body.length <= WHOLE_VALUE_LENGTH_MAX) {
      this.#finish()
      onOutcome('accepted')
      reply.sendWithIndexes(status, headers, indexes, { body, isAscii: listing.isAscii })
    } else if (!hasBegun && reply.socket.destroyed) {
      this.#finish()
      reply.drop()
    } else if (this.#reserve(body.length)) this.#unsent = body
    else this.#fail()
    return !this.#isDone
  }

  #begin(): ChunkWriter {
    const { status, headers, indexes, onOutcome, reply } = this.#options
    onOutcome('accepted')
    const listener = { onClosed: () => this.#finish(), onDrained: this.#continue }
    return reply.beginChunked(headers, indexes, listener, status)
  }

  /** The reservation grows only for a long value, and never shrinks. */
  #reserve(chunkLength: number): boolean {
    const { budget, listing } = this.#options
    const chunkBytes = Math.max(chunkLength, listing.valueLength, 2 * CHUNK_LENGTH) + CHUNK_LENGTH
    const bytes = listing.walkBytes + chunkBytes - this.#sendingBytes
    if (bytes <= 0) return true
    // One response is always served, so that no directory is too large to be listed.
    const isAlone = budget.bytesOf('responses') === this.#sendingBytes + this.#retainedBytes
    if (isAlone) budget.reserve('responses', bytes)
    else if (!budget.tryReserve('responses', bytes)) return false
    this.#sendingBytes += bytes
    return true
  }

  #retain(bytes: number): void {
    if (this.#options.budget.tryReserve('responses', bytes)) {
      this.#retainedBytes += bytes
      return
    }
    this.#finish()
    // The store is half changed, and a response would let the connection's next request read it.
    setImmediate(() => this.#fail())
  }

  #fail(): void {
    this.#finish()
    if (this.#writer === undefined) this.#options.onOutcome('rejected')
    else this.#options.reply.drop()
  }

  #finish(): void {
    if (this.#isDone) return
    this.#isDone = true
    const bytes = this.#sendingBytes + this.#retainedBytes
    if (bytes > 0) this.#options.budget.release('responses', bytes)
    this.#options.listing.close()
  }
}
