// Goal: --auto-disarm-nospace disarms the alarm only when every member is known to have space, and
// does not flap. Method: the disarmer with a fake clock and peers whose reports the test sets, and
// one real cluster.
import { describe, expect, test, vi } from 'vitest'
import { memberId } from '../../../src/base/ids.js'
import { METHODS } from '../../../src/client/methods.js'
import { Alarms } from '../../../src/core/apply/alarms.js'
import type { BackendUsageOutcome } from '../../../src/net/peer/calls/backend-usage.js'
import {
  NoSpaceDisarmer,
  type NoSpaceDisarmerOptions,
} from '../../../src/server/maintenance/nospace-disarmer.js'
import { TestCluster } from '../../../src/server/test-cluster.js'
import { AlarmRequest } from '../../../src/wire/rpc.js'

const HAS_SPACE = { sizeBytes: 750, quotaBytes: 1000, appliedIndex: 10 }

class Leader {
  nowMs = 0
  peer: BackendUsageOutcome = HAS_SPACE
  failsProposals = false
  readonly warn = vi.fn()
  readonly fetchUsage = vi.fn(async () => this.peer)
  readonly alarms = new Alarms({ putAlarm: () => undefined, deleteAlarm: () => undefined })
  readonly member = {
    id: 1n,
    isLeader: true,
    isServing: true,
    appliedIndex: 10,
    alarms: this.alarms,
    backend: { inUseBytes: 100 },
    settings: { quotaBytes: 1000 },
    store: { compactedRevision: 1, currentRevision: 2 },
    membership: { members: () => [{ id: 1n }, { id: 2n }] },
    propose: (_operation: string, encoded: Uint8Array, done: (outcome: object) => void): void => {
      const { memberID, alarm } = AlarmRequest.decode(encoded)
      if (!this.failsProposals)
        this.alarms.deactivate({ memberId: memberId(memberID), kind: alarm as 'NOSPACE' })
      done(this.failsProposals ? { kind: 'failed', code: 'TIMEOUT' } : { kind: 'applied' })
    },
  }
  readonly disarmer = new NoSpaceDisarmer({
    member: this.member,
    clock: { monotonicMs: () => this.nowMs },
    log: { info: () => undefined, warn: this.warn },
    fetchUsage: this.fetchUsage,
  } as unknown as NoSpaceDisarmerOptions)

  raise(id = 2n, kind: 'NOSPACE' | 'CORRUPT' = 'NOSPACE'): this {
    this.alarms.activate({ memberId: memberId(id), kind })
    return this
  }

  /** Checks once per second. Undefined if the alarm is still active after `secondsMax`. */
  async secondsUntilDisarmed(secondsMax = 30): Promise<number | undefined> {
    for (let seconds = 0; seconds < secondsMax; seconds++) {
      await this.disarmer.check()
      if (!this.alarms.isActive('NOSPACE')) return seconds
      this.nowMs += 1000
    }
    return undefined
  }
}

describe('the NOSPACE disarmer', () => {
  test('disarms every NOSPACE alarm, also of a removed member, and no CORRUPT alarm', async () => {
    const leader = new Leader().raise(2n).raise(9n).raise(2n, 'CORRUPT')
    expect(await leader.secondsUntilDisarmed()).toBe(5)
    expect(leader.alarms.isActive('CORRUPT')).toBe(true)
  })

  test.each<[string, BackendUsageOutcome]>([
    ['above 75% of its quota', { ...HAS_SPACE, sizeBytes: 751 }],
    ['not caught up', { ...HAS_SPACE, appliedIndex: 9 }],
    ['unreachable', 'unreachable'],
    ['does not report its backend size', 'unsupported'],
  ])('waits for a peer, and logs once: %s', async (reason, usage) => {
    const leader = new Leader().raise()
    leader.peer = usage
    expect(await leader.secondsUntilDisarmed()).toBeUndefined()
    expect(leader.warn.mock.calls).toEqual([
      [expect.any(String), { 'member-id': '2', reason: expect.stringContaining(reason) }],
    ])
    leader.peer = { ...HAS_SPACE, sizeBytes: 1e12, quotaBytes: -1 }
    expect(await leader.secondsUntilDisarmed()).toBe(5)
  })

  test('starts the delay again when the leader itself is briefly too full', async () => {
    const leader = new Leader().raise()
    await leader.secondsUntilDisarmed(4)
    leader.member.backend.inUseBytes = 900
    await leader.secondsUntilDisarmed(1)
    leader.member.backend.inUseBytes = 100
    expect(await leader.secondsUntilDisarmed()).toBe(5)
  })

  test('doubles the delay while the alarm keeps returning', async () => {
    const leader = new Leader()
    const delays = []
    while (delays.length < 9) delays.push(await leader.raise().secondsUntilDisarmed(1000))
    expect(delays).toEqual([5, 10, 20, 40, 80, 160, 320, 600, 600])
    leader.nowMs += 600_000
    expect(await leader.raise().secondsUntilDisarmed()).toBe(5)
  })

  test('retries a failed proposal', async () => {
    const leader = new Leader().raise()
    leader.failsProposals = true
    expect(await leader.secondsUntilDisarmed()).toBeUndefined()
    leader.failsProposals = false
    expect(await leader.secondsUntilDisarmed()).toBe(0)
  })

  test('makes no request without an alarm or as a follower', async () => {
    const leader = new Leader()
    await leader.disarmer.check()
    leader.raise().member.isLeader = false
    expect(await leader.secondsUntilDisarmed()).toBeUndefined()
    expect(leader.fetchUsage).not.toHaveBeenCalled()
  })

  test('proposes nothing if leadership is lost during a check', async () => {
    const leader = new Leader().raise()
    await leader.secondsUntilDisarmed(5)
    const checked = leader.disarmer.check()
    leader.member.isLeader = false
    await checked
    expect(leader.alarms.isActive('NOSPACE')).toBe(true)
  })
})

test('a cluster with autoDisarmNospace accepts writes again', { timeout: 120_000 }, async () => {
  const cluster = await TestCluster.start({ size: 2, autoDisarmNospace: true })
  try {
    const etcd = cluster.client({ timeoutMs: 60_000 })
    const alarm = { action: 'ACTIVATE', memberID: memberId(1n), alarm: 'NOSPACE' } as const
    expect((await etcd.rpc.call(METHODS.alarm, alarm)).alarms).toHaveLength(1)
    await vi.waitFor(() => etcd.put('k', 'v'), { timeout: 100_000, interval: 250 })
    expect((await etcd.rpc.call(METHODS.alarm, { action: 'GET' })).alarms).toEqual([])
  } finally {
    await cluster.stop()
  }
})
