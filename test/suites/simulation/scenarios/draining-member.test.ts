// Goal: while a member drains its clients' calls before a shutdown, a lease that is reported as
// expired stays expired, the transfer of leadership fails no request, and no request waits for a
// leader that cannot be elected. Method: prepare the stop, and let time pass.
import { expect, test } from 'vitest'
import { leaseId } from '../../../../src/base/ids.js'
import { LeaseGrantRequest, PutRequest } from '../../../../src/wire/rpc.js'
import type { SimulatedNode } from '../node.js'
import { PLAIN_WORLD } from '../world-options.js'
import { Scenario } from './scenario.js'

const ID = leaseId(7n)

const prepareStop = (node: SimulatedNode): void =>
  node.run(node.incarnation, () => node.member?.life.prepareStop())

test('the only member keeps a lease that its client can no longer renew, and says so', async () => {
  const scenario = new Scenario(1, { memberCount: 1, world: PLAIN_WORLD })
  const { queue } = scenario.world
  const leader = await scenario.settled()
  await scenario.propose(leader, 'leaseGrant', LeaseGrantRequest.encode({ ID, TTL: 3 }))
  prepareStop(leader)
  const endUs = queue.nowUs + 5_000_000
  await scenario.until('the end of the drain', () => queue.nowUs >= endUs)
  expect(leader.member?.state.lessor.has(ID)).toBe(true)
  let outcome: unknown
  leader.member?.leaseTimeToLive(ID, false, (result) => {
    outcome = result
  })
  await scenario.until('the outcome', () => outcome !== undefined)
  expect(outcome).toMatchObject({ kind: 'found', ttlSeconds: 0 })
})

test('a leader hands over leadership before the drain, so leases continue to expire', async () => {
  const scenario = new Scenario(1, { world: PLAIN_WORLD })
  const leader = await scenario.settled()
  await scenario.propose(leader, 'leaseGrant', LeaseGrantRequest.encode({ ID, TTL: 3 }))
  prepareStop(leader)
  await scenario.until('the revoke', () => leader.member?.state.lessor.has(ID) === false)
  expect(scenario.cluster.leader).not.toBe(leader)
})

test.each([
  1, 2, 3, 4,
])('the handover fails no read or write of the leader, seed %i', async (seed) => {
  const scenario = new Scenario(seed, { world: PLAIN_WORLD })
  const leader = await scenario.settled()
  const put = PutRequest.encode({ key: Uint8Array.of(1) })
  const failures: unknown[] = []
  let completed = 0
  const repeat = (request: (done: (failure: unknown) => void) => void): void =>
    request((failure) => {
      completed++
      if (failure === undefined) repeat(request)
      else failures.push(failure)
    })
  leader.run(leader.incarnation, () => {
    repeat((done) => leader.member?.linearize(done))
    repeat((done) =>
      leader.member?.propose('put', put, (outcome) =>
        done(outcome.kind === 'failed' ? outcome : undefined),
      ),
    )
  })
  prepareStop(leader)
  await scenario.until('a successor', () => (scenario.cluster.leader ?? leader) !== leader)
  const before = completed
  await scenario.until('further requests', () => completed > before + 20)
  expect(failures).toEqual([])
})

test('a renewal without a quorum fails because of the shutdown, before its timeout', async () => {
  const scenario = new Scenario(1, { world: PLAIN_WORLD })
  const leader = await scenario.settled()
  const [survivor, other] = scenario.cluster.nodes.filter((node) => node !== leader)
  for (const node of [leader, other]) node?.pause()
  let outcome: unknown
  survivor?.member?.life.prepareStop()
  survivor?.run(survivor.incarnation, () =>
    survivor.member?.renewLease(ID, (result) => {
      outcome = result
    }),
  )
  await scenario.until('the outcome', () => outcome !== undefined)
  expect(outcome).toEqual({ kind: 'failed', code: 'STOPPED' })
})
