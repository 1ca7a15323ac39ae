import { invariant } from '../invariant.js'
import { type ByteQueue, FifoQueue } from './fifo-queue.js'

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
