// Goal: a dry run predicts the membership after a Raft log, and finds the removal of the last voter.
// Method: short logs that start from one voter.
import { expect, test } from 'vitest'
import { clusterId, logIndex, memberId, term } from '../../../src/base/ids.js'
import { encodeAddContext } from '../../../src/core/membership/cluster-member.js'
import { dryRunChanges } from '../../../src/core/membership/dry-run.js'
import { Membership } from '../../../src/core/membership/membership.js'
import { ConfChange, type Entry } from '../../../src/wire/raftpb.js'

const member = (id: bigint, isLearner = false) => ({
  id: memberId(id),
  peerUrls: [`http://m${id}:2380`],
  isLearner,
  name: '',
  clientUrls: [],
})

function change(type: ConfChange['type'], id: bigint, context = '') {
  const data = ConfChange.encode({ type, nodeId: memberId(id), context: Buffer.from(context) })
  return { type: 'EntryConfChange', data } as const
}
const add = (id: bigint) => change('ConfChangeAddNode', id, encodeAddContext(member(id)))
const addLearner = (id: bigint) =>
  change('ConfChangeAddLearnerNode', id, encodeAddContext(member(id, true)))
const remove = (id: bigint) => change('ConfChangeRemoveNode', id)

/** The member ids after the entries, and the index that removes the last voter. */
function dryRun(steps: readonly Pick<Entry, 'type' | 'data'>[], applied = 0, rowIds = [1n]) {
  const stored = { members: [member(1n)], removed: [memberId(9n)], version: undefined }
  const before = new Membership({ clusterId: clusterId(1n), stored, rowIds: rowIds.map(memberId) })
  const { membership, lastVoterRemovedAt } = dryRunChanges({
    membership: before,
    voters: [memberId(1n)],
    entries: steps.map((step, at) => ({ ...step, term: term(1), index: logIndex(at + 1) })),
    appliedIndex: logIndex(applied),
  })
  expect(before.memberIds()).toEqual([1n])
  return [membership.memberIds(), lastVoterRemovedAt]
}

test('a voter may be removed after another one was added', () => {
  expect(dryRun([add(2n), remove(1n)])).toEqual([[2n], undefined])
})

test('the first entry that leaves no voter is reported, and learners do not count', () => {
  expect(dryRun([addLearner(2n), remove(1n), remove(2n)])).toEqual([[], 2])
})

test('normal entries and invalid changes are skipped', () => {
  const normal = { ...remove(1n), type: 'EntryNormal' } as const
  expect(dryRun([normal, add(9n), remove(7n)])).toEqual([[1n], undefined])
})

test('a learner in an applied entry is added only if the backend has admitted it', () => {
  expect(dryRun([addLearner(2n)], 0)[0]).toEqual([1n, 2n])
  expect(dryRun([addLearner(2n)], 1)[0]).toEqual([1n])
  expect(dryRun([addLearner(2n)], 1, [1n, 2n])[0]).toEqual([1n, 2n])
})
