// Goal: two requests conflict if their order can matter. Method: a table of pairs.
import { expect, test } from 'vitest'
import { leaseId } from '../../../src/base/ids.js'
import {
  COMPARISONS_MAX,
  conflicts,
  footprintOf,
} from '../../../src/member/admission/write-footprint.js'
import type { EntryRequest, Operation } from '../../../src/wire/raft-envelope.js'

/** The key `attached` is attached to every lease. */
const of = (operation: Operation, request: object) =>
  footprintOf({ kind: 'v3', operation, request } as EntryRequest, () => ['attached'])
const range = (key: string, end = '') => ({ key: Buffer.from(key), rangeEnd: Buffer.from(end) })
const put = (key: string, lease = 0n) => of('put', { ...range(key), lease: leaseId(lease) })
const EMPTY = { compare: [], success: [], failure: [] }
const comparison = of('txn', { ...EMPTY, compare: [range('a', 'c')] })
const nested = (operation: object) =>
  of('txn', { ...EMPTY, failure: [{ requestTxn: { ...EMPTY, success: [operation] } }] })

test.each([
  ['puts of one key', true, put('a'), put('a')],
  ['puts of two keys with one lease', false, put('a', 1n), put('a\0', 1n)],
  ['a deletion and a put at its end', false, of('deleteRange', range('a', 'c')), put('c')],
  ['an unbounded deletion and a put', true, of('deleteRange', range('a', '\0')), put('z')],
  ['a comparison and a put', true, comparison, put('b')],
  ['a comparison and a read', false, comparison, nested({ requestRange: range('b') })],
  ['a nested read and a put', true, nested({ requestRange: range('b') }), put('b')],
  [
    'a nested deletion and a comparison',
    true,
    nested({ requestDeleteRange: range('b') }),
    comparison,
  ],
  ['a grant and a put with its lease', true, of('leaseGrant', { ID: 1n }), put('a', 1n)],
  ['a revoke and a put with another lease', false, of('leaseRevoke', { ID: 1n }), put('a', 10n)],
  ['a revoke and a put of its key', true, of('leaseRevoke', { ID: 1n }), put('attached')],
  ['a change of permissions and a put', true, of('authRoleDelete', {}), put('a')],
  ['a login and a put', false, of('authenticate', {}), put('a')],
])('%s conflict: %s', (_, expected, first, second) => {
  expect([conflicts(first, second), conflicts(second, first)]).toEqual([expected, expected])
})

test('the footprint of a revoke does not grow beyond the keys that could be compared', () => {
  const entry = { kind: 'v3', operation: 'leaseRevoke', request: { ID: 1n } } as EntryRequest
  const footprint = footprintOf(entry, () => new Array<string>(COMPARISONS_MAX).fill('attached'))
  expect([footprint.length, conflicts(footprint, put('attached'))]).toEqual([1, true])
})
