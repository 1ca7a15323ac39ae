// Goal: the quota of anonymous v2 writes leaves memory for v3 data. Method: the quota for several
// limits and revision counts, with low and high memory use.
import { expect, test } from 'vitest'
import { AnonymousV2Quota } from '../../../src/server/memory/anonymous-v2-quota.js'
import { MemoryGuard } from '../../../src/server/memory/memory-guard.js'
import { MemoryLog } from '../../api/v2/memory-log.js'

const MIB = 1024 ** 2

test('with 512 MiB, the anonymous v2 quota holds a full history of 100 kB values', () => {
  const guard = new MemoryGuard(512 * MIB, new MemoryLog())
  expect(new AnonymousV2Quota(guard).bytesMax(0)).toBeGreaterThan(1000 * 100_000)
})

test('while memory use is high, the anonymous v2 quota is what the v3 revisions leave', () => {
  const limitBytes = 256 * MIB
  const ballast = Buffer.alloc(180 * MIB, 1)
  const guard = new MemoryGuard(limitBytes, new MemoryLog())
  guard.sample()
  expect([guard.isMemoryUseHigh, ballast.at(-1)]).toEqual([true, 1])
  const shareWith = (revisionCount: number) =>
    new AnonymousV2Quota(guard).bytesMax(revisionCount) / limitBytes
  // A history of 10 kB values is 1/27 of 256 MiB.
  expect(shareWith(0)).toBeCloseTo(1 / 12, 5)
  expect(shareWith(limitBytes / 6000)).toBeCloseTo(1 / 24, 5)
  expect(shareWith(limitBytes)).toBeCloseTo(1 / 64, 5)
  const tiny = new MemoryGuard(128 * MIB, new MemoryLog())
  tiny.sample()
  expect(new AnonymousV2Quota(tiny).bytesMax(0)).toBe(2 * MIB)
})
