// Goal: the Raft log is compacted only up to what the backend has on disk. Method: a Snapshotter
// with fakes that the test completes.
import { describe, expect, test } from 'vitest'
import { type LogIndex, logIndex, memberId, term } from '../../../src/base/ids.js'
import { MemoryStorage } from '../../../src/core/raft/memory-storage.js'
import {
  Snapshotter,
  type SnapshotterOptions,
  UNSAVED_BYTES_MAX,
} from '../../../src/member/snapshot/snapshotter.js'
import { ConfState, type Entry } from '../../../src/wire/raftpb.js'
import { systemError } from '../../support/system-errors.js'
import { optionsWith } from '../options-with.js'

interface Options {
  readonly snapshotCount: number
  readonly catchUpEntries: number
  readonly logBytesMax?: number
}

function setup(options: Options, v2Bytes = 2, ports: object = {}) {
  const storage = new MemoryStorage()
  const story: string[] = []
  const flushes: ((failure?: Error) => void)[] = []
  const saves: ((failure?: Error) => void)[] = []
  const loop = {
    appliedBytes: 0,
    poke: () => story.push('poke'),
    writeDeferred: () => story.push('write commit'),
  }
  function* encode() {
    if (!('scheduler' in ports)) return new Uint8Array(v2Bytes)
    yield
    return { length: v2Bytes, crc: 0, chunks: () => [] }
  }
  const member = optionsWith<SnapshotterOptions>({
    ...ports,
    settings: options,
    storage,
    snapshotIndex: logIndex(0),
    wal: {
      saveSnapshot: ({ metadata }, done) => {
        story.push(`save ${metadata.index}`)
        saves.push(done as (failure?: Error) => void)
      },
    },
    log: { info: () => undefined },
    loop,
    onFatal: (message) => story.push(`fatal: ${message}`),
    current: {
      confState: ConfState.create(),
      state: {
        membership: { downgrade: { isEnabled: false } },
        v2: { freeze: () => ({ encode }) },
        backend: {
          flush: (sync, done) => {
            story.push(sync ? 'flush and sync' : 'flush')
            flushes.push(done as (failure?: Error) => void)
          },
        },
      },
    },
  })
  const keeper = new Snapshotter(member)
  const grow = (to: number, bytes = 0): LogIndex => {
    const entries: Entry[] = []
    for (let index = storage.lastIndex() + 1; index <= to; index++) {
      entries.push({
        type: 'EntryNormal',
        term: term(1),
        index: logIndex(index),
        data: new Uint8Array(bytes),
      })
    }
    storage.append(entries)
    loop.appliedBytes += entries.length * bytes
    return logIndex(to)
  }
  return { storage, story, flushes, saves, keeper, grow }
}

describe('when idle', () => {
  const entry = (at: number): Entry => ({
    type: 'EntryNormal',
    term: term(1),
    index: logIndex(at),
    data: new Uint8Array(1024 ** 2),
  })

  /** The first of 20 entries of 1 MiB that is retained, given the followers' match indexes. */
  function firstLeft(matches: readonly number[], applied = 20): number {
    const storage = new MemoryStorage()
    storage.append(Array.from({ length: 20 }, (_, at) => entry(at + 1)))
    const progress = new Map(matches.map((match, at) => [BigInt(at), { match }]))
    const member = optionsWith<SnapshotterOptions>({
      settings: {},
      storage,
      snapshotIndex: logIndex(0),
      node: { status: () => ({ progress }) as never },
      current: {
        confState: ConfState.create(),
        state: { membership: { downgrade: { isEnabled: false } } },
      },
    })
    new Snapshotter(member).dropLargeEntries(logIndex(applied))
    return storage.firstIndex()
  }

  test('a follower, and a leader with caught-up followers, keep 4 MiB of entries', () => {
    expect(firstLeft([])).toBe(17)
    expect(firstLeft([20, 20, 19])).toBe(17)
  })

  test('entries that a follower lacks or that are not applied are kept', () => {
    expect(firstLeft([20, 20, 4])).toBe(5)
    expect(firstLeft([20, 0, 20])).toBe(1)
    expect(firstLeft([], 3)).toBe(4)
  })
})

