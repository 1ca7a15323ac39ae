// Goal: a member may compact its Raft log at an applied entry before it has reported the whole
// batch as applied. Found by the simulator (seed 9000005).
import { expect, test } from 'vitest'
import { logIndex, NO_MEMBER, term } from '../../../src/base/ids.js'
import { RawNode } from '../../../src/core/raft/raw-node.js'
import { Entry } from '../../../src/wire/raftpb.js'
import { configOf, ONE, storageWith, TWO } from './one-core.js'

test.each([
  ['EntryNormal', 'candidate'],
  ['EntryConfChange', 'follower'],
] as const)('with an unapplied %s after the compaction point, a campaign results in a %s', (type, role) => {
  const storage = storageWith([ONE, TWO])
  const entries = [2, 3, 4].map((index) => Entry.create({ term: term(1), index: logIndex(index) }))
  storage.append([...entries, Entry.create({ type, term: term(1), index: logIndex(5) })])
  storage.setHardState({ term: term(1), vote: NO_MEMBER, commit: logIndex(5) })
  const core = new RawNode(configOf(storage, { asyncStorageWrites: true }))
  core.ready()
  storage.compact(logIndex(3))
  core.campaign()
  expect(core.basicStatus().softState.role).toBe(role)
})
