// Goal: leadership goes to the preferred voter that is healthy, with a bounded number of leader
// changes. Method: scripted faults in virtual time, with an election timeout of half a second.
import { afterEach, expect, test, vi } from 'vitest'
import { LeaderHandover } from '../../../../src/member/health/leader-handover.js'
import { LeaderPriorities } from '../../../../src/member/raft/leader-priorities.js'
import { withoutRealWorld } from '../guard.js'
import type { SimulatedNode } from '../node.js'
import { drawFirst, type SimulationOptions } from '../options.js'
import { NO_SOCKET_FAULTS } from '../transport/transport-options.js'
import { Scenario } from './scenario.js'

const SECOND_US = 1_000_000
/** Longer than the time for which a voter must be healthy before its first handover. */
const STABLE_US = 20 * SECOND_US
const SOCKETS = { transport: { sizes: {}, timings: {}, faults: NO_SOCKET_FAULTS } }

class Sites extends Scenario {
  at(place: number): SimulatedNode {
    const node = this.cluster.nodes[place]
    if (node === undefined) throw new Error(`no machine at place ${place}`)
    return node
  }

  get term(): number {
    return Math.max(...this.cluster.nodes.map(({ member }) => member?.term ?? 0))
  }

  /** The leader's place, and why it has not handed over. */
  get status(): readonly unknown[] {
    const { leader } = this.cluster
    return [leader?.place, leader?.member?.pendingHandover?.reason]
  }

  cutLink(a: number, b: number): void {
    this.cluster.network.cut(a, b)
    this.cluster.network.cut(b, a)
  }

  /** Lets the leader hand over as it exits, and starts it again. */
  async restartLeader(exit: 'stop' | 'abdicate'): Promise<void> {
    const leader = await this.settled()
    leader.run(leader.incarnation, () => leader.member?.life[exit](() => undefined))
    await this.wait(SECOND_US)
    leader.kill('crash')
    await this.wait(SECOND_US)
    this.cluster.restart(leader)
    await this.wait(2 * SECOND_US)
  }

  async moveTo(place: number): Promise<void> {
    const leader = await this.settled()
    const { memberId } = this.at(place)
    if (memberId === undefined) throw new Error('the target is no member')
    leader.run(leader.incarnation, () => leader.member?.moveLeader(memberId, () => undefined))
    await this.until('the move', () => this.cluster.leader?.place === place)
  }
}

function withSites(
  change: Partial<SimulationOptions>,
  play: (sites: Sites) => Promise<void>,
  seed = 1,
): Promise<void> {
  return withoutRealWorld(async () => {
    const { member, network } = drawFirst(seed)
    const sites = new Sites(seed, {
      member: { ...member, electionTicks: 5, preVote: true, backendBatchIntervalMs: 1000 },
      network: { ...network, delayMeanUs: 200, lossPerMille: 0, duplicatePerMille: 0 },
      disk: { latencyMeanUs: 1000, stallPerMille: 0 },
      clocks: { driftPpmMax: 0, creepUs: 0 },
      ...change,
    })
    const { sockets } = sites.cluster
    if (sockets !== undefined) sockets.silentExitPerMille = 0
    try {
      await sites.wait(STABLE_US)
      await play(sites)
    } finally {
      sockets?.close()
    }
  })
}

afterEach(() => vi.restoreAllMocks())

test.each([
  [{ leaderPriorities: [2, 1, 0] }, 1],
  [{ leaderPriorities: [2, 0, 1] }, 2],
  [{ leaderPriorities: [1, 0, 0], electionTicksByPlace: [5, 5, 8] }, 1],
  [{ leaderPriorities: [1, 0, 0], electionTicksByPlace: [5, 8, 5] }, 2],
])('with %j, member %i succeeds a leader that stops or crashes', (change, successor) =>
  withSites({ ...change, ...SOCKETS }, async (sites) => {
    expect(sites.status).toEqual([0, undefined])
    const { term } = sites
    sites.at(0).kill('crash')
    await sites.wait(2 * SECOND_US)
    expect([...sites.status, sites.term]).toEqual([successor, 'unreachable', term + 1])
    sites.cluster.restart(sites.at(0))
    await sites.wait(2 * SECOND_US)
    await sites.moveTo(0)
    await sites.wait(SECOND_US)
    const first = sites.at(0)
    first.run(first.incarnation, () => first.member?.life.stop(() => undefined))
    await sites.until('a successor', () => sites.at(successor).member?.isLeader === true)
    expect(sites.term).toBe(term + 3)
  }))

test('a preferred member that fails whenever it leads gets two handovers in 10 minutes', () =>
  withSites({ leaderPriorities: [1, 0, 0] }, async (sites) => {
    const { term } = sites
    let crashes = 0
    for (let second = 0; second < 600; second += 2) {
      if (sites.cluster.leader?.place === 0) {
        crashes++
        sites.at(0).kill('crash')
        await sites.until('a successor', () => sites.cluster.leader !== undefined)
        await sites.wait(SECOND_US)
        sites.cluster.restart(sites.at(0))
      }
      await sites.wait(2 * SECOND_US)
    }
    expect([crashes, sites.status[1]]).toEqual([3, 'backoff'])
    expect(sites.term - term).toBeLessThanOrEqual(8)
  }))

