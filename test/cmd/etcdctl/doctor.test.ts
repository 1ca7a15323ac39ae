// Goal: `etcdctl doctor` finds each problem of a cluster, reports it once, and reports nothing for
// a healthy one. Method: observations of three-member clusters, each with one change; then the
// command itself against an in-process member.

import { createServer } from 'node:net'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { memberId } from '../../../src/base/ids.js'
import { PROJECT_VERSION } from '../../../src/base/version.js'
import { flagsFrom } from '../../../src/cmd/etcdctl/commands/doctor/examine.js'
import {
  areSeparate,
  type ClusterView,
} from '../../../src/cmd/etcdctl/commands/doctor/other-clusters.js'
import { runEtcdctl } from '../../../src/cmd/etcdctl/program.js'
import { findingsOf, uncheckedOf } from '../../../src/diagnosis/diagnose.js'
import {
  clockAheadOf,
  type Examination,
  type Observation,
} from '../../../src/diagnosis/examination.js'
import { MemberMetrics } from '../../../src/diagnosis/member-metrics.js'
import { restoreLossSeconds } from '../../../src/diagnosis/restore-loss.js'
import { Member, StatusResponse } from '../../../src/wire/rpc.js'
import { startMember, type TestMember } from '../../client/test-member.js'
import { RecordedConsole } from './recorded-console.js'

const NOW_MS = Date.parse('2026-03-01T12:00:00Z')
const DAY_S = 86_400
const GB = 1e9

/** The metrics of a healthy member, with these overrides. */
const page = (changes: Readonly<Record<string, number>> = {}): string => {
  const all: Readonly<Record<string, number>> = {
    'etcd_disk_wal_fsync_duration_seconds_bucket{le="0.001"}': 1000,
    'etcd_disk_wal_fsync_duration_seconds_bucket{le="0.128"}': 1000,
    'etcd_disk_wal_fsync_duration_seconds_bucket{le="+Inf"}': 1000,
    'etcd_network_peer_round_trip_time_seconds_bucket{To="2",le="0.002"}': 100,
    'etcd_network_peer_round_trip_time_seconds_bucket{To="2",le="0.4"}': 100,
    'etcd_network_peer_round_trip_time_seconds_bucket{To="2",le="+Inf"}': 100,
    etcd_server_heartbeat_interval_seconds: 0.1,
    etcd_server_election_timeout_seconds: 1,
    etcd_server_leader_changes_seen_total: 1,
    process_start_time_seconds: NOW_MS / 1000 - DAY_S,
    etcd_debugging_mvcc_current_revision: 2_000_000,
    etcd_debugging_mvcc_compact_revision: 1_999_000,
    etcd_server_backup_last_success_timestamp_seconds: NOW_MS / 1000 - DAY_S / 2,
    etcd_server_backup_last_restore_timestamp_seconds: NOW_MS / 1000 - 30 * DAY_S,
    'etcd_server_go_version{server_go_version="node v22"}': 1,
    os_fd_used: 40,
    os_fd_limit: 1024,
    ...changes,
  }
  return Object.entries(all)
    .map(([name, value]) => `${name} ${value}\n`)
    .join('')
}

const statusOf = (changes: Parameters<typeof StatusResponse.create>[0] = {}): StatusResponse =>
  StatusResponse.create({
    version: '3.7.4',
    leader: 1n,
    raftIndex: 9000,
    raftAppliedIndex: 9000,
    dbSize: GB / 5,
    dbSizeInUse: GB / 6,
    dbSizeQuota: 2 * GB,
    ...changes,
  } as never)

function look(number: number, changes: Partial<Observation> = {}): Observation {
  const name = `m${number}`
  return {
    member: Member.create({ ID: memberId(BigInt(number)), name, clientURLs: [`http://${name}`] }),
    name,
    endpoint: `http://${name}`,
    status: statusOf(),
    failure: '',
    metrics: new MemberMetrics(page()),
    flags: new Map(),
    clockAheadMs: 200,
    certificateEndMs: NOW_MS + 90 * DAY_S * 1000,
    ...changes,
  }
}

