// Goal: every example alert rule fires on its fault, and stays silent just short of it. Method: promtool evaluates each rule
// over a table of cases. A case may use only series that a running member exports.
import { spawnSync } from 'node:child_process'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { parse } from 'yaml'
import { Cluster, temporaryDirectory } from '../support/cluster.js'
import { ROOT } from '../support/member-process.js'
import { describeWith, placeOf } from '../support/requirements.js'
import { untilReady } from '../support/until.js'

/** The series of one member. A number is a constant, and `a+b` starts at a and rises by b with each sample. */
type Member = Readonly<Record<string, number | `${number}+${number}`>>
/** One member, or all members of a cluster. */
type Case = Member | readonly Member[]

interface Cases {
  readonly firing: readonly [Case, ...Case[]]
  readonly silent: readonly [Case, ...Case[]]
  /** The rule is evaluated after this time; by default 1. */
  readonly hours?: number
}

const SAMPLE_MINUTES = 4
const HOUR_SECONDS = 3600
const DAY_SECONDS = 24 * HOUR_SECONDS
/** Stands for the ID of the other member. */
const TO = 'To="peer"'

const LEADER = { up: 1, etcd_server_is_leader: 1, etcd_server_is_learner: 0 }
const VOTER = { ...LEADER, etcd_server_is_leader: 0 }
const LEARNER = { ...VOTER, etcd_server_is_learner: 1 }
const DOWN = { up: 0 }

const gauge = (series: string, firing: number, silent: number): Cases => ({
  firing: [{ [series]: firing }],
  silent: [{ [series]: silent }],
})

/** The rates are per sample. Earlier events must not count. */
const counter = (series: string, firing: number, silent: number): Cases => ({
  firing: [{ [series]: `0+${firing}` }],
  silent: [{ [series]: `0+${silent}` }, { [series]: 1000 }],
})

/** Of every 100 observations, `slowCount` are between the two bounds, and the others are below the lower one. */
const latency =
  (name: string, lower: string, upper: string, labels = '') =>
  (slowCount: number): Member => ({
    [`${name}_seconds_bucket{${labels}le="${lower}"}`]: `0+${100 - slowCount}` as const,
    [`${name}_seconds_bucket{${labels}le="${upper}"}`]: '0+100',
    [`${name}_seconds_bucket{${labels}le="+Inf"}`]: '0+100',
  })
const fsyncs = latency('etcd_disk_wal_fsync_duration', '0.256', '1.024')
const commits = latency('etcd_disk_backend_commit_duration', '0.256', '1.024')
const roundTrips = latency('etcd_network_peer_round_trip_time', '0.1024', '0.4096', `${TO},`)

const grants = (okCount: number, code: string, codeCount: number): Member => ({
  'grpc_server_handled_total{grpc_method="LeaseGrant",grpc_code="OK"}': `0+${okCount}`,
  [`grpc_server_handled_total{grpc_method="LeaseGrant",grpc_code="${code}"}`]:
    `0+${codeCount}` as const,
})

/** etcd does not export the used bytes. Without a quota, this server exports 0, and etcd exports -1. */
const backend = (quota: number, total: number, used?: number): Member => ({
  etcd_server_quota_backend_bytes: quota,
  etcd_mvcc_db_total_size_in_bytes: total,
  ...(used !== undefined && { etcd_server_quota_backend_used_bytes: used }),
})

const LAST_BACKUP = 'etcd_server_backup_last_success_timestamp_seconds'

