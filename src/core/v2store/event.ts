/**
 * The result of an operation on the v2 tree. The same event is the response to the client, an item
 * of the history, and the notification for watchers.
 */
import { isPlainText, Quoter } from '../../base/format/go-json.js'
import { formatRfc3339Nano } from '../../base/format/rfc3339.js'
import { quotedParts, type WriteText } from './text-chunks.js'

/** The action, with etcd's names. */
export type V2Action =
  | 'get'
  | 'create'
  | 'set'
  | 'update'
  | 'delete'
  | 'compareAndSwap'
  | 'compareAndDelete'
  | 'expire'

/** A node as seen from outside. */
export interface V2NodeView {
  readonly key: string
  /** Present for files, even if empty; absent for directories and deleted nodes. */
  readonly value?: string | undefined
  /** Whether the value needs no escaping in JSON, if known (`isPlainText`). */
  readonly isPlain?: boolean | undefined
  readonly dir: boolean
  /** Unix nanoseconds; absent = permanent. */
  readonly expirationNs?: bigint | undefined
  /** Seconds left when the view was created, rounded up; 0 or less once expired. */
  readonly ttlSeconds: number
  readonly nodes?: readonly V2NodeView[] | undefined
  readonly modifiedIndex: number
  readonly createdIndex: number
}

/** One event. `etcdIndex` is the store index for the response; it is not part of the JSON. */
export interface V2Event {
  readonly action: V2Action
  readonly node: V2NodeView
  readonly prevNode?: V2NodeView | undefined
  readonly etcdIndex: number
  /** A change of the TTL alone: kept in the history, sent to no watcher. */
  readonly refresh: boolean
}

/** Whether the event created a new node (HTTP 201). */
export const isCreation = (event: V2Event): boolean =>
  event.action === 'create' || (event.action === 'set' && event.prevNode === undefined)

/** `key` without its namespace prefix, as clients see it. */
function stripPrefix(key: string, prefix: string): string {
  return prefix !== '' && key.startsWith(prefix) ? key.slice(prefix.length) : key
}

/** How nodes are written. */
export interface Style {
  /** The prefix to strip from keys. */
  readonly prefix: string
  readonly quoter: Quoter
}

/** The start of a node's JSON: the opening brace and the properties before `nodes`. */
function encodeStart(node: V2NodeView, { prefix, quoter }: Style): string {
  const key = stripPrefix(node.key, prefix)
  let out = key === '' ? '{' : `{"key":${quoter.quote(key)}`
  if (node.value !== undefined) out += `${commaAfter(out)}"value":${quoter.quote(node.value)}`
  if (node.dir) out += `${commaAfter(out)}"dir":true`
  if (node.expirationNs !== undefined) {
    out += `${commaAfter(out)}"expiration":"${formatRfc3339Nano(node.expirationNs)}"`
  }
  if (node.ttlSeconds !== 0) out += `${commaAfter(out)}"ttl":${node.ttlSeconds}`
  return out
}

/** The properties after `nodes`, each with a leading comma, and the closing brace. */
function encodeEnd({ modifiedIndex, createdIndex }: V2NodeView): string {
  const created = createdIndex === 0 ? '}' : `,"createdIndex":${createdIndex}}`
  return modifiedIndex === 0 ? created : `,"modifiedIndex":${modifiedIndex}${created}`
}

const commaAfter = (out: string): string => (out.length === 1 ? '' : ',')

/**
 * Fast path for the common case: a file without a TTL whose key and value need no escaping. Returns
 * undefined for any other node.
 */
function encodePlainFile(node: V2NodeView, prefix: string): string | undefined {
  const { value, modifiedIndex, createdIndex } = node
  if (value === undefined || node.dir || node.expirationNs !== undefined) return undefined
  if (node.ttlSeconds !== 0 || modifiedIndex === 0 || createdIndex === 0) return undefined
  const key = stripPrefix(node.key, prefix)
  if (key === '' || !isPlainText(key) || !(node.isPlain ?? isPlainText(value))) return undefined
  return `{"key":"${key}","value":"${value}","modifiedIndex":${modifiedIndex},"createdIndex":${createdIndex}}`
}

/** The JSON of a directory before its first child. */
export function encodeDirectoryStart(node: V2NodeView, style: Style): string {
  const start = encodeStart(node, style)
  return `${start}${commaAfter(start)}"nodes":[`
}

/** The JSON of a directory after its last child. */
export const encodeDirectoryEnd = (node: V2NodeView): string => `]${encodeEnd(node)}`

/** A node without children. */
export function encodeLeaf(node: V2NodeView, style: Style): string {
  const plain = encodePlainFile(node, style.prefix)
  if (plain !== undefined) return plain
  const start = encodeStart(node, style)
  const end = encodeEnd(node)
  return start.length === 1 && end.length > 1 ? start + end.slice(1) : start + end
}

/** Iterative, because users control the depth of the tree. */
function encodeNode(root: V2NodeView, style: Style): string {
  if (root.nodes === undefined || root.nodes.length === 0) return encodeLeaf(root, style)
  const rest: (string | V2NodeView)[] = [root]
  let out = ''
  for (let next = rest.pop(); next !== undefined; next = rest.pop()) {
    if (typeof next === 'string') {
      out += next
      continue
    }
    const nodes = next.nodes ?? []
    if (nodes.length === 0) {
      out += encodeLeaf(next, style)
      continue
    }
    out += encodeDirectoryStart(next, style)
    rest.push(encodeDirectoryEnd(next))
    for (let at = nodes.length - 1; at >= 0; at--) {
      const child = nodes[at]
      if (child !== undefined) rest.push(child)
      if (at > 0) rest.push(',')
    }
  }
  return out
}

/**
 * The JSON of an event as etcd writes it, for snapshots and, with `keyPrefix` `/1` stripped from
 * every key, for clients. No trailing newline. Afterwards `quoter` knows whether it is ASCII. Cost:
 * linear in the nodes.
 */
export function encodeV2Event(event: V2Event, keyPrefix = '', quoter = new Quoter()): string {
  const style = { prefix: keyPrefix, quoter }
  const node = encodeNode(event.node, style)
  const prev =
    event.prevNode === undefined ? '' : `,"prevNode":${encodeNode(event.prevNode, style)}`
  const refresh = event.refresh ? ',"refresh":true}' : '}'
  return `{"action":"${event.action}","node":${node}${prev}${refresh}`
}

/** The JSON of a node in parts. A long value is quoted as its parts are requested. */
export function* nodeParts(node: V2NodeView, style: Style): Generator<string, void, void> {
  const key = stripPrefix(node.key, style.prefix)
  if (node.value === undefined || key === '') {
    yield encodeNode(node, style)
    return
  }
  yield `{"key":${style.quoter.quote(key)},"value":`
  yield* quotedParts(node.value, style.quoter)
  const rest = encodeNode({ ...node, key: '', value: undefined }, style)
  yield rest === '{}' ? '}' : `,${rest.slice(1)}`
}

/** Like `encodeV2Event`, in the parts of `nodeParts`. */
export function* eventParts(event: V2Event, style: Style): Generator<string, void, void> {
  yield `{"action":"${event.action}","node":`
  yield* nodeParts(event.node, style)
  if (event.prevNode !== undefined) {
    yield ',"prevNode":'
    yield* nodeParts(event.prevNode, style)
  }
  yield event.refresh ? ',"refresh":true}' : '}'
}

/** Writes the snapshot JSON of a file event, without concatenating its values. */
export function writeFileEvent(event: V2Event, write: WriteText): void {
  for (const part of eventParts(event, { prefix: '', quoter: new Quoter('kept') })) write(part)
}
