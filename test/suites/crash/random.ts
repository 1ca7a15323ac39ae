export { createRandom } from '../../support/test-seed.mjs'

/** Whole numbers from 0 to `below`, exclusive. */
export type Random = (below: number) => number

/** A random item. Throws if there is none. */
export function pick<Item>(random: Random, items: readonly Item[]): Item {
  const item = items[random(items.length)]
  if (item === undefined) throw new Error('nothing to choose from')
  return item
}

/** The items in random order. */
export function shuffled<Item>(random: Random, items: readonly Item[]): Item[] {
  const left = [...items]
  const out: Item[] = []
  while (left.length > 0) out.push(...left.splice(random(left.length), 1))
  return out
}