describe('a member that was sent a snapshot', () => {
  /** A leader with 1,000 entries, of which it always retains 10. The snapshot ends at entry 500. */
  function truncate(
    match: number,
    options: Partial<{
      state: string
      recentActive: boolean
      waitedMs: number
      bytes: number
      logBytesMax: number
    }> = {},
  ): { first: number; warnings: number } {
    const { state = 'probe', recentActive = false, waitedMs = 0, bytes = 0, logBytesMax } = options
    const storage = new MemoryStorage()
    const data = new Uint8Array(bytes)
    const entries = Array.from({ length: 1000 }, (_, at): Entry => {
      return { type: 'EntryNormal', term: term(1), index: logIndex(at + 1), data }
    })
    storage.append(entries)
    let nowMs = 0
    let warnings = 0
    const progress = new Map([[memberId(7n), { match, state, recentActive }]])
    const member = optionsWith<SnapshotterOptions>({
      settings: { snapshotCount: 10_000, catchUpEntries: 10, logBytesMax },
      storage,
      snapshotIndex: logIndex(0),
      node: { status: () => ({ progress }) as never },
      clock: { monotonicMs: () => nowMs },
      loop: { appliedBytes: 0 },
      log: { warn: () => warnings++ },
      current: {
        confState: ConfState.create(),
        state: { membership: { downgrade: { isEnabled: false } }, v2: { nestedTies: 0 } },
      },
    })
    const keeper = new Snapshotter(member)
    keeper.catchingUp.add(memberId(7n), logIndex(500))
    keeper.maybeSave(logIndex(1000), false)
    nowMs += waitedMs
    keeper.maybeSave(logIndex(1000), false)
    return { first: storage.firstIndex(), warnings }
  }

  test('finds the entries after it in the Raft log until it has caught up', () => {
    expect(truncate(0, { state: 'snapshot', waitedMs: 60_000 }).first).toBe(501)
    expect(truncate(0, { recentActive: true, waitedMs: 60_000 }).first).toBe(501)
    expect(truncate(0, { waitedMs: 20_000 }).first).toBe(501)
    expect(truncate(700).first).toBe(701)
    expect(truncate(995)).toEqual({ first: 991, warnings: 0 })
  })

  test('finds them as long as they fit in the Raft log', () => {
    expect(truncate(0, { bytes: 200_000, logBytesMax: 2 ** 28 }).first).toBe(501)
    expect(truncate(0, { bytes: 1, logBytesMax: 500 })).toEqual({ first: 501, warnings: 0 })
    expect(truncate(0, { bytes: 1, logBytesMax: 499 })).toEqual({ first: 991, warnings: 1 })
  })

  test('is abandoned when it does not respond', () => {
    expect(truncate(0, { waitedMs: 31_000 }).first).toBe(991)
  })
})

