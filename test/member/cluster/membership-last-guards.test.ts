// Goal: even without the strict checks, no membership change is proposed that would leave the
// cluster without a quorum. Method: the service of a single voter with an unstarted learner.
import { expect, test } from 'vitest'
import { clusterId, memberId, ZERO_INDEX } from '../../../src/base/ids.js'
import { Membership } from '../../../src/core/membership/membership.js'
import {
  type MembershipDone,
  MembershipService,
} from '../../../src/member/cluster/membership-service.js'
import { optionsWith } from '../options-with.js'

const VOTER = memberId(1n)
const LEARNER = memberId(2n)

function setup() {
  const members = [VOTER, LEARNER].map((id) => ({
    id,
    peerUrls: [`http://${id}`],
    clientUrls: [],
    isLearner: id === LEARNER,
    name: id === VOTER ? 'a' : '',
  }))
  const stored = { members, removed: [], version: undefined }
  const service = new MembershipService(
    optionsWith({
      id: VOTER,
      settings: { strictReconfigCheck: false },
      leadership: { isLeader: true },
      // Only a leader's Raft core tracks the progress of members.
      node: { status: () => ({ progress: new Map() }), committed: ZERO_INDEX },
      loop: { appliedIndex: ZERO_INDEX },
      leases: { isUnconfirmed: false },
      log: { info: () => undefined, warn: () => undefined },
      admission: { proposeChange: (_change, done) => done({ kind: 'changed' }) },
      current: { state: { membership: new Membership({ clusterId: clusterId(1n), stored }) } },
    }),
  )
  const outcomes: string[] = []
  const done: MembershipDone = (outcome) =>
    outcomes.push(outcome.kind === 'failed' ? outcome.code : outcome.kind)
  return { service, outcomes, done }
}

test('a leader deposed in the same event-loop iteration promotes no learner', () => {
  const { service, outcomes, done } = setup()
  service.promote(LEARNER, done)
  expect(outcomes).toEqual(['LEARNER_NOT_READY'])
})

test('the only voter is not removed', () => {
  const { service, outcomes, done } = setup()
  service.remove(VOTER, done)
  service.remove(LEARNER, done)
  expect(outcomes).toEqual(['NOT_ENOUGH_STARTED_MEMBERS', 'changed'])
})
