/** Pure conversion of a v2 tree to v3 keys. */
import type { KeyNode } from '../../../client/v2/keys.js'

/** A key to write to v3. */
export interface Item {
  readonly key: string
  readonly value: string
  /** Increases with each change of the v2 key, including a TTL refresh. */
  readonly index: number
  /** Expiry time in Unix milliseconds by the local clock; undefined if it never expires. */
  readonly deadlineMs: number | undefined
}

export interface Flattened {
  /** By key, in the order of the tree. */
  readonly items: ReadonlyMap<string, Item>
  /** Empty directories, which v3 cannot represent. */
  readonly emptyDirectories: readonly string[]
  /**
   * Keys with invalid UTF-8 in their name or value. The v2 API does not return those bytes, so they
   * are copied as U+FFFD.
   */
  readonly altered: readonly string[]
}

interface FlattenOptions {
  /** When the tree was read, in Unix milliseconds by the local clock. */
  readonly readAtMs: number
  /** The prefix to strip from each key. May be empty. */
  readonly cut: string
}

/** A recursion limit far above real use. The server's path length limit also bounds the depth. */
const DEPTH_MAX = 2000

/**
 * Converts the keys of a tree to v3 keys. An expiring directory deletes its content, so a key
 * expires with its earliest ancestor. A key's index is the highest of its own and those of its
 * ancestors with a TTL, because refreshing them also changes the key's expiry.
 */
export function flattenTree(root: KeyNode, options: FlattenOptions): Flattened {
  const items = new Map<string, Item>()
  const emptyDirectories: string[] = []
  const altered: string[] = []
  const { readAtMs, cut } = options
  const visit = (node: KeyNode, above: Pick<Item, 'deadlineMs' | 'index'>, depth: number): void => {
    if (depth > DEPTH_MAX) throw new Error(`directories nest deeper than ${DEPTH_MAX}`)
    const path = node.key ?? '/'
    const own = node.ttl === undefined ? undefined : readAtMs + node.ttl * 1000
    const deadlineMs = earlier(own, above.deadlineMs)
    const index = Math.max(node.modifiedIndex ?? 0, above.index)
    if (node.dir !== true) {
      const key = path.slice(cut.length).toWellFormed()
      const value = (node.value ?? '').toWellFormed()
      items.set(key, { key, value, index, deadlineMs })
      if (!path.isWellFormed() || value !== (node.value ?? '')) altered.push(path.toWellFormed())
      return
    }
    const children = node.nodes ?? []
    if (children.length === 0) emptyDirectories.push(path)
    const inherited = { deadlineMs, index: own === undefined ? above.index : index }
    for (const child of children) visit(child, inherited, depth + 1)
  }
  visit(root, { deadlineMs: undefined, index: 0 }, 0)
  return { items, emptyDirectories, altered }
}

function earlier(left: number | undefined, right: number | undefined): number | undefined {
  if (left === undefined || right === undefined) return left ?? right
  return Math.min(left, right)
}
