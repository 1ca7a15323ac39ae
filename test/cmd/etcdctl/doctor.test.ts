// Goal: `etcdctl doctor` finds what is wrong with a cluster, says it once, and is quiet about a healthy one. Method: clusters of
// three as they look from outside, each with one thing changed; then the command itself on a member in this process.
import { createServer } from 'node:net'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { memberId } from '../../../src/base/ids.js'
import { flagsFrom } from '../../../src/cmd/etcdctl/commands/doctor/examine.js'
import { runEtcdctl } from '../../../src/cmd/etcdctl/program.js'
import { findingsOf } from '../../../src/diagnosis/diagnose.js'
import type { Examination, Observation } from '../../../src/diagnosis/examination.js'
import { MemberMetrics } from '../../../src/diagnosis/member-metrics.js'
import { Member, StatusResponse } from '../../../src/wire/rpc.js'
import { startMember, type TestMember } from '../../client/test-member.js'
import { RecordedConsole } from './recorded-console.js'

const NOW_MS = Date.parse('2026-03-01T12:00:00Z')
const DAY_S = 86_400
const GB = 1e9

/** The metrics of a member that is well, with these changed. */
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

const metrics = (changes: Readonly<Record<string, number>>): Partial<Observation> => ({
  metrics: new MemberMetrics(page(changes)),
})
const third = (changes: Partial<Observation>): readonly Observation[] => [
  look(1),
  look(2),
  look(3, changes),
]
const learner = Member.create({ ID: memberId(3n), name: 'm3', isLearner: true })

test.each<[string, readonly Observation[], readonly string[], Partial<Examination>?]>([
  [
    'one of three is down',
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
    'one that the others reach',
    [
      ...[1, 2].map((number) =>
        look(number, metrics({ 'etcd_network_active_peers{Remote="3"}': 1 })),
      ),
      down(3),
    ],
    ['danger m3: The other members reach it, but http://m3 is unreachable from here'],
  ],
  [
    'one that never started',
    [look(1), look(2), { ...down(3), name: '3', member: Member.create({ ID: memberId(3n) }) }],
    ['danger cluster: 2 of 3', 'danger 3: It was added and has never started'],
  ],
  [
    'a learner that could vote',
    [look(1), look(2), look(4), look(3, { member: learner })],
    ['advice m3: It is a learner that has caught up with the leader'],
  ],
  [
    'two releases',
    third({ status: statusOf({ version: '3.5.1' }) }),
    ['danger cluster: The members run different releases: 3.5.1 on m3; 3.7.4 on m1 and m2'],
  ],
  [
    'one that lags behind',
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
    'many elections',
    third(metrics({ etcd_server_leader_changes_seen_total: 80 })),
    ['danger cluster: The leader changes often: m3 has seen 80 elections'],
  ],
  [
    'a clock that is off',
    third({ clockAheadMs: 60_000 }),
    ['danger cluster: The clock of m3 is about 60s ahead'],
  ],
  [
    'a certificate that ends',
    third({ certificateEndMs: NOW_MS + 3.5 * DAY_S * 1000 }),
    ['danger m3: Its server certificate expires in 3 days, on 2026-03-05'],
  ],
  [
    'a quota that is nearly used up',
    third({ status: statusOf({ dbSize: 1.8 * GB, dbSizeInUse: 1.7 * GB }) }),
    [
      'danger m3: Its backend uses 1.8 GB, 90% of its quota. At 100% writes are rejected. The most is under /a/ (7 keys, about 1.0 GB)',
    ],
    { prefixes: [{ prefix: '/a/', keys: 7, bytes: GB }] },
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
    ['broken m2: Members have different data', 'broken m1 and m3: The backend quota is exhausted'],
    {
      alarms: [
        { memberID: memberId(1n), alarm: 'NOSPACE' },
        { memberID: memberId(2n), alarm: 'CORRUPT' },
        { memberID: memberId(3n), alarm: 'NOSPACE' },
      ],
    },
  ],
  [
    'backups that are old and untried',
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
    'four voters',
    [1, 2, 3, 4].map((number) => look(number)),
    ['advice cluster: 4 voters tolerate no more failures than 3'],
  ],
])('%s', (_what, observations, expected, changes = {}) => {
  const found = examine(observations, changes)
  expect(found).toEqual(expected.map((text) => expect.stringContaining(text)))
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

/** An address where no one listens, and no one will while the test runs: it was asked of the system. */
async function deadUrl(): Promise<string> {
  const server = createServer().listen(0, '127.0.0.1')
  await new Promise((resolve) => server.once('listening', resolve))
  const { port } = server.address() as { readonly port: number }
  await new Promise((resolve) => server.close(resolve))
  return `http://127.0.0.1:${port}`
}

test('the command reads a member, and advice alone is no failure', async () => {
  const { code, out } = await doctor(`${await deadUrl()},${member.url}`)
  expect(out).toMatch(/^Members: m0 \(leader\)\.\n/)
  expect(out).toContain('ADVICE  cluster: There is only one voter:')
  expect(out).toContain('        -> add two members: etcd --join URL\n')
  expect(code).toBe(0)
  const { out: json } = await doctor(member.url, '-w', 'json')
  const parsed = JSON.parse(json) as { findings: readonly object[]; members: readonly object[] }
  expect(parsed.members).toMatchObject([{ name: 'm0', endpoint: member.url, isLearner: false }])
  expect(parsed.findings[0]).toMatchObject({ severity: 'advice', about: 'cluster' })
  expect((await doctor(member.url, '-w', 'table')).out).toContain('SEVERITY')
})

test('without an endpoint that answers it says so', async () => {
  const { code, err } = await doctor(await deadUrl())
  expect(code).toBe(2)
  expect(err).toContain('no endpoint responds')
})
