// Goal: preallocation never overwrites records, and a segment is valid before it gets its final
// name. Method: a WAL on a disk whose writes and zero fills the test completes by hand.
import { expect, test } from 'vitest'
import { InvariantViolation } from '../../../src/base/invariant.js'
import { readWal } from '../../../src/store/wal/replay.js'
import type { WalOptions } from '../../../src/store/wal/wal-options.js'
import { diskError, MemoryDisk } from './memory-disk.js'
import { stepsOn } from './steps-on.js'
import { BEGINNING, createWal, DIRECTORY, entryAt } from './wal-under-test.js'

const KIB = 1024

function setup(options: Partial<WalOptions> = {}) {
  const disk = new MemoryDisk()
  disk.isHolding = true
  const fills: (() => void)[] = []
  const open = disk.open.bind(disk)
  disk.open = (path, how) => {
    const file = open(path, how)
    file.fillZeros = (start, end, done) => {
      fills.push(() => {
        file.writeSync(new Uint8Array(end - start), start)
        done(undefined)
      })
    }
    return file
  }
  const steps = stepsOn(disk)
  const { wal } = createWal(options, disk)
  steps.length = 0
  const ends: unknown[] = []
  const writeOf = (bytes: number) => {
    const entry = { ...entryAt(wal.lastIndex + 1), data: new Uint8Array(bytes).fill(1) }
    return { hardState: undefined, entries: [entry], mustSync: true }
  }
  /** Saves and completes the disk write. Returns false if the save is still waiting. */
  const saveSync = (bytes: number): boolean => {
    let isSaved = false
    wal.save(writeOf(bytes), (error) => {
      if (error !== undefined) throw error
      isSaved = true
    })
    disk.release()
    return isSaved
  }
  return {
    disk,
    wal,
    fills,
    steps,
    ends,
    save: (bytes: number) => wal.save(writeOf(bytes), (error) => ends.push(error?.code ?? 'saved')),
    saveSync,
    /** Fills 600 KiB with writes that are small enough for preallocation. */
    saveSmall: () => Array.from({ length: 60 }, () => saveSync(10 * KIB)).every(Boolean),
    close: () => wal.close((error) => ends.push(`closed ${error?.code ?? 'well'}`)),
    endFill: () => fills.shift()?.(),
  }
}

test('a write waits for an in-flight zero fill only if it would overlap it', () => {
  const { disk, wal, fills, ends, save, saveSmall, saveSync, endFill } = setup()
  expect([saveSmall(), fills.length]).toEqual([true, 1])
  expect(saveSync(KIB)).toBe(true)
  save(500 * KIB)
  expect(disk.held).toHaveLength(0)
  endFill()
  disk.release()
  while (fills.length > 0) endFill()
  expect([ends, wal.writeCount, wal.queuedBytes]).toEqual([['saved'], 62, 0])
  expect(readWal({ disk, directory: DIRECTORY, from: BEGINNING }).entries).toHaveLength(62)
})

test('close waits for an in-flight zero fill, and starts no more', () => {
  const { wal, fills, ends, saveSmall, close, endFill } = setup()
  saveSmall()
  expect(wal.isClosing).toBe(false)
  close()
  expect([ends, wal.isClosing]).toEqual([[], true])
  endFill()
  expect([ends, fills]).toEqual([['closed well'], []])
})

test('preallocation stops after a failed write', () => {
  const { disk, fills, ends, save, saveSmall, endFill } = setup()
  saveSmall()
  save(1)
  disk.failure = diskError('IO', DIRECTORY)
  disk.release()
  disk.failure = undefined
  endFill()
  expect([ends, fills]).toEqual([['WRITE_FAILED'], []])
})

test.each([
  [false, ' durable'],
  [true, ''],
])('a segment is renamed after its first write, then the previous one is truncated (unsafe: %s)', (unsafeNoFsync, how) => {
  const { disk, steps, ends, save, saveSync } = setup({ segmentBytes: 100, unsafeNoFsync })
  saveSync(100)
  const { offset = 0, bytes = 0 } = disk.writes.at(-1) ?? {}
  steps.length = 0
  save(1)
  expect(steps.splice(0)).toEqual([
    `create ${DIRECTORY}/1.tmp${how}`,
    expect.stringMatching(/^write \d+ at 0$/),
  ])
  disk.release()
  expect(steps.slice(0, 3)).toEqual([
    `rename ${DIRECTORY}/1.tmp ${DIRECTORY}/0000000000000001-0000000000000002.wal`,
    `sync ${DIRECTORY}`,
    `truncate ${offset + bytes}`,
  ])
  expect(ends).toEqual(['saved'])
})

test('segment rotation waits for an in-flight zero fill', () => {
  const { disk, fills, ends, save, saveSync, endFill } = setup({ segmentBytes: 100 })
  saveSync(100)
  expect([saveSync(100), fills.length]).toEqual([true, 1])
  save(100)
  expect(disk.held).toHaveLength(0)
  endFill()
  disk.release()
  expect(ends).toEqual(['saved'])
})

test('a segment whose first write fails is closed, and never renamed', () => {
  const { disk, steps, ends, save, saveSync, close } = setup({ segmentBytes: 100 })
  saveSync(100)
  save(1)
  steps.length = 0
  disk.failure = diskError('NO_SPACE', DIRECTORY)
  disk.release()
  expect(steps).toEqual(['close'])
  close()
  expect(ends).toEqual(['WRITE_FAILED', 'closed WRITE_FAILED'])
})

test('a failed segment rename fails its saves, with the reason', () => {
  const { disk, ends, save, saveSync } = setup({ segmentBytes: 100 })
  saveSync(100)
  save(1)
  disk.rename = () => {
    throw diskError('DENIED', 'here')
  }
  disk.release()
  expect(ends).toEqual(['WRITE_FAILED'])
  expect(() => saveSync(1)).toThrow('wal: write failed: DENIED here')
})

test('an invariant violation is not reported as a disk failure', () => {
  const { disk, saveSync } = setup({ segmentBytes: 100 })
  saveSync(100)
  disk.rename = () => {
    throw new InvariantViolation('contradiction')
  }
  expect(() => saveSync(1)).toThrow(InvariantViolation)
})

test('preallocation pauses during large writes, and resumes for small ones', () => {
  const { fills, saveSync, endFill } = setup()
  const fillsBy = (writes: number, bytes: number): number => {
    let count = 0
    for (let at = 0; at < writes; at++) {
      expect(saveSync(bytes)).toBe(true)
      for (; fills.length > 0; count++) endFill()
    }
    return count
  }
  expect(fillsBy(80, 10 * KIB)).toBeGreaterThan(0)
  expect(fillsBy(20, 400 * KIB)).toBe(0)
  expect(fillsBy(80, KIB)).toBeGreaterThan(0)
})

test.each([
  [undefined, 'saved'],
  [diskError('IO', DIRECTORY), 'WRITE_FAILED'],
])('saves to a new segment wait for an asynchronous directory sync (%s)', (failure, outcome) => {
  const { disk, ends, save, saveSync } = setup({ segmentBytes: 100 })
  const syncs: (() => void)[] = []
  disk.syncDirectoryAsync = (_, done) => syncs.push(() => done(failure))
  saveSync(100)
  save(1)
  disk.release()
  save(1)
  expect([ends, disk.held]).toEqual([[], []])
  syncs.shift()?.()
  expect(ends[0]).toBe(outcome)
})
