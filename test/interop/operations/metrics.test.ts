// Goal: etcd's dashboards find their series here. Method: run the same session on etcd 3.7 and on
// our member; their metric families may differ only as listed, and both must follow the same text
// format.
import { expect, test } from 'vitest'
import { Cluster } from '../support/cluster.js'
import type { MemberKind } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'

const OF_NODE = /^nodejs_/
/** etcd counts these too, and never registers them. */
const UNREGISTERED = /^etcd_debugging_store_(reads|writes)_failed_total /
const ONLY_OURS = [
  // Those of 3.5 and of the v2 API.
  'etcd_debugging_mvcc_range_total',
  ...['etcd_debugging_store_reads_total', 'etcd_debugging_store_writes_total'],
  ...['etcd_disk_free_bytes', 'etcd_disk_growth_rejected'],
  ...['etcd_disk_size_bytes', 'etcd_disk_space_low'],
  ...['etcd_server_audit_lines_lost_total', 'etcd_server_authentications_delayed_total'],
  'etcd_server_authentications_total',
  'etcd_server_backup_last_restore_timestamp_seconds',
  'etcd_server_backup_last_success_timestamp_seconds',
  'etcd_server_backup_log_lag_seconds',
  'etcd_server_backup_loss_window_seconds',
  ...['etcd_server_dead_members', 'etcd_server_dead_members_removed_total'],
  'etcd_server_election_timeout_seconds',
  'etcd_server_heartbeat_interval_seconds',
  'etcd_server_log_lines_lost_total',
  'etcd_server_memory_budget_bytes',
  'etcd_server_memory_rejections_total',
  'etcd_server_memory_reserved_bytes',
  'etcd_server_proposals_inflight_bytes',
  'etcd_server_proposals_inflight_limit_bytes',
  'etcd_server_proposals_queued',
  'etcd_server_proposals_queued_bytes',
  'etcd_server_proposals_queued_seconds_total',
  'etcd_server_quota_backend_used_bytes',
  'etcd_server_recent_repairs',
  'etcd_server_redirected_calls_total',
  'etcd_server_release',
  'etcd_server_repair_in_progress',
  'etcd_server_unhealthy',
  'process_cpu_system_seconds_total',
  'process_cpu_user_seconds_total',
  'process_heap_bytes',
]

const SESSION = [
  ['put', 'k', 'one'],
  ['put', 'k', 'two'],
  ['get', 'k'],
  ['del', 'k'],
  ['lease', 'grant', '100'],
  ['compact', '3'],
  ['endpoint', 'status'],
] as const

const familiesOf = (page: string): readonly string[] =>
  [...page.matchAll(/^# TYPE (.*)$/gm)].map((match) => match[1] ?? '')

describeWith(['daemon', 'etcd-3.7', 'etcdctl'], '/metrics after the same session', () => {
  async function pageAfterSession(kind: MemberKind): Promise<string> {
    const flags = ['--metrics=extensive']
    const cluster = await Cluster.start({ name: 'metrics', kinds: [kind], flags })
    try {
      for (const args of SESSION) await cluster.ctl(args)
      return await (await fetch(`${cluster.endpoints[0]}/metrics`)).text()
    } finally {
      await cluster.destroy()
    }
  }

  test('has the families of etcd 3.7, except for listed differences', async () => {
    const theirs = familiesOf(await pageAfterSession('etcd-3.7'))
    const page = await pageAfterSession('ours')
    const ours = familiesOf(page)
    expect(theirs.filter((family) => !ours.includes(family))).toEqual([])
    const more = ours.filter(
      (family) => !OF_NODE.test(family) && !theirs.includes(family) && !UNREGISTERED.test(family),
    )
    expect(more.map((family) => family.split(' ')[0])).toEqual(ONLY_OURS)
    expect(ours).toEqual([...ours].sort())
    expect(page).not.toMatch(/\n\n/)
    expect(page).toMatch(/etcd_disk_backend_commit_duration_seconds_count [1-9]/)
  })
})
