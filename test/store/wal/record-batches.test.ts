// Goal: saved records are queued in batches that each belong to one segment, and their bytes are
// counted. Method: batches of a new WAL that are never written.
import { expect, test, vi } from 'vitest'
import { createWalFiles } from '../../../src/store/wal/open-wal.js'
import { RecordBatches } from '../../../src/store/wal/record-batches.js'
import { LAZY_BYTES_MAX } from '../../../src/store/wal/wal-options.js'
import { MemoryDisk } from './memory-disk.js'
import { DIRECTORY, entryAt, METADATA, snapshotAt, stateOf } from './wal-under-test.js'

/** With `roomBytes` of space after the WAL's initial records. */
function batchesWith(roomBytes = 1_000_000) {
  const options = { disk: new MemoryDisk(), directory: DIRECTORY, segmentBytes: 4096 }
  const opened = createWalFiles({ ...options, metadata: METADATA })
  return { batches: new RecordBatches(opened.offset + roomBytes, opened), offset: opened.offset }
}

test.each([
  ['nothing', stateOf(0, 0, 0n), false],
  ['a commit index', stateOf(1, 0, 0n), true],
  ['a term', stateOf(0, 1, 0n), true],
  ['a vote', stateOf(0, 0, 1n), true],
])('a hard state is recorded unless it is empty: %s', (_, state, isRecord) => {
  const { batches } = batchesWith()
  batches.add([], state)
  expect(batches.queuedBytes > 0).toBe(isRecord)
})

test('a segment is full at exactly its size, and the next starts only with a new record', () => {
  const sample = batchesWith().batches
  sample.add([entryAt(1)], undefined)
  const [full, roomy] = [0, 1].map((more) => {
    const { batches } = batchesWith(sample.queuedBytes + more)
    batches.add([entryAt(1)], undefined)
    batches.add([], undefined)
    return batches
  })
  expect(full?.lastSealed).toBeUndefined()
  for (const batches of [full, roomy]) batches?.add([entryAt(2)], undefined)
  expect([full, roomy].map((batches) => batches?.lastSealed !== undefined)).toEqual([true, false])
})

test('sealed batches are written oldest first, and the open one waits until a save needs it', () => {
  const { batches } = batchesWith(8)
  for (const index of [1, 2]) batches.add([entryAt(index, 'x'.repeat(100))], undefined)
  batches.addSnapshot(snapshotAt(9))
  expect(batches.lastSealed?.startsSegment).toMatchObject({ sequence: 1, index: 2 })
  const written: unknown[] = []
  const writeAll = (): void => {
    for (let batch = batches.next; batch !== undefined; batch = batches.next) {
      batches.take(batch)
      batches.onWritten(batch.out.position)
      written.push(batch.startsSegment?.index)
    }
  }
  writeAll()
  expect([written, batches.queuedBytes]).toEqual([[undefined, 2], batches.filling.out.position])
  batches.filling.mustWrite = true
  writeAll()
  expect([written, batches.queuedBytes]).toEqual([[undefined, 2, 3], 0])
})

test('after a failure all batches are dropped, and no bytes count as queued', () => {
  const { batches } = batchesWith(8)
  for (const index of [1, 2]) batches.add([entryAt(index)], undefined)
  const { lastSealed, filling } = batches
  filling.mustWrite = true
  expect(batches.takeAll()).toEqual([lastSealed, filling])
  expect([batches.queuedBytes, batches.next]).toEqual([0, undefined])
})

test('a snapshot raises the last index and never lowers it', () => {
  const { batches } = batchesWith()
  const after = (index: number): number => {
    batches.addSnapshot(snapshotAt(index))
    return batches.lastIndex
  }
  expect([7, 3].map(after)).toEqual([7, 7])
})

test('records that need no sync are buffered up to 64 KiB', () => {
  const { batches } = batchesWith()
  batches.filling.out.raw(new Uint8Array(LAZY_BYTES_MAX - 1))
  expect(batches.isLazyFull).toBe(false)
  batches.filling.out.byte(0)
  expect(batches.isLazyFull).toBe(true)
})

test('the buffer grows once for a save of large entries, and is reused', () => {
  const { batches } = batchesWith()
  const batch = batches.filling
  const reserve = vi.spyOn(batch.out, 'reserve')
  const entries = [1, 2, 3, 4, 5, 6].map((index) => entryAt(index, 'x'.repeat(20_000)))
  batches.add(entries, undefined)
  expect(reserve.mock.calls[0]?.[0]).toBeGreaterThanOrEqual(batch.out.position)
  batches.take(batch)
  batches.release(batch)
  batches.take(batches.filling)
  expect(batches.filling.out === batch.out).toBe(true)
})

test('freeing buffers when idle loses no queued record', () => {
  const { batches } = batchesWith()
  const written = batches.filling
  batches.take(written)
  batches.release(written)
  batches.add([entryAt(1, 'waits')], undefined)
  const { out } = batches.filling
  const waiting = out.view().slice()
  batches.releaseBuffers()
  expect(out.buffer).toEqual(waiting)
  batches.add([entryAt(2, 'follows')], undefined)
  expect(out.view().subarray(0, waiting.length)).toEqual(waiting)
  expect(Buffer.from(out.view()).includes('follows')).toBe(true)
  batches.take(batches.filling)
  expect(batches.filling.out === written.out).toBe(false)
})
