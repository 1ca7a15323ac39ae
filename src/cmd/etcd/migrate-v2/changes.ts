import type { Item } from './v2-tree.js'

/** The source index and target revision of a copied key. */
export interface Copied {
  readonly index: number
  /** The key's revision in the target; undefined if the outcome of its write is unknown. */
  readonly revision: number | undefined
}

/** One change of the target. */
export type Change =
  | Readonly<{ kind: 'put'; item: Item }>
  | Readonly<{ kind: 'delete'; key: string; revision: number | undefined }>

/** The changes that bring the target (`copied`) up to date with the source (`items`). */
export function changesTowards(
  items: ReadonlyMap<string, Item>,
  copied: ReadonlyMap<string, Copied>,
): Change[] {
  const changes: Change[] = []
  for (const [key, { revision }] of copied) {
    if (!items.has(key)) changes.push({ kind: 'delete', key, revision })
  }
  for (const [key, item] of items) {
    const known = copied.get(key)
    const isCopied = known?.index === item.index && known.revision !== undefined
    if (!isCopied) changes.push({ kind: 'put', item })
  }
  return changes
}

/** A key appears in its operation and in each comparison that guards it. */
export const bytesOf = (change: Change): number =>
  change.kind === 'delete'
    ? 3 * Buffer.byteLength(change.key)
    : 2 * Buffer.byteLength(change.item.key) + Buffer.byteLength(change.item.value)
