// Goal: cache sizes and the headroom follow the memory limit. Method: the sizes for several limits.
import { totalmem } from 'node:os'
import { expect, test } from 'vitest'
import {
  cacheSizes,
  memoryLimit,
  raftLogBytesMax,
  shortageBytes,
} from '../../../src/server/memory/memory-limit.js'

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
  [512, 76.8],
  [1000, 150],
])('a limit of %d MiB keeps %d MiB free of data', (limit, headroom) => {
  expect(limit - shortageBytes(limit * MIB) / MIB).toBeCloseTo(headroom)
})