const CASES: Readonly<Record<string, Cases>> = {
  EtcdMemberDown: gauge('up', 0, 1),
  EtcdNoMembers: { firing: [[]], silent: [[DOWN], [LEADER]] },
  EtcdPeerUnreachable: counter(`etcd_network_peer_sent_failures_total{${TO}}`, 15, 10),
  EtcdQuorumLost: {
    firing: [
      [DOWN],
      [VOTER, DOWN],
      [VOTER, DOWN, DOWN],
      [DOWN, DOWN, DOWN],
      [DOWN, LEARNER],
      [VOTER, DOWN, DOWN, LEARNER, LEARNER],
    ],
    silent: [
      [LEADER],
      [LEADER, VOTER, DOWN],
      // An election is in progress.
      [VOTER, VOTER, DOWN],
      // One of the members that are down is a learner.
      [LEADER, DOWN],
      [LEADER, VOTER, DOWN, DOWN],
    ],
  },
  EtcdNoLeader: gauge('etcd_server_has_leader', 0, 1),
  EtcdMemberUnhealthy: gauge('etcd_server_unhealthy{reason="disk_full"}', 1, 0),
  EtcdDiskFillingUp: {
    firing: [{ etcd_disk_free_bytes: 9, etcd_disk_size_bytes: 100 }],
    silent: [{ etcd_disk_free_bytes: 11, etcd_disk_size_bytes: 100 }],
  },
  EtcdDiskNearlyFull: gauge('etcd_disk_space_low', 1, 0),
  EtcdMemoryNearlyFull: gauge('etcd_server_memory_pressure', 1, 0),
  EtcdMemberRepaired: {
    firing: [
      { etcd_server_recent_repairs: 1, etcd_server_repair_in_progress: 0 },
      { etcd_server_repair_in_progress: 1 },
    ],
    silent: [{ etcd_server_recent_repairs: 0, etcd_server_repair_in_progress: 0 }],
  },
  EtcdManyElections: counter('etcd_server_leader_changes_seen_total', 1, 0.5),
  EtcdRequestsFail: {
    firing: [grants(94, 'FailedPrecondition', 6)],
    silent: [grants(96, 'FailedPrecondition', 4), grants(0, 'OutOfRange', 100)],
  },
  EtcdProposalsFail: counter('etcd_server_proposals_failed_total', 30, 25),
  EtcdDiskSlow: {
    firing: [
      { ...fsyncs(2), ...commits(0) },
      { ...fsyncs(0), ...commits(2) },
    ],
    silent: [{ ...fsyncs(1), ...commits(1) }],
  },
  EtcdPeersSlow: { firing: [roundTrips(2)], silent: [roundTrips(1)] },
  EtcdBackupOld: {
    hours: 50,
    firing: [{ [LAST_BACKUP]: HOUR_SECONDS }],
    // 0 means that there is no backup yet.
    silent: [{ [LAST_BACKUP]: 3 * HOUR_SECONDS }, { [LAST_BACKUP]: 0 }],
  },
  EtcdBackupFails: {
    // A failed backup is retried every five minutes.
    firing: [{ 'etcd_server_backups_total{outcome="failure"}': '0+0.8' }],
    silent: [
      {
        'etcd_server_backups_total{outcome="failure"}': 5,
        'etcd_server_backups_total{outcome="success"}': '0+1',
      },
    ],
  },
  EtcdBackupOverdue: gauge('etcd_server_backup_problem{reason="snapshot_overdue"}', 1, 0),
  EtcdBackupLogLate: gauge('etcd_server_backup_log_lag_seconds', 601, 600),
  EtcdStoreNearlyFull: {
    firing: [backend(100, 81, 81), backend(100, 81)],
    silent: [backend(100, 99, 79), backend(100, 79), backend(0, 81, 81), backend(-1, 81)],
  },
  EtcdCertificateEnds: gauge(
    'etcd_server_certificate_end_timestamp_seconds{side="peer"}',
    13 * DAY_SECONDS,
    15 * DAY_SECONDS,
  ),
}

interface RuleFile {
  readonly groups: readonly { readonly rules: readonly { readonly alert: string }[] }[]
}

const FILE: RuleFile = parse(readFileSync(join(ROOT, 'examples/prometheus-alerts.yml'), 'utf8'))
const RULES = FILE.groups.flatMap(({ rules }) => rules)