const down = (number: number): Observation =>
  look(number, { status: undefined, metrics: undefined, failure: 'connection refused' })

function examine(
  observations: readonly Observation[],
  changes: Partial<Examination> = {},
): readonly string[] {
  const examination = {
    observations,
    alarms: [],
    prefixes: [],
    unseen: [],
    nowMs: NOW_MS,
    ...changes,
  }
  return findingsOf(examination).map(({ severity, about, what }) => `${severity} ${about}: ${what}`)
}

test('a healthy cluster has no finding', () => {
  expect(examine([look(1), look(2), look(3)])).toEqual([])
})

test('a member that has caught up by the second sample does not lag', () => {
  const early = { status: statusOf({ raftAppliedIndex: 1000 } as never), laterAppliedIndex: 9000 }
  expect(examine([look(1), look(2), look(3, early)])).toEqual([])
})

test('the voter that is suggested for removal is not the given endpoint', () => {
  const observations = [1, 2, 3, 4].map((number) => look(number))
  const connection = { endpoints: ['http://m4'], flags: [] }
  const rest = { alarms: [], prefixes: [], unseen: [], nowMs: NOW_MS }
  expect(findingsOf({ ...rest, observations, connection })[0]?.remedy).toMatch(/for example m3$/)
})

test('a slow response is not used to measure clock skew', () => {
  expect(clockAheadOf(60_100, { sentMs: 0, receivedMs: 200 })).toBe(60_000)
  expect(clockAheadOf(4000, { sentMs: 0, receivedMs: 4000 })).toBeUndefined()
})

test('quorum loss is not claimed for a member with a leader and unknown peers', () => {
  const findings = examine([look(1, { metrics: undefined }), down(2), down(3)]).join('\n')
  expect(findings).toContain('m1 has a leader, so there may be a quorum')
  expect(findings).not.toContain('There is no quorum')
})

test('a member with metrics but no status is not called unreachable', () => {
  const cutOff = {
    status: undefined,
    failure: 'timed out',
    ...metrics({ etcd_server_has_leader: 0 }),
  }
  expect(examine(third(cutOff))[0]).toMatch(/^broken m3: It is running without a leader/)
})

test('missing backups are not claimed while a member is down', () => {
  const none = metrics({ etcd_server_backup_last_success_timestamp_seconds: 0 })
  expect(examine([look(1, none), look(2, none), down(3)]).join()).not.toContain('backup')
})

const metrics = (changes: Readonly<Record<string, number>>): Partial<Observation> => ({
  metrics: new MemberMetrics(page(changes)),
})
const third = (changes: Partial<Observation>): readonly Observation[] => [
  look(1),
  look(2),
  look(3, changes),
]
const mismatchWith = (id: string, agoS: number): Partial<Observation> =>
  metrics({
    [`etcd_network_peer_history_mismatch_timestamp_seconds{Remote="${id}"}`]: NOW_MS / 1000 - agoS,
  })
const learner = Member.create({ ID: memberId(3n), name: 'm3', isLearner: true })

