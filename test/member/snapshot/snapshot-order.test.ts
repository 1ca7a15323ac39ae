import { expect, test } from 'vitest'
import { logIndex, memberId, term } from '../../../src/base/ids.js'
import { MemoryStorage } from '../../../src/core/raft/memory-storage.js'
import {
  createMessage,
  LOCAL_APPEND_THREAD,
  LOCAL_APPLY_THREAD,
} from '../../../src/core/raft/message.js'
import type { RaftMessage, RawNode } from '../../../src/core/raft/raw-node.js'
import { RaftLoop, type RaftLoopOptions } from '../../../src/member/raft/raft-loop.js'
import type { DurableWrite } from '../../../src/member/raft/wal-writer.js'
import { Entry, Snapshot } from '../../../src/wire/raftpb.js'
import { optionsWith } from '../options-with.js'

// Goal: the core's output during a snapshot installation is handled in order. Method: the loop on a
// scripted core, and a host whose installation the test completes by hand.
const SELF = memberId(1n)
const entryAt = (index: number): Entry => Entry.create({ index: logIndex(index), term: term(1) })
const append = (indexes: readonly number[], snapshot?: Snapshot): RaftMessage =>
  createMessage({
    type: 'MsgStorageAppend',
    to: LOCAL_APPEND_THREAD,
    entries: indexes.map(entryAt),
    ...(snapshot === undefined ? {} : { snapshot }),
  })
const snapshotAt = (index: number): Snapshot =>
  Snapshot.create({
    metadata: {
      index: logIndex(index),
      term: term(1),
      confState: {
        voters: [SELF],
        learners: [],
        votersOutgoing: [],
        learnersNext: [],
        autoLeave: false,
      },
    },
  })

function setup() {
  const storage = new MemoryStorage()
  const readies: RaftMessage[][] = []
  const done: string[] = []
  const installs: (() => void)[] = []
  const host = {
    now: 0,
    onApply: (_index: number): void => undefined,
  }
  const node = {
    hasReady: () => readies.length > 0,
    ready: () => ({ softState: undefined, messages: readies.shift() ?? [], readStates: [] }),
    step: () => undefined,
    committed: 200,
  } as unknown as RawNode
  const nothing = (): void => undefined
  const options = optionsWith<RaftLoopOptions>({
    id: SELF,
    node,
    storage,
    snapshotIndex: logIndex(0),
    scheduler: { soon: nothing, next: nothing },
    clock: { monotonicMs: () => host.now },
    leadership: { isLeader: false },
    network: { flush: nothing, send: nothing },
    logWriter: {
      write: ({ entries }: DurableWrite, isWritten) => {
        done.push(`write ${entries.map(({ index }) => index)}`)
        isWritten()
      },
    },
    installSnapshot: (snapshot, _write, isInstalled) => {
      done.push(`install ${snapshot.metadata.index}`)
      installs.push(isInstalled)
    },
    canApply: () => true,
    apply: ({ index }) => {
      done.push(`apply ${index}`)
      host.onApply(index)
      return true
    },
    backendKeepsUp: () => true,
    onApplied: nothing,
  })
  const loop = new RaftLoop(options)
  return { loop, readies, done, installs, host }
}

test('writes queued during a snapshot installation precede those that arrive afterwards', () => {
  const { loop, readies, done, installs } = setup()
  readies.push([append([], snapshotAt(10))], [append([11])], [append([12])])
  loop.run()
  readies.push([append([13])])
  installs.shift()?.()
  expect(done).toEqual(['install 10', 'write 11', 'write 12', 'write 13'])
})

test('a newer snapshot waits for the one that is being installed', () => {
  const { loop, readies, done, installs } = setup()
  readies.push([append([], snapshotAt(10))], [append([], snapshotAt(20))], [append([21])])
  loop.run()
  expect(done).toEqual(['install 10'])
  installs.shift()?.()
  expect(done).toEqual(['install 10', 'install 20'])
  installs.shift()?.()
  expect(done).toEqual(['install 10', 'install 20', 'write 21'])
})

test('a snapshot supersedes the entries that were still waiting to be applied', () => {
  const { loop, readies, done, installs, host } = setup()
  const entries = Array.from({ length: 100 }, (_, at) => entryAt(at + 1))
  host.onApply = () => {
    host.now++
  }
  readies.push([createMessage({ type: 'MsgStorageApply', to: LOCAL_APPLY_THREAD, entries })])
  loop.run()
  const applied = done.length
  expect(applied).toBeLessThan(100)
  readies.push([append([], snapshotAt(200))])
  loop.run()
  installs.shift()?.()
  expect(done.length).toBe(applied + 1)
  expect(loop.appliedIndex).toBe(200)
})
