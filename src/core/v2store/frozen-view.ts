/** The v2 tree as it was at one moment, for a reader that continues while the tree changes. */
import { SortedMap } from '../../base/collections/sorted-map.js'
import { NODE_BYTES, TreeNode } from './node.js'

/** The memory of one element of an array. */
export const SLOT_BYTES = 8

/** The part of a node that a change affects. A removal affects the node and its descendants. */
export type NodePart = 'fields' | 'children' | 'subtree'

export interface ViewReader {
  /** Whether the reader may still read this part of the node. */
  needs(node: TreeNode, part: NodePart): boolean
  /** Runs during each change, with the memory that the view retains for it. May close the view. */
  onChange(retainedBytes: number): void
}

/** By path. A later node at the same path can take a free slot, so each slot names its node. */
type OldParts<Part> = SortedMap<Readonly<{ node: TreeNode; part: Part }>>

/**
 * Reads the live tree, which hands over the old state of each node before its first change. Removed
 * nodes no longer change, so they need no copy.
 */
export class FrozenView {
  readonly #views: Set<FrozenView>
  readonly #reader: ViewReader
  #fields: OldParts<TreeNode> = new SortedMap()
  #children: OldParts<readonly TreeNode[]> = new SortedMap()

  /** Joins the views of a tree until `close`. */
  constructor(views: Set<FrozenView>, reader: ViewReader) {
    this.#views = views
    this.#reader = reader
    views.add(this)
  }

  /** The node, or a copy without children that has its old value, expiry and indexes. */
  fieldsOf(node: TreeNode): TreeNode {
    const old = this.#fields.get(node.path)
    return old?.node === node ? old.part : node
  }

  /** A new array of the old children. */
  childrenOf(node: TreeNode): TreeNode[] {
    const old = this.#children.get(node.path)
    return old?.node === node ? old.part.slice() : node.childArray()
  }

  /** Idempotent. */
  close(): void {
    this.#views.delete(this)
    this.#fields = new SortedMap()
    this.#children = new SortedMap()
  }

  /** The value, the expiry or an index of `node` is about to change. */
  beforeChange(node: TreeNode): void {
    const keeps = this.#reader.needs(node, 'fields') && this.#fields.get(node.path) === undefined
    if (keeps) this.#fields.set(node.path, { node, part: new TreeNode(node) })
    this.#reader.onChange(keeps ? NODE_BYTES + node.value.length : 0)
  }

  /** `node` is about to gain or lose a child. `children` returns one array for all views. */
  beforeChildrenChange(node: TreeNode, children: () => readonly TreeNode[]): void {
    const { path } = node
    const keeps = this.#reader.needs(node, 'children') && this.#children.get(path) === undefined
    if (keeps) this.#children.set(path, { node, part: children() })
    this.#reader.onChange(keeps ? NODE_BYTES + SLOT_BYTES * children().length : 0)
  }

  /** `node` is about to leave the store. */
  beforeRemoval(node: TreeNode): void {
    if (this.#reader.needs(node, 'subtree')) this.#reader.onChange(node.bytes)
  }
}
