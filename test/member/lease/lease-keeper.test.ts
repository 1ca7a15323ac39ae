import { expect, test } from 'vitest'
import type { ErrorCode } from '../../../src/base/errors.js'
import { leaseId, logIndex, revision } from '../../../src/base/ids.js'
import { Lessor } from '../../../src/core/lease/lessor.js'
import type { ProposalDone } from '../../../src/member/admission/proposal-admission.js'
import { LeaseKeeper, type LeaseKeeperOptions } from '../../../src/member/lease/lease-keeper.js'
import { optionsWith } from '../options-with.js'

// Goal: a leader that stalled and was replaced neither revokes nor renews leases without confirming
// its leadership. Found by the simulator (seed 1200). Method: the keeper on a lessor that still
// considers itself primary, and a quorum that disagrees.
function setup(isRenewalPatient = false) {
  const lessor = new Lessor({ minimumTtl: 2 })
  const proposed: string[] = []
  const dones: ProposalDone[] = []
  const forwarded: bigint[] = []
  const clock = { nowMs: 0 }
  const leadership = { isLeader: true }
  const questions: ((failure: ErrorCode | undefined) => void)[] = []
  const options = optionsWith<LeaseKeeperOptions>({
    clock: { monotonicMs: () => clock.nowMs },
    settings: { renewsAfterApply: isRenewalPatient, tickMs: 100, electionTimeoutMs: 1000 },
    leadership,
    // The applied index lags the commit index, so a renewal may have to wait.
    loop: { appliedIndex: logIndex(1) },
    node: { committed: logIndex(2) },
    admission: {
      proposeAsLeader: (operation, _, done) => {
        proposed.push(operation)
        dones.push(done)
      },
    },
    reads: { linearize: (done) => questions.push(done), confirmQuorum: (done) => done(undefined) },
    forwarder: { keepAlive: (id) => forwarded.push(id), tick: () => undefined },
    current: { state: { lessor, auth: { isEnabled: false } } },
  })
  const keeper = new LeaseKeeper(options)
  /** A quorum responds to the oldest leadership check. */
  const answer = (isLeading: boolean): void => {
    leadership.isLeader = isLeading
    questions.shift()?.(undefined)
  }
  lessor.promote(0, 0)
  lessor.grant(leaseId(7n), 2, 0)
  keeper.tick()
  return { lessor, keeper, clock, proposed, dones, forwarded, questions, answer }
}

test('expired leases are revoked only after a quorum confirms the leadership', () => {
  const { keeper, clock, proposed, questions, answer } = setup()
  clock.nowMs = 5000
  keeper.tick()
  expect([questions.length, proposed]).toEqual([1, []])
  answer(false)
  expect(proposed).toEqual([])
  clock.nowMs = 15_000
  keeper.tick()
  answer(true)
  expect(proposed).toEqual(['leaseRevoke'])
})

test('the next batch of expired leases is revoked once half of the previous batch is applied', () => {
  const { lessor, keeper, clock, proposed, dones, answer } = setup()
  for (let id = 100; id < 1399; id++) lessor.grant(leaseId(BigInt(id)), 2, 0)
  const end = (count: number, kind: 'applied' | 'failed'): void => {
    const outcome =
      kind === 'failed'
        ? ({ kind, code: 'TOO_MANY_REQUESTS' } as const)
        : ({ kind, response: {}, revision: revision(1) } as const)
    for (const done of dones.splice(0, count)) done(outcome)
  }
  clock.nowMs = 5000
  keeper.tick()
  answer(true)
  expect(proposed).toHaveLength(500)
  end(249, 'applied')
  answer(true)
  expect(proposed).toHaveLength(500)
  end(1, 'applied')
  answer(true)
  expect(proposed).toHaveLength(1000)
  // Rejected revocations are not retried immediately.
  end(750, 'failed')
  answer(true)
  expect(proposed).toHaveLength(1000)
  clock.nowMs = 5500
  keeper.tick()
  answer(true)
  expect(proposed).toHaveLength(1300)
})

test('a confirmation from before a demotion revokes nothing', () => {
  const { keeper, clock, proposed, answer } = setup()
  clock.nowMs = 5000
  keeper.tick()
  keeper.onDemoted()
  answer(true)
  expect(proposed).toEqual([])
})

test('after a pause, a renewal first confirms the leadership, and is forwarded if that fails', () => {
  const { keeper, clock, forwarded, answer } = setup()
  const answers: string[] = []
  clock.nowMs = 200
  keeper.renew(leaseId(7n), (answer) => answers.push(answer.kind))
  expect(answers).toEqual(['renewed'])
  clock.nowMs = 1900
  keeper.renew(leaseId(7n), (answer) => answers.push(answer.kind))
  keeper.renew(leaseId(7n), (answer) => answers.push(answer.kind))
  expect(answers).toEqual(['renewed'])
  answer(true)
  answer(false)
  expect(answers).toEqual(['renewed', 'renewed'])
  expect(forwarded).toEqual([7n])
})

