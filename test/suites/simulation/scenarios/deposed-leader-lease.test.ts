import { expect, test } from 'vitest'
import { leaseId } from '../../../../src/base/ids.js'
import { LeaseGrantRequest } from '../../../../src/wire/rpc.js'
import type { SimulatedNode } from '../node.js'
import { PLAIN_WORLD } from '../world-options.js'
import { Scenario } from './scenario.js'

const ID = leaseId(7n)
const TTL = 4
const RENEWAL_INTERVAL_US = 50_000

async function withLease(seed: number, memberCount: number) {
  const scenario = new Scenario(seed, { memberCount, world: PLAIN_WORLD })
  const { queue } = scenario.world
  const leader = await scenario.settled()
  await scenario.propose(leader, 'leaseGrant', LeaseGrantRequest.encode({ ID, TTL }))
  /** When the last successful renewal was sent. */
  const renewed = { sentUs: 0 }
  const renew = (node: SimulatedNode): void => {
    const sentUs = queue.nowUs
    node.run(node.incarnation, () =>
      node.member?.renewLease(ID, ({ kind }) => {
        if (kind === 'renewed') renewed.sentUs = Math.max(renewed.sentUs, sentUs)
      }),
    )
  }
  const keepRenewing = (): void => {
    renew(leader)
    queue.after(RENEWAL_INTERVAL_US, keepRenewing)
  }
  keepRenewing()
  return { scenario, queue, leader, renewed, renew }
}

// A leadership transfer elects the successor at once, so the two leaders overlap for as long as they can.
for (const renewsOnSuccessor of [false, true]) {
  test.each([
    100, 350, 600, 850,
  ])(`a lease outlives renewals on a leader cut off after %d ms (also renewed on its successor: ${renewsOnSuccessor})`, async (delayMs) => {
    const { scenario, queue, leader, renewed, renew } = await withLease(1, 3)
    const { cluster } = scenario
    const others = cluster.nodes.filter((node) => node !== leader)
    const [successor] = others
    const target = successor?.memberId
    if (successor === undefined || target === undefined) throw new Error('no follower')
    // The transfer needs a successor that has acknowledged the entries of the cluster's start.
    await scenario.wait(2_000_000 + delayMs * 1000)
    for (const other of others) cluster.network.cut(other.place, leader.place)
    leader.run(leader.incarnation, () => leader.member?.moveLeader(target, () => undefined))
    await scenario.until('a successor', () => successor.member?.state.lessor.isPrimary === true)
    expect(leader.member?.isLeader).toBe(true)
    if (renewsOnSuccessor) renew(successor)
    await scenario.until('the lease expires', () => !successor.member?.state.lessor.has(ID))
    expect(queue.nowUs - renewed.sentUs).toBeGreaterThanOrEqual(TTL * 1_000_000)
  })
}

test('a leader that waits for its second member keeps renewing leases', async () => {
  const { scenario, queue, leader, renewed } = await withLease(1, 1)
  const { peerUrls } = scenario.cluster.addNode()
  leader.run(leader.incarnation, () => {
    const members = leader.member?.members
    members?.add(members.newMember(peerUrls, false), () => undefined)
  })
  await scenario.wait(3 * TTL * 1_000_000)
  expect(leader.member?.membership.votingMemberIds()).toHaveLength(2)
  expect(queue.nowUs - renewed.sentUs).toBeLessThanOrEqual(2 * RENEWAL_INTERVAL_US)
})
