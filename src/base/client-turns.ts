import { invariant } from './invariant.js'

/** Who stands behind all that a member does for itself. It comes before every client. */
export const NO_CLIENT = ''

interface Line<Item> {
  items: Item[]
  /** The next one; those before it are gone. */
  at: number
}

/** Items that are gone are kept up to so many: cutting each off would move all behind it. */
const GONE_MAX = 1000

/**
 * Items of several clients, who take turns: however many one has, each of the others waits for one
 * turn of it. Items of one client stay in order. How many there are its owner bounds.
 */
export class ClientTurns<Item> {
  /** In the order of their next turns; none is empty. */
  readonly #lines = new Map<string, Line<Item>>()
  #count = 0

  get count(): number {
    return this.#count
  }

  /** The client that all items are of; undefined = there are several, or none. */
  get onlyClient(): string | undefined {
    return this.#lines.size === 1 ? this.#lines.keys().next().value : undefined
  }

  add(client: string, item: Item): void {
    const line = this.#lines.get(client)
    if (line === undefined) this.#lines.set(client, { items: [item], at: 0 })
    else line.items.push(item)
    this.#count++
  }

  /**
   * One client's turn: its next item, and those behind it for as long as all together cost no more
   * than `costMax`. Empty when nothing waits.
   */
  take(costOf: (item: Item) => number, costMax: number): readonly Item[] {
    const client = this.#lines.has(NO_CLIENT) ? NO_CLIENT : this.#lines.keys().next().value
    const line = client === undefined ? undefined : this.#lines.get(client)
    if (client === undefined || line === undefined) return []
    const { items, at: start } = line
    let cost = 0
    for (; line.at < items.length; line.at++) {
      cost += costOf(items[line.at] as Item)
      if (line.at > start && cost > costMax) break
    }
    const taken = items.slice(start, line.at)
    invariant(taken.length > 0, 'a client that waits has an item')
    this.#count -= taken.length
    this.#lines.delete(client)
    if (line.at < items.length) {
      if (line.at > GONE_MAX) {
        line.items = items.slice(line.at)
        line.at = 0
      }
      this.#lines.set(client, line)
    }
    return taken
  }

  /** Lets go of those that `isKept` is false for, and returns them. */
  drop(isKept: (item: Item) => boolean): readonly Item[] {
    const dropped: Item[] = []
    for (const [client, line] of this.#lines) {
      const kept: Item[] = []
      const before = dropped.length
      for (let at = line.at; at < line.items.length; at++) {
        const item = line.items[at] as Item
        if (isKept(item)) kept.push(item)
        else dropped.push(item)
      }
      if (dropped.length === before) continue
      if (kept.length === 0) this.#lines.delete(client)
      else this.#lines.set(client, { items: kept, at: 0 })
    }
    this.#count -= dropped.length
    return dropped
  }
}
