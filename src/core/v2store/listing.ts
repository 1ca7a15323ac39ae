/** The JSON of a read that may be large, produced in bounded steps from one state of the store. */
import { compareGo, Quoter } from '../../base/format/go-json.js'
import { sortInSlices } from '../../base/scheduling/sliced-sort.js'
import type { SlicedWork } from '../../base/scheduling/sliced-work.js'
import {
  encodeDirectoryEnd,
  encodeDirectoryStart,
  encodeLeaf,
  nodeParts,
  type Style,
  type V2NodeView,
} from './event.js'
import { FrozenView, type NodePart, SLOT_BYTES } from './frozen-view.js'
import type { TreeNode } from './node.js'
import { isAtOrBelow } from './node-path.js'
import type { ListOptions } from './operations.js'
import type { Tree } from './tree.js'

/** A step ends after visiting nodes of this total cost. */
const STEP_COST = 8192

/** Names can be long, and comparing them takes as much longer. */
const costOf = ({ path }: TreeNode): number => 1 + (path.length >>> 7)

/** A directory whose JSON has not ended yet. */
interface OpenDirectory {
  readonly node: TreeNode
  readonly view: V2NodeView
  /** Undefined until they are needed. */
  children: readonly TreeNode[] | undefined
  /** Undefined unless `children` is being sorted. */
  sorting: SlicedWork<void> | undefined
  /** The position of the next child. */
  next: number
  /** Whether a child has been listed. Without one, the JSON has no `nodes`. */
  hasNodes: boolean
}

/** A listing reads the live tree. To continue after the store has changed, it needs `preserve`. */
export class V2Listing {
  /** The store's index in the state that is listed. */
  readonly etcdIndex: number
  /** The most memory that walking and sorting the directories takes. */
  readonly walkBytes: number
  readonly #tree: Tree
  readonly #path: string
  readonly #options: ListOptions
  readonly #style: Style
  readonly #open: OpenDirectory[] = []
  /** JSON that `next` has not returned yet. */
  #text = '{"action":"get","node":'
  /** The rest of a file with a long value. */
  #parts: Iterator<string, void> | undefined
  #valueLength = 0
  #isEnd = false
  #hasStarted = false
  #view: FrozenView | undefined

  constructor(tree: Tree, top: TreeNode, etcdIndex: number, options: ListOptions) {
    this.etcdIndex = etcdIndex
    this.#tree = tree
    this.#path = top.path
    this.#options = options
    this.#style = { prefix: options.keyPrefix, quoter: new Quoter() }
    const count = options.isRecursive ? top.nodeCount : (top.children?.size ?? 0)
    this.walkBytes = 2 * SLOT_BYTES * count
    this.#add(top, top.view(options.nowMs, options.path), true)
  }

  /** The length of the last long value, which the listing holds while it quotes it. */
  get valueLength(): number {
    return this.#valueLength
  }

  /** Whether nothing follows. */
  get isEnd(): boolean {
    return this.#isEnd
  }

  /** Whether all so far is ASCII. */
  get isAscii(): boolean {
    return this.#style.quoter.isAscii
  }

  /**
   * One step. Returns the next chunk, which has at least `lengthMin` characters unless it is the
   * last, or undefined if that chunk needs further steps.
   */
  next(lengthMin: number): string | undefined {
    const isFirst = !this.#hasStarted
    this.#hasStarted = true
    for (let cost = 0; this.#text.length < lengthMin && !this.#isEnd; ) {
      const directory = this.#open.at(-1)
      if (this.#parts !== undefined) {
        const part = this.#parts.next()
        if (part.done === true) this.#parts = undefined
        else this.#text += part.value
      } else if (directory === undefined) {
        this.#text += '}'
        this.#isEnd = true
      } else if (directory.children === undefined) {
        // A large directory is copied in a step of its own, which the caller can schedule.
        const size = directory.node.children?.size ?? 0
        if (size > STEP_COST && (isFirst || cost > 0)) return undefined
        cost += size
        this.#readChildren(directory)
      } else if (cost > STEP_COST || directory.sorting?.next().done === false) return undefined
      else cost += this.#listChild(directory)
    }
    const text = this.#text
    this.#text = ''
    return text
  }

  /**
   * Keeps the listed state until `close`. Call it before the store changes. `onRetained` receives
   * the size of each piece of old state that this keeps in memory. It runs while the store changes,
   * and may call `close`.
   */
  preserve(onRetained: (bytes: number) => void): void {
    this.#view ??= new FrozenView(this.#tree.views, {
      needs: (node, part) => this.#needs(node, part),
      onChange: (bytes) => bytes > 0 && onRetained(bytes),
    })
  }

  /** Idempotent. */
  close(): void {
    this.#view?.close()
    this.#open.length = 0
    this.#parts = undefined
  }

  #needs(node: TreeNode, part: NodePart): boolean {
    if (part === 'subtree' && isAtOrBelow(this.#path, node.path))
      return node.createdIndex <= this.etcdIndex
    if (!this.#mayList(node)) return false
    if (part !== 'children') return true
    if (!this.#options.isRecursive && node.path !== this.#path) return false
    return !this.#open.some((open) => open.node === node && open.children !== undefined)
  }

  /** False for a file that was replaced since, whose old state was kept at that change. */
  #mayList({ createdIndex, path }: TreeNode): boolean {
    if (createdIndex > this.etcdIndex || !isAtOrBelow(path, this.#path)) return false
    return this.#options.isRecursive || path.lastIndexOf('/') <= this.#path.length
  }

  #add(node: TreeNode, view: V2NodeView, isEntered: boolean): void {
    if (isEntered && node.isDirectory) {
      const [children, sorting] = [undefined, undefined]
      this.#open.push({ node, view, children, sorting, next: 0, hasNodes: false })
    } else if (view.value !== undefined && view.value.length > this.#options.valueLengthMax) {
      this.#valueLength = view.value.length
      this.#parts = nodeParts(view, this.#style)
    } else this.#text += encodeLeaf(view, this.#style)
  }

  #readChildren(directory: OpenDirectory): void {
    const { node } = directory
    const children = this.#view?.childrenOf(node) ?? node.childArray()
    directory.children = children
    if (!this.#options.isSorted || children.length < 2) return
    const compare = (a: TreeNode, b: TreeNode): number =>
      compareGo(a.path, b.path, node.path.length)
    directory.sorting = sortInSlices(children, compare, costOf)
  }

  /** Lists the next child, or ends the directory. Returns the cost. */
  #listChild(directory: OpenDirectory): number {
    const { isRecursive, listsHidden, nowMs } = this.#options
    const { view, hasNodes } = directory
    directory.sorting = undefined
    const child = directory.children?.[directory.next++]
    if (child === undefined) {
      this.#text += hasNodes ? encodeDirectoryEnd(view) : encodeLeaf(view, this.#style)
      this.#open.pop()
      return 1
    }
    if (!child.isHidden || listsHidden === true) {
      this.#text += hasNodes ? ',' : encodeDirectoryStart(view, this.#style)
      directory.hasNodes = true
      this.#add(child, (this.#view?.fieldsOf(child) ?? child).view(nowMs), isRecursive)
    }
    return costOf(child)
  }
}
