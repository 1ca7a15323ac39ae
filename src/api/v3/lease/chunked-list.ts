import type { Sequence } from '../../../base/collections/sequence.js'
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
  #items: Sequence<Item>
  /** The first item that is not sent yet, and those after it. */
  #next: IteratorResult<Item>
  #rest: Iterator<Item>
  #release: (() => void) | undefined

  private constructor(
    start: Uint8Array,
    items: Sequence<Item>,
    encoding: ItemEncoding<Item>,
    defer: ListResources['defer'],
  ) {
    this.#defer = defer
    this.#start = start
    this.#items = items
    this.#rest = items[Symbol.iterator]()
    this.#next = this.#rest.next()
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
    items: Sequence<Item>,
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
    let items: Item[] = []
    for (const item of this.#items) {
      this.length += this.#encoding.bytesOf(item)
      if (items.push(item) < MEASURED_ITEMS) continue
      yield items
      items = []
    }
    if (items.length > 0) yield items
  }

  next(done: (parts: readonly Uint8Array[] | RpcFailure) => void): void {
    this.#defer(() => done(this.#nextChunk()))
  }

  close(): void {
    this.#items = []
    this.#rest = this.#items[Symbol.iterator]()
    this.#next = this.#rest.next()
    this.#release?.()
    this.#release = undefined
  }

  #nextChunk(): readonly Uint8Array[] {
    const writer = new Writer(CHUNK_BYTES)
    if (this.#start !== undefined) writer.raw(this.#start)
    this.#start = undefined
    for (; this.#next.done !== true; this.#next = this.#rest.next()) {
      const item = this.#next.value
      if (writer.position > 0 && writer.position + this.#encoding.bytesOf(item) > CHUNK_BYTES) break
      this.#encoding.write(item, writer)
    }
    return writer.position === 0 ? [] : [writer.take()]
  }
}

/** The response as a ChunkedResponse, if it is one. */
export const asChunkedList = (response: object): ChunkedResponse | undefined =>
  response instanceof ChunkedList ? response : undefined
