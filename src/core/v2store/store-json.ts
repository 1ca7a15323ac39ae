/** Reads the JSON of the v2 store that snapshots of etcd 2.x to 3.7 carry. */

import { crc32c } from '../../base/bytes/crc32c.js'
import { chunksOf, type LargeBytes } from '../../base/bytes/large-bytes.js'
import { LargeMap } from '../../base/collections/large-map.js'
import { JsonReader, type OnLongString } from '../../base/format/json-reader.js'
import { formatRfc3339Nano, parseRfc3339 } from '../../base/format/rfc3339.js'
import { runAtOnce, type SlicedWork } from '../../base/scheduling/sliced-work.js'
import { CLUSTER_NAMESPACE } from '../../base/v2/paths.js'
import type { V2Action, V2Event, V2NodeView } from './event.js'
import { EventHistory } from './event-history.js'
import { type Expiry, TreeNode } from './node.js'
import { childPath, nameOf } from './node-path.js'
import { STATISTICS, Statistics } from './store-statistics.js'

/** What to keep of a snapshot. `cluster` checks all of it, but takes memory only for `/0`. */
export type StoreScope = 'all' | 'cluster'

export interface StoreContents {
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
export const PERMANENT = '0001-01-01T00:00:00Z'
const PERMANENT_NS = -62_135_596_800_000_000_000n
/** Maximum capacity of the event ring in a snapshot. etcd's is 1000. */
const HISTORY_CAPACITY_MAX = 1 << 20
/** Adding children to a directory yields after this many. */
const SLICE_CHILDREN = 16_384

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
  if (value === undefined || value === null || value === PERMANENT) return undefined
  const ns = parseTime(value)
  if (ns === PERMANENT_NS) return undefined
  const text = asText(value, 'ExpireTime')
  return text === formatRfc3339Nano(ns) ? { ns } : { ns, text }
}

/** A node whose JSON has not ended yet. */
interface OpenNode {
  readonly name: string
  /** Derived from the names. A concatenation, which shares the characters of the parent's path. */
  readonly path: string
  readonly isKept: boolean
  createdIndex: number
  modifiedIndex: number
  value: string
  expiry: Expiry | undefined
  children: TreeNode[] | undefined
}

function openNode(json: JsonReader, name: string, path: string, isKept: boolean): OpenNode {
  if (!json.enterObject()) throw new Unreadable('a node is not an object')
  if (name.includes('/')) throw new Unreadable('a node is misplaced')
  const [expiry, children] = [undefined, undefined]
  return { name, path, isKept, createdIndex: 0, modifiedIndex: 0, value: '', expiry, children }
}

/** Reads a field of a node other than `Children`. Returns false for an unknown one. */
function readField(json: JsonReader, name: string, node: OpenNode, share: OnLongString): boolean {
  switch (name) {
    case 'Path': {
      const path = asText(scalarOf(json), name)
      if (node.path === '/' && path !== '/') throw new Unreadable(NOT_ROOT)
      if (path !== '' && nameOf(path) !== node.name) throw new Unreadable('a node is misplaced')
      return true
    }
    case 'CreatedIndex':
      node.createdIndex = asCount(scalarOf(json), name)
      return true
    case 'ModifiedIndex':
      node.modifiedIndex = asCount(scalarOf(json), name)
      return true
    case 'ExpireTime':
      node.expiry = parseExpiry(scalarOf(json))
      return true
    case 'Value':
      node.value = asText(scalarOf(json, node.isKept ? share : undefined), name)
      return true
    default:
      return false
  }
}

const NOT_ROOT = 'Root is not the root directory'

/** The next value if it is a scalar; otherwise an object, which the caller rejects. */
const scalarOf = (json: JsonReader, share?: OnLongString): unknown =>
  json.isAtScalar ? json.scalar(share) : {}

