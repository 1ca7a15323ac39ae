// Goal: rows that are read at a start leave each living key on the lease of its newest revision. Method: a few rows.
import { expect, test } from 'vitest'
import { leaseId, revision } from '../../../../src/base/ids.js'
import { addRowToIndex, PreloadedIndex } from '../../../../src/core/mvcc/restore/preloaded-index.js'
import type { Row } from '../../../../src/core/mvcc/rows.js'
import { KeyValue } from '../../../../src/wire/mvccpb.js'
import { bytes } from '../../../store/backend/store-fixture.js'

/** Without a lease it is a tombstone. */
function row(main: number, key: string, lease?: bigint): Row {
  const head =
    lease === undefined ? {} : { createRevision: revision(2), version: 1, lease: leaseId(lease) }
  const value = KeyValue.encode({ key: bytes(key), ...head })
  return { main, sub: 0, isTombstone: lease === undefined, value }
}

test('the newest row of a key says its lease; one that is known already changes nothing', () => {
  const read = new PreloadedIndex({ low: 1, high: 2 })
  for (const key of 'abcd') read.add(row(2, key, 1n))
  const rows = [row(3, 'a', 0n), row(3, 'b'), row(3, 'c', 2n), row(3, 'c'), row(3, 'c', 3n)]
  expect(rows.map((one) => addRowToIndex(read, read.leases, one))).toEqual([
    true,
    true,
    true,
    false,
    false,
  ])
  read.end()
  expect([...read.leases]).toEqual([
    ['c', 2n],
    ['d', 1n],
  ])
  expect([read.currentRevision, read.index.liveCount]).toEqual([3, 3])
})

test('a row without content raises the revision', () => {
  const read = new PreloadedIndex({ low: 1, high: 2 })
  read.add({ main: 1000, sub: 0, isTombstone: false, value: new Uint8Array(0) })
  read.end()
  expect([read.currentRevision, read.index.version(read.index.slotOf(''))]).toEqual([1000, 1])
})
