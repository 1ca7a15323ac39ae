// Goal: a timeout names its likely cause, in the texts that etcd's clients distinguish. Method:
// time out a proposal in each state of leadership and connectivity.
import { expect, test } from 'vitest'
import { logIndex, type MemberId, memberId, NO_MEMBER, requestId } from '../../../src/base/ids.js'
import {
  ProposalAdmission,
  type ProposalAdmissionOptions,
} from '../../../src/member/admission/proposal-admission.js'
import {
  PendingProposals,
  type ProposalOutcome,
} from '../../../src/member/raft/pending-proposals.js'
import { PutRequest } from '../../../src/wire/rpc.js'
import { optionsWith } from '../options-with.js'

const ELECTION_MS = 1000
/** When the proposal is made. It has timed out by LATE_MS. */
const ASKED_MS = 10_000
const LATE_MS = ASKED_MS + 3_600_000
const SELF = memberId(1n)
const SECOND = memberId(2n)
const THIRD = memberId(3n)

interface Situation {
  readonly leaderId: MemberId
  readonly electedMs: number
  /** When each other member's connection became active. */
  readonly activeSince: ReadonlyMap<bigint, number>
}

function reasonFor({ leaderId, electedMs, activeSince }: Situation): string {
  const options = optionsWith<ProposalAdmissionOptions>({
    id: SELF,
    settings: { electionTimeoutMs: ELECTION_MS, requestBytesMax: 1000 },
    node: {
      committed: logIndex(0),
      propose: () => 'dropped',
      basicStatus: () => ({ softState: { role: 'follower' } }),
    },
    clock: { monotonicMs: () => ASKED_MS, wallMs: () => 0 },
    requestIds: { next: () => requestId(7n) },
    leadership: { leaderId, electedMs, isLeader: leaderId === SELF },
    network: { activeSinceMs: (id: bigint) => activeSince.get(id) },
    proposals: new PendingProposals(),
    loop: { appliedIndex: logIndex(0), noteInput: () => undefined, poke: () => undefined },
    current: {
      state: { membership: { votingMembers: () => [SELF, SECOND, THIRD].map((id) => ({ id })) } },
    },
  })
  const outcomes: ProposalOutcome[] = []
  const admission = new ProposalAdmission(options)
  admission.propose('put', PutRequest.encode({}), (outcome) => void outcomes.push(outcome))
  admission.expire(LATE_MS)
  const [outcome] = outcomes
  return outcome?.kind === 'failed' ? outcome.code : 'not answered'
}

const connectedAt = (second?: number, third?: number): ReadonlyMap<bigint, number> => {
  const pairs = [
    [SECOND, second],
    [THIRD, third],
  ] as const
  return new Map(pairs.flatMap(([id, ms]) => (ms === undefined ? [] : [[id, ms] as const])))
}

test.each([
  ['up to two election timeouts before the new leader', 2 * ELECTION_MS - 1, 'LEADER_FAILURE'],
  ['more than two election timeouts before the new leader', 2 * ELECTION_MS, undefined],
  ['after the election', 0, undefined],
])('the timeout reason for a request from %s', (_when, electedAfterMs, failure) => {
  const electedMs = ASKED_MS + electedAfterMs
  const reason = reasonFor({ leaderId: SECOND, electedMs, activeSince: connectedAt(0, 0) })
  expect(reason).toBe(failure === undefined ? 'TIMEOUT' : `TIMEOUT_${failure}`)
})

test.each([
  ['no other member', connectedAt(), 'TIMEOUT_CONNECTION_LOST'],
  ['one other member since before the request', connectedAt(ASKED_MS), 'TIMEOUT'],
  [
    'one other member only since after the request',
    connectedAt(ASKED_MS + 1),
    'TIMEOUT_CONNECTION_LOST',
  ],
  ['both other members', connectedAt(0, 0), 'TIMEOUT'],
])('the timeout reason on a leader that is connected to %s', (_others, activeSince, reason) => {
  expect(reasonFor({ leaderId: SELF, electedMs: 0, activeSince })).toBe(reason)
})

test.each([
  ['no leader', NO_MEMBER, connectedAt(0, 0), 'TIMEOUT'],
  ['a connection to its leader', SECOND, connectedAt(ASKED_MS), 'TIMEOUT'],
  ['a new connection to its leader', SECOND, connectedAt(ASKED_MS + 1), 'TIMEOUT_CONNECTION_LOST'],
  ['no connection to its leader', SECOND, connectedAt(undefined, 0), 'TIMEOUT_CONNECTION_LOST'],
])('the timeout reason on a follower with %s', (_what, leaderId, activeSince, reason) => {
  expect(reasonFor({ leaderId, electedMs: 0, activeSince })).toBe(reason)
})