function closeNode(node: OpenNode): TreeNode {
  const { path, createdIndex, modifiedIndex, value, expiry, children } = node
  return new TreeNode({
    // A directory's path is a slice of its child's path, so both share their characters. Separate
    // strings would take quadratic memory in a deep tree.
    path: children?.[0]?.path.slice(0, path.length) ?? path,
    createdIndex,
    modifiedIndex,
    value,
    isDirectory: children !== undefined,
    expiry,
  })
}

/** Iterative, because users control the depth of the tree. */
function* parseTree(
  json: JsonReader,
  scope: StoreScope,
  share: OnLongString,
): SlicedWork<TreeNode> {
  const parents: OpenNode[] = []
  let node = openNode(json, '', '/', true)
  let isInChildren = false
  for (;;) {
    if (json.takePause()) yield
    const name = json.nextName()
    if (isInChildren) {
      isInChildren = false
      if (name === undefined) continue
      const path = childPath(node.path, name)
      const isKept =
        parents.length > 0 ? node.isKept : scope === 'all' || path === CLUSTER_NAMESPACE
      parents.push(node)
      node = openNode(json, name, path, isKept)
    } else if (name === 'Children') {
      isInChildren = json.enterObject()
      if (isInChildren) node.children = []
      else if (scalarOf(json) !== null) throw new Unreadable('Children is not an object')
    } else if (name !== undefined) {
      if (!readField(json, name, node, share)) yield* json.value()
    } else {
      const parent = parents.pop()
      if (node.isKept) {
        const closed = closeNode(node)
        let count = 0
        for (const child of node.children ?? []) {
          closed.adopt(nameOf(child.path), child)
          if (++count % SLICE_CHILDREN === 0) yield
        }
        if (parent === undefined) return closed
        parent.children?.push(closed)
      }
      node = parent as OpenNode
      isInChildren = true
    }
  }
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

/** Makes equal long strings share their memory, because events repeat the tree's values. */
function sharing(): OnLongString {
  const byChecksum = new LargeMap<bigint, string>()
  return (text, literal) => {
    const checksum = BigInt(crc32c(literal))
    const known = byChecksum.get(checksum)
    if (known === text) return known
    byChecksum.set(checksum, text)
    return text
  }
}

function* parseContents(json: JsonReader, scope: StoreScope): SlicedWork<StoreContents> {
  if (!json.enterObject()) throw new Unreadable('the store is not an object')
  const share = sharing()
  let root: TreeNode | undefined
  const others = new Map<string, unknown>()
  for (let name = json.nextName(); name !== undefined; name = json.nextName()) {
    if (name === 'Root') root = yield* parseTree(json, scope, share)
    else others.set(name, yield* json.value(scope === 'all' ? share : () => ''))
  }
  json.end()
  if (root?.isDirectory !== true) throw new Unreadable(NOT_ROOT)
  return {
    root,
    history: parseHistory(others.get('WatcherHub')),
    index: asCount(others.get('CurrentIndex'), 'CurrentIndex'),
    statistics: parseStatistics(others.get('Stats')),
    version: asCount(others.get('CurrentVersion'), 'CurrentVersion'),
  }
}

/**
 * Parses the JSON of a snapshot, ignoring unknown keys. Cost: linear, and little memory beyond the
 * result. Throws what reading `state` throws.
 */
export function* parseStoreInSlices(state: LargeBytes, scope: StoreScope): SlicedWork<ParseResult> {
  try {
    const contents = yield* parseContents(new JsonReader(chunksOf(state)), scope)
    return { kind: 'parsed', contents }
  } catch (thrown) {
    if (thrown instanceof Unreadable || thrown instanceof SyntaxError) {
      return { kind: 'unreadable', reason: thrown.message }
    }
    throw thrown
  }
}

/** Like `parseStoreInSlices`, for the whole store and without yielding. */
export const parseStore = (state: LargeBytes): ParseResult =>
  runAtOnce(parseStoreInSlices(state, 'all'))
