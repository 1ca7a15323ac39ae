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
import type { Tree } from './tree.js'
import { TreeCopier, type TreeCopy } from './tree-copier.js'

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

/** The contents of a store at one moment, which can be encoded while the store changes. */
export class FrozenStore {
  readonly #tree: TreeCopier
  readonly #history: EventHistory
  /** The JSON after the history. */
  readonly #end: string

  constructor(tree: Tree, { history, index, statistics, version }: Omit<StoreContents, 'root'>) {
    this.#tree = new TreeCopier(tree)
    this.#history = history.clone()
    const stats = statistics.encode()
    this.#end = `},"CurrentIndex":${index},"Stats":${stats},"CurrentVersion":${version}}`
  }

  /** The JSON. If it is large, it is only measured here, and encoded again whenever it is read. */
  *encode(): SlicedWork<LargeBytes> {
    const copy = yield* this.#tree.copy()
    const order = yield* sorted(copy)
    return yield* measureChunks(() => this.#chunks(copy, order))
  }

  /** Iterative, because users control the tree's depth. */
  *#chunks(copy: TreeCopy, order: Uint32Array): Generator<Uint8Array, void, void> {
    const { firstChild, nodes } = copy
    const out = new TextChunks()
    const { write } = out
    write('{"Root":')
    writeNodeStart(copy, 0, 0, write)
    /** The open directories, each with the position in `order` of its next child. */
    const open = [{ node: 0, next: 1 }]
    for (let parent = open.at(-1); parent !== undefined; parent = open.at(-1)) {
      if (out.hasBacklog) yield* out.fullChunks()
      if (parent.next === firstChild[parent.node + 1]) {
        write('}}')
        open.pop()
        continue
      }
      const comma = parent.next === firstChild[parent.node] ? '' : ','
      const node = order[parent.next++] as number
      const { path, isDirectory } = nodes[node] as TreeNode
      write(`${comma}${quoteExact(nameOf(path))}:`)
      writeNodeStart(copy, node, open.length, write)
      if (isDirectory) open.push({ node, next: firstChild[node] as number })
    }
    write(',"WatcherHub":{"EventHistory":')
    for (const _ of this.#history.write(write)) if (out.hasBacklog) yield* out.fullChunks()
    write(this.#end)
    yield* out.lastChunks()
  }
}

/** The indexes of the nodes, with each directory's children sorted by name, as Go sorts a map. */
function* sorted({ firstChild, nodes }: TreeCopy): SlicedWork<Uint32Array> {
  const order = new Uint32Array(nodes.length)
  for (let at = 0; at < order.length; at++) order[at] = at
  const pathOf = (node: number): string => (nodes[node] as TreeNode).path
  let cost = 0
  for (let parent = 0; parent < nodes.length; parent++) {
    const first = firstChild[parent] as number
    const last = firstChild[parent + 1] as number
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

/** Writes a whole file, or a directory up to its first child. */
function writeNodeStart(copy: TreeCopy, node: number, depth: number, write: WriteText): void {
  const { path, isDirectory } = copy.nodes[node] as TreeNode
  const hasPath = copy.directoryDepth < UNREADABLE_DEPTH || depth <= TOP_DEPTH_MAX
  const start = hasPath ? `{"Path":${quoteExact(path)},` : '{'
  const created = `"CreatedIndex":${copy.createdIndexes[node]}`
  const modified = `"ModifiedIndex":${copy.modifiedIndexes[node]}`
  const time = `"ExpireTime":"${encodeExpiry(copy.expiries[node])}"`
  write(`${start}${created},${modified},${time},"Value":`)
  writeQuoted(copy.values[node] as string, write)
  write(isDirectory ? ',"Children":{' : ',"Children":null}')
}
