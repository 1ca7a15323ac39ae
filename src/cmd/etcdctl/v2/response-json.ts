import { quoteGo } from '../../../base/format/go-json.js'
import type { KeyNode, KeyResponse } from '../../../client/v2/keys.js'

/** Encodes a node as etcd's v2 client does. */
function nodeJson({ key = '', value = '', nodes, ...node }: KeyNode): string {
  const { dir, createdIndex = 0, modifiedIndex = 0, expiration, ttl = 0 } = node
  return `{${[
    `"key":${quoteGo(key)}`,
    ...(dir === true ? ['"dir":true'] : []),
    `"value":${quoteGo(value)}`,
    `"nodes":${nodes === undefined ? 'null' : `[${nodes.map(nodeJson).join(',')}]`}`,
    `"createdIndex":${createdIndex}`,
    `"modifiedIndex":${modifiedIndex}`,
    ...(expiration === undefined ? [] : [`"expiration":${quoteGo(expiration)}`]),
    ...(ttl === 0 ? [] : [`"ttl":${ttl}`]),
  ].join(',')}}`
}

export function responseJson({ action, node, prevNode }: KeyResponse): string {
  const previous = prevNode === undefined ? 'null' : nodeJson(prevNode)
  return `{"action":${quoteGo(action)},"node":${nodeJson(node)},"prevNode":${previous}}`
}
