// Goal: a membership change survives leader changes, and is rejected only for a reason that still
// holds. Method: one member's changes on a Raft core that accepts, drops or loses them.
import { expect, test } from 'vitest'
import type { ErrorCode } from '../../../src/base/errors.js'
import { type MemberId, memberId, NO_MEMBER, requestId } from '../../../src/base/ids.js'
import {
  MembershipChanges,
  type MembershipChangesOptions,
} from '../../../src/member/raft/membership-changes.js'
import {
  PendingProposals,
  type ProposalOutcome,
} from '../../../src/member/raft/pending-proposals.js'
import { optionsWith } from '../options-with.js'

const ID = requestId(1n)
const NOTHING = new Uint8Array(0)

function setup(type: 'ConfChangeRemoveNode' | 'ConfChangeUpdateNode' = 'ConfChangeRemoveNode') {
  const world = {
    leader: memberId(1n) as MemberId,
    takes: true,
    refusal: undefined as ErrorCode | undefined,
    proposed: 0,
  }
  const proposals = new PendingProposals()
  const outcomes: ProposalOutcome[] = []
  const options = optionsWith<MembershipChangesOptions>({
    proposals,
    settings: { electionTimeoutMs: 1000 },
    leadership: {
      get leaderId() {
        return world.leader
      },
    },
    loop: { poke: () => undefined },
    node: {
      proposeConfChange: () => {
        if (!world.takes) return { kind: 'dropped', reason: 'transfer-in-progress' }
        world.proposed++
        return 'ok'
      },
    },
  })
  const changes = new MembershipChanges(options)
  const begin = (): void => {
    const done = (outcome: ProposalOutcome): void => void outcomes.push(outcome)
    proposals.add({ id: ID, data: NOTHING, startedMs: 0, deadlineMs: 7000, done })
    const change = { type, nodeId: memberId(2n), context: '', refusal: () => world.refusal }
    changes.add(change, ID, NOTHING, 0)
  }
  return { world, proposals, outcomes, changes, begin }
}

test('a change waits during a leadership transfer, and while there is no leader', () => {
  const { world, outcomes, changes, begin } = setup()
  world.takes = false
  begin()
  world.leader = NO_MEMBER
  changes.submit(2900)
  expect(outcomes).toEqual([])
  Object.assign(world, { leader: memberId(3n), takes: true })
  changes.submit(2950)
  expect(world.proposed).toBe(1)
})

test('a change fails after a few election timeouts without a leader', () => {
  const { world, outcomes, changes, begin } = setup()
  world.leader = NO_MEMBER
  begin()
  changes.submit(3000)
  expect(outcomes).toEqual([{ kind: 'failed', code: 'NO_LEADER' }])
})

test('a change is proposed again if its entry was lost, until its outcome is known', () => {
  const { world, proposals, changes, begin } = setup()
  begin()
  changes.submit(999)
  expect(world.proposed).toBe(1)
  changes.submit(1000)
  expect(world.proposed).toBe(2)
  proposals.settle(ID, { kind: 'failed', code: 'TIMEOUT' })
  changes.submit(2000)
  expect(world.proposed).toBe(2)
})

test('an update is proposed only once, because a duplicate could undo a later one', () => {
  const { world, changes, begin } = setup('ConfChangeUpdateNode')
  begin()
  changes.submit(5000)
  expect(world.proposed).toBe(1)
})

test('a change that became unsafe is rejected if not yet proposed, and otherwise stays pending', () => {
  const { world, outcomes, changes, begin } = setup()
  begin()
  world.refusal = 'UNHEALTHY_CLUSTER'
  changes.submit(1000)
  expect([world.proposed, outcomes]).toEqual([1, []])
  const late = setup()
  Object.assign(late.world, { takes: false })
  late.begin()
  late.world.refusal = 'UNHEALTHY_CLUSTER'
  late.changes.submit(100)
  expect(late.outcomes).toEqual([{ kind: 'failed', code: 'UNHEALTHY_CLUSTER' }])
})
