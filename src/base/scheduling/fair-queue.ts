import { FifoQueue } from './fifo-queue.js'

/** Client id of the member's internal requests. They have priority over all clients. */
export const NO_CLIENT = ''

/**
 * A round-robin queue over clients. However many items one client has, each other client waits for
 * only one of them. The items of one client stay in order. The owner bounds the size.
 */
export class FairQueue<Item> {
  /** The non-empty queues, in round-robin order. */
  readonly #queues = new Map<string, FifoQueue<Item>>()
  #count = 0

  get count(): number {
    return this.#count
  }

  add(client: string, item: Item): void {
    const queue = this.#queues.get(client) ?? new FifoQueue<Item>(() => 0)
    this.#queues.set(client, queue)
    queue.add(item)
    this.#count++
  }

  /** Removes all items of a client. */
  delete(client: string): void {
    this.#count -= this.#queues.get(client)?.count ?? 0
    this.#queues.delete(client)
  }

  /** Dequeues the oldest item of the next client; undefined if nothing is queued. */
  shift(): Item | undefined {
    const client = this.#queues.has(NO_CLIENT) ? NO_CLIENT : this.#queues.keys().next().value
    const queue = client === undefined ? undefined : this.#queues.get(client)
    if (client === undefined || queue === undefined) return undefined
    const item = queue.shift()
    this.#count--
    this.#queues.delete(client)
    if (queue.count > 0) this.#queues.set(client, queue)
    return item
  }
}
