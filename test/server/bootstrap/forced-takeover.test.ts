// Goal: --force-new-cluster displaces neither a running quorum nor newer data, and starts a
// harmless copy. Method: the WAL of member 1 of three, mock peer ports, and a virtual clock.
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { clusterId, logIndex, memberId, NO_MEMBER, term } from '../../../src/base/ids.js'
import { writeMemberLog } from '../../../src/cmd/etcdutl/datadir/write-files.js'
import type { ServerConfig } from '../../../src/config/server-config.js'
import { bootstrapEntries } from '../../../src/core/membership/bootstrap.js'
import { type ClusterMember, encodeMembers } from '../../../src/core/membership/cluster-member.js'
import { encodeSilenceReport } from '../../../src/core/membership/dead-members.js'
import { FORCED_REMOVALS_HEADER } from '../../../src/net/peer/protocol/peer-headers.js'
import {
  assertDataIsObsolete,
  assertNoRunningQuorum,
} from '../../../src/server/bootstrap/forced-takeover.js'
import { WalMetadata } from '../../../src/wire/disk-messages.js'
import { KeptLog, memberOf } from '../../join/test-cluster.js'
import { optionsWith } from '../../member/options-with.js'

const CLUSTER = clusterId(7n)
const OWN = memberId(1n)
const calls = { dialTimeoutMs: 30_000, timeoutMs: 30_000 }

interface Scenario {
  /** The members that respond. Default: 2 and 3. */
  readonly running?: readonly number[]
  /** Until when their requests fail. */
  readonly busyUntilMs?: number
  readonly isOtherCluster?: boolean
  /** Until when the peers are connected to member 1. */
  readonly contactUntilMs?: number
  /** From when the peers dial this process. */
  readonly dialedAtMs?: number
  readonly hasOtherUrl?: boolean
  /** If set, the peers have removed member 1, and send this header. */
  readonly forcedRemovals?: string
  readonly joins?: boolean
}

async function startPeers(scenario: Scenario, nowMs = () => 0): Promise<ClusterMember[]> {
  const { running = [2, 3], busyUntilMs = 0, contactUntilMs = 0, forcedRemovals } = scenario
  const members: ClusterMember[] = []
  for (const number of [1, 2, 3]) {
    const server = createServer(({ url }, response) => {
      response.writeHead(running.includes(number) && nowMs() >= busyUntilMs ? 200 : 503, {
        'X-Etcd-Cluster-Id': scenario.isOtherCluster ? '8' : '7',
        [FORCED_REMOVALS_HEADER]: forcedRemovals ?? '',
      })
      const silence = { silentMs: nowMs() < contactUntilMs ? 0 : 1, wasHeard: true, voterCount: 3 }
      response.end(
        url === '/members'
          ? encodeMembers(members.slice(forcedRemovals === undefined ? 0 : 1))
          : encodeSilenceReport({ silences: new Map([[OWN, silence]]), isJoinWaiting: false }),
      )
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => server.close().closeAllConnections())
    const peerUrls = [`http://127.0.0.1:${(server.address() as AddressInfo).port}`]
    members.push(memberOf(number, { peerUrls, clientUrls: [] }))
  }
  return members
}

async function force(scenario: Scenario): Promise<void> {
  let nowMs = 0
  const members = await startPeers(scenario, () => nowMs)
  const text = scenario.hasOtherUrl ? 'http://localhost:0' : members[0]?.peerUrls[0]
  const { dialedAtMs = Infinity } = scenario
  await assertNoRunningQuorum(optionsWith({ clusterId: CLUSTER }), members, {
    config: optionsWith({ initialAdvertisePeerUrls: [{ text }], raftReadTimeoutMs: 5000 }),
    calls,
    peerCallers: () => (nowMs < dialedAtMs ? [] : [{ clusterId: CLUSTER, peerUrls: '' }]),
    monotonicMs: () => nowMs,
    sleep: async (ms) => {
      nowMs += ms
    },
  })
}

test.each<[string, Scenario]>([
  ['misses the member at the advertised URL', {}],
  ['dials this process, but fails the first query', { busyUntilMs: 1, dialedAtMs: 0 }],
  ['has yet to notice that the host was lost', { contactUntilMs: 6000 }],
  ['dials this process, whatever the flags say', { hasOtherUrl: true, dialedAtMs: 6000 }],
  ['dials this process as well as the original', { contactUntilMs: Infinity, dialedAtMs: 0 }],
])('a forced start fails if a quorum %s', async (_, scenario) => {
  await expect(force(scenario)).rejects.toThrow('a quorum of its cluster is running')
})

test.each<[string, Scenario]>([
  ['without a quorum', { running: [2], dialedAtMs: 0 }],
  ['if another cluster has the URLs', { isOtherCluster: true }],
  ['if the original responds', { running: [1, 2, 3] }],
  ['if only the cluster reaches the original', { contactUntilMs: Infinity }],
  ['at another address while the original is down', { hasOtherUrl: true }],
])('a forced start proceeds %s', async (_, scenario) => {
  await expect(force(scenario)).resolves.toBeUndefined()
})

/** The WAL's last write is entry 3 of term 1. */
async function discard(scenario: Scenario): Promise<void> {
  const dataDir = mkdtempSync(join(tmpdir(), 'takeover-'))
  onTestFinished(() => rmSync(dataDir, { recursive: true }))
  const [snapDir, walDir] = [join(dataDir, 'member/snap'), join(dataDir, 'member/wal')]
  mkdirSync(snapDir, { recursive: true })
  await writeMemberLog(
    { snapDir, walDir, log: new KeptLog() },
    {
      metadata: WalMetadata.encode({ NodeID: OWN, ClusterID: CLUSTER }),
      entries: bootstrapEntries(await startPeers(scenario)),
      hardState: { term: term(1), vote: NO_MEMBER, commit: logIndex(3) },
      snapshot: undefined,
    },
  )
  const config = optionsWith<ServerConfig>({
    dataDir,
    walDir,
    join: scenario.joins ? {} : undefined,
  })
  await assertDataIsObsolete(config, calls)
}

test.each<[Scenario, string]>([
  [{ forcedRemovals: '1:1:2' }, '--force-new-cluster on older data (entry 2)'],
  [{ running: [], joins: true }, 'no peer confirms it now'],
  [{ joins: true }, 'no peer confirms it now'],
])('a member that is reported as removed keeps its data with %j', async (scenario, message) => {
  await expect(discard(scenario)).rejects.toThrow(message)
})

test.each<Scenario>([
  { forcedRemovals: '1:1:3', joins: true },
  { forcedRemovals: '', joins: true },
  { running: [] },
])('a member that is reported as removed accepts that with %j', async (scenario) => {
  await expect(discard(scenario)).resolves.toBeUndefined()
})
