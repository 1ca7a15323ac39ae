// Goal: requests are logged in etcd's text format, without secrets. Method: compare with the text
// that etcd 3.5.33 logged.
import { expect, test } from 'vitest'
import { leaseId, memberId, revision } from '../../src/base/ids.js'
import type { Encodable } from '../../src/wire/codec.js'
import { compactText } from '../../src/wire/compact-text.js'
import { InternalRaftRequest } from '../../src/wire/raft-request.js'
import { RangeRequest, RequestOp, TxnRequest } from '../../src/wire/rpc.js'

const text = (value: string): Uint8Array => Buffer.from(value)
const entry = (init: Encodable<typeof InternalRaftRequest>): string =>
  compactText(InternalRaftRequest, InternalRaftRequest.decode(InternalRaftRequest.encode(init)))

test.each([
  [
    { put: { key: text('q"é'), value: text('v'), prevKv: true } },
    'put:<key:"q\\"\\303\\251" value_size:1 prev_kv:true > ',
  ],
  [{ put: { key: text('a\u0001') } }, 'put:<key:"a\\001" > '],
  [
    { put: { key: text('l'), value: text('vv'), lease: leaseId(7n) } },
    'put:<key:"l" value_size:2 lease:7 > ',
  ],
  [
    { deleteRange: { key: text('a'), rangeEnd: text('b') } },
    'delete_range:<key:"a" range_end:"b" > ',
  ],
  [
    {
      alarm: { action: 'DEACTIVATE' as const, memberID: memberId(132n), alarm: 'NOSPACE' as const },
    },
    'alarm:<action:DEACTIVATE memberID:132 alarm:NOSPACE > ',
  ],
  [{ compaction: { revision: revision(3) } }, 'compaction:<revision:3 > '],
  [
    { authenticate: { name: 'root', password: 'secret', simpleToken: 't.1' } },
    'authenticate:<name:"root" > ',
  ],
  [
    {
      txn: {
        compare: [{ target: 'MOD' as const, key: text('k'), modRevision: revision(0) }],
        success: [{ requestRange: { key: text('a') } }],
      },
    },
    'txn:<compare:<target:MOD key:"k" mod_revision:0 > success:<request_range:<key:"a" > > > ',
  ],
])('%o', (init, expected) => {
  expect(entry(init as Encodable<typeof InternalRaftRequest>)).toBe(expected)
})

test('a request with thousands of keys is truncated', () => {
  const range = RangeRequest.decode(RangeRequest.encode({ key: text('key') }))
  const one = RequestOp.decode(RequestOp.encode({ requestRange: range }))
  const success = Array.from({ length: 5000 }, () => one)
  expect(
    compactText(TxnRequest, TxnRequest.decode(TxnRequest.encode({ success }))).length,
  ).toBeLessThan(5000)
})

test('options at their defaults are left out', () => {
  const request = RangeRequest.decode(RangeRequest.encode({ key: text('k'), sortTarget: 'KEY' }))
  expect(compactText(RangeRequest, request)).toBe('key:"k" ')
})
