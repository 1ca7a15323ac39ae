/**
 * The v2 store as JSON: what snapshots of etcd 2.x to 3.7 carry, key by key.
 */

import { compareGo, quoteExact } from '../../base/format/go-json.js'
import { formatRfc3339Nano, parseRfc3339 } from '../../base/format/rfc3339.js'
import type { V2Action, V2Event, V2NodeView } from './event.js'
import { EventHistory } from './event-history.js'
import { KEY_DEPTH_MAX } from './key-depth.js'
import { parseLargeJson } from './large-json.js'
import { type Expiry, TreeNode } from './node.js'
import { childPath } from './node-path.js'
import { STATISTICS, Statistics } from './store-statistics.js'
import { bytesOfText, type WriteText, writeQuoted } from './text-bytes.js'

interface StoreContents {
  readonly root: TreeNode
  readonly history: EventHistory
  readonly index: number
  readonly statistics: Statistics
  readonly version: number
}

type ParseResult =
  | { readonly kind: 'parsed'; readonly contents: StoreContents }
  | { readonly kind: 'unreadable'; readonly reason: string }

/** Go's zero time: a permanent node. */
const PERMANENT = '0001-01-01T00:00:00Z'
const PERMANENT_NS = -62_135_596_800_000_000_000n
/** Maximum capacity of the event ring in a snapshot. etcd's is 1000. */
const HISTORY_CAPACITY_MAX = 1 << 20
/**
 * etcd cannot read a tree of this depth: Go's decoder stops at 10,000 levels of JSON, and each node
 * takes two. In such a tree, whose paths would take quadratic space, only the top nodes have one.
 */
const UNREADABLE_DEPTH = 5000
/** The namespace is one level more than a key has. */
const TOP_DEPTH_MAX = KEY_DEPTH_MAX + 1

/** The depth of the deepest directory; 0 for the root. */
function depthOf(root: TreeNode): number {
  let depth = -1
  for (let level = [root]; level.length > 0; depth++) {
    const below: TreeNode[] = []
    for (const { children } of level)
      for (const child of children?.values() ?? []) if (child.isDirectory) below.push(child)
    level = below
  }
  return depth
}

function encodeExpiry(expiry: Expiry | undefined): string {
  if (expiry === undefined) return PERMANENT
  return expiry.text ?? formatRfc3339Nano(expiry.ns)
}

function writeNodeStart(node: TreeNode, hasPath: boolean, write: WriteText): void {
  const path = hasPath ? `"Path":${quoteExact(node.path)},` : ''
  const indexes = `"CreatedIndex":${node.createdIndex},"ModifiedIndex":${node.modifiedIndex}`
  const time = `"ExpireTime":"${encodeExpiry(node.expiry)}"`
  write(`{${path}${indexes},${time},"Value":`)
  writeQuoted(node.value, write)
  write(',"Children":')
}

const DIRECTORY_END = '}}'

/**
 * Children are sorted by name, as Go sorts a map. Iterative, because users control the tree's
 * depth.
 */
function writeTree(root: TreeNode, pathDepthMax: number, write: WriteText): void {
  let depth = 0
  const rest: (string | TreeNode)[] = [root]
  for (let next = rest.pop(); next !== undefined; next = rest.pop()) {
    if (typeof next === 'string') {
      if (next === DIRECTORY_END) depth--
      write(next)
      continue
    }
    writeNodeStart(next, depth <= pathDepthMax, write)
    if (next.children === undefined) {
      write('null}')
      continue
    }
    const children = [...next.children].sort((a, b) => compareGo(b[0], a[0]))
    write('{')
    depth++
    rest.push(DIRECTORY_END)
    for (const [at, [name, child]] of children.entries()) {
      const isFirst = at === children.length - 1
      rest.push(child, `${isFirst ? '' : ','}${quoteExact(name)}:`)
    }
  }
}

/**
 * Encodes the whole store. For a large result, `beforeAllocate` is first called with its size.
 * Cost: all nodes and the history, twice if they are many, and no memory beyond the result.
 */
export function encodeStore(
  { root, history, index, statistics, version }: StoreContents,
  beforeAllocate?: (bytes: number) => void,
): Uint8Array {
  const pathDepthMax = depthOf(root) < UNREADABLE_DEPTH ? Number.POSITIVE_INFINITY : TOP_DEPTH_MAX
  return bytesOfText((write) => {
    write('{"Root":')
    writeTree(root, pathDepthMax, write)
    write(',"WatcherHub":{"EventHistory":')
    history.write(write)
    write(`},"CurrentIndex":${index},"Stats":${statistics.encode()},"CurrentVersion":${version}}`)
  }, beforeAllocate)
}

class Unreadable extends Error {}

type JsonObject = Readonly<Record<string, unknown>>

function asObject(value: unknown, what: string): JsonObject {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    throw new Unreadable(`${what} is not an object`)
  }
  return value as JsonObject
}

/** A count that Go may have left out (0). */
function asCount(value: unknown, what: string): number {
  if (value === undefined || value === null) return 0
  if (typeof value !== 'number' || !Number.isSafeInteger(value)) {
    throw new Unreadable(`${what} is not a whole number`)
  }
  return value
}

function asText(value: unknown, what: string): string {
  if (value === undefined || value === null) return ''
  if (typeof value !== 'string') throw new Unreadable(`${what} is not a string`)
  return value
}

function parseTime(value: unknown): bigint {
  const ns = parseRfc3339(asText(value, 'a time'))
  if (ns === undefined) throw new Unreadable('a time is not RFC 3339')
  return ns
}

