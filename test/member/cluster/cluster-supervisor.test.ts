// Goal: a new cluster's version is set only once, so that the v2 index after the first start is
// deterministic, and v2 keys expire unless that would crash an etcd member.
// Method: a leader's supervisor whose proposals the test completes.
import { expect, test } from 'vitest'
import { clusterId, memberId } from '../../../src/base/ids.js'
import { API_VERSION, SERVER_VERSION } from '../../../src/base/version.js'
import { parseVersion } from '../../../src/core/membership/cluster-version.js'
import { Membership } from '../../../src/core/membership/membership.js'
import {
  ClusterSupervisor,
  type ClusterSupervisorOptions,
} from '../../../src/member/cluster/cluster-supervisor.js'
import { ClusterVersionSetRequest } from '../../../src/wire/raft-request.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { optionsWith } from '../options-with.js'

function setup() {
  const clock = { nowMs: 0 }
  const membership = new Membership({ clusterId: clusterId(1n) })
  const proposed: { readonly version: string; readonly done: () => void }[] = []
  const options = optionsWith<ClusterSupervisorOptions>({
    id: memberId(1n),
    log: new MemoryLog(),
    leadership: { isLeader: true },
    clock: { monotonicMs: () => clock.nowMs },
    leaderCalls: { versions: (_others, done) => done([]) },
    admission: {
      proposeV2: () => expect.unreachable('no member is older than etcd 3.5'),
      propose: (_operation, request, done) => {
        proposed.push({
          version: ClusterVersionSetRequest.decode(request).ver,
          done: () => done({ kind: 'failed', code: 'TIMEOUT' }),
        })
      },
    },
    current: { state: { membership, v2: { hasTtlKeys: false } } },
  })
  const supervisor = new ClusterSupervisor(options)
  return { clock, membership, proposed, supervisor }
}

test('the version is not proposed again while a proposal is in flight', () => {
  const { clock, membership, proposed, supervisor } = setup()
  supervisor.tick()
  supervisor.decideNow()
  clock.nowMs += 60_000
  supervisor.tick()
  expect(proposed.map(({ version }) => version)).toEqual([`${API_VERSION}.0`])
  const version = parseVersion(SERVER_VERSION)
  if (version !== undefined) membership.setVersion(version, { tree: undefined, rows: undefined })
  proposed[0]?.done()
  clock.nowMs += 60_000
  supervisor.tick()
  expect(proposed).toHaveLength(1)
})

test('a failed version proposal is retried', () => {
  const { clock, proposed, supervisor } = setup()
  supervisor.tick()
  proposed[0]?.done()
  clock.nowMs += 60_000
  supervisor.tick()
  expect(proposed).toHaveLength(2)
})

test.each([
  false,
  true,
])('the leader proposes SYNC twice a second while v2 keys have TTLs; old peer: %s', (isOld) => {
  const clock = { nowMs: 0 }
  const v2 = { hasTtlKeys: true }
  const proposed: unknown[] = []
  const version = parseVersion(SERVER_VERSION)
  const peer = { id: memberId(2n), name: 'b', peerUrls: [], clientUrls: [], isLearner: false }
  const membership = new Membership({
    clusterId: clusterId(1n),
    stored: { members: [peer], removed: [], version },
  })
  const supervisor = new ClusterSupervisor(
    optionsWith({
      id: memberId(1n),
      leadership: { isLeader: true },
      clock: { monotonicMs: () => clock.nowMs, wallMs: () => 1_000_000.5 + clock.nowMs },
      leaderCalls: { versions: () => undefined },
      network: { ignoresSortedExpiry: () => isOld },
      admission: { proposeV2: ({ Method, Time, Sorted }) => proposed.push([Method, Time, Sorted]) },
      current: { state: { membership, v2 } },
    }),
  )
  for (; clock.nowMs < 1000; clock.nowMs += 100) supervisor.tick()
  expect(proposed).toEqual([
    ['SYNC', 1_000_000_000_000n, !isOld],
    ['SYNC', 1_000_500_000_000n, !isOld],
  ])
  v2.hasTtlKeys = false
  for (; clock.nowMs < 2000; clock.nowMs += 100) supervisor.tick()
  expect(proposed).toHaveLength(2)
})
