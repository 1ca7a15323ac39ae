import { invariant } from '../invariant.js'

/** A queue of items that have a size. Its discipline decides which item is next. */
interface ByteQueue<Item> {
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

interface DeficitRoundRobinOptions<Item, Key> {
  /** Bytes that a flow may send per round; at least 1. */
  readonly quantumBytes: number
  readonly bytesOf: (item: Item) => number
  /** The flow that an item belongs to. */
  readonly keyOf: (item: Item) => Key
  /** Creates the queue of a flow. Another `DeficitRoundRobin` divides the flow's share further. */
  readonly createQueue: () => ByteQueue<Item>
}

interface Flow<Item, Key> {
  readonly key: Key
  readonly queue: ByteQueue<Item>
  /** Bytes that the flow may still send in this round. */
  deficitBytes: number
}

/**
 * Fair queuing by bytes (deficit round robin, Shreedhar and Varghese). Flows that have queued items
 * get equal numbers of bytes, whatever the number and size of their items. Dequeuing takes one step
 * per quantum of the item's size, amortized. The owner bounds the size.
 */
export class DeficitRoundRobin<Item, Key> implements ByteQueue<Item> {
  readonly #options: DeficitRoundRobinOptions<Item, Key>
  /** The flows that have queued items. */
  readonly #flows = new Map<Key, Flow<Item, Key>>()
  /** The same flows, in round-robin order. */
  readonly #round = new FifoQueue<Flow<Item, Key>>(() => 0)
  count = 0
  bytes = 0

  constructor(options: DeficitRoundRobinOptions<Item, Key>) {
    invariant(options.quantumBytes >= 1, 'a flow makes progress in every round')
    this.#options = options
  }

  add(item: Item): void {
    const { bytesOf, createQueue, keyOf, quantumBytes } = this.#options
    const key = keyOf(item)
    let flow = this.#flows.get(key)
    if (flow === undefined) {
      flow = { key, queue: createQueue(), deficitBytes: quantumBytes }
      this.#flows.set(key, flow)
      this.#round.add(flow)
    }
    flow.queue.add(item)
    this.count++
    this.bytes += bytesOf(item)
  }

  peek(): Item | undefined {
    return this.#nextFlow()?.queue.peek()
  }

  shift(): Item | undefined {
    const flow = this.#nextFlow()
    const item = flow?.queue.shift()
    if (flow === undefined || item === undefined) return undefined
    const bytes = this.#options.bytesOf(item)
    flow.deficitBytes -= bytes
    this.count--
    this.bytes -= bytes
    if (flow.queue.count === 0) {
      this.#round.shift()
      this.#flows.delete(flow.key)
    }
    return item
  }

  retain(isKept: (item: Item) => boolean): void {
    this.#round.retain(({ key, queue }) => {
      const { bytes, count } = queue
      queue.retain(isKept)
      this.count -= count - queue.count
      this.bytes -= bytes - queue.bytes
      if (queue.count === 0) this.#flows.delete(key)
      return queue.count > 0
    })
  }

  bytesBefore(item: Item): number {
    return this.#flows.get(this.#options.keyOf(item))?.queue.bytesBefore(item) ?? 0
  }

  /** Advances the round to the first flow whose deficit covers its next item. */
  #nextFlow(): Flow<Item, Key> | undefined {
    const { bytesOf, quantumBytes } = this.#options
    for (let flow = this.#round.peek(); flow !== undefined; flow = this.#round.peek()) {
      const item = flow.queue.peek()
      invariant(item !== undefined, 'a flow in the round has an item')
      if (bytesOf(item) <= flow.deficitBytes) return flow
      flow.deficitBytes += quantumBytes
      this.#round.shift()
      this.#round.add(flow)
    }
    return undefined
  }
}
