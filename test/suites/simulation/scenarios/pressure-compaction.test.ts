// Goal: with --pressure-compaction-retention, history stops no write, the retained history stays,
// and nothing is compacted without a need. Method: small quotas and simulated memory. Every
// compaction in every scenario is checked against the true time at which its revision was current.
import { describe, expect, test } from 'vitest'
import { bytesFromLatin1 } from '../../../../src/base/bytes/latin1.js'
import { revision } from '../../../../src/base/ids.js'
import { invariant } from '../../../../src/base/invariant.js'
import type { ProposalOutcome } from '../../../../src/member/raft/pending-proposals.js'
import type { Operation } from '../../../../src/wire/raft-envelope.js'
import * as rpc from '../../../../src/wire/rpc.js'
import type { SimulatedNode } from '../node.js'
import { drawFirst } from '../options.js'
import { PLAIN_WORLD } from '../world-options.js'
import { Scenario } from './scenario.js'

const SEED = 1
const SECOND_US = 1_000_000
const RETENTION_US = 5 * SECOND_US
const QUOTA_BYTES = 200_000
/** With its row, a value takes half a percent of the quota. */
const VALUE_BYTES = 960
/** The history of one retention period then takes a quarter of the quota. */
const PAUSE_US = 100_000
const REVISIONS_MAX = 400

function partsOf({ member, pressure }: SimulatedNode) {
  invariant(member !== undefined && pressure !== undefined, 'the member is up')
  return { member, store: member.store, ...pressure }
}

class Run {
  readonly scenario: Scenario
  /** When the request for each revision was sent. */
  readonly #sentUs = new Map<number, number>()
  leader: SimulatedNode

  constructor(scenario: Scenario, leader: SimulatedNode) {
    this.scenario = scenario
    this.leader = leader
  }

  static async start(limit: 'quota' | 'memory', memberCount = 1): Promise<Run> {
    const { member, network } = drawFirst(SEED)
    const scenario = new Scenario(SEED, {
      memberCount,
      world: { ...PLAIN_WORLD, quotaBytes: limit === 'quota' ? QUOTA_BYTES : 0 },
      pressureCompaction: {
        retentionMs: RETENTION_US / 1000,
        revisionsMax: limit === 'memory' ? REVISIONS_MAX : 0,
      },
      disk: { latencyMeanUs: 200, stallPerMille: 0 },
      clocks: { driftPpmMax: 0, creepUs: 0 },
      network: { ...network, delayMeanUs: 500, lossPerMille: 0, duplicatePerMille: 0 },
      member: {
        ...member,
        compactionBatchLimit: 1000,
        compactionSleepMs: 10,
        catchUpEntries: 20,
        cutSlackEntries: 1,
      },
    })
    return new Run(scenario, await scenario.settled())
  }

  get parts(): ReturnType<typeof partsOf> {
    return partsOf(this.leader)
  }

  get usedShare(): number {
    return this.parts.member.backend.inUseBytes / QUOTA_BYTES
  }

  get historyCount(): number {
    return this.parts.store.revisionCount - this.parts.store.liveKeyCount
  }

  get followers(): readonly SimulatedNode[] {
    return this.scenario.cluster.nodes.filter((node) => node !== this.leader)
  }

