// Goal: a leader that added a voter stays leader until that voter starts, provided that no other
// leader can be elected. Method: tick one core while the new voter never responds, or stops
// responding.
import { expect, test } from 'vitest'
import { logIndex, type MemberId, memberId, term } from '../../../src/base/ids.js'
import { MemoryStorage } from '../../../src/core/raft/memory-storage.js'
import { createMessage } from '../../../src/core/raft/message.js'
import { RawNode } from '../../../src/core/raft/raw-node.js'

const [ONE, TWO, THREE] = [memberId(1n), memberId(2n), memberId(3n)]
const ELECTION_TICKS = 10

function run(core: RawNode, storage: MemoryStorage): void {
  while (core.hasReady()) {
    const { hardState, entries } = core.ready()
    if (hardState !== undefined) storage.setHardState(hardState)
    storage.append(entries)
    core.advance()
  }
}

/** A single-voter leader that tolerates an absent new voter for three quorum checks. */
function leaderOfOne(): { core: RawNode; storage: MemoryStorage } {
  const storage = new MemoryStorage()
  const confState = { voters: [ONE], learners: [], votersOutgoing: [], learnersNext: [] }
  const metadata = {
    index: logIndex(1),
    term: term(1),
    confState: { ...confState, autoLeave: false },
  }
  storage.applySnapshot({ data: new Uint8Array(0), metadata })
  const core = new RawNode({
    id: ONE,
    storage,
    applied: logIndex(1),
    randomBelow: () => 0,
    electionTicks: ELECTION_TICKS,
    heartbeatTicks: 1,
    checkQuorum: true,
    joiningChecksMax: 3,
  })
  core.campaign()
  run(core, storage)
  return { core, storage }
}

const add = (core: RawNode, nodeId: MemberId): void => {
  core.applyConfChange({
    id: 0n,
    type: 'ConfChangeAddNode',
    nodeId,
    context: new Uint8Array(0),
  })
}

/** Runs this many quorum checks, and returns whether the core is still the leader. */
function leadsAfter(checks: number, { core, storage }: ReturnType<typeof leaderOfOne>): boolean {
  for (let tick = 0; tick < checks * ELECTION_TICKS; tick++) {
    core.tick()
    run(core, storage)
  }
  return core.basicStatus().softState.role === 'leader'
}

test('stays leader until a new second voter starts, and then commits', () => {
  const leader = leaderOfOne()
  const { core, storage } = leader
  add(core, TWO)
  expect(leadsAfter(3, leader)).toBe(true)
  core.propose([new Uint8Array(1)])
  run(core, storage)
  const index = storage.lastIndex()
  expect(core.committed).toBeLessThan(index)
  const answer = { type: 'MsgAppResp', from: TWO, to: ONE, term: core.term, index } as const
  core.step(createMessage(answer))
  expect(core.committed).toBe(index)
})

test('steps down if the second voter does not start in time', () => {
  const leader = leaderOfOne()
  add(leader.core, TWO)
  expect(leadsAfter(5, leader)).toBe(false)
})

test('steps down as usual if the second voter responded once and then failed', () => {
  const leader = leaderOfOne()
  const { core, storage } = leader
  add(core, TWO)
  const index = storage.lastIndex()
  core.step(createMessage({ type: 'MsgAppResp', from: TWO, to: ONE, term: core.term, index }))
  expect(leadsAfter(2, leader)).toBe(false)
})

test('steps down when others could elect a leader without it', () => {
  const leader = leaderOfOne()
  add(leader.core, TWO)
  add(leader.core, THREE)
  expect(leadsAfter(2, leader)).toBe(false)
})
