// Goal: a member whose WAL kept two membership changes, but lost the commit index of the first,
// does not campaign with the voters from before both. Method: in-memory members, one of which gets
// the WAL that a torn write leaves.
import { expect, test } from 'vitest'
import { ZERO_INDEX, ZERO_TERM } from '../../../src/base/ids.js'
import { promisedVoid } from '../../../src/store/backend/promised.js'
import { readWal } from '../../../src/store/wal/replay.js'
import { linesOf, MemberGroup, restart } from '../member-group.js'

const TORN = 2

/**
 * Three members become five while the third is partitioned. It loses power during the write with
 * both changes: the entries reach its disk, but the hard state after them does not.
 */
async function tornGroup(): Promise<MemberGroup> {
  const group = await MemberGroup.start(3)
  group.host(TORN).isCutOff = true
  await group.add(false)
  await group.add(false)
  const from = { index: ZERO_INDEX, term: ZERO_TERM }
  const all = readWal({ disk: group.host(0).disk, directory: 'member/wal', from }).entries
  group.host(0).isCutOff = true
  await group.restart(TORN, async (place) => {
    const { wal, storage } = restart(place)
    const entries = all.slice(storage.lastIndex())
    await promisedVoid((done) => wal.save({ hardState: undefined, entries, mustSync: true }, done))
    await promisedVoid((done) => wal.close(done))
    return restart(place)
  })
  return group
}

function connectOnly(group: MemberGroup, connected: readonly number[]): void {
  for (const [at, host] of group.hosts.entries()) host.isCutOff = !connected.includes(at)
}

test('two of the former three voters cannot overwrite a write that three of five acknowledged', async () => {
  const group = await tornGroup()
  connectOnly(group, [0, 3, 4])
  expect(await group.put(0, 'acknowledged')).toBe('applied')
  const acknowledged = group.host(0).member.appliedIndex
  connectOnly(group, [1, TORN])
  await group.advance(5000)
  // As their leader, it would commit a different entry at that index.
  expect(group.host(TORN).member.committedIndex).toBeLessThan(acknowledged)
  connectOnly(group, [0, 1, TORN, 3, 4])
  await group.advance(5000)
  expect(group.hosts.map(({ member }) => member.store.currentRevision)).toEqual([2, 2, 2, 2, 2])
})

test('a snapshot at the inferred commit index is used by the next start', async () => {
  const group = await tornGroup()
  connectOnly(group, [])
  const { member } = group.host(TORN)
  member.snapshotNow()
  await group.settle()
  expect(linesOf(await group.restart(TORN), 'recovered v2 store from snapshot')).toMatchObject([
    { 'snapshot-index': member.appliedIndex },
  ])
})
