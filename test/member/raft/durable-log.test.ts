// Goal: no write blocks the main thread, and the files that a restart needs are never purged.
// Method: a WAL on an in-memory disk that delays writes.
import { expect, test, vi } from 'vitest'
import { logIndex, term, ZERO_INDEX } from '../../../src/base/ids.js'
import { DurableLog } from '../../../src/member/raft/durable-log.js'
import { SnapshotFiles } from '../../../src/store/snapshot/snapshot-files.js'
import { snapshotName } from '../../../src/store/snapshot/snapshot-name.js'
import { Snapshot } from '../../../src/wire/raftpb.js'
import { settingsWith } from '../../config/every-flag/from-flags.js'
import { createWal, DIRECTORY, entryAt, saved, stateOf } from '../../store/wal/wal-under-test.js'

test('a snapshot file is kept until the WAL has a record of the next one', async () => {
  const { wal, disk } = createWal()
  const snapshots = new SnapshotFiles({ disk, directory: 'member/snap' })
  snapshots.prepare()
  const writeSpare = vi.spyOn(snapshots, 'writeSpare')
  const log = new DurableLog({
    wal,
    snapshots,
    snapshotIndex: ZERO_INDEX,
    commit: logIndex(8),
    walFilesMax: 1,
    snapshotFilesMax: settingsWith('--max-snapshots=1').snapshotFilesMax,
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
  // Completes the file. Its WAL record is still held.
  disk.held.shift()?.()
  log.purge()
  expect(snapshots.list()).toEqual([2, 1].map((index) => snapshotName(position(index))))
  expect(writeSpare).toHaveBeenCalledTimes(1)
  disk.isHolding = false
  disk.release()
  expect(await second).toBeUndefined()
  log.purge()
  expect(snapshots.list()).toEqual([snapshotName(position(2))])
  expect(writeSpare).toHaveBeenCalledTimes(2)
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
    walFilesMax: settingsWith('--max-wals=3').walFilesMax,
    snapshotFilesMax: 1,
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

/** A WAL whose disk hangs. */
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
    beforeSmallWrite: () => steps.push('flushed'),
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
])('a write of %i entries of %i bytes is asynchronous (flushes messages first: %s)', (count, bytes, isSmall) => {
  const { log, steps, save } = heldLog()
  save(count, bytes)
  expect(steps).toEqual(isSmall ? ['flushed'] : [])
  expect(log.queuedBytes).toBeGreaterThan(0)
})
