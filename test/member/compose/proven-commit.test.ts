// A restart raises the commit index to what is provably committed: entries that the backend has
// applied (simulation seed 260790830), and a membership change that is followed by another.
import { expect, test } from 'vitest'
import { logIndex, NO_MEMBER, term } from '../../../src/base/ids.js'
import { MemoryStorage } from '../../../src/core/raft/memory-storage.js'
import { raiseCommitToProven } from '../../../src/member/compose/proven-commit.js'
import { ConfChange, ConfChangeV2, Entry } from '../../../src/wire/raftpb.js'

function storageOf(options: { readonly last: number; readonly commit: number }): MemoryStorage {
  const storage = new MemoryStorage()
  storage.append(
    Array.from({ length: options.last }, (_, at) =>
      Entry.create({ term: term(1), index: logIndex(at + 1) }),
    ),
  )
  storage.setHardState({ term: term(1), vote: NO_MEMBER, commit: logIndex(options.commit) })
  return storage
}

test.each([
  { last: 10, commit: 4, consistent: 8, expected: 8 },
  { last: 10, commit: 4, consistent: 12, expected: 10 },
  { last: 10, commit: 9, consistent: 8, expected: 9 },
])('commit $commit of $last becomes $expected with a backend at $consistent', (given) => {
  const storage = storageOf(given)
  raiseCommitToProven(storage, logIndex(given.consistent))
  expect(storage.initialState().hardState.commit).toBe(given.expected)
})

const changeWith = (id: bigint) =>
  ({ type: 'EntryConfChange', data: ConfChange.encode({ id, type: 'ConfChangeAddNode' }) }) as const

/**
 * An entry for each letter: normal, a proposed ConfChange, a ConfChangeV2, and a change made
 * without a leader.
 */
const KINDS: Readonly<Record<string, Partial<Entry>>> = {
  n: {},
  p: changeWith(7n),
  v: { type: 'EntryConfChangeV2', data: ConfChangeV2.encode({}) },
  f: changeWith(0n),
}

test.each([
  { log: 'npn', commit: 0, expected: undefined },
  { log: 'npnpn', commit: 0, expected: 2 },
  { log: 'npnpn', commit: 1, expected: 2 },
  { log: 'npnpn', commit: 2, expected: undefined },
  { log: 'npnpn', commit: 5, expected: undefined },
  { log: 'ppnp', commit: 0, expected: 2 },
  { log: 'nvv', commit: 0, expected: 2 },
  { log: 'fff', commit: 0, expected: undefined },
  { log: 'fffnp', commit: 0, expected: 3 },
  { log: 'npff', commit: 1, expected: undefined },
])('the changes in $log raise commit $commit to $expected', ({ log, commit, expected }) => {
  const storage = storageOf({ last: 0, commit })
  storage.append(
    [...log].map((kind, at) =>
      Entry.create({ ...KINDS[kind], term: term(1), index: logIndex(at + 1) }),
    ),
  )
  expect(raiseCommitToProven(storage, logIndex(0))?.commit).toBe(expected)
  expect(storage.initialState().hardState.commit).toBe(expected ?? commit)
})