const nameOf = (series: string): string => series.replace(/\{.*/, '')
const labelsOf = (series: string): readonly string[] => series.match(/\w+="[^"]*"/g) ?? []
const membersOf = (members: Case): readonly Member[] => [members].flat()

/** Some series exist only with peers, TLS or backups, and some only after a failure. */
async function exportedSeries(directory: string): Promise<readonly string[]> {
  const cluster = await Cluster.start({
    name: 'alert-rules',
    kinds: ['ours', 'ours'],
    flags: ['--peer-auto-tls', `--backup-dir=${join(directory, 'backups')}`],
    adapt: async (options) => ({ ...options, peerUrl: options.peerUrl.replace('http', 'https') }),
  })
  try {
    const [first, second] = cluster.members
    // The second grant finds that the lease exists, and the TTL of the third is too large.
    for (const TTL of [100, 100, 1e10]) {
      const body = JSON.stringify({ ID: 7, TTL })
      await (await fetch(`${first?.clientUrl}/v3/lease/grant`, { method: 'POST', body })).text()
    }
    const scrapeWith = (name: string): Promise<string> =>
      untilReady(name, async () => {
        const text = await (await fetch(`${first?.clientUrl}/metrics`)).text()
        return text.includes(`\n${name}{`) && text
      })
    await scrapeWith('etcd_network_peer_round_trip_time_seconds_bucket')
    await second?.kill()
    const metrics = await scrapeWith('etcd_network_peer_sent_failures_total')
    // Prometheus adds `up`.
    return ['up', ...(metrics.replace(/To="\w+"/g, TO).match(/^\w+(\{.*\})?/gm) ?? [])]
  } finally {
    await cluster.destroy()
  }
}

test('every alert rule has cases', () => {
  expect(Object.keys(CASES)).toEqual(RULES.map(({ alert }) => alert))
})

describeWith(['daemon', 'promtool'], 'the alert rule', () => {
  let directory = ''
  let exported: readonly string[] = []
  beforeAll(async () => {
    directory = temporaryDirectory('alert-rules')
    exported = await exportedSeries(directory)
  })
  afterAll(() => rmSync(directory, { recursive: true, force: true }))

  /** The exported series that has this name and these labels, as Prometheus stores it. */
  function scraped(series: string, instance: number): string {
    const found = exported.find(
      (other) =>
        nameOf(other) === nameOf(series) &&
        labelsOf(series).every((label) => labelsOf(other).includes(label)),
    )
    if (found === undefined) throw new Error(`the member does not export ${series}`)
    return `${nameOf(found)}{${[...labelsOf(found), 'job="etcd"', `instance="m${instance}"`]}}`
  }

  test.each(Object.entries(CASES))('%s fires only on its fault', (alert, cases) => {
    const { firing, silent, hours = 1 } = cases
    const sampleCount = (hours * 60) / SAMPLE_MINUTES
    const testOf = (members: Case, alertCount: number) => ({
      name: JSON.stringify(members),
      interval: `${SAMPLE_MINUTES}m`,
      input_series: membersOf(members).flatMap((member, instance) =>
        Object.entries(member).map(([series, value]) => ({
          series: scraped(series, instance),
          values: `${typeof value === 'number' ? `${value}+0` : value}x${sampleCount}`,
        })),
      ),
      promql_expr_test: [
        {
          expr: `count(ALERTS{alertname="${alert}",alertstate="firing"}) or vector(0)`,
          eval_time: `${hours}h`,
          exp_samples: [{ labels: '{}', value: alertCount }],
        },
      ],
    })
    const tests = [...firing.map((one) => testOf(one, 1)), ...silent.map((one) => testOf(one, 0))]
    const file = join(directory, 'test.yml')
    const groups = [{ name: alert, rules: RULES.filter((rule) => rule.alert === alert) }]
    const evaluation_interval = `${SAMPLE_MINUTES}m`
    // JSON is YAML too.
    writeFileSync(join(directory, 'rules.yml'), JSON.stringify({ groups }))
    writeFileSync(file, JSON.stringify({ rule_files: ['rules.yml'], evaluation_interval, tests }))
    const { stdout, stderr } = spawnSync(placeOf('promtool'), ['test', 'rules', file])
    expect(`${stdout}${stderr}`).toMatch(/SUCCESS/)
  })
})