function parseExpiry(value: unknown): Expiry | undefined {
  if (value === undefined || value === null) return undefined
  const ns = parseTime(value)
  if (ns === PERMANENT_NS) return undefined
  const text = asText(value, 'ExpireTime')
  return text === formatRfc3339Nano(ns) ? { ns } : { ns, text }
}

function parseNode(
  json: JsonObject,
  path: string,
): { node: TreeNode; children: JsonObject | undefined } {
  const children = json.Children ?? undefined
  const node = new TreeNode({
    path,
    createdIndex: asCount(json.CreatedIndex, 'CreatedIndex'),
    modifiedIndex: asCount(json.ModifiedIndex, 'ModifiedIndex'),
    value: asText(json.Value, 'Value'),
    isDirectory: children !== undefined,
    expiry: parseExpiry(json.ExpireTime),
  })
  return { node, children: children === undefined ? undefined : asObject(children, 'Children') }
}

function parseTree(value: unknown): TreeNode {
  const rootJson = asObject(value, 'a node')
  const root = parseNode(rootJson, asText(rootJson.Path, 'Path'))
  if (root.node.path !== '/' || root.children === undefined) {
    throw new Unreadable('Root is not the root directory')
  }
  /** The nodes whose paths were omitted or skipped, each after its parent. */
  const derived: TreeNode[] = []
  const rest = [root]
  for (let next = rest.pop(); next !== undefined; next = rest.pop()) {
    for (const [name, childValue] of Object.entries(next.children ?? {})) {
      const json = asObject(childValue, 'a node')
      const path = asText(json.Path, 'Path')
      if (path !== '' && !path.endsWith(`/${name}`)) throw new Unreadable('a node is misplaced')
      const child = parseNode(json, path || childPath(next.node.path, name))
      next.node.adopt(name, child.node)
      if (path === '') derived.push(child.node)
      if (child.children !== undefined) rest.push(child)
    }
  }
  for (const node of derived.reverse()) node.sharePathWithParent()
  return root.node
}

const ACTIONS: readonly V2Action[] = [
  'get',
  'create',
  'set',
  'update',
  'delete',
  'compareAndSwap',
  'compareAndDelete',
  'expire',
]

/** A node of an event. Events of the history never list children. */
function parseView(value: unknown): V2NodeView {
  const json = asObject(value, 'the node of an event')
  const hasValue = json.value !== undefined && json.value !== null
  const hasExpiration = json.expiration !== undefined && json.expiration !== null
  return {
    key: asText(json.key, 'key'),
    value: hasValue ? asText(json.value, 'value') : undefined,
    dir: json.dir === true,
    expirationNs: hasExpiration ? parseTime(json.expiration) : undefined,
    ttlSeconds: asCount(json.ttl, 'ttl'),
    modifiedIndex: asCount(json.modifiedIndex, 'modifiedIndex'),
    createdIndex: asCount(json.createdIndex, 'createdIndex'),
  }
}

function parseEvent(value: unknown): V2Event | undefined {
  if (value === null || value === undefined) return undefined
  const json = asObject(value, 'an event')
  const action = ACTIONS.find((known) => known === json.action)
  if (action === undefined) throw new Unreadable('an event has an unknown action')
  const node = parseView(json.node)
  const hasPrev = json.prevNode !== undefined && json.prevNode !== null
  return {
    action,
    node,
    prevNode: hasPrev ? parseView(json.prevNode) : undefined,
    etcdIndex: node.modifiedIndex,
    refresh: json.refresh === true,
  }
}

function parseHistory(value: unknown): EventHistory {
  const history = new EventHistory()
  const json = asObject(asObject(value, 'WatcherHub').EventHistory, 'EventHistory')
  const queue = asObject(json.Queue, 'Queue')
  const listed = Array.isArray(queue.Events) ? queue.Events : []
  const capacity = asCount(queue.Capacity, 'Capacity')
  const [size, front, back] = [
    asCount(queue.Size, 'Size'),
    asCount(queue.Front, 'Front'),
    asCount(queue.Back, 'Back'),
  ]
  const isRing = capacity > 0 && capacity <= HISTORY_CAPACITY_MAX && listed.length === capacity
  const isInside = [size, front, back].every((position) => position >= 0 && position <= capacity)
  if (!isRing || !isInside || front === capacity || back === capacity) {
    throw new Unreadable('the event history is not a ring')
  }
  history.restore({
    events: listed.map(parseEvent),
    size,
    front,
    back,
    startIndex: asCount(json.StartIndex, 'StartIndex'),
    lastIndex: asCount(json.LastIndex, 'LastIndex'),
  })
  return history
}

function parseStatistics(value: unknown): Statistics {
  const statistics = new Statistics()
  const json = asObject(value ?? {}, 'Stats')
  for (const name of STATISTICS) statistics.set(name, asCount(json[name], name))
  return statistics
}

/** Parses the JSON of a snapshot, ignoring unknown keys. Cost: linear. */
export function parseStore(state: Uint8Array): ParseResult {
  try {
    const json = asObject(parseLargeJson(state, { skippedName: 'Path' }), 'the store')
    const contents = {
      root: parseTree(json.Root),
      history: parseHistory(json.WatcherHub),
      index: asCount(json.CurrentIndex, 'CurrentIndex'),
      statistics: parseStatistics(json.Stats),
      version: asCount(json.CurrentVersion, 'CurrentVersion'),
    }
    return { kind: 'parsed', contents }
  } catch (thrown) {
    if (thrown instanceof Unreadable || thrown instanceof SyntaxError) {
      return { kind: 'unreadable', reason: thrown.message }
    }
    throw thrown
  }
}
