// Goal: batch buffers are reused, and only a few are pooled. Method: compare buffer identities.
import { expect, test } from 'vitest'
import { BatchPool } from '../../../src/store/wal/batch.js'

test('three released buffers are reset and reused for the next batches', () => {
  const pool = new BatchPool(1024 * 1024)
  const five = () => Array.from({ length: 5 }, () => pool.take())
  const used = five()
  for (const batch of used) {
    batch.out.byte(1)
    batch.callbacks.push(() => undefined)
    batch.mustWrite = true
    pool.release(batch)
  }
  const next = five()
  expect(next.filter(({ out }) => used.some((old) => old.out === out))).toHaveLength(3)
  for (const { out, callbacks: dones, mustWrite } of next) {
    expect([out.position, dones, mustWrite]).toEqual([0, [], false])
  }
})

test.each([
  [4_000_000, true],
  [4_000_001, false],
])('a buffer of %i bytes is kept: %s', (bytes, isKept) => {
  const pool = new BatchPool(4_000_000)
  const batch = pool.take()
  batch.out.buffer = new Uint8Array(bytes)
  const { buffer } = batch.out
  pool.release(batch)
  expect(pool.take().out.buffer === buffer).toBe(isKept)
})
