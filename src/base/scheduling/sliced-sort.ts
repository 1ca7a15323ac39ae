import type { SlicedWork } from './sliced-work.js'

/** Sorting yields after comparisons of this total cost. */
export const SORT_SLICE_COST = 16_384

/** An array or a typed array. */
interface Items<Item> {
  readonly length: number
  [index: number]: Item
  slice(): Items<Item>
}

/**
 * Sorts in place. A merge sort, because the built-in sort cannot yield. `costOf` weighs the
 * comparison of an item, where 1 stands for a short string. Takes the memory of one more array.
 */
export function* sortInSlices<Item>(
  items: Items<Item>,
  compare: (a: Item, b: Item) => number,
  costOf: (item: Item) => number = () => 1,
): SlicedWork<void> {
  const { length } = items
  const left = items.slice()
  let cost = 0
  for (let width = 1; width < length; width *= 2) {
    for (let start = 0; start + width < length; start += 2 * width) {
      const end = Math.min(start + 2 * width, length)
      let right = start + width
      cost += costOf(items[right] as Item)
      const isInOrder = compare(items[right] as Item, items[right - 1] as Item) >= 0
      if (!isInOrder) for (let at = 0; at < width; at++) left[at] = items[start + at] as Item
      for (let to = start, from = isInOrder ? width : 0; ; to++) {
        if (cost >= SORT_SLICE_COST) {
          cost = 0
          yield
        }
        if (from === width) break
        const isRight = right < end && compare(items[right] as Item, left[from] as Item) < 0
        const item = (isRight ? items[right++] : left[from++]) as Item
        items[to] = item
        cost += costOf(item)
      }
    }
  }
}
