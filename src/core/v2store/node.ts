/** A node of the v2 tree: a file or a directory. Changed by the store only. */
import { NOT_IN_HEAP } from '../../base/collections/indexed-heap.js'
import { SortedMap } from '../../base/collections/sorted-map.js'
import { compareGo, isPlainText } from '../../base/format/go-json.js'
import { invariant } from '../../base/invariant.js'
import type { V2NodeView } from './event.js'

/** When a node expires. `text` is another server's formatting, kept to write it back unchanged. */
export interface Expiry {
  /** Unix nanoseconds. */
  readonly ns: bigint
  readonly text?: string | undefined
}

/** Approximate memory of a node without its strings. */
export const NODE_BYTES = 256

/** A larger directory gets a `SortedMap`, which would take more memory for a small one. */
const MAP_CHILDREN_MAX = 4096

const NANOS_PER_SECOND = 1_000_000_000n
const NANOS_PER_MILLI = 1_000_000n

/** Wall clock in unix milliseconds as nanoseconds. */
const millisToNanos = (ms: number): bigint => BigInt(Math.round(ms * 1000)) * 1000n

export class TreeNode {
  readonly path: string
  /** Changes only when the file is replaced. */
  createdIndex: number
  modifiedIndex: number
  #value: string
  /** Cached `isPlainText(value)`, computed when the node is first viewed. */
  #isPlain: boolean | undefined
  /** `undefined` = permanent. */
  expiry: Expiry | undefined
  /** Children by name; `undefined` = this is a file. */
  children: Map<string, TreeNode> | SortedMap<TreeNode> | undefined
  parent: TreeNode | undefined
  /** Index in the TTL heap. Only the heap writes this. */
  heapIndex = NOT_IN_HEAP
  /** Approximate memory of this node and its descendants. Only the tree writes this. */
  bytes = 0
  /** The number of descendants, plus one. Only the tree writes this. */
  nodeCount = 0

  constructor(options: {
    readonly path: string
    readonly createdIndex: number
    readonly modifiedIndex?: number
    readonly value?: string
    readonly isDirectory: boolean
    readonly expiry?: Expiry | undefined
  }) {
    this.path = options.path
    this.createdIndex = options.createdIndex
    this.modifiedIndex = options.modifiedIndex ?? options.createdIndex
    this.#value = options.value ?? ''
    this.children = options.isDirectory ? new Map() : undefined
    this.expiry = options.expiry
  }

  get value(): string {
    return this.#value
  }

  set value(value: string) {
    this.#value = value
    this.#isPlain = undefined
  }

  /** Reuses this node for a new file at the same path. The tree sets its value and expiry. */
  recreate(index: number): void {
    invariant(this.children === undefined, 'only a file is replaced by a file')
    this.createdIndex = index
    this.modifiedIndex = index
  }

  get isDirectory(): boolean {
    return this.children !== undefined
  }

  /** A new array of the children. Cost: a few milliseconds for a million. */
  childArray(): TreeNode[] {
    const { children } = this
    return children instanceof SortedMap ? children.valueArray() : [...(children?.values() ?? [])]
  }

  /** Hidden nodes are left out of listings; their own path works. */
  get isHidden(): boolean {
    return this.path[this.path.lastIndexOf('/') + 1] === '_'
  }

  /**
   * Seconds until the node expires, rounded up; 0 if it is permanent; negative after its expiry.
   */
  ttlSeconds(nowMs: number): number {
    if (this.expiry === undefined) return 0
    // The clock has only milliseconds, so a finer expiry would round a new TTL up by a second.
    const left = this.expiry.ns - (this.expiry.ns % NANOS_PER_MILLI) - millisToNanos(nowMs)
    return Number(left / NANOS_PER_SECOND) + (left % NANOS_PER_SECOND > 0n ? 1 : 0)
  }

  /** The node from outside, without children. */
  #fields(nowMs: number, key: string): V2NodeView {
    if (!this.isDirectory) this.#isPlain ??= isPlainText(this.#value)
    return {
      key,
      value: this.isDirectory ? undefined : this.#value,
      isPlain: this.#isPlain,
      dir: this.isDirectory,
      expirationNs: this.expiry?.ns,
      ttlSeconds: this.ttlSeconds(nowMs),
      modifiedIndex: this.modifiedIndex,
      createdIndex: this.createdIndex,
    }
  }

  /** The node alone, as `prevNode` of an event. */
  view(nowMs: number, key: string = this.path): V2NodeView {
    return this.#fields(nowMs, key)
  }

  /**
   * The node with its children, or all descendants if recursive. Cost: the listed nodes, and
   * sorting them. Iterative, because users control the depth of the tree.
   */
  list(options: {
    readonly nowMs: number
    readonly key: string
    readonly isRecursive: boolean
    readonly isSorted: boolean
    readonly listsHidden?: boolean | undefined
  }): V2NodeView {
    const { nowMs, isRecursive, isSorted } = options
    const top = this.#fields(nowMs, options.key)
    if (this.children === undefined) return top
    const nodes: V2NodeView[] = []
    const rest: { from: TreeNode; into: V2NodeView[] }[] = [{ from: this, into: nodes }]
    for (let next = rest.pop(); next !== undefined; next = rest.pop()) {
      for (const child of next.from.children?.values() ?? []) {
        if (child.isHidden && options.listsHidden !== true) continue
        const fields = child.#fields(nowMs, child.path)
        if (!isRecursive || !child.isDirectory) {
          next.into.push(fields)
          continue
        }
        const below: V2NodeView[] = []
        next.into.push({ ...fields, nodes: below })
        rest.push({ from: child, into: below })
      }
      if (isSorted) next.into.sort((a, b) => compareGo(a.key, b.key))
    }
    return { ...top, nodes }
  }

  /** A deep copy, in no heap. */
  clone(): TreeNode {
    const copy = this.#copy()
    const rest: { from: TreeNode; to: TreeNode }[] = [{ from: this, to: copy }]
    for (let next = rest.pop(); next !== undefined; next = rest.pop()) {
      for (const [name, child] of next.from.children ?? []) {
        const childCopy = child.#copy()
        next.to.adopt(name, childCopy)
        if (child.isDirectory) rest.push({ from: child, to: childCopy })
      }
    }
    return copy
  }

  #copy(): TreeNode {
    return new TreeNode({
      path: this.path,
      createdIndex: this.createdIndex,
      modifiedIndex: this.modifiedIndex,
      value: this.value,
      isDirectory: this.isDirectory,
      expiry: this.expiry,
    })
  }

  /** Adds `child` under `name`, replacing any existing child. */
  adopt(name: string, child: TreeNode): void {
    invariant(this.children !== undefined, 'only a directory has children')
    if (this.children.size === MAP_CHILDREN_MAX && this.children instanceof Map) {
      const large = new SortedMap<TreeNode>()
      for (const [known, node] of this.children) large.set(known, node)
      this.children = large
    }
    this.children.set(name, child)
    child.parent = this
  }
}