test.each<[string, readonly Observation[], readonly string[], Partial<Examination>?]>([
  [
    'one of three members is down',
    [look(1), look(2), down(3)],
    [
      'broken m3: It is unreachable at http://m3: connection refused',
      'danger cluster: 2 of 3 voters respond: if one more fails, writes stop',
    ],
  ],
  [
    'the quorum is lost',
    [look(1, { status: statusOf({ leader: 0n } as never) }), down(2), down(3)],
    ['broken cluster: There is no quorum: 1 of 3 voters respond, and 2 are needed', 'm2', 'm3'],
  ],
  [
    'a member that only its peers can reach',
    [
      ...[1, 2].map((number) =>
        look(number, metrics({ 'etcd_network_active_peers{Remote="3"}': 1 })),
      ),
      down(3),
    ],
    ['danger m3: The other members reach it, but http://m3 is unreachable from here'],
  ],
  [
    'a member that never started',
    [
      look(1),
      look(2),
      {
        ...down(3),
        name: '3',
        member: Member.create({ ID: memberId(3n), peerURLs: ['http://m3'] }),
      },
    ],
    ['danger cluster: 2 of 3', 'danger 3: It was added at'],
  ],
  [
    'a learner that is ready for promotion',
    [look(1), look(2), look(4), look(3, { member: learner })],
    ['advice m3: It is a learner that has caught up with the leader'],
  ],
  [
    'two releases',
    third({ status: statusOf({ version: '3.5.1' }) }),
    ['danger cluster: The members run different releases: 3.5.1 on m3; 3.7.4 on m1 and m2'],
  ],
  [
    'a release that is newer than the others',
    ['1.1.0', '1.1.0', '1.2.0'].map((release, at) =>
      look(at + 1, metrics({ [`etcd_server_release{release="${release}"}`]: 1 })),
    ),
    ['advice cluster: The members run different releases: 1.1.0 on m1 and m2; 1.2.0 on m3'],
  ],
  [
    'a lagging member',
    third({ status: statusOf({ raftAppliedIndex: 1000 } as never) }),
    ['danger m3: It is 8000 entries behind'],
  ],
  [
    'a slow disk',
    third(metrics({ 'etcd_disk_wal_fsync_duration_seconds_bucket{le="0.001"}': 0 })),
    ['danger m3: Slow disk: p99 WAL fsync latency is 130ms'],
  ],
  [
    'a slow network',
    third(metrics({ 'etcd_network_peer_round_trip_time_seconds_bucket{To="2",le="0.002"}': 0 })),
    [
      'danger cluster: The network is too slow for the election timeout of 1000ms: the p99 round-trip time from m3',
    ],
  ],
  [
    'timeouts that differ',
    third(metrics({ etcd_server_election_timeout_seconds: 5 })),
    ['danger cluster: The members have different timeouts: '],
  ],
  [
    'a preferred member that does not lead',
    third(metrics({ etcd_server_leader_priority: 1 })),
    ['advice m3: It has a higher --leader-priority than the leader m1, but the leader runs etcd'],
  ],
  [
    'many elections',
    third(metrics({ etcd_server_leader_changes_seen_total: 80 })),
    ['danger cluster: The leader changes often: m3 has seen 80 elections'],
  ],
  [
    'a skewed clock',
    third({ clockAheadMs: 60_000 }),
    ['danger cluster: The clock of m3 is about 60s ahead'],
  ],
  [
    'an expiring certificate',
    third({ certificateEndMs: NOW_MS + 3.5 * DAY_S * 1000 }),
    ['danger m3: Its server certificate expires in 3 days, on 2026-03-05'],
  ],
  [
    'a quota that is nearly used up',
    third({ status: statusOf({ dbSize: 1.8 * GB, dbSizeInUse: 1.75 * GB }) }),
    [
      'danger m3: The backend uses 1.8 GB, 90% of its quota. At 100% writes are rejected. Live keys take the space, mostly under /a/ (7 keys, about 1.0 GB)',
    ],
    { prefixes: [{ prefix: '/a/', keys: 7, bytes: GB }], liveBytes: 1.7 * GB },
  ],
  [
    'free space in the files',
    third({ status: statusOf({ dbSize: GB, dbSizeInUse: GB / 10 }) }),
    ['advice m3: Its backend is fragmented: 900 MB of 1.0 GB are unused'],
  ],
  [
    'quotas that differ',
    third({ status: statusOf({ dbSizeQuota: 8 * GB }) }),
    [
      'danger cluster: The members have different quotas, and the smallest limits the whole cluster: 2.0 GB on m1, 8.0 GB on m3',
    ],
  ],
  [
    'no compaction',
    [1, 2, 3].map((number) => look(number, metrics({ etcd_debugging_mvcc_compact_revision: -1 }))),
    [
      'danger cluster: The MVCC store retains 2000000 old revisions and keeps growing: it has never been compacted',
    ],
  ],
  [
    'alarms',
    [look(1), look(2), look(3)],
    [
      'broken m2: Members have different data',
      'broken cluster: Puts are rejected, because the NOSPACE alarm',
    ],
    {
      alarms: [
        { memberID: memberId(1n), alarm: 'NOSPACE' },
        { memberID: memberId(2n), alarm: 'CORRUPT' },
        { memberID: memberId(3n), alarm: 'NOSPACE' },
      ],
    },
  ],
  [
    'old and unverified backups',
    [1, 2, 3].map((number) =>
      look(
        number,
        metrics({
          etcd_server_backup_last_success_timestamp_seconds: NOW_MS / 1000 - 9 * DAY_S,
          etcd_server_backup_last_restore_timestamp_seconds: 0,
        }),
      ),
    ),
    [
      'danger cluster: The newest backup is 9 days old',
      'advice cluster: No backup has ever been restored',
    ],
  ],
  [
    'no quota',
    [1, 2, 3].map((number) =>
      look(number, { status: statusOf({ dbSize: 9 * GB, dbSizeInUse: 9 * GB, dbSizeQuota: -1 }) }),
    ),
    [],
  ],
  [
    'a member that is partitioned from its peers',
    third({ status: statusOf({ leader: 0n } as never) }),
    ['broken m3: It has no leader although the others have one'],
  ],
  [
    'a member with a divergent history',
    [look(1, mismatchWith('3', 90)), look(2), down(3)],
    ['broken m3: Cluster history mismatch', 'danger cluster: 2 of 3 voters'],
  ],
  [
    'a former member that still runs, and one that was stopped',
    [look(1, mismatchWith('a', 1)), look(2, mismatchWith('b', 90)), look(3)],
    ['danger a: Cluster history mismatch: it is not a member'],
  ],
  [
    'a peer CA that expires',
    [1, 2, 3].map((number) =>
      look(
        number,
        metrics({
          'etcd_server_ca_end_timestamp_seconds{side="peer"}': NOW_MS / 1000 + 2.5 * DAY_S,
        }),
      ),
    ),
    ['danger m1, m2 and m3: The CA certificate for peer connections expires in 2 days'],
  ],
  [
    'a CA with a weak key',
    third(metrics({ 'etcd_server_certificate_rsa_key_bits{side="client"}': 1024 })),
    ['advice m3: A certificate or trusted CA for client connections has an RSA key of fewer than'],
  ],
  [
    'few file descriptors',
    third(metrics({ os_fd_used: 1000 })),
    ['danger m3: It uses 98% of its file descriptors'],
  ],
  [
    'a name with an escape sequence',
    [look(1), look(2), { ...down(3), name: 'm\x1b[8m' }],
    ['broken m\\x1b[8m: It is unreachable', 'danger cluster'],
  ],
  [
    'four voters',
    [1, 2, 3, 4].map((number) => look(number)),
    ['advice cluster: 4 voters tolerate no more failures than 3'],
  ],
])('%s', (_what, observations, expected, changes = {}) => {
  const found = examine(observations, changes)
  expect(found).toEqual(expected.map((text) => expect.stringContaining(text)))
})

