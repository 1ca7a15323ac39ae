// Goal: what a row says is read without its value, also where fields are missing. Method: beside the codec of key-values.
import { expect, test } from 'vitest'
import { leaseId, revision } from '../../../src/base/ids.js'
import {
  encodeKeyValue,
  encodeTombstone,
  readStoredKey,
  readStoredMetadata,
  tombstoneBytes,
  withoutValue,
} from '../../../src/core/mvcc/stored-key-value.js'
import { KeyValue } from '../../../src/wire/mvccpb.js'
import { bytes, text } from '../../store/backend/store-fixture.js'

const HEAD = {
  createRevision: revision(2),
  modRevision: revision(2 ** 40),
  version: 3,
  lease: leaseId(-4n),
}
const [key, value] = [bytes('k\xff'), bytes('value')]

test('all but the value is read of a row', () => {
  const row = encodeKeyValue({ ...HEAD, key, value })
  expect([readStoredMetadata(row), readStoredKey(row)]).toEqual([
    { ...HEAD, key: 'k\xff' },
    'k\xff',
  ])
  expect(text(withoutValue(row))).toBe(text(KeyValue.encode({ ...HEAD, key })))
})

test('a row without a key has the empty one, and zeros for its numbers', () => {
  const row = encodeKeyValue({ value })
  const zeros = { createRevision: 0, modRevision: 0, version: 0, lease: 0n }
  expect([readStoredMetadata(row), readStoredKey(row)]).toEqual([{ ...zeros, key: '' }, ''])
})

test('the key is found behind other fields', () => {
  expect(readStoredKey(Buffer.concat([KeyValue.encode({ value }), encodeTombstone('k')]))).toBe('k')
})

test.each([1, 127, 128, 16_383, 16_384])('the tombstone of a key of %i bytes is foreseen', (n) => {
  expect(tombstoneBytes('k'.repeat(n))).toBe(encodeTombstone('k'.repeat(n)).length)
})

test('large keys and values are encoded whole, and leave earlier rows as they are', () => {
  const large = new Uint8Array(200_000).fill(7)
  const all = [
    { key, value },
    { key: large, value },
    { key, value: large },
    { key: large, value: large },
  ]
  const rows = all.map((one) => encodeKeyValue({ ...HEAD, ...one }))
  for (const [at, row] of rows.entries()) {
    expect(Buffer.compare(row, KeyValue.encode({ ...HEAD, ...all[at] }))).toBe(0)
  }
})
