/** A longer block is split. A change moves at most this many entries. */
const BLOCK_LENGTH_MAX = 256

interface Entry<Value> {
  readonly key: string
  readonly value: Value
}

/** The number of leading items whose keys are `key` or less. */
function countUpTo<Item>(
  items: readonly Item[],
  keyOf: (item: Item) => string,
  key: string,
): number {
  let low = 0
  let high = items.length
  while (low < high) {
    const middle = (low + high) >>> 1
    const item = items[middle]
    if (item !== undefined && keyOf(item) <= key) low = middle + 1
    else high = middle
  }
  return low
}

const keyOfEntry = ({ key }: Entry<unknown>): string => key
const keyOfBlock = (block: readonly Entry<unknown>[]): string => block[0]?.key ?? ''

/** A map in key order, stored in blocks so that a change does not move all entries. */
export class SortedMap<Value> {
  /** No block is empty. */
  readonly #blocks: Entry<Value>[][] = []

  /** The entry with the greatest key that is `key` or less. */
  floor(key: string): Entry<Value> | undefined {
    const block = this.#blocks[this.#blockOf(key)]
    const count = block === undefined ? 0 : countUpTo(block, keyOfEntry, key)
    return count === 0 ? undefined : block?.[count - 1]
  }

  get(key: string): Value | undefined {
    const entry = this.floor(key)
    return entry?.key === key ? entry.value : undefined
  }

  set(key: string, value: Value): void {
    const at = this.#blockOf(key)
    const block = this.#blocks[at] ?? []
    if (block.length === 0) this.#blocks.push(block)
    const count = countUpTo(block, keyOfEntry, key)
    if (block[count - 1]?.key === key) block[count - 1] = { key, value }
    else block.splice(count, 0, { key, value })
    if (block.length > BLOCK_LENGTH_MAX)
      this.#blocks.splice(at + 1, 0, block.splice(BLOCK_LENGTH_MAX / 2))
  }

  delete(key: string): void {
    const at = this.#blockOf(key)
    const block = this.#blocks[at] ?? []
    const count = countUpTo(block, keyOfEntry, key)
    if (block[count - 1]?.key !== key) return
    block.splice(count - 1, 1)
    if (block.length === 0) this.#blocks.splice(at, 1)
  }

  /** In key order. */
  *values(): Generator<Value> {
    for (const block of this.#blocks) for (const { value } of block) yield value
  }

  /** The position of the block that a key belongs in. */
  #blockOf(key: string): number {
    return Math.max(countUpTo(this.#blocks, keyOfBlock, key) - 1, 0)
  }
}
