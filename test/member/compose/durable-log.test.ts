// Goal: a failed write is reported to its callback, whether it blocked the thread or not. Only quick disks block it. The
// snapshot that the log continues from is kept. Method: a log on an in-memory disk that fails or delays writes.
import { expect, test } from 'vitest'
import { logIndex, term, ZERO_INDEX } from '../../../src/base/ids.js'
import { DurableLog } from '../../../src/member/compose/durable-log.js'
import { SnapshotFiles } from '../../../src/store/snapshot/snapshot-files.js'
import { snapshotName } from '../../../src/store/snapshot/snapshot-name.js'
import { Snapshot } from '../../../src/wire/raftpb.js'
import { diskError } from '../../store/wal/memory-disk.js'
import { createWal, DIRECTORY, entryAt, saved, stateOf } from '../../store/wal/wal-under-test.js'

test('a write that blocks the thread and fails completes with the failure instead of throwing it', () => {
  const { wal, disk } = createWal()
  const log = new DurableLog({
    wal,
    snapshots: new SnapshotFiles({ disk, directory: 'member/snap' }),
    snapshotIndex: ZERO_INDEX,
    commit: logIndex(8),
    clock: { monotonicMs: () => 0, wallMs: () => 0 },
    walFilesMax: 5,
    snapshotFilesMax: 5,
    beforeSmallWrite: () => undefined,
  })
  // The first finds nothing under way and is done at once, the next fails without a try.
  const told: unknown[] = []
  const write = { hardState: stateOf(0), entries: [entryAt(1)], mustSync: true }
  disk.failure = diskError('NO_SPACE', 'member/wal')
  log.save(write, (failure) => told.push(failure))
  log.save(write, (failure) => told.push(failure))
  const expected = expect.objectContaining({ name: 'WalError', code: 'WRITE_FAILED' })
  expect(told).toEqual([expected, expected])
})

test('a snapshot stays while the log has no record of the next one', async () => {
  const { wal, disk } = createWal()
  const snapshots = new SnapshotFiles({ disk, directory: 'member/snap' })
  snapshots.prepare()
  const log = new DurableLog({
    wal,
    snapshots,
    snapshotIndex: ZERO_INDEX,
    commit: logIndex(8),
    walFilesMax: 1,
    snapshotFilesMax: 1,
    clock: { monotonicMs: () => 0, wallMs: () => 0 },
    beforeSmallWrite: () => undefined,
  })
  const position = (index: number) => ({ index: logIndex(index), term: term(1) })
  const save = (index: number): Promise<Error | undefined> => {
    const { metadata } = Snapshot.create({})
    const snapshot = Snapshot.create({ metadata: { ...metadata, ...position(index) } })
    return new Promise((resolve) => log.saveSnapshot(snapshot, resolve))
  }
  expect(await save(1)).toBeUndefined()
  disk.isHolding = true
  const second = save(2)
  // The file; its record in the log is held up still.
  disk.held.shift()?.()
  log.purge()
  expect(snapshots.list()).toEqual([2, 1].map((index) => snapshotName(position(index))))
  disk.isHolding = false
  disk.release()
  expect(await second).toBeUndefined()
  log.purge()
  expect(snapshots.list()).toEqual([snapshotName(position(2))])
})

test('a snapshot purges the WAL segments that it releases', async () => {
  const { wal, disk } = createWal({ segmentBytes: 4096 })
  const snapshots = new SnapshotFiles({ disk, directory: 'member/snap' })
  snapshots.prepare()
  const log = new DurableLog({
    wal,
    snapshots,
    snapshotIndex: ZERO_INDEX,
    commit: logIndex(8),
    walFilesMax: 3,
    snapshotFilesMax: 1,
    clock: { monotonicMs: () => 0, wallMs: () => 0 },
    beforeSmallWrite: () => undefined,
  })
  for (let index = 1; index <= 8; index++)
    await saved(wal, { entries: [entryAt(index, 'x'.repeat(5000))] })
  expect(disk.list(DIRECTORY).length).toBeGreaterThan(3)
  const metadata = { ...Snapshot.create({}).metadata, index: logIndex(8), term: term(1) }
  await new Promise((resolve) => log.saveSnapshot(Snapshot.create({ metadata }), resolve))
  expect(disk.list(DIRECTORY)).toHaveLength(3)
})

test('a received snapshot releases no file until its commit index is durable', async () => {
  const { wal, disk } = createWal({ segmentBytes: 4096 })
  const snapshots = new SnapshotFiles({ disk, directory: 'member/snap' })
  snapshots.prepare()
  const log = new DurableLog({
    wal,
    snapshots,
    snapshotIndex: ZERO_INDEX,
    commit: logIndex(1),
    walFilesMax: 1,
    snapshotFilesMax: 1,
    clock: { monotonicMs: () => 0, wallMs: () => 0 },
    beforeSmallWrite: () => undefined,
  })
  const saveSnapshot = (index: number) => {
    const metadata = { ...Snapshot.create({}).metadata, index: logIndex(index), term: term(1) }
    return new Promise((resolve) => log.saveSnapshot(Snapshot.create({ metadata }), resolve))
  }
  const fileCounts = () => {
    log.purge()
    return { wal: disk.list(DIRECTORY).length, snapshots: snapshots.list().length }
  }
  for (let index = 1; index <= 4; index++)
    await saved(wal, { entries: [entryAt(index, 'x'.repeat(5000))] })
  await saveSnapshot(1)
  const before = fileCounts()
  await saveSnapshot(20)
  expect(fileCounts()).toEqual({ wal: before.wal, snapshots: 2 })
  const write = { hardState: stateOf(20), entries: [], mustSync: true }
  await new Promise((resolve) => log.save(write, resolve))
  expect(fileCounts().wal).toBeLessThan(before.wal)
  expect(fileCounts().snapshots).toBe(1)
})

