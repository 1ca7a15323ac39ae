// Goal: only a deletion that would get the member killed is rejected. Method: the guard with a given
// container limit and memory use. The large rows follow measurements of real members.
import { afterEach, expect, test, vi } from 'vitest'
import { anonymousBytes } from '../../../src/platform/process/memory-use.js'
import { MemoryGuard, memoryLimit } from '../../../src/server/memory/memory-limit.js'
import { MemoryLog } from '../../api/v2/memory-log.js'

vi.mock('../../../src/platform/process/memory-use.js')
vi.mock('../../../src/runtime/garbage-collection.js')

const MIB = 1024 ** 2

afterEach(() => void vi.restoreAllMocks())

/** Sizes are in MiB, and 0 means no limit. */
function guardOf(container: number, used: number, flag = 0): MemoryGuard {
  vi.spyOn(process, 'constrainedMemory').mockReturnValue(container * MIB)
  vi.mocked(anonymousBytes).mockReturnValue(used * MIB)
  const guard = new MemoryGuard(memoryLimit(flag * MIB), new MemoryLog())
  guard.sample()
  return guard
}

test.each([
  { container: 160, used: 139, keys: 408_000, fit: 20_000 },
  { container: 256, used: 218, keys: 778_000, fit: 30_000 },
  { container: 160, used: 159.5, keys: 10_001, fit: 10_000 },
])('$keys keys are rejected at $used of $container MiB, and $fit fit', (row) => {
  const guard = guardOf(row.container, row.used)
  expect(guard.checkDeletionFits(() => row.keys)).toBe(row.fit)
  expect(guard.checkDeletionFits(() => row.fit)).toBeUndefined()
})

test.each([
  ['half of the keys in 160 MiB', 160, 139, 0, 202_000],
  ['70% of the keys in 256 MiB', 256, 218, 0, 545_000],
  ['all keys in 512 MiB', 512, 414, 0, 1_727_000],
  ['few keys in little memory', 160, 153, 0, 20_000],
  ['any number without a container', 0, 150, 160, 1e6],
  ['what fits a container above --memory-limit', 512, 150, 160, 1e6],
  ['what fits a --memory-limit above a soft limit', 300, 290, 400, 1e6],
  ['any number above a limit that is not enforced', 160, 170, 0, 1e6],
])('accepts %s', (_title, container, used, flag, keys) => {
  expect(guardOf(container, used, flag).checkDeletionFits(() => keys)).toBeUndefined()
})

test.each([
  { container: 160, used: 147, flag: 0, isLow: false },
  { container: 160, used: 149, flag: 0, isLow: true },
  { container: 0, used: 170, flag: 160, isLow: false },
  { container: 0, used: 170, flag: 0, isLow: false },
])('at $used MiB (container $container, flag $flag), low headroom is $isLow', (row) => {
  expect(guardOf(row.container, row.used, row.flag).isHeadroomLow).toBe(row.isLow)
})

test('does not count the keys while memory is ample', () => {
  const countKeys = vi.fn(() => 1e9)
  expect(guardOf(512, 100).checkDeletionFits(countKeys)).toBeUndefined()
  expect(countKeys).not.toHaveBeenCalled()
})