describe('Snapshotter', () => {
  test('saves a snapshot every snapshotCount entries, after the backend is synced', () => {
    const { keeper, story, flushes, saves, grow } = setup({ snapshotCount: 10, catchUpEntries: 5 })
    keeper.maybeSave(grow(10), false)
    expect(story).toEqual([])
    keeper.maybeSave(grow(11), false)
    expect(story).toEqual(['flush and sync'])
    keeper.maybeSave(grow(30), false)
    expect(story).toEqual(['flush and sync'])
    flushes[0]?.()
    expect(story).toEqual(['flush and sync', 'write commit', 'save 11'])
    saves[0]?.()
    keeper.maybeSave(grow(30), false)
    expect(story.slice(3)).toEqual(['flush and sync'])
  })

  test.each([
    [2, 32],
    [UNSAVED_BYTES_MAX / 2, 64],
  ])('after a snapshot of %i bytes, saves the next after %i entries of 1 MiB', (v2Bytes, count) => {
    const options = { snapshotCount: 1_000_000, catchUpEntries: 5 }
    const { keeper, flushes, saves, grow } = setup(options, v2Bytes)
    keeper.maybeSave(grow(32, 1024 ** 2), false)
    expect(flushes).toHaveLength(0)
    keeper.maybeSave(grow(33, 1024 ** 2), false)
    flushes[0]?.()
    saves[0]?.()
    keeper.maybeSave(grow(33 + count, 1024 ** 2), false)
    expect(flushes).toHaveLength(1)
    keeper.maybeSave(grow(34 + count, 1), false)
    expect(flushes).toHaveLength(2)
  })

  test('a received snapshot waits for a save in flight, and no save starts meanwhile', () => {
    const tasks: (() => void)[] = []
    const scheduler = { soon: (task: () => void) => tasks.push(task) }
    const options = { snapshotCount: 1, catchUpEntries: 5 }
    const { keeper, story, flushes, saves, grow } = setup(options, 2, { scheduler })
    keeper.maybeSave(grow(3), false)
    flushes[0]?.()
    keeper.maybeSave(grow(6), false)
    expect(story).toEqual(['flush and sync'])
    keeper.suspend(() => story.push('install'))
    tasks[0]?.()
    expect(story.slice(1)).toEqual(['write commit', 'save 3'])
    saves[0]?.()
    keeper.maybeSave(grow(7), true)
    expect([story.at(-1), flushes.length]).toEqual(['install', 1])
    keeper.resume(logIndex(7))
    keeper.maybeSave(grow(9), false)
    expect(flushes).toHaveLength(2)
  })

  test('holds back writes while a large snapshot is saved, once a restart would not fit', () => {
    const tasks: (() => void)[] = []
    const scheduler = { soon: (task: () => void) => tasks.push(task) }
    const options = { snapshotCount: 1_000_000, catchUpEntries: 5, logBytesMax: 1000 }
    const { keeper, story, flushes, saves, grow } = setup(options, 2, { scheduler })
    keeper.maybeSave(grow(16, 100), false)
    flushes[0]?.()
    grow(30, 100)
    expect(keeper.isBehind).toBe(false)
    grow(31, 100)
    expect(keeper.isBehind).toBe(true)
    tasks[0]?.()
    expect(keeper.isBehind).toBe(true)
    saves[0]?.()
    expect([keeper.isBehind, story.at(-1)]).toEqual([false, 'poke'])
  })

  test('saves a forced snapshot, but not twice for the same index', () => {
    const { keeper, story, flushes, saves, grow } = setup({ snapshotCount: 10, catchUpEntries: 5 })
    keeper.maybeSave(grow(3), true)
    flushes[0]?.()
    saves[0]?.()
    keeper.maybeSave(logIndex(3), true)
    expect(story).toEqual(['flush and sync', 'write commit', 'save 3'])
    keeper.savedIndex = logIndex(100)
    keeper.maybeSave(logIndex(3), true)
    expect(story).toHaveLength(3)
  })

  test.each(['flush', 'save'] as const)('ends the process when it cannot %s', (what) => {
    const { keeper, story, flushes, saves, grow } = setup({ snapshotCount: 1, catchUpEntries: 5 })
    keeper.maybeSave(grow(3), false)
    flushes[0]?.(what === 'flush' ? systemError('EIO') : undefined)
    saves[0]?.(systemError('EIO'))
    expect(story.at(-1)).toBe('fatal: failed to save snapshot')
    expect(story.includes('save 3')).toBe(what === 'save')
  })

  test('compacts the in-memory Raft log, and keeps exactly the catch-up entries', () => {
    const { keeper, storage, grow } = setup({ snapshotCount: 1_000_000, catchUpEntries: 50 })
    keeper.maybeSave(grow(50), false)
    expect(storage.firstIndex()).toBe(1)
    keeper.maybeSave(grow(52), false)
    expect(storage.firstIndex()).toBe(3)
    keeper.maybeSave(grow(1100), false)
    expect(storage.firstIndex()).toBe(1051)
    expect(storage.lastIndex()).toBe(1100)
  })

  test('replaces all entries up to a requested index with a snapshot, once it is applied', () => {
    const options = { snapshotCount: 1_000_000, catchUpEntries: 1_000_000 }
    const { keeper, storage, story, flushes, saves, grow } = setup(options)
    grow(20)
    keeper.cutThrough(logIndex(10))
    keeper.maybeSave(logIndex(9), false)
    expect([storage.firstIndex(), story]).toEqual([1, []])
    keeper.maybeSave(logIndex(10), false)
    expect([storage.firstIndex(), story]).toEqual([11, ['flush and sync']])
    flushes[0]?.()
    saves[0]?.()
    keeper.maybeSave(logIndex(20), false)
    expect([storage.firstIndex(), story.length]).toEqual([11, 3])
  })

  test('at the byte limit, drops half of the Raft log and saves a snapshot in time', () => {
    const options = { snapshotCount: 1_000_000, catchUpEntries: 1_000_000, logBytesMax: 1000 }
    const { keeper, storage, story, flushes, saves, grow } = setup(options)
    keeper.maybeSave(grow(10, 100), false)
    expect([storage.firstIndex(), story]).toEqual([1, []])
    keeper.maybeSave(grow(11, 100), false)
    expect([storage.firstIndex(), storage.payloadBytes]).toEqual([7, 500])
    keeper.maybeSave(grow(15, 100), false)
    expect(story).toEqual([])
    keeper.maybeSave(grow(16, 100), false)
    expect(story).toEqual(['flush and sync'])
    flushes[0]?.()
    saves[0]?.()
    keeper.maybeSave(grow(21, 100), false)
    expect(story).toHaveLength(3)
  })
})