const examinationOf = (
  observations: readonly Observation[],
  changes: Partial<Examination> = {},
): Examination => ({
  observations,
  alarms: [],
  prefixes: [],
  unseen: [],
  nowMs: NOW_MS,
  ...changes,
})
const asEtcd = (observation: Observation): Observation => ({
  ...observation,
  metrics: new MemberMetrics(page().replace('node v22', 'go1.24')),
})

test('commands go to the given endpoints that can serve them, with the given flags', () => {
  const connection = { endpoints: ['http://m3', 'http://m2'], flags: ['--cacert', 'my ca.pem'] }
  const commandsWith = (changes: Partial<Examination>) =>
    findingsOf(examinationOf([asEtcd(look(1)), look(2), down(3)], changes))[0]?.commands
  expect(commandsWith({ connection })).toEqual([
    "etcdctl --endpoints http://m2 --cacert 'my ca.pem' member remove 3",
  ])
  const variables = { ETCDCTL_ENDPOINTS: 'http://m3,http://m2' }
  expect(commandsWith({ connection: { ...connection, variables } })).toEqual([
    "ETCDCTL_ENDPOINTS=http://m2 etcdctl --cacert 'my ca.pem' member remove 3",
  ])
  expect(commandsWith({})).toEqual(['etcdctl --endpoints http://m1,http://m2 member remove 3'])
})

