// Goal: the cluster page runs doctor's checks on every member, invents no problem for a member that it cannot see into, and
// shows each member's backups. Method: reports built from metrics text.
import { expect, test } from 'vitest'
import { backupsOf } from '../../../../console/data/cluster/backup-state.js'
import { type ClusterReport, diagnose } from '../../../../console/data/cluster/examination.js'
import { MemberMetrics } from '../../../../src/diagnosis/member-metrics.js'

const NOW_SECONDS = 1_800_000_000
const HEALTHY = {
  etcd_server_has_leader: 1,
  etcd_server_proposals_committed_total: 90_000,
  etcd_server_proposals_applied_total: 90_000,
  etcd_server_quota_backend_bytes: 2 ** 31,
  etcd_mvcc_db_total_size_in_bytes: 4096,
}
type State = Readonly<Record<string, number>> | 'down' | 'etcd'

function reportOf(...states: readonly State[]): ClusterReport {
  const members = states.map((state, at) => {
    const lines = typeof state === 'string' ? [] : Object.entries({ ...HEALTHY, ...state })
    const text = lines.map((line) => line.join(' ')).join('\n')
    return {
      member: { ID: String(at + 1), name: `m${at + 1}`, clientURLs: [`http://m${at + 1}:2379`] },
      isUp: state !== 'down',
      metrics: text === '' ? undefined : new MemberMetrics(text),
      clockAheadMs: 3_600_000,
    }
  })
  const indexes = { raftIndex: '90000', raftAppliedIndex: '90000' }
  const status = { header: { member_id: '1' }, version: '3.7.0', leader: '1', ...indexes }
  return { status, members, nowMs: NOW_SECONDS * 1000, user: undefined }
}
const problemsOf = (report: ClusterReport): string[] =>
  diagnose(report).findings.flatMap(({ severity, about }) => (severity === 'advice' ? [] : [about]))

test("a healthy cluster has no problem, even if the browser's clock is wrong", () => {
  expect(problemsOf(reportOf({}, {}, {}))).toEqual([])
})

test('problems of other members are found', () => {
  expect(problemsOf(reportOf({}, { etcd_server_proposals_applied_total: 7 }, {}))).toEqual(['m2'])
  expect(problemsOf(reportOf({}, {}, 'down'))).toEqual(['m3', 'cluster'])
})

test('a nearly full disk is a problem, and rejected puts are one of the cluster', () => {
  const low = { etcd_disk_space_low: 1 }
  expect(problemsOf(reportOf({}, low, {}))).toEqual(['m2'])
  expect(problemsOf(reportOf({ etcd_disk_growth_rejected: 1 }, low, low))).toEqual([
    'cluster',
    'm2',
    'm3',
  ])
})

test.each([
  'no_leader',
  'disk_full',
  'disk_stalled',
  'apply_lag',
])('the health state %s is shown', (reason) => {
  const report = reportOf({}, { [`etcd_server_unhealthy{reason="${reason}"}`]: 1 }, {})
  expect(diagnose(report).findings[0]).toMatchObject({
    severity: 'broken',
    about: 'm2',
    what: expect.stringContaining(reason),
  })
})

test('an etcd member counts as running, and is listed as not checked', () => {
  const report = reportOf({}, 'etcd', 'etcd')
  expect(problemsOf(report)).toEqual([])
  expect(diagnose(report).unchecked.join('\n')).toContain('Version, lag and space of m2, m3')
})

test('backups are listed for the members that make or attempt them', () => {
  const working = {
    etcd_server_backup_last_success_timestamp_seconds: NOW_SECONDS,
    etcd_server_backup_log_lag_seconds: 4,
  }
  const failing = {
    'etcd_server_backups_total{outcome="failure"}': 3,
    'etcd_server_backup_problem{reason="snapshot_failing"}': 1,
  }
  expect(backupsOf(reportOf({}, working, failing, 'down'))).toEqual([
    {
      name: 'm2',
      problems: [],
      lastBackupMs: NOW_SECONDS * 1000,
      archiveLagSeconds: 4,
      failures: 0,
    },
    { name: 'm3', problems: ['snapshots are failing'], failures: 3 },
  ])
})
