/** Writes the JSON of the v2 store that snapshots of etcd 2.x to 3.7 carry, key by key. */
import { type LargeBytes, measureChunks } from '../../base/bytes/large-bytes.js'
import { compareGo, quoteExact } from '../../base/format/go-json.js'
import { formatRfc3339Nano } from '../../base/format/rfc3339.js'
import { SORT_SLICE_COST, sortInSlices } from '../../base/scheduling/sliced-sort.js'
import type { SlicedWork } from '../../base/scheduling/sliced-work.js'
import type { EventHistory } from './event-history.js'
import { KEY_DEPTH_MAX } from './key-depth.js'
import type { Expiry, TreeNode } from './node.js'
import { nameOf } from './node-path.js'
import { PERMANENT, type StoreContents } from './store-json.js'
import { TextChunks, type WriteText, writeQuoted } from './text-chunks.js'

/**
 * etcd cannot read a tree of this depth: Go's decoder stops at 10,000 levels of JSON, and each node
 * takes two. In such a tree, whose paths would take quadratic space, only the top nodes have one.
 */
const UNREADABLE_DEPTH = 5000
/** The namespace is one level more than a key has. */
const TOP_DEPTH_MAX = KEY_DEPTH_MAX + 1

function encodeExpiry(expiry: Expiry | undefined): string {
  if (expiry === undefined) return PERMANENT
  return expiry.text ?? formatRfc3339Nano(expiry.ns)
}

/**
 * The contents of a store at one moment, which can be encoded while the store changes. It copies
 * the mutable fields of each node, about 50 bytes, and shares paths, values and events.
 */
export class FrozenStore {
  /** Breadth first, so that the children of a node are consecutive. Indexes refer to this list. */
  readonly #nodes: readonly TreeNode[]
  /** The children of node n are those from `#firstChild[n]` to before `#firstChild[n + 1]`. */
  readonly #firstChild: Uint32Array
  readonly #values: readonly string[]
  readonly #expiries: readonly (Expiry | undefined)[]
  readonly #createdIndexes: Float64Array
  readonly #modifiedIndexes: Float64Array
  readonly #pathDepthMax: number
  readonly #history: EventHistory
  /** The JSON after the history. */
  readonly #end: string

  /** Cost: linear in the nodes, without any encoding. */
  constructor({ root, history, index, statistics, version }: StoreContents) {
    const nodes = [root]
    let depth = 0
    let directoryDepth = 0
    for (let at = 0, levelEnd = 1; at < nodes.length; at++) {
      if (at === levelEnd) [depth, levelEnd] = [depth + 1, nodes.length]
      const node = nodes[at] as TreeNode
      if (!node.isDirectory) continue
      directoryDepth = depth
      for (const child of node.childArray()) nodes.push(child)
    }
    const { length } = nodes
    const firstChild = new Uint32Array(length + 1)
    const values = new Array<string>(length)
    const expiries = new Array<Expiry | undefined>(length)
    this.#createdIndexes = new Float64Array(length)
    this.#modifiedIndexes = new Float64Array(length)
    firstChild[0] = 1
    for (let at = 0; at < length; at++) {
      const node = nodes[at] as TreeNode
      firstChild[at + 1] = (firstChild[at] as number) + (node.children?.size ?? 0)
      values[at] = node.value
      expiries[at] = node.expiry
      this.#createdIndexes[at] = node.createdIndex
      this.#modifiedIndexes[at] = node.modifiedIndex
    }
    this.#nodes = nodes
    this.#firstChild = firstChild
    this.#values = values
    this.#expiries = expiries
    this.#pathDepthMax = directoryDepth < UNREADABLE_DEPTH ? depth : TOP_DEPTH_MAX
    this.#history = history.clone()
    const stats = statistics.encode()
    this.#end = `},"CurrentIndex":${index},"Stats":${stats},"CurrentVersion":${version}}`
  }

  /** The JSON. If it is large, it is only measured here, and encoded again whenever it is read. */
  *encode(): SlicedWork<LargeBytes> {
    const order = yield* this.#sorted()
    return yield* measureChunks(() => this.#chunks(order))
  }

  /** The indexes of the nodes, with each directory's children sorted by name, as Go sorts a map. */
  *#sorted(): SlicedWork<Uint32Array> {
    const nodes = this.#nodes
    const order = new Uint32Array(nodes.length).map((_, at) => at)
    const pathOf = (node: number): string => (nodes[node] as TreeNode).path
    let cost = 0
    for (let parent = 0; parent < nodes.length; parent++) {
      const first = this.#firstChild[parent] as number
      const last = this.#firstChild[parent + 1] as number
      if (last - first < 2) continue
      const nameStart = pathOf(first).lastIndexOf('/') + 1
      const compare = (a: number, b: number): number => compareGo(pathOf(a), pathOf(b), nameStart)
      yield* sortInSlices(order.subarray(first, last), compare)
      cost += (last - first) * Math.log2(last - first)
      if (cost < SORT_SLICE_COST) continue
      cost = 0
      yield
    }
    return order
  }

  /** Iterative, because users control the tree's depth. */
  *#chunks(order: Uint32Array): Generator<Uint8Array, void, void> {
    const out = new TextChunks()
    const { write } = out
    write('{"Root":')
    this.#writeNodeStart(0, 0, write)
    /** The open directories, each with the position in `order` of its next child. */
    const open = [{ node: 0, next: 1 }]
    for (let parent = open.at(-1); parent !== undefined; parent = open.at(-1)) {
      if (out.hasBacklog) yield* out.fullChunks()
      if (parent.next === this.#firstChild[parent.node + 1]) {
        write('}}')
        open.pop()
        continue
      }
      const comma = parent.next === this.#firstChild[parent.node] ? '' : ','
      const node = order[parent.next++] as number
      const { path, isDirectory } = this.#nodes[node] as TreeNode
      write(`${comma}${quoteExact(nameOf(path))}:`)
      this.#writeNodeStart(node, open.length, write)
      if (isDirectory) open.push({ node, next: this.#firstChild[node] as number })
    }
    write(',"WatcherHub":{"EventHistory":')
    for (const _ of this.#history.write(write)) if (out.hasBacklog) yield* out.fullChunks()
    write(this.#end)
    yield* out.lastChunks()
  }

  /** Writes a whole file, or a directory up to its first child. */
  #writeNodeStart(node: number, depth: number, write: WriteText): void {
    const { path, isDirectory } = this.#nodes[node] as TreeNode
    const start = depth <= this.#pathDepthMax ? `{"Path":${quoteExact(path)},` : '{'
    const created = `"CreatedIndex":${this.#createdIndexes[node]}`
    const modified = `"ModifiedIndex":${this.#modifiedIndexes[node]}`
    const time = `"ExpireTime":"${encodeExpiry(this.#expiries[node])}"`
    write(`${start}${created},${modified},${time},"Value":`)
    writeQuoted(this.#values[node] as string, write)
    write(isDirectory ? ',"Children":{' : ',"Children":null}')
  }
}