test('a disk that takes milliseconds is not waited for on the main thread', async () => {
  const { wal, disk } = createWal()
  let [nowMs, index] = [0, 0]
  const log = new DurableLog({
    wal,
    snapshots: new SnapshotFiles({ disk, directory: 'member/snap' }),
    snapshotIndex: ZERO_INDEX,
    commit: logIndex(8),
    // Two milliseconds pass between two looks at it.
    clock: { monotonicMs: () => (nowMs += 2), wallMs: () => 0 },
    walFilesMax: 5,
    snapshotFilesMax: 5,
    beforeSmallWrite: () => undefined,
  })
  /** How many of so many writes are done when the call returns. */
  const waitedFor = async (writes: number): Promise<number> => {
    let count = 0
    for (let at = 0; at < writes; at++) {
      const write = { hardState: undefined, entries: [entryAt(++index)], mustSync: true }
      await new Promise<void>((resolve) => {
        let hasReturned = false
        log.save(write, () => {
          if (!hasReturned) count++
          resolve()
        })
        hasReturned = true
      })
    }
    return count
  }
  expect(await waitedFor(20)).toBeLessThan(10)
  expect(await waitedFor(20)).toBe(0)
})

test.each([
  [1, true],
  [0.75, false],
])('a disk of a millisecond is waited for after pauses of %d ms: %s', (pauseMs, isWaitedFor) => {
  const { wal, disk } = createWal()
  let [nowMs, looks] = [0, 0]
  const log = new DurableLog({
    wal,
    snapshotIndex: ZERO_INDEX,
    commit: logIndex(8),
    walFilesMax: 5,
    snapshotFilesMax: 5,
    snapshots: new SnapshotFiles({ disk, directory: 'member/snap' }),
    clock: { monotonicMs: () => (nowMs += looks++ % 2 === 0 ? pauseMs : 1), wallMs: () => 0 },
    beforeSmallWrite: () => undefined,
  })
  disk.isHolding = true
  for (let index = 1; index <= 20; index++)
    log.save({ hardState: stateOf(0), entries: [entryAt(index)], mustSync: true }, () => undefined)
  expect(log.queuedBytes === 0).toBe(isWaitedFor)
})

test('what was sent leaves before a small write to a slow disk too', () => {
  const { wal, disk } = createWal()
  let [nowMs, count] = [0, 0]
  const log = new DurableLog({
    wal,
    snapshotIndex: ZERO_INDEX,
    commit: logIndex(8),
    walFilesMax: 5,
    snapshotFilesMax: 5,
    snapshots: new SnapshotFiles({ disk, directory: 'member/snap' }),
    clock: { monotonicMs: () => (nowMs += 2), wallMs: () => 0 },
    beforeSmallWrite: () => count++,
  })
  disk.isHolding = true
  for (let index = 1; index <= 20; index++)
    log.save({ hardState: stateOf(0), entries: [entryAt(index)], mustSync: true }, () => undefined)
  expect([count, log.queuedBytes > 0]).toEqual([20, true])
})

/** A log whose writes in the background never end: one that completes has blocked the thread. */
function heldLog() {
  const { wal, disk } = createWal()
  disk.isHolding = true
  const steps: string[] = []
  const log = new DurableLog({
    wal,
    snapshotIndex: ZERO_INDEX,
    commit: logIndex(8),
    walFilesMax: 5,
    snapshotFilesMax: 5,
    snapshots: new SnapshotFiles({ disk, directory: 'member/snap' }),
    clock: { monotonicMs: () => 0, wallMs: () => 0 },
    beforeSmallWrite: () => steps.push('blocking'),
  })
  const save = (count: number, bytes: number): void => {
    const entries = Array.from({ length: count }, (_, at) =>
      entryAt(wal.lastIndex + at + 1, 'x'.repeat(bytes)),
    )
    log.save({ hardState: stateOf(0), entries, mustSync: true }, (failure) =>
      steps.push(failure?.message ?? 'saved'),
    )
  }
  return { log, steps, save }
}

test.each([
  [0, 0, false],
  [8, 1, true],
  [9, 1, false],
  [2, 65_536, true],
  [2, 65_537, false],
])('a write of %i entries of %i bytes blocks the thread: %s', (count, bytes, isBlocking) => {
  const { log, steps, save } = heldLog()
  save(count, bytes)
  expect([steps, log.queuedBytes === 0]).toEqual([
    isBlocking ? ['blocking', 'saved'] : [],
    isBlocking,
  ])
})

test('a small write does not overtake one that is under way', () => {
  const { steps, save } = heldLog()
  save(9, 1)
  save(1, 1)
  expect(steps).not.toContain('saved')
})