test('a renewal of an unknown lease waits for committed entries to be applied', () => {
  const { lessor, keeper, questions } = setup()
  const answers: string[] = []
  const renew = (id: bigint): void =>
    keeper.renew(leaseId(id), (answer) =>
      answers.push(answer.kind === 'failed' ? answer.code : answer.kind),
    )
  renew(7n)
  renew(8n)
  renew(9n)
  renew(10n)
  expect(answers).toEqual(['renewed'])
  lessor.grant(leaseId(8n), 2, 0)
  for (const failure of [undefined, undefined, 'TIMEOUT_WAIT_APPLIED'] as const)
    questions.shift()?.(failure)
  expect(answers).toEqual(['renewed', 'renewed', 'LEASE_NOT_FOUND', 'TIMEOUT_WAIT_APPLIED'])
})

test('with FastLeaseKeepAlive=false, every renewal waits for committed entries', () => {
  const { keeper, questions } = setup(true)
  const answers: string[] = []
  keeper.renew(leaseId(7n), (answer) => answers.push(answer.kind))
  expect(answers).toEqual([])
  questions.shift()?.(undefined)
  expect([answers, questions]).toEqual([['renewed'], []])
})

test('a tick before the renewal does not hide a pause', () => {
  const { keeper, clock, questions, answer } = setup()
  const answers: string[] = []
  const renew = (): void => keeper.renew(leaseId(7n), ({ kind }) => answers.push(kind))
  clock.nowMs = 1900
  keeper.tick()
  renew()
  expect(answers).toEqual([])
  answer(true)
  renew()
  expect([answers, questions]).toEqual([['renewed', 'renewed'], []])
})

test('a new leader renews once its lessor is promoted, and does not forward to itself', () => {
  const { lessor, keeper, forwarded, answer } = setup()
  const answers: string[] = []
  lessor.demote()
  keeper.renew(leaseId(7n), ({ kind }) => answers.push(kind))
  lessor.promote(0, 0)
  answer(true)
  expect([answers, forwarded]).toEqual([['renewed'], []])
})

test('a renewal is acknowledged only after an older checkpoint has been cleared', () => {
  const { lessor, keeper, dones } = setup()
  const answers: string[] = []
  lessor.checkpoint(leaseId(7n), 1, 0)
  for (let count = 0; count < 3; count++)
    keeper.renew(leaseId(7n), (answer) =>
      answers.push(answer.kind === 'failed' ? answer.code : answer.kind),
    )
  expect(answers).toEqual([])
  const applied = { kind: 'applied', response: {}, revision: revision(1) } as const
  dones.shift()?.({ kind: 'failed', code: 'TIMEOUT' })
  dones.shift()?.(applied)
  lessor.revoke(leaseId(7n))
  dones.shift()?.(applied)
  expect(answers).toEqual(['TIMEOUT', 'renewed', 'LEASE_NOT_FOUND'])
})

test('up to 1,000 renewals wait seven seconds for a revocation, and one more is rejected', () => {
  const { keeper, clock, answer } = setup()
  clock.nowMs = 5000
  keeper.tick()
  answer(true)
  const codes: string[] = []
  for (let at = 0; at <= 1000; at++)
    keeper.renew(leaseId(7n), (outcome) => codes.push('code' in outcome ? outcome.code : 'renewed'))
  keeper.onRevoked(leaseId(8n))
  keeper.tick(11_999)
  expect(codes.splice(0)).toEqual(['TOO_MANY_REQUESTS'])
  keeper.tick(12_000)
  keeper.onRevoked(leaseId(7n))
  expect(codes).toEqual(Array(1000).fill('TIMEOUT'))
})

test.each([
  [300, 0],
  [301, 1],
])('after %i ms without a tick, a renewal confirms the leadership %i times', (ms, count) => {
  const { keeper, clock, questions } = setup()
  clock.nowMs = ms
  keeper.renew(leaseId(7n), () => undefined)
  expect(questions).toHaveLength(count)
})

test('a failed ReadIndex request revokes nothing, and fails the renewal that waited for it', () => {
  const { keeper, clock, proposed, questions } = setup()
  const outcomes: unknown[] = []
  keeper.renew(leaseId(8n), (outcome) => outcomes.push(outcome))
  clock.nowMs = 5000
  keeper.tick()
  for (const done of questions.splice(0)) done('TIMEOUT')
  expect([outcomes, proposed]).toEqual([[{ kind: 'failed', code: 'TIMEOUT' }], []])
})
