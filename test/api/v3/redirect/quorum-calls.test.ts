// Goal: requests are classified from their bytes as their handlers treat them. Method: encoded requests inside a larger buffer.
import { expect, test } from 'vitest'
import { needOf } from '../../../../src/api/v3/redirect/quorum-calls.js'
import { METHODS } from '../../../../src/client/methods.js'
import type { RpcMethod } from '../../../../src/ports/rpc.js'

const key = Buffer.from('key')
const local = { key, limit: 300, serializable: true, countOnly: true }
const read = { requestRange: local }

function need(name: keyof typeof METHODS, request: object, fields: readonly string[] = []) {
  const method = METHODS[name] as unknown as RpcMethod
  const message = request instanceof Uint8Array ? request : method.request.encode(request)
  // The bytes around the message would make a range serializable.
  const around = Buffer.of(0x38, 1)
  return needOf({ method, fields }, Buffer.concat([around, message, around]), 2, 2 + message.length)
}

test.each<[string | undefined, ...Parameters<typeof need>]>([
  ['quorum', 'put', { key }],
  ['quorum', 'unlock', {}],
  ['long-lived', 'lock', {}],
  ['long-lived', 'campaign', {}],
  ['long-lived', 'watch', {}],
  ['long-lived', 'leaseKeepAlive', {}],
  ['quorum', 'range', { key }],
  ['local', 'range', local],
  [undefined, 'range', local, ['etcd-has-alternative', 'true']],
  ['local', 'txn', { compare: [{ key }], success: [read, read], failure: [read] }],
  ['quorum', 'txn', { success: [read], failure: [{ requestRange: { key } }] }],
  ['quorum', 'txn', { success: [read, { requestPut: { key } }] }],
  ['quorum', 'txn', { success: [{}] }],
  ['local', 'status', {}],
  [undefined, 'memberList', {}],
  [undefined, 'range', Uint8Array.of(0x0a, 100)],
  [undefined, 'txn', Uint8Array.of(0x12, 2, 0x0a, 100)],
])('%s: %s with %j', (expected, ...given) => {
  expect(need(...given)).toBe(expected)
})
