// Goal: a leader's own proposals are not submitted after it was deposed and re-elected, or a lease
// that was renewed meanwhile would be revoked. Method: the admission with a Raft core that accepts
// nothing until the test allows it.
import { expect, test } from 'vitest'
import { logIndex, memberId, requestId } from '../../../src/base/ids.js'
import {
  ProposalAdmission,
  type ProposalAdmissionOptions,
} from '../../../src/member/admission/proposal-admission.js'
import {
  PendingProposals,
  type ProposalOutcome,
} from '../../../src/member/raft/pending-proposals.js'
import { LeaseRevokeRequest, PutRequest } from '../../../src/wire/rpc.js'
import { optionsWith } from '../options-with.js'

/** An intake that holds a put and a proposal by the leader itself. */
function intakeOfLeader() {
  const core = { isTaking: false, taken: 0, role: 'leader' }
  let ids = 0n
  const options = optionsWith<ProposalAdmissionOptions>({
    settings: { electionTimeoutMs: 1000, requestBytesMax: 1000 },
    node: {
      committed: logIndex(0),
      propose: (datas: readonly Uint8Array[]) => {
        if (core.isTaking) core.taken += datas.length
        return core.isTaking ? 'ok' : 'dropped'
      },
      basicStatus: () => ({ softState: { role: core.role } }),
    },
    clock: { monotonicMs: () => 0, wallMs: () => 0 },
    requestIds: { next: () => requestId(++ids) },
    id: memberId(1n),
    current: { state: { auth: { revision: 1 } } },
    leadership: { leaderId: memberId(1n) },
    proposals: new PendingProposals(),
    loop: { appliedIndex: logIndex(0), noteInput: () => undefined, poke: () => undefined },
  })
  const admission = new ProposalAdmission(options)
  const outcomes: ProposalOutcome[] = []
  const note = (outcome: ProposalOutcome): void => {
    outcomes.push(outcome)
  }
  admission.propose('put', PutRequest.encode({}), note)
  admission.proposeAsLeader('leaseRevoke', LeaseRevokeRequest.encode({ ID: 7n as never }), note)
  return { core, admission, outcomes }
}

test('a demotion fails the queued leader-only proposals, and no others', () => {
  const { core, admission, outcomes } = intakeOfLeader()
  admission.submit()
  admission.onDemoted()
  expect(outcomes).toEqual([{ kind: 'failed', code: 'NOT_LEADER' }])
  core.isTaking = true
  admission.submit()
  expect(core.taken).toBe(1)
})

test('a just deposed leader forwards client proposals, but not its own', () => {
  const { core, admission, outcomes } = intakeOfLeader()
  core.isTaking = true
  core.role = 'follower'
  admission.submit()
  expect(outcomes).toEqual([{ kind: 'failed', code: 'NOT_LEADER' }])
  expect(core.taken).toBe(1)
})
