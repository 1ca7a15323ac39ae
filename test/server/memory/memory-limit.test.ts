// Goal: cache sizes follow the memory limit, and a member near the limit rejects requests. Method:
// cache sizes for several limits; the guard with limits far above and below this process's usage.
import { totalmem } from 'node:os'
import { expect, test } from 'vitest'
import {
  cacheSizes,
  MemoryGuard,
  memoryLimit,
  pressureBytes,
  raftLogBytesMax,
} from '../../../src/server/memory/memory-limit.js'
import { MemoryLog } from '../../api/v2/memory-log.js'

const MIB = 1024 ** 2

test("a configured limit takes precedence over the container's limit", () => {
  expect(memoryLimit(5 * MIB)).toBe(5 * MIB)
  expect(memoryLimit(0) ?? Number.POSITIVE_INFINITY).toBeGreaterThan(5 * MIB)
})

test('cache sizes keep their defaults with 1 GiB or more', () => {
  expect(cacheSizes(undefined)).toBeUndefined()
  expect(cacheSizes(1024 * MIB)).toBeUndefined()
})

test('the Raft log limit is proportional to the memory limit, or to total memory', () => {
  const sizes = [1008, 1024, 8192].map((mebibytes) => raftLogBytesMax(mebibytes * MIB) / MIB)
  expect(sizes).toEqual([63, 64, 512])
  expect(raftLogBytesMax(undefined)).toBe(raftLogBytesMax(totalmem()))
})

test.each([64, 128, 512])('all caches together use less than a quarter of %d MiB', (mebibytes) => {
  const budget = cacheSizes(mebibytes * MIB)
  if (budget === undefined) throw new Error('no budget')
  const { backend, engine } = budget
  const parts = [...Object.values(backend), engine.cacheBytes, 2 * engine.writeBufferBytes]
  const sum = parts.reduce((total, part) => total + part, raftLogBytesMax(mebibytes * MIB))
  expect(sum).toBeLessThan((mebibytes * MIB) / 4)
  for (const part of parts) expect(part).toBeGreaterThanOrEqual(MIB)
})

test.each([
  [80, 16],
  [128, 24],
  [160, 24],
  [1000, 150],
])('a limit of %d MiB keeps %d MiB free of data', (limit, headroom) => {
  expect(limit - pressureBytes(limit * MIB) / MIB).toBeCloseTo(headroom)
})

test('the guard logs memory pressure once', () => {
  const lines: string[] = []
  const tell = (text: string): void => void lines.push(text)
  const log = { isDebugEnabled: false, debug: tell, info: tell, warn: tell, error: tell }
  const short = new MemoryGuard(MIB, log)
  short.sample()
  short.sample()
  expect([short.isShortOfMemory, lines.length]).toEqual([true, 1])
  const ample = new MemoryGuard(1024 ** 5, log)
  ample.sample()
  expect([ample.isShortOfMemory, lines.length]).toEqual([false, 1])
})

test('a lowered limit starts the rejections, and a raised or removed one ends them', () => {
  const guard = new MemoryGuard(undefined, new MemoryLog())
  const rejectsWith = (limitBytes: number | undefined): boolean => {
    guard.setLimit(limitBytes)
    guard.sample()
    return guard.shouldReject(1)
  }
  expect([MIB, 1024 ** 5, MIB, undefined].map(rejectsWith)).toEqual([true, false, true, false])
})

test('the guard samples immediately after a large request', () => {
  const log = { isDebugEnabled: false, debug() {}, info() {}, warn() {}, error() {} }
  const guard = new MemoryGuard(16 * MIB, log)
  expect([guard.shouldReject(1000), guard.shouldReject(MIB)]).toEqual([false, true])
})

test('with 512 MiB, the anonymous v2 quota holds a full history of 100 kB values', () => {
  const guard = new MemoryGuard(512 * MIB, new MemoryLog())
  expect(guard.anonymousV2BytesMax(0)).toBeGreaterThan(1000 * 100_000)
})

test('near the limit, the anonymous v2 quota is what the v3 revisions leave', () => {
  const limitBytes = 256 * MIB
  const ballast = Buffer.alloc(180 * MIB, 1)
  const guard = new MemoryGuard(limitBytes, new MemoryLog())
  guard.sample()
  expect([guard.isMemoryUseHigh, ballast.at(-1)]).toEqual([true, 1])
  const shareWith = (revisionCount: number) => guard.anonymousV2BytesMax(revisionCount) / limitBytes
  // A history of 10 kB values is 1/27 of 256 MiB.
  expect(shareWith(0)).toBeCloseTo(1 / 12, 5)
  expect(shareWith(limitBytes / 6000)).toBeCloseTo(1 / 24, 5)
  expect(shareWith(limitBytes)).toBeCloseTo(1 / 64, 5)
  const tiny = new MemoryGuard(128 * MIB, new MemoryLog())
  tiny.sample()
  expect(tiny.anonymousV2BytesMax(0)).toBe(2 * MIB)
})
