import type { MemoryBudget } from '../../../base/scheduling/memory-budget.js'
import type { ChunkedResponse, RpcFailure } from '../../../ports/rpc.js'
import { Writer } from '../../../wire/writer.js'

const CHUNK_BYTES = 32 * 1024
/** Items that are measured in one step, which takes about a millisecond. */
const MEASURED_ITEMS = 4096
/** The list shares its items with the lessor, and holds only references to them. */
const REFERENCE_BYTES = 8

/** How the items of a list are encoded, each as a whole field with its tag. */
interface ItemEncoding<Item> {
  /** The exact size that `write` produces. */
  bytesOf(item: Item): number
  write(item: Item, writer: Writer): void
}

/** What a list shares with the other responses. */
export interface ListResources {
  readonly budget: MemoryBudget | undefined
  /** Runs a task later, within the time that all large responses get per event-loop iteration. */
  readonly defer: (task: () => void) => void
}

/** A response that ends with a long repeated field, and is encoded as the client reads it. */
export class ChunkedList<Item> implements ChunkedResponse {
  /** Final once `measure` has ended. */
  length: number
  readonly #encoding: ItemEncoding<Item>
  readonly #defer: ListResources['defer']
  #start: Uint8Array | undefined
  #items: readonly Item[]
  #at = 0
  #release: (() => void) | undefined

  private constructor(
    start: Uint8Array,
    items: readonly Item[],
    encoding: ItemEncoding<Item>,
    defer: ListResources['defer'],
  ) {
    this.#defer = defer
    this.#start = start
    this.#items = items
    this.#encoding = encoding
    this.length = start.length
  }

  /**
   * Reserves memory for the items until the response is closed; undefined if they do not fit.
   * `start` is the encoding of the other fields.
   */
  static maybeCreate<Item>(
    { budget, defer }: ListResources,
    start: Uint8Array,
    items: readonly Item[],
    encoding: ItemEncoding<Item>,
  ): ChunkedList<Item> | undefined {
    const bytes = items.length * REFERENCE_BYTES + CHUNK_BYTES
    if (budget?.tryReserve('responses', bytes) === false) return undefined
    const response = new ChunkedList(start, items, encoding, defer)
    response.#release = () => budget?.release('responses', bytes)
    return response
  }

  /** Computes the length in steps, and yields the items of each. Call it once, before `next`. */
  *measure(): Generator<readonly Item[], void> {
    for (let at = 0; at < this.#items.length; at += MEASURED_ITEMS) {
      const items = this.#items.slice(at, at + MEASURED_ITEMS)
      for (const item of items) this.length += this.#encoding.bytesOf(item)
      yield items
    }
  }

  next(done: (parts: readonly Uint8Array[] | RpcFailure) => void): void {
    this.#defer(() => done(this.#nextChunk()))
  }

  close(): void {
    this.#items = []
    this.#release?.()
    this.#release = undefined
  }

  #nextChunk(): readonly Uint8Array[] {
    const writer = new Writer(CHUNK_BYTES)
    if (this.#start !== undefined) writer.raw(this.#start)
    this.#start = undefined
    while (this.#at < this.#items.length) {
      const item = this.#items[this.#at] as Item
      if (writer.position > 0 && writer.position + this.#encoding.bytesOf(item) > CHUNK_BYTES) break
      this.#encoding.write(item, writer)
      this.#at++
    }
    return writer.position === 0 ? [] : [writer.take()]
  }
}

/** The response as a ChunkedResponse, if it is one. */
export const asChunkedList = (response: object): ChunkedResponse | undefined =>
  response instanceof ChunkedList ? response : undefined
