// Goal: what a leader decided by itself is not proposed by it after it was deposed and elected again: a lease that was
// renewed meanwhile would end. Method: an intake over a core that takes nothing until the test lets it.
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

/** An intake with a put and a decision of the leader in it. */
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

test('what waits for raft ends with the leadership that it came from, and nothing else does', () => {
  const { core, admission, outcomes } = intakeOfLeader()
  admission.submit()
  admission.onDemoted()
  expect(outcomes).toEqual([{ kind: 'failed', code: 'NOT_LEADER' }])
  core.isTaking = true
  admission.submit()
  expect(core.taken).toBe(1)
})

test('a leader that was deposed a moment ago passes on what clients want, not what it decided', () => {
  const { core, admission, outcomes } = intakeOfLeader()
  core.isTaking = true
  core.role = 'follower'
  admission.submit()
  expect(outcomes).toEqual([{ kind: 'failed', code: 'NOT_LEADER' }])
  expect(core.taken).toBe(1)
})
