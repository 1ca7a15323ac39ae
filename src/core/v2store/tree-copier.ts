/** Copies the v2 tree as it was at one moment, in slices, while the tree changes. */
import type { SlicedWork } from '../../base/scheduling/sliced-work.js'
import { FrozenView } from './frozen-view.js'
import type { Expiry, TreeNode } from './node.js'
import { sliceNodes, type Tree } from './tree.js'

/** The copy advances in steps of this many nodes. */
const STEP_NODES = 32

/** The mutable fields of each node, about 50 bytes. Paths and values are shared with the tree. */
export interface TreeCopy {
  /** Breadth first, so that the children of a node are consecutive. Indexes refer to this list. */
  readonly nodes: readonly TreeNode[]
  /** The children of node n are those from `firstChild[n]` to before `firstChild[n + 1]`. */
  readonly firstChild: readonly number[]
  readonly values: readonly string[]
  readonly expiries: readonly (Expiry | undefined)[]
  readonly createdIndexes: Float64Array
  readonly modifiedIndexes: Float64Array
  /** The depth of the deepest directory. */
  readonly directoryDepth: number
}

/**
 * Every change of the tree also advances the copy by one step. That bounds the old state, and
 * closes the view even if nobody asks for the copy.
 */
export class TreeCopier {
  readonly #view: FrozenView
  readonly #steps: Generator<void, TreeCopy, void>
  #copy: TreeCopy | undefined

  /** Runs the first slice, which completes the copy of a small tree. */
  constructor({ root, views }: Tree) {
    this.#view = new FrozenView(views, {
      needs: (_, part) => part !== 'subtree',
      onChange: () => this.#advance(STEP_NODES),
    })
    this.#steps = this.#walk(root)
    this.#advance(sliceNodes())
  }

  /** Completes the copy. Concurrent calls share the work and the result. */
  *copy(): SlicedWork<TreeCopy> {
    while (this.#copy === undefined) {
      yield
      this.#advance(sliceNodes())
    }
    return this.#copy
  }

  #advance(nodeCount: number): void {
    for (let count = 0; count < nodeCount && this.#copy === undefined; count += STEP_NODES) {
      const next = this.#steps.next()
      if (next.done !== true) continue
      this.#copy = next.value
      this.#view.close()
    }
  }

  /** Lists the nodes first, so that the arrays of their fields are allocated only once. */
  *#walk(root: TreeNode): Generator<void, TreeCopy, void> {
    const nodes = [root]
    const firstChild: number[] = []
    let [depth, directoryDepth, levelEnd] = [0, 0, 1]
    for (let at = 0; at < nodes.length; at++) {
      if (at === levelEnd) [depth, levelEnd] = [depth + 1, nodes.length]
      if (at % STEP_NODES === 0) yield
      firstChild.push(nodes.length)
      const node = nodes[at] as TreeNode
      if (!node.isDirectory) continue
      directoryDepth = depth
      for (const child of this.#view.childrenOf(node))
        if (nodes.push(child) % STEP_NODES === 0) yield
    }
    const { length } = nodes
    firstChild.push(length)
    const values = new Array<string>(length)
    const expiries = new Array<Expiry | undefined>(length)
    const createdIndexes = new Float64Array(length)
    const modifiedIndexes = new Float64Array(length)
    for (let at = 0; at < length; at++) {
      if (at % STEP_NODES === 0) yield
      const fields = this.#view.fieldsOf(nodes[at] as TreeNode)
      values[at] = fields.value
      expiries[at] = fields.expiry
      createdIndexes[at] = fields.createdIndex
      modifiedIndexes[at] = fields.modifiedIndex
    }
    return { nodes, firstChild, values, expiries, createdIndexes, modifiedIndexes, directoryDepth }
  }
}
