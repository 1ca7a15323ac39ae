// Goal: writes use the reserve and then wait for space, and merges leave space for them. Method: a simulated disk with a
// limited capacity, on which the test runs the ticks.
import { expect, test } from 'vitest'
import { headroomBytesOf } from '../../../src/base/no-space.js'
import type { Disk } from '../../../src/ports/disk.js'
import { DiskSpace } from '../../../src/store/space/disk-space.js'
import { waitingDisk } from '../../../src/store/space/waiting-disk.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { optionsWith } from '../../member/options-with.js'
import { DISK_BYTES, SimulatedDisk } from '../../suites/simulation/world/disk.js'
import { Prng } from '../../suites/simulation/world/prng.js'

const RESERVE_BYTES = headroomBytesOf({ totalBytes: DISK_BYTES })

const delegating = (disk: SimulatedDisk) =>
  optionsWith<Disk>({
    stat: (path) => disk.stat(path),
    open: (path, options) => disk.open(path, options),
    remove: (path) => disk.remove(path),
  })

function started({ hidesLimit = false } = {}) {
  const tasks: (() => void)[] = []
  const timing = { latencyUs: () => 0, complete: (_: number, task: () => void) => tasks.push(task) }
  const disk = new SimulatedDisk(timing, new Prng(1))
  disk.makeDirectory('/member')
  const directories = { memberDirectory: '/member', walDirectory: '/member' }
  const empty = disk.usage()
  const reporting = hidesLimit ? { ...delegating(disk), usage: () => empty } : disk
  const space = new DiskSpace({ disk: reporting, ...directories, log: new MemoryLog() })
  const file = waitingDisk(disk, space).open('/member/wal', { create: true, isDurable: true })
  const results: unknown[] = []
  const tick = (): void => {
    space.measure()
    space.tick()
    while (tasks.length > 0) tasks.shift()?.()
  }
  const append = (bytes: number): void => {
    file.write(new Uint8Array(bytes), file.bytes, (error) => results.push(error?.code ?? 'written'))
    tick()
  }
  space.start()
  tick()
  const reserveBytes = () => disk.stat('/member/reserve')?.bytes
  return { disk, space, tick, append, results, reserveBytes }
}

test('a write uses the reserve, the next one waits, and the reserve is refilled afterwards', () => {
  const { disk, space, tick, append, results, reserveBytes } = started()
  expect(reserveBytes()).toBe(RESERVE_BYTES)
  disk.fill(0)
  append(RESERVE_BYTES)
  append(1)
  tick()
  expect([results, space.isWaiting, reserveBytes()]).toEqual([['written'], true, 0])
  disk.free()
  tick()
  tick()
  expect([results, space.isWaiting]).toEqual([['written', 'written'], false])
  expect(reserveBytes()).toBe(RESERVE_BYTES)
})

test('a file that cannot be created is created by its first write, once there is space', () => {
  const { disk, space, tick, results } = started()
  disk.isFull = true
  const file = waitingDisk(disk, space).open('/member/new', {
    create: true,
    isDurable: true,
    isLazy: true,
  })
  file.write(new Uint8Array(3), 0, (error) => results.push(error))
  tick()
  expect([results, space.isWaiting]).toEqual([[], true])
  disk.free()
  tick()
  expect([results, disk.stat('/member/new')?.bytes]).toEqual([[undefined], 3])
})

test('under a quota that the disk does not report, real allocations measure the free space', () => {
  const { disk, space, tick, append, results, reserveBytes } = started({ hidesLimit: true })
  const ample = disk.usage()
  const freeBytesLater = (): number => {
    for (let count = 0; count < 25; count++) tick()
    return space.measure().freeBytes
  }
  disk.fill(0)
  append(1)
  expect(results).toEqual(['written'])
  // The reserve is not refilled at the expense of the last free space.
  expect(freeBytesLater()).toBeLessThan(RESERVE_BYTES)
  expect(reserveBytes()).toBe(0)
  disk.free()
  expect(freeBytesLater()).toBe(ample.freeBytes)
  expect([reserveBytes(), disk.list('/member')]).toEqual([RESERVE_BYTES, ['reserve', 'wal']])
})

test('a shutdown fails the waiting write', () => {
  const { disk, space, tick, append, results } = started()
  disk.fill(0)
  append(2 * RESERVE_BYTES)
  space.stop()
  tick()
  expect(results).toEqual(['NO_SPACE'])
})

test('a write that fails for another reason is not repeated', () => {
  const { disk, append, results } = started()
  disk.failsNextWrite = true
  append(1)
  expect(results).toEqual(['IO'])
})

test('a merge may use the reserve only if it then fits, and a snapshot never', () => {
  const { disk, space, reserveBytes } = started()
  disk.fill(RESERVE_BYTES)
  expect(space.snapshotBudgetBytes()).toBe(0)
  const budgetBytes = space.mergeBudgetBytes()
  expect(budgetBytes).toBe(1.5 * RESERVE_BYTES)
  expect(() => space.claimForMerge(budgetBytes + 1)).toThrow('no space left on device')
  expect(reserveBytes()).toBe(RESERVE_BYTES)
  space.claimForMerge(budgetBytes)
  expect(reserveBytes()).toBe(0)
})

test('the output of a merge counts as borrowed until its inputs have been removed', () => {
  const { space, tick } = started()
  space.claimForMerge(0, 500)
  space.claimForMerge(100)
  space.claimForMerge(0, 100)
  expect(space.borrowedBytes).toBe(500)
  for (let count = 0; count < 10; count++) tick()
  expect(space.borrowedBytes).toBe(0)
})
