// Goal: a write that would corrupt the Raft log is stopped before it reaches the WAL. Method: a log of five entries,
// three of them committed, and one write after it.
import { expect, test } from 'vitest'
import { logIndex, memberId, term } from '../../../src/base/ids.js'
import { AppendInvariants } from '../../../src/member/raft/append-invariants.js'
import { Entry, type HardState, Snapshot, SnapshotMetadata } from '../../../src/wire/raftpb.js'

const state = (inTerm: number, vote: bigint, commit: number): HardState => ({
  term: term(inTerm),
  vote: memberId(vote),
  commit: logIndex(commit),
})

function write(hardState: HardState | undefined, indexes: number[] = [], snapshotIndex = 0): void {
  const entries = indexes.map((index) => Entry.create({ index: logIndex(index) }))
  const metadata = SnapshotMetadata.create({ index: logIndex(snapshotIndex) })
  new AppendInvariants(state(2, 7n, 3), logIndex(5)).check(
    hardState,
    entries,
    Snapshot.create({ metadata }),
  )
}

test('uncommitted entries may be replaced, and a snapshot may skip ahead', () => {
  expect(() => write(state(3, 8n, 4), [4])).not.toThrow()
  expect(() => write(state(2, 7n, 21), [21], 20)).not.toThrow()
})

test.each<[string, Parameters<typeof write>]>([
  ['a committed entry is not overwritten', [undefined, [3]]],
  ['without a gap', [undefined, [7]]],
  ['a snapshot drops no committed entry', [undefined, [], 2]],
  ['the term does not decrease', [state(1, 7n, 3)]],
  ['a vote does not change', [state(2, 8n, 3)]],
  ['the commit index does not decrease', [state(2, 7n, 2)]],
  ['the commit index is within', [state(3, 0n, 5), [4]]],
])('%s', (message, given) => {
  expect(() => write(...given)).toThrow(message)
})
