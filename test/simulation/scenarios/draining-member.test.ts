// Goal: while a member drains its clients' calls before a shutdown, it expires no lease, and no
// request waits for a leader that cannot be elected. Method: prepare the stop, and let time pass.
import { expect, test } from 'vitest'
import { leaseId } from '../../../src/base/ids.js'
import { LeaseGrantRequest } from '../../../src/wire/rpc.js'
import { PLAIN_WORLD } from '../world-options.js'
import { Scenario } from './scenario.js'

const ID = leaseId(7n)

test('the only member keeps a lease that its client can no longer renew', async () => {
  const scenario = new Scenario(1, { memberCount: 1, world: PLAIN_WORLD })
  const { queue } = scenario.world
  const leader = await scenario.settled()
  await scenario.propose(leader, 'leaseGrant', LeaseGrantRequest.encode({ ID, TTL: 3 }))
  leader.member?.life.prepareStop()
  const endUs = queue.nowUs + 5_000_000
  await scenario.until('the end of the drain', () => queue.nowUs >= endUs)
  expect(leader.member?.state.lessor.has(ID)).toBe(true)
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
