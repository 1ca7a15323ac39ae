import { invariant } from '../invariant.js'

/** Client id of the member's internal requests. They have priority over all clients. */
export const NO_CLIENT = ''

interface ClientQueue<Item> {
  items: Item[]
  /** Index of the next item. Earlier items have been dequeued. */
  at: number
}

/**
 * Dequeued items stay in the array up to this count, because removing each would shift the rest.
 */
const DEQUEUED_MAX = 1000

/**
 * A round-robin queue over clients. However many items one client has, each other client waits for
 * only one batch of them. The items of one client stay in order. The owner bounds the size.
 */
export class FairQueue<Item> {
  /** The non-empty queues, in round-robin order. */
  readonly #queues = new Map<string, ClientQueue<Item>>()
  #count = 0

  get count(): number {
    return this.#count
  }

  /** The only client with queued items; undefined if there are several or none. */
  get onlyClient(): string | undefined {
    return this.#queues.size === 1 ? this.#queues.keys().next().value : undefined
  }

  add(client: string, item: Item): void {
    const queue = this.#queues.get(client)
    if (queue === undefined) this.#queues.set(client, { items: [item], at: 0 })
    else queue.items.push(item)
    this.#count++
  }

  /**
   * Dequeues a batch from the next client: its first item, and further items while the total cost
   * is at most `costMax`. Empty if nothing is queued.
   */
  take(costOf: (item: Item) => number, costMax: number): readonly Item[] {
    const client = this.#queues.has(NO_CLIENT) ? NO_CLIENT : this.#queues.keys().next().value
    const queue = client === undefined ? undefined : this.#queues.get(client)
    if (client === undefined || queue === undefined) return []
    const { items, at: start } = queue
    let cost = 0
    for (; queue.at < items.length; queue.at++) {
      cost += costOf(items[queue.at] as Item)
      if (queue.at > start && cost > costMax) break
    }
    const taken = items.slice(start, queue.at)
    invariant(taken.length > 0, 'a client that waits has an item')
    this.#count -= taken.length
    this.#queues.delete(client)
    if (queue.at < items.length) {
      if (queue.at > DEQUEUED_MAX) {
        queue.items = items.slice(queue.at)
        queue.at = 0
      }
      this.#queues.set(client, queue)
    }
    return taken
  }

  /** Removes and returns the items for which `isKept` is false. */
  drop(isKept: (item: Item) => boolean): readonly Item[] {
    const dropped: Item[] = []
    for (const [client, queue] of this.#queues) {
      const kept: Item[] = []
      const before = dropped.length
      for (let at = queue.at; at < queue.items.length; at++) {
        const item = queue.items[at] as Item
        if (isKept(item)) kept.push(item)
        else dropped.push(item)
      }
      if (dropped.length === before) continue
      if (kept.length === 0) this.#queues.delete(client)
      else this.#queues.set(client, { items: kept, at: 0 })
    }
    this.#count -= dropped.length
    return dropped
  }
}
