// Goal: followers replace a leader whose process has exited without waiting for the election timeout, and a firewall that
// makes a live leader look the same does no harm. Method: the production peer transport on virtual sockets, in virtual time.
import { afterEach, expect, test, vi } from 'vitest'
import { leaseId } from '../../../../src/base/ids.js'
import { PeerTransport } from '../../../../src/net/peer/peer-transport.js'
import { LeaseGrantRequest, PutRequest } from '../../../../src/wire/rpc.js'
import { withoutRealWorld } from '../guard.js'
import type { SimulatedNode } from '../node.js'
import { drawFirst } from '../options.js'
import type { SocketNetwork } from '../transport/socket-network.js'
import { NO_SOCKET_FAULTS } from '../transport/transport-options.js'
import { Scenario } from './scenario.js'

const ELECTION_US = 1_000_000
const FAST_US = 300_000
const SEEDS = [1, 2, 3, 4]

interface Setup {
  readonly scenario: Scenario
  readonly sockets: SocketNetwork
  readonly leader: SimulatedNode
  readonly followers: readonly SimulatedNode[]
}

function withCluster(
  { seed = 1, memberCount = 3, preVote = true },
  play: (setup: Setup) => Promise<void>,
): Promise<void> {
  return withoutRealWorld(async () => {
    const { member, network } = drawFirst(seed)
    const scenario = new Scenario(seed, {
      memberCount,
      member: { ...member, electionTicks: 10, preVote, catchUpEntries: 100 },
      network: { ...network, delayMeanUs: 1000 },
      disk: { latencyMeanUs: 1000, stallPerMille: 0 },
      transport: { sizes: {}, timings: {}, faults: NO_SOCKET_FAULTS },
    })
    const { nodes, sockets } = scenario.cluster
    if (sockets === undefined) throw new Error('the scenario has no sockets')
    sockets.silentExitPerMille = 0
    try {
      await scenario.wait(4 * ELECTION_US)
      const leader = await scenario.settled()
      await play({ scenario, sockets, leader, followers: nodes.filter((node) => node !== leader) })
    } finally {
      sockets.close()
    }
  })
}

/** The virtual time until a follower has taken over. */
async function failoverUs({ scenario, followers }: Setup): Promise<number> {
  const startedUs = scenario.world.nowUs
  await scenario.until('a successor', () =>
    followers.some(({ member }) => member?.state.lessor.isPrimary),
  )
  return scenario.world.nowUs - startedUs
}

afterEach(() => vi.restoreAllMocks())

test.each(SEEDS)('a killed leader is replaced at once, in one term (seed %i)', (seed) =>
  withCluster({ seed, memberCount: seed % 2 ? 3 : 5 }, async (setup) => {
    const term = setup.leader.member?.term ?? 0
    setup.leader.kill('crash')
    expect(await failoverUs(setup)).toBeLessThan(FAST_US)
    await setup.scenario.wait(2 * ELECTION_US)
    for (const { member } of setup.followers) expect(member?.term).toBe(term + 1)
  }))

test.each([0, 1])('failover is fast although follower %i lacks the last entry', (lagging) =>
  withCluster({}, async (setup) => {
    const { scenario, sockets, leader, followers } = setup
    sockets.reject(leader.place, followers[lagging]?.place ?? -1)
    await scenario.propose(leader, 'put', PutRequest.encode({ key: Uint8Array.of(1) }))
    leader.kill('crash')
    expect(await failoverUs(setup)).toBeLessThan(FAST_US)
  }))

test.each([0, 1])('a leader that refuses only follower %i keeps its term', (refused) =>
  withCluster({}, async ({ scenario, sockets, leader, followers }) => {
    const term = leader.member?.term
    sockets.reject(leader.place, followers[refused]?.place ?? -1)
    await scenario.wait(3 * ELECTION_US)
    scenario.cluster.network.healAll()
    await scenario.wait(ELECTION_US)
    for (const { member } of followers) {
      expect([member?.leaderId, member?.term]).toEqual([leader.memberId, term])
    }
  }))

test.each([
  ['without pre-vote', false],
  ['with an etcd voter', true],
])('%s, followers wait for the election timeout', (_name, preVote) =>
  withCluster({ preVote }, async (setup) => {
    vi.spyOn(PeerTransport.prototype, 'isOfEtcd').mockImplementation(
      (id) => preVote && id === setup.followers[0]?.memberId,
    )
    setup.leader.kill('crash')
    expect(await failoverUs(setup)).toBeGreaterThan(0.75 * ELECTION_US)
  }))

test.each([
  100, 350, 600, 850,
])('a lease outlives its renewals on a leader that a firewall rejects after %i ms', (delayMs) =>
  withCluster({}, async (setup) => {
    const { scenario, sockets, leader, followers } = setup
    const { queue } = scenario.world
    const [ID, TTL] = [leaseId(7n), 3]
    await scenario.propose(leader, 'leaseGrant', LeaseGrantRequest.encode({ ID, TTL }))
    let renewedUs = 0
    const keepRenewing = (): void => {
      const sentUs = queue.nowUs
      leader.member?.renewLease(ID, ({ kind }) => {
        if (kind === 'renewed') renewedUs = Math.max(renewedUs, sentUs)
      })
      leader.defer(20_000, keepRenewing)
    }
    keepRenewing()
    await scenario.wait(delayMs * 1000)
    for (const { place } of followers) sockets.reject(leader.place, place)
    expect(await failoverUs(setup)).toBeLessThan(FAST_US)
    const replacedUs = queue.nowUs
    await scenario.until('the lease expires', () =>
      followers.some(({ member }) => !member?.state.lessor.has(ID)),
    )
    expect(renewedUs).toBeGreaterThan(replacedUs)
    expect(queue.nowUs - renewedUs).toBeGreaterThanOrEqual(TTL * 1_000_000)
  }))
