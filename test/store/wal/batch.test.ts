// Goal: buffers of batches are used again, and few of them are kept. Method: their identity.
import { expect, test } from 'vitest'
import { BatchPool } from '../../../src/store/wal/batch.js'

test('three buffers that were given back serve the next batches, emptied', () => {
  const pool = new BatchPool()
  const five = () => Array.from({ length: 5 }, () => pool.take())
  const used = five()
  for (const batch of used) {
    batch.out.byte(1)
    batch.dones.push(() => undefined)
    batch.mustWrite = true
    pool.giveBack(batch)
  }
  const next = five()
  expect(next.filter(({ out }) => used.some((old) => old.out === out))).toHaveLength(3)
  for (const { out, dones, mustWrite } of next) {
    expect([out.position, dones, mustWrite]).toEqual([0, [], false])
  }
})
