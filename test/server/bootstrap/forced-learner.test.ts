// Goal: --force-new-cluster leaves this member as the only voter, whatever it was. Method: the changes that it appends to
// the log of a learner are applied to a membership.
import { expect, test } from 'vitest'
import { clusterId, logIndex, memberId, NO_MEMBER, term } from '../../../src/base/ids.js'
import { encodeAddContext } from '../../../src/core/membership/cluster-member.js'
import { Membership } from '../../../src/core/membership/membership.js'
import { MemoryStorage } from '../../../src/core/raft/memory-storage.js'
import type { StartPoint } from '../../../src/member/compose/start-point.js'
import type { Log } from '../../../src/ports/log.js'
import {
  forceNewCluster,
  persistForcedCluster,
} from '../../../src/server/bootstrap/force-new-cluster.js'
import { ConfChange, Entry } from '../../../src/wire/raftpb.js'

const VOTER = memberId(1n)
const LEARNER = memberId(2n)
const QUIET = { info: () => undefined } as unknown as Log
const OPTIONS = {
  log: QUIET,
  config: { name: 'm', dataDir: 'data', walDir: 'wal', initialAdvertisePeerUrls: [] },
}

const additions = [VOTER, LEARNER].map((id, at) => {
  const isLearner = id === LEARNER
  const member = { id, peerUrls: [`http://${id}`], clientUrls: [], name: '', isLearner }
  const data = ConfChange.encode({
    type: isLearner ? 'ConfChangeAddLearnerNode' : 'ConfChangeAddNode',
    nodeId: id,
    context: new TextEncoder().encode(encodeAddContext(member)),
  })
  return Entry.create({ type: 'EntryConfChange', term: term(1), index: logIndex(at + 1), data })
})

test.each([
  'log',
  'snapshot',
])('a learner according to its %s is promoted before the voters are removed', async (by) => {
  const storage = new MemoryStorage()
  const lists = { voters: [VOTER], learners: [LEARNER], votersOutgoing: [], learnersNext: [] }
  const metadata = { confState: { ...lists, autoLeave: false }, index: logIndex(2), term: term(1) }
  const snapshot = by === 'log' ? undefined : { data: new Uint8Array(0), metadata }
  if (snapshot === undefined) storage.append(additions)
  else storage.applySnapshot(snapshot)
  storage.setHardState({ term: term(1), vote: NO_MEMBER, commit: logIndex(2) })
  const log = [...additions]
  const save = ({ entries }: { entries: Entry[] }, done: () => void): void => {
    log.push(...entries)
    done()
  }
  const start = { id: LEARNER, storage, snapshot, wal: { save } } as unknown as StartPoint
  await persistForcedCluster(forceNewCluster(start, OPTIONS), QUIET)
  const membership = new Membership({ clusterId: clusterId(1n) })
  const voters = log.map(({ data }) => {
    const verdict = membership.validate(ConfChange.decode(data))
    if (verdict.kind === 'valid') membership.apply(verdict.change, {})
    return membership.votingMemberIds()
  })
  expect(voters).toEqual([[VOTER], [VOTER], [VOTER, LEARNER], [LEARNER]])
})

test('the term is not lower than that of entries whose hard state was lost', () => {
  const storage = new MemoryStorage()
  storage.append([...additions, Entry.create({ term: term(5), index: logIndex(3) })])
  storage.setHardState({ term: term(4), vote: VOTER, commit: logIndex(2) })
  const forced = forceNewCluster({ id: VOTER, storage } as StartPoint, OPTIONS).storage
  expect([forced.term(logIndex(4)), forced.initialState().hardState.term]).toEqual([5, 5])
})
