// Goal: the backend's index is raised only if it is below the snapshot's. Method: examples.
import { expect, test } from 'vitest'
import { logIndex, term } from '../../../src/base/ids.js'
import { raiseBackendToSnapshot } from '../../../src/member/compose/raise-backend.js'
import { ConfState, Snapshot } from '../../../src/wire/raftpb.js'

test.each([
  [5, 0, [5]],
  [5, 4, [5]],
  [5, 5, []],
  [5, 7, []],
  [0, 0, []],
])('with a snapshot at %i, a backend at %i is raised to %j', (from, at, expected) => {
  const raised: number[] = []
  const backend = {
    consistentIndex: logIndex(at),
    setConsistentIndex: (index: number, entryTerm: number) => {
      expect(entryTerm).toBe(1)
      raised.push(index)
    },
  }
  const metadata = { index: logIndex(from), term: term(1), confState: ConfState.create({}) }
  raiseBackendToSnapshot(
    { snapshot: from > 0 ? Snapshot.create({ metadata }) : undefined },
    backend,
  )
  expect(raised).toEqual(expected)
})