test('a lost disk and a CORRUPT alarm need a removal only with etcd members', () => {
  const alarms = [{ memberID: memberId(3n), alarm: 'CORRUPT' as const }]
  const adviceFor = (third: Observation, changes: Partial<Examination> = {}) =>
    [
      [look(1), look(2)],
      [asEtcd(look(1)), asEtcd(look(2))],
    ].map((others) => {
      const [finding] = findingsOf(examinationOf([...others, third], changes))
      return `${finding?.remedy}: ${finding?.commands ?? ''}`
    })
  const removal = expect.stringContaining('member remove 3')
  expect(adviceFor(down(3))).toEqual([expect.stringMatching(/ --join .*: $/), removal])
  expect(adviceFor(look(3), { alarms })).toEqual([
    expect.stringMatching(/move member\/leveldb.* endpoint hashkv --cluster$/),
    removal,
  ])
})

test('backups are a danger while they fail or are overdue, and no longer afterwards', () => {
  const failed = { 'etcd_server_backups_total{outcome="failure"}': 5 }
  const withProblem = (reason: string, value: number) =>
    third(metrics({ ...failed, [`etcd_server_backup_problem{reason="${reason}"}`]: value }))
  const danger = [expect.stringMatching(/^danger m3: Its backups do not work/)]
  expect(examine(withProblem('snapshot_failing', 1))).toEqual(danger)
  expect(examine(withProblem('archive_overdue', 1))).toEqual(danger)
  expect(examine(withProblem('snapshot_failing', 0))).toEqual([])
})

test('backups that no configured key is known to decrypt are a danger', () => {
  const changes = metrics({
    etcd_server_backup_last_success_timestamp_seconds: NOW_MS / 1000,
    etcd_server_backup_loss_window_seconds: NOW_MS / 1000,
  })
  const observations = [1, 2, 3].map((number) => look(number, changes))
  expect(findingsOf(examinationOf(observations))[0]).toMatchObject({
    severity: 'danger',
    what: expect.stringContaining('other recipients'),
  })
})

test('no membership change is suggested without a quorum', () => {
  const alone = look(1, { status: statusOf({ leader: 0n } as never) })
  const findings = findingsOf(examinationOf([alone, down(2), down(3)]))
  expect(findings.flatMap(({ commands = [] }) => commands)).toEqual([])
})

test('a cluster of etcd is not told to use --join', () => {
  const remedyFor = (observation: Observation) =>
    findingsOf(examinationOf([observation]))[0]?.remedy
  expect(remedyFor(look(1))).toContain('--join http://m1')
  expect(remedyFor(asEtcd(look(1)))).not.toContain('--join')
})

test('checks without data are listed', () => {
  expect(uncheckedOf(examinationOf([look(1), look(2), look(3)]))).toEqual([])
  const observations = [asEtcd(look(1)), look(2, { metrics: undefined }), down(3)]
  expect(uncheckedOf(examinationOf(observations))).toEqual([
    'Space, latency and certificates of m3: no response.',
    expect.stringMatching(/^Latency, .* of m2: no metrics\.$/),
    'Backups of m1: etcd does not report them.',
  ])
})

describe('two endpoints', () => {
  const view = (
    id: bigint,
    leader: bigint,
    ids: readonly bigint[],
    url = 'http://m',
  ): ClusterView => ({
    endpoint: url,
    status: statusOf({ leader, header: { clusterId: 9n, memberId: id } } as never),
    members: ids.map((one) => Member.create({ ID: memberId(one), clientURLs: [url] })),
  })
  const old = [1n, 2n, 3n]

  test.each([
    ['followers of one leader', view(1n, 1n, old), view(2n, 1n, old), false],
    ['members during an election', view(1n, 1n, old), view(2n, 2n, old), false],
    [
      'a new member and one that has not heard of it',
      view(4n, 1n, [...old, 4n]),
      view(2n, 0n, old),
      false,
    ],
    ['--force-new-cluster and an old member', view(1n, 1n, [1n]), view(2n, 3n, old), true],
    [
      '--force-new-cluster and an old member without a quorum',
      view(1n, 1n, [1n]),
      view(2n, 0n, old),
      true,
    ],
    [
      'two bootstraps with the same flags',
      view(1n, 1n, [1n]),
      view(1n, 1n, [1n], 'http://n'),
      true,
    ],
    [
      'two processes with the same URLs',
      { ...view(1n, 1n, [1n]), startedS: 1 },
      { ...view(1n, 1n, [1n]), startedS: 2 },
      true,
    ],
  ])('with the same cluster id: %s', (_what, one, other, isSplit) => {
    expect([areSeparate(one, other), areSeparate(other, one)]).toEqual([isSplit, isSplit])
  })
})

