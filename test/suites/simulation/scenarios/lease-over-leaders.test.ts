import { expect, test } from 'vitest'
import { type LeaseId, leaseId } from '../../../../src/base/ids.js'
import type { Member } from '../../../../src/member/member.js'
import { LeaseGrantRequest } from '../../../../src/wire/rpc.js'
import type { SimulatedNode } from '../node.js'
import { PLAIN_WORLD } from '../world-options.js'
import { Scenario } from './scenario.js'

const SECOND_US = 1_000_000
const TTL = 5
const [LEFT, KEPT] = [leaseId(7n), leaseId(8n)]
/**
 * The slack beyond the TTL and an election timeout: the expiry check, the revocation, and clock
 * drift.
 */
const LATE_US = 1_500_000

// Goal: across leader changes, a lease expires no later than in etcd, where each new leader grants
// it a full TTL plus an election timeout, and never while its client renews it. Method: two leases,
// one renewed through followers, while leadership is transferred or leaders crash.
for (const how of ['move', 'crash'] as const) {
  test.each([
    1, 2, 3,
  ])(`leases expire correctly across three leader changes (${how}), seed %d`, async (seed) => {
    const scenario = new Scenario(seed, { world: PLAIN_WORLD })
    const { cluster, world } = scenario
    const { queue } = world
    const pass = (us: number): Promise<void> => {
      const endUs = queue.nowUs + us
      return scenario.until('time passes', () => queue.nowUs >= endUs)
    }
    let leader = await scenario.settled()
    for (const ID of [LEFT, KEPT]) {
      const granted = await scenario.propose(
        leader,
        'leaseGrant',
        LeaseGrantRequest.encode({ ID, TTL }),
      )
      expect(granted.kind).toBe('applied')
    }
    const grantedUs = queue.nowUs
    let isRenewing = true
    const renew = (): void => {
      if (!isRenewing) return
      const through = cluster.nodes.find((node) => node.isUp && node !== cluster.leader)
      through?.run(through.incarnation, () => through.member?.renewLease(KEPT, () => undefined))
      queue.after(SECOND_US / 2, renew)
    }
    renew()
    const exists = (id: LeaseId): boolean => cluster.foremost?.state.lessor.has(id) === true
    let ledUs = grantedUs
    /** A crashed leader may restart and lead again, as another process. */
    const leaderAfter = async (before: Member | undefined): Promise<SimulatedNode> => {
      await scenario.until('another leadership', () => {
        const member = cluster.leader?.member
        return member !== undefined && member !== before && member.state.lessor.isPrimary
      })
      if (cluster.leader === undefined) throw new Error('somebody leads')
      return cluster.leader
    }
    for (let change = 0; change < 3; change++) {
      await pass(2 * SECOND_US)
      expect(exists(LEFT)).toBe(true)
      const { incarnation, member } = leader
      const target = cluster.nodes.find((node) => node !== leader && node.isUp)?.memberId
      if (how === 'crash') cluster.crash(leader, 'crash')
      else if (target !== undefined) {
        leader.run(incarnation, () => member?.moveLeader(target, () => undefined))
      }
      leader = await leaderAfter(member)
      ledUs = queue.nowUs
    }
    await scenario.until('the lease ends', () => !exists(LEFT))
    const timeoutUs = (leader.member?.settings.electionTimeoutMs ?? 0) * 1000
    expect(queue.nowUs).toBeGreaterThanOrEqual(grantedUs + TTL * SECOND_US)
    expect(queue.nowUs).toBeLessThan(ledUs + TTL * SECOND_US + timeoutUs + LATE_US)
    await pass(2 * TTL * SECOND_US)
    expect(exists(KEPT)).toBe(true)
    isRenewing = false
    await scenario.until('the other lease ends too', () => !exists(KEPT))
  })
}
