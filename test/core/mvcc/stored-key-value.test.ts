// Goal: a row's metadata is read without its value, also if fields are missing. Method: compare
// with the KeyValue codec.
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

test('reads the key and metadata of a row without its value', () => {
  const row = encodeKeyValue({ ...HEAD, key, value })
  expect([readStoredMetadata(row), readStoredKey(row)]).toEqual([
    { ...HEAD, key: 'k\xff' },
    'k\xff',
  ])
  expect(text(withoutValue(row))).toBe(text(KeyValue.encode({ ...HEAD, key })))
})

test('missing fields read as an empty key and zeros', () => {
  const row = encodeKeyValue({ value })
  const zeros = { createRevision: 0, modRevision: 0, version: 0, lease: 0n }
  expect([readStoredMetadata(row), readStoredKey(row)]).toEqual([{ ...zeros, key: '' }, ''])
})

test('the key is found after other fields', () => {
  expect(readStoredKey(Buffer.concat([KeyValue.encode({ value }), encodeTombstone('k')]))).toBe('k')
})

test.each([
  1, 127, 128, 16_383, 16_384,
])('predicts the tombstone size for a key of %i bytes', (n) => {
  expect(tombstoneBytes(n)).toBe(encodeTombstone('k'.repeat(n)).length)
})

test('encoding large keys and values does not overwrite earlier rows', () => {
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