test('a rolling restart does not delay the return of the preferred member', () =>
  withSites({ leaderPriorities: [2, 1, 0] }, async (sites) => {
    await sites.restartLeader('stop')
    expect(sites.status).toEqual([1, 'stabilizing'])
    // The third member must not have counted a failure either.
    sites.cutLink(0, 1)
    await sites.wait(SECOND_US)
    await sites.restartLeader('stop')
    sites.cluster.network.healAll()
    await sites.wait(2 * SECOND_US)
    expect(sites.status).toEqual([2, 'stabilizing'])
    await sites.wait(STABLE_US)
    expect(sites.status).toEqual([0, undefined])
  }))

test.each(['stop', 'abdicate'] as const)('a handover for a fault is a failure (%s)', (exit) =>
  withSites({ leaderPriorities: [2, 1, 0] }, async (sites) => {
    vi.spyOn(LeaderHandover.prototype, 'isFitToLead', 'get').mockReturnValue(exit !== 'stop')
    await sites.restartLeader(exit)
    vi.restoreAllMocks()
    await sites.wait(STABLE_US)
    expect(sites.status[1]).toBe('backoff')
  }))

test.each([
  'is healed',
  'leads to a dead voter',
])('a preferred member waits until its broken link %s', (end) =>
  withSites({ leaderPriorities: [2, 1, 0], ...SOCKETS }, async (sites) => {
    await sites.restartLeader('stop')
    sites.cutLink(0, 2)
    await sites.wait(2 * STABLE_US)
    expect(sites.status).toEqual([1, 'partitioned'])
    if (end === 'is healed') sites.cluster.network.healAll()
    else sites.at(2).kill('crash')
    await sites.wait(STABLE_US / 2)
    expect(sites.status).toEqual([1, 'stabilizing'])
    await sites.wait(STABLE_US)
    expect(sites.status).toEqual([0, undefined])
  }))

test('move-leader holds for 15 minutes, also if the previous leader restarts at once', () =>
  withSites({ leaderPriorities: [2, 1, 0] }, async (sites) => {
    await sites.moveTo(2)
    const { term } = sites
    sites.cluster.crash(sites.at(0), 'crash')
    for (let elapsed = 0; elapsed < 890; elapsed += 10) await sites.wait(10 * SECOND_US)
    expect([...sites.status, sites.term]).toEqual([2, 'moved', term])
    await sites.wait(STABLE_US)
    expect([...sites.status, sites.term]).toEqual([0, undefined, term + 1])
  }))

test('a preferred member that is unfit gets no leadership until it has recovered', () => {
  const isFit = vi.spyOn(LeaderHandover.prototype, 'isFitToLead', 'get').mockReturnValue(false)
  return withSites({}, async (sites) => {
    const leader = await sites.settled()
    const other = sites.at((leader.place + 1) % 3)
    const leaderPriorities = [0, 1, 2].map((place) => (place === other.place ? 1 : 0))
    Object.assign(sites.cluster.options, { leaderPriorities })
    sites.cluster.crash(other, 'crash')
    await sites.wait(2 * STABLE_US)
    expect(sites.status).toEqual([leader.place, 'unhealthy'])
    isFit.mockRestore()
    await sites.wait(STABLE_US / 2)
    expect(sites.status).toEqual([leader.place, 'stabilizing'])
    await sites.wait(STABLE_US / 2)
    expect(sites.status).toEqual([other.place, undefined])
  })
})

test('members that report no priority, like etcd, get no rank and no handover', () => {
  const { annotate } = LeaderPriorities.prototype
  const ranks = new Set<number>()
  let silentId: bigint | undefined
  vi.spyOn(LeaderPriorities.prototype, 'annotate').mockImplementation(function (
    this: LeaderPriorities,
    message,
  ) {
    const sent = message.from === silentId ? message : annotate.call(this, message)
    if (sent.type === 'MsgHeartbeat') ranks.add(sent.index)
    return sent
  })
  return withSites({ leaderPriorities: [1, 0, 0] }, async (sites) => {
    expect(ranks).toContain(2)
    silentId = sites.at(1).memberId
    await sites.wait(2 * SECOND_US)
    ranks.clear()
    await sites.wait(STABLE_US)
    expect([...sites.status, ...ranks]).toEqual([0, undefined, 0])
  })
})

test.each([
  1, 2, 3, 4,
])('with 100 ms between members, a failover takes one term (seed %i)', (seed) =>
  withSites(
    { ...SOCKETS, electionTicksByPlace: [10, 10, 10] },
    async (sites) => {
      const limits = { isDeaf: false, isMute: false, delayUs: 25_000 }
      for (const { place } of sites.cluster.nodes) sites.cluster.network.limit(place, limits)
      await sites.wait(STABLE_US)
      const { term } = sites
      const leader = await sites.settled()
      leader.kill('crash')
      await sites.wait(0.9 * SECOND_US)
      expect([sites.cluster.leader !== undefined, sites.term]).toEqual([true, term + 1])
    },
    seed,
  ))
