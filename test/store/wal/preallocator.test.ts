// Goal: preallocation never blocks a write for long. Method: a file whose zero fills the test
// completes by hand.
import { expect, test } from 'vitest'
import type { DiskDone, DiskError, DiskFile } from '../../../src/ports/disk.js'
import { WalPreallocator } from '../../../src/store/wal/preallocator.js'
import { diskError } from './memory-disk.js'

const MIB = 1024 * 1024

function setup(limit = 64 * MIB) {
  let bytes = MIB
  let pending: { end: number; done: DiskDone } | undefined
  const pieces: number[] = []
  const file: Partial<DiskFile> = {
    get bytes() {
      return bytes
    },
    fillZeros: (start, end, done) => {
      expect(start).toBeGreaterThanOrEqual(bytes)
      pieces.push(end - start)
      pending = { end, done }
    },
  }
  const ahead = new WalPreallocator(file as DiskFile, limit, () => undefined)
  const endPiece = (failure?: DiskError): void => {
    const piece = pending
    pending = undefined
    bytes = piece?.end ?? bytes
    piece?.done(failure)
  }
  return { ahead, pieces, endPiece, bytes: () => bytes }
}

test('a write waits only for the chunk that it overlaps', () => {
  const { ahead, endPiece } = setup()
  expect(ahead.maybeFill(600_000)).toBe(true)
  expect([ahead.isFree(MIB), ahead.isFree(MIB + 1)]).toEqual([true, false])
  endPiece()
  expect(ahead.isFree(64 * MIB)).toBe(true)
  // The next chunk starts after what was written meanwhile.
  expect(ahead.maybeFill(MIB + 300_000)).toBe(true)
  expect(ahead.isFree(MIB + 300_000)).toBe(true)
})

test('small writes cause one fill at a time, and never reach the end of the file', () => {
  const { ahead, endPiece, bytes } = setup()
  for (let end = 0; end < 40 * MIB; end += 15_000) {
    if (ahead.maybeFill(end)) endPiece()
    expect(ahead.maybeFill(end)).toBe(false)
    expect(bytes() - end).toBeGreaterThanOrEqual(MIB / 2)
  }
})

test('no chunk ends inside a frame or beyond the limit', () => {
  const { ahead, endPiece, bytes } = setup(2 * MIB + 4096)
  for (let end = MIB + 1001; ahead.maybeFill(end); end = bytes() + 1001) {
    endPiece()
    expect(bytes() % 4096).toBe(0)
  }
  expect(bytes()).toBe(2 * MIB + 4096)
})

test('one chunk is in flight at a time, and preallocation stops after a failure', () => {
  const { ahead, pieces, endPiece } = setup()
  expect([ahead.maybeFill(MIB), ahead.maybeFill(MIB), ahead.isFilling]).toEqual([true, false, true])
  endPiece(diskError('NO_SPACE', 'wal'))
  expect([ahead.maybeFill(2 * MIB), ahead.isFilling, pieces.length]).toEqual([false, false, 1])
})

test('a file at its size limit is not preallocated', () => {
  expect(setup(MIB).ahead.maybeFill(MIB)).toBe(false)
})