test('a member of etcd shows its flags on the command line only', () => {
  const flags = flagsFrom([
    'etcd',
    '--election-timeout=5000',
    '--heartbeat-interval',
    '500',
    '-name',
  ])
  expect([...flags]).toEqual([
    ['election-timeout', '5000'],
    ['heartbeat-interval', '500'],
    ['name', ''],
  ])
  const metrics = new MemberMetrics('')
  expect(examine([look(1), look(2), look(3, { metrics, flags })])).toEqual([
    expect.stringContaining('--heartbeat-interval 500 --election-timeout 5000 on m3'),
  ])
})

let member: TestMember
beforeAll(async () => {
  member = await startMember()
})
afterAll(() => member.stop())

async function doctor(endpoints: string, ...words: readonly string[]) {
  const console = new RecordedConsole('')
  const environment = { ETCDCTL_ENDPOINTS: endpoints }
  const code = await runEtcdctl(['doctor', ...words], { console, environment })
  return { code, out: console.stdout, err: console.stderr }
}

/** An address that nothing listens on during the test; the operating system assigned the port. */
async function deadUrl(): Promise<string> {
  const server = createServer().listen(0, '127.0.0.1')
  await new Promise((resolve) => server.once('listening', resolve))
  const { port } = server.address() as { readonly port: number }
  await new Promise((resolve) => server.close(resolve))
  return `http://127.0.0.1:${port}`
}

test('the command examines a member, and advice alone is not a failure', async () => {
  const { code, out } = await doctor(`${await deadUrl()},${member.url}`)
  expect(out).toMatch(/^Members: m0 \(leader\)\.\n/)
  expect(out).toContain(`\nRelease: ${PROJECT_VERSION} on m0.\n`)
  expect(out).toContain('ADVICE  cluster: There is only one voter:')
  expect(out).toContain(`--join ${member.url}\n`)
  expect(out).toMatch(/\nNot checked:\n(.*\n)* {2}The endpoint http.*: connection refused\.\n/)
  expect(code).toBe(0)
  const { out: json } = await doctor(member.url, '-w', 'json')
  const parsed = JSON.parse(json) as { findings: readonly object[]; members: readonly object[] }
  expect(parsed.members).toMatchObject([{ name: 'm0', endpoint: member.url, isLearner: false }])
  expect(parsed.members).toMatchObject([{ release: PROJECT_VERSION }])
  expect(parsed.findings[0]).toMatchObject({ severity: 'advice', about: 'cluster' })
  expect((await doctor(member.url, '-w', 'table')).out).toContain('SEVERITY')
})

test('reports that no endpoint responds', async () => {
  const { code, err } = await doctor(await deadUrl())
  expect(code).toBe(2)
  expect(err).toContain('no endpoint responds')
})

test('the loss of a restore is that of the best member that has a leader and a backup', () => {
  const report = (hasLeader: number, lastBackup: number, lossSeconds: number) => ({
    metrics: new MemberMetrics(
      `etcd_server_has_leader ${hasLeader}\n` +
        `etcd_server_backup_last_success_timestamp_seconds ${lastBackup}\n` +
        `etcd_server_backup_loss_window_seconds ${lossSeconds}\n`,
    ),
  })
  const [cutOff, withoutBackup] = [report(0, 1, 0), report(1, 0, 0)]
  expect(restoreLossSeconds([cutOff, withoutBackup, report(1, 1, 90), report(1, 1, 42)])).toBe(42)
  expect(restoreLossSeconds([cutOff, {}])).toBe(0)
  expect(restoreLossSeconds([withoutBackup])).toBeUndefined()
})