  /** Lets time pass, and fails as soon as a compaction reaches into the retention. */
  async wait(us: number): Promise<void> {
    const { world } = this.scenario
    const endUs = world.nowUs + us
    await this.scenario.until('time passes', () => {
      const compacted = this.leader.member?.store.compactedRevision ?? 0
      if (world.nowUs - (this.#sentUs.get(compacted) ?? -RETENTION_US) < RETENTION_US)
        throw new Error(`revision ${compacted} was compacted too early`)
      return world.nowUs >= endUs
    })
  }

  async propose(operation: Operation, encoded: Uint8Array): Promise<ProposalOutcome> {
    const { member } = this.parts
    const sentUs = this.scenario.world.nowUs
    const before = member.currentRevision
    const outcome = await this.scenario.settle(
      operation,
      new Promise<ProposalOutcome>((resolve) =>
        member.propose(operation, encoded, resolve, {
          username: 'root',
          authRevision: member.auth.revision,
        }),
      ),
    )
    if (member.currentRevision > before) this.#sentUs.set(member.currentRevision, sentUs)
    return outcome
  }

  /** Puts until a write fails, and returns the number of those that succeeded. */
  async put(
    count: number,
    { key = (_at: number): string => 'k', bytes = VALUE_BYTES, pauseUs = PAUSE_US } = {},
  ): Promise<number> {
    for (let at = 0; at < count; at++) {
      const request = { key: bytesFromLatin1(key(at)), value: new Uint8Array(bytes) }
      if ((await this.propose('put', rpc.PutRequest.encode(request))).kind === 'failed') return at
      await this.wait(pauseUs)
    }
    return count
  }
}

const newKey = (at: number): string => `live/${at}`

describe('the quota', () => {
  test('three members take ten times the quota, and discard only what they must', async () => {
    const run = await Run.start('quota', 3)
    await run.put(140)
    expect(run.parts.store.compactedRevision).toBe(-1)
    const shares: number[] = []
    for (let count = 0; count < 1860; count++) {
      expect(await run.put(1)).toBe(1)
      shares.push(run.usedShare)
    }
    expect(Math.min(...shares)).toBeGreaterThan(0.5)
    expect(Math.max(...shares)).toBeLessThan(0.8)
  })

  test('a follower with a smaller quota compacts for itself', async () => {
    const run = await Run.start('quota', 3)
    const [small] = run.followers.map(partsOf)
    Object.assign(small?.member.settings ?? {}, { quotaBytes: QUOTA_BYTES / 2 })
    expect(await run.put(300)).toBe(300)
    expect(run.parts.compactor.counts.quota).toBe(0)
    expect(small?.compactor.counts.quota).toBeGreaterThan(0)
  })

  test('compactions keep up with writes that are faster than their batches', async () => {
    const run = await Run.start('quota')
    Object.assign(run.parts.member.settings, { compactionBatchLimit: 1, compactionSleepMs: 300 })
    expect(await run.put(400)).toBe(400)
  })

  test('live keys that fill the backend keep their little history', async () => {
    const run = await Run.start('quota')
    // Nearly all rows are history, but they take under 2% of the quota.
    await run.put(60, { bytes: 1 })
    expect(await run.put(30, { key: newKey, bytes: 10_000 })).toBeLessThan(30)
    await run.wait(3 * RETENTION_US)
    expect(run.parts.store.compactedRevision).toBe(-1)
    expect([...run.parts.compactor.obstacles]).toEqual([['quota', 'live_data']])
  })

  test.each([
    [85, 5 * PAUSE_US],
    [95, 20 * PAUSE_US],
  ])('updates continue when live keys take %d percent of the quota', async (percent, pauseUs) => {
    const run = await Run.start('quota')
    await run.put(2 * percent, { key: newKey })
    expect(await run.put(60, { pauseUs })).toBe(60)
  })

  test('one step gets past revisions that only created keys', async () => {
    const run = await Run.start('quota')
    await run.put(1000, { key: newKey, bytes: 1, pauseUs: 1000 })
    await run.put(14, { bytes: 8000, pauseUs: SECOND_US })
    await run.wait(SECOND_US)
    expect(run.usedShare).toBeLessThan(0.75)
    expect(run.parts.compactor.counts.quota).toBe(1)
  })

  test('many small new rows do not hide a few large old rows', async () => {
    const run = await Run.start('quota')
    await run.put(7, { bytes: 20_000 })
    await run.wait(RETENTION_US + SECOND_US)
    expect(await run.put(800, { key: () => 'small', bytes: 60, pauseUs: 2000 })).toBe(800)
    expect(run.usedShare).toBeLessThan(0.8)
  })

  test('the obstacle follows a deletion of all keys, until the backend is empty', async () => {
    const run = await Run.start('quota')
    const obstacle = () => run.parts.compactor.obstacles.get('quota')
    await run.put(180, { key: (at) => newKey(at).padEnd(VALUE_BYTES), bytes: 1, pauseUs: 1000 })
    await run.wait(2 * RETENTION_US)
    expect(obstacle()).toBe('live_data')
    const all = { key: bytesFromLatin1('a'), rangeEnd: bytesFromLatin1('z') }
    await run.propose('deleteRange', rpc.DeleteRangeRequest.encode(all))
    await run.wait(2 * RETENTION_US)
    expect([obstacle(), run.historyCount]).toEqual(['tombstones', 180])
    await run.put(1, { pauseUs: SECOND_US })
    expect(obstacle()).toBe('retention')
    await run.wait(RETENTION_US)
    expect([obstacle(), run.historyCount]).toEqual([undefined, 0])
  })

  test('the retention wins over the quota, and the alarm does not stop a compaction', async () => {
    const run = await Run.start('quota')
    expect(await run.put(300, { pauseUs: 5000 })).toBeLessThan(300)
    await run.wait(SECOND_US)
    expect(run.parts.member.alarms.isActive('NOSPACE')).toBe(true)
    expect([...run.parts.compactor.obstacles]).toEqual([['quota', 'retention']])
    await run.wait(RETENTION_US)
    expect(run.usedShare).toBeLessThanOrEqual(0.75)
    expect(run.usedShare).toBeGreaterThan(0.5)
    expect(run.parts.compactor.obstacles.size).toBe(0)
  })

  test('a deletion of a few large keys among many small ones is compacted', async () => {
    const run = await Run.start('quota')
    await run.put(300, { key: newKey, bytes: 1, pauseUs: 1000 })
    await run.put(2, { key: (at) => `big${at}`, bytes: 75_000 })
    await run.wait(2 * RETENTION_US)
    expect(run.parts.store.compactedRevision).toBe(-1)
    await run.propose(
      'deleteRange',
      rpc.DeleteRangeRequest.encode({ key: bytesFromLatin1('big0') }),
    )
    await run.wait(RETENTION_US + SECOND_US)
    expect(run.usedShare).toBeLessThan(0.5)
  })

  test('after a restart, all history counts as new, and then goes in steps', async () => {
    const run = await Run.start('quota')
    await run.put(140)
    run.leader.kill('crash')
    run.scenario.cluster.restart(run.leader)
    await run.scenario.settled()
    await run.put(20)
    expect(run.usedShare).toBeGreaterThan(0.75)
    expect(run.parts.store.compactedRevision).toBe(-1)
    await run.wait(RETENTION_US)
    expect(run.parts.compactor.counts.quota).toBe(1)
    expect(run.usedShare).toBeGreaterThan(0.5)
  })

  test('a follower still compacts after a snapshot has replaced its store', async () => {
    const run = await Run.start('quota', 3)
    const [follower] = run.followers
    invariant(follower !== undefined, 'there is a follower')
    follower.kill('crash')
    await run.put(200)
    run.parts.member.snapshotNow()
    await run.wait(SECOND_US)
    run.scenario.cluster.restart(follower)
    await run.scenario.until('the follower is up', () => follower.isUp)
    const { store, compactor: started } = partsOf(follower)
    follower.run(follower.incarnation, () => started.check())
    await run.scenario.until('a snapshot', () => follower.member?.store !== store)
    await run.wait(RETENTION_US)
    const { member, compactor } = partsOf(follower)
    const before = compactor.counts.quota
    Object.assign(member.settings, { quotaBytes: QUOTA_BYTES * 0.6 })
    await run.wait(2 * SECOND_US)
    expect(compactor.counts.quota).toBeGreaterThan(before)
    expect(run.usedShare).toBeLessThan(0.45)
    expect(run.usedShare).toBeGreaterThan(0.3)
  })

  test.each([
    3_600_000, -3_600_000,
  ])('a wall clock that jumps by %d ms has no effect', async (ms) => {
    const run = await Run.start('quota')
    await run.put(160, { pauseUs: 5000 })
    run.leader.clock.step(ms)
    await run.wait(RETENTION_US + SECOND_US)
    expect(run.usedShare).toBeLessThan(0.75)
  })

  test('a client that compacts too, as Kubernetes does, moves the starting point', async () => {
    const run = await Run.start('quota')
    for (let round = 0; round < 3; round++) {
      expect(await run.put(200)).toBe(200)
      const at = revision(run.parts.member.currentRevision - 60)
      const outcome = await run.propose(
        'compaction',
        rpc.CompactionRequest.encode({ revision: at }),
      )
      expect(outcome.kind).toBe('applied')
      await run.put(60)
      expect(run.parts.store.compactedRevision).toBe(at)
    }
  })

  test('authentication does not stop a compaction', async () => {
    const run = await Run.start('quota')
    const user = { name: 'root', options: { noPassword: true } }
    await run.propose('authUserAdd', rpc.AuthUserAddRequest.encode(user))
    const grant = rpc.AuthUserGrantRoleRequest.encode({ user: 'root', role: 'root' })
    await run.propose('authUserGrantRole', grant)
    await run.propose('authEnable', new Uint8Array(0))
    expect(run.parts.member.auth.isEnabled).toBe(true)
    expect(await run.put(250)).toBe(250)
  })

  test('nothing is proposed during a CORRUPT alarm', async () => {
    const run = await Run.start('quota')
    await run.put(160, { pauseUs: 5000 })
    const { member } = run.parts
    const alarm = { action: 'ACTIVATE', memberID: member.id, alarm: 'CORRUPT' } as const
    await run.propose('alarm', rpc.AlarmRequest.encode(alarm))
    const { lastIndex } = member
    await run.wait(2 * RETENTION_US)
    expect(member.lastIndex).toBe(lastIndex)
  })
})

describe('memory', () => {
  test('a process that does not shrink keeps most of its history, and stops growing', async () => {
    const run = await Run.start('memory')
    await run.put(330, { bytes: 1 })
    expect(run.parts.store.compactedRevision).toBe(-1)
    const counts: number[] = []
    for (let count = 0; count < 600; count++) {
      await run.put(1, { bytes: 1 })
      counts.push(run.historyCount)
    }
    expect(Math.min(...counts)).toBeGreaterThan(0.6 * REVISIONS_MAX)
    expect(run.parts.memory.usedShare).toBeLessThan(0.88)
  })

  test('garbage that comes and goes costs one step', async () => {
    const run = await Run.start('memory')
    await run.put(200, { bytes: 1 })
    for (let wave = 0; wave < 20; wave++) {
      run.parts.memory.otherShare = wave % 2 === 0 ? 0.48 : 0
      await run.wait(SECOND_US)
    }
    expect(run.parts.compactor.counts).toEqual({ quota: 0, memory: 1 })
    expect(run.historyCount).toBeGreaterThan(140)
  })

  test('memory that keeps rising costs further steps only close to the limit', async () => {
    const run = await Run.start('memory')
    await run.put(200, { bytes: 1 })
    const steps: number[] = []
    for (const share of [0.86, 0.9, 0.94, 0.96, 0.97, 0.995]) {
      run.parts.memory.otherShare = share - 200 / REVISIONS_MAX
      await run.wait(SECOND_US)
      steps.push(run.parts.compactor.counts.memory)
    }
    expect(steps).toEqual([1, 1, 1, 2, 2, 3])
  })

  test.each([
    ['clients', 0.8, 8],
    ['an embedding host', 2, 60],
  ])('memory that is full because of %s costs no history', async (_cause, share, count) => {
    const run = await Run.start('memory')
    await run.put(100, { key: newKey, bytes: 1, pauseUs: 1000 })
    await run.put(count, { bytes: 1, pauseUs: 1000 })
    run.parts.memory.otherShare = share
    await run.wait(3 * RETENTION_US)
    expect(run.parts.store.compactedRevision).toBe(-1)
    expect([...run.parts.compactor.obstacles]).toEqual([['memory', 'live_data']])
  })

  test('a few deleted keys are compacted if they are long', async () => {
    const run = await Run.start('memory')
    await run.put(4, { key: (at) => newKey(at).padEnd(5000), bytes: 1 })
    const all = { key: bytesFromLatin1('a'), rangeEnd: bytesFromLatin1('z') }
    await run.propose('deleteRange', rpc.DeleteRangeRequest.encode(all))
    await run.put(1, { bytes: 1 })
    run.parts.memory.otherShare = 1.1
    await run.wait(2 * RETENTION_US)
    expect(run.historyCount).toBe(0)
  })

  test('a member that rejects writes compacts step by step, until it accepts them', async () => {
    const run = await Run.start('memory')
    await run.put(200, { bytes: 1 })
    run.parts.memory.otherShare = 0.6
    await run.wait(3 * SECOND_US)
    expect(run.parts.compactor.counts.memory).toBe(2)
    run.parts.memory.otherShare = 0.4
    await run.wait(2 * RETENTION_US)
    expect(run.parts.compactor.counts.memory).toBe(2)
  })
})
