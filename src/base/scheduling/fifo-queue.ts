/** A queue of items that have a size. Its discipline decides which item is next. */
export interface ByteQueue<Item> {
  readonly count: number
  /** Total size of the items. */
  readonly bytes: number
  add(item: Item): void
  /** The item that `shift` would remove; undefined if the queue is empty. */
  peek(): Item | undefined
  shift(): Item | undefined
  /** Removes the items for which `isKept` is false. Takes linear time. */
  retain(isKept: (item: Item) => boolean): void
  /** Total size of the FIFO queue that `item` would join. */
  bytesBefore(item: Item): number
}

/** First in, first out. */
export class FifoQueue<Item> implements ByteQueue<Item> {
  readonly #bytesOf: (item: Item) => number
  /** The oldest items, in reverse order, so that removing one is constant-time. */
  #front: Item[] = []
  #back: Item[] = []
  bytes = 0

  constructor(bytesOf: (item: Item) => number) {
    this.#bytesOf = bytesOf
  }

  get count(): number {
    return this.#front.length + this.#back.length
  }

  add(item: Item): void {
    this.#back.push(item)
    this.bytes += this.#bytesOf(item)
  }

  peek(): Item | undefined {
    return this.#front.at(-1) ?? this.#back[0]
  }

  shift(): Item | undefined {
    if (this.#front.length === 0) this.#front = this.#back.splice(0).reverse()
    const item = this.#front.pop()
    if (item !== undefined) this.bytes -= this.#bytesOf(item)
    return item
  }

  /** Removes and returns all items, oldest first. */
  takeAll(): Item[] {
    const back = this.#back
    this.#back = []
    this.bytes = 0
    return this.#front.length === 0 ? back : this.#front.splice(0).reverse().concat(back)
  }

  retain(isKept: (item: Item) => boolean): void {
    for (const item of this.takeAll()) if (isKept(item)) this.add(item)
  }

  bytesBefore(): number {
    return this.bytes
  }
}
