import { countText } from '../../../src/base/format/count-text.js'
import { quantileBetween } from '../../../src/diagnosis/histogram.js'
import type { MemberMetrics } from '../../../src/diagnosis/member-metrics.js'
import { writeAddress } from '../../data/address.js'
import { latencyText, rateText, sizeText } from '../../data/format-numbers.js'
import {
  type ClusterState,
  healthOf,
  nameOfMember,
  readCluster,
} from '../../member/cluster-reader.js'
import type { Child } from '../../page/elements.js'
import { button, fact, h, keyed, link, paragraph, titleBar } from '../../page/elements.js'
import { live } from '../../page/live.js'
import type { View, ViewOptions } from '../../page/view.js'
import { diagnosisCards } from './diagnosis-cards.js'
import { memberDialogs } from './member-dialogs.js'
import { membersTable } from './members-table.js'
import { metricCard } from './metric-card.js'
import { tenantsCard } from './tenants-card.js'

const P99 = 0.99
const FSYNC = 'etcd_disk_wal_fsync_duration_seconds'
const COMMIT = 'etcd_disk_backend_commit_duration_seconds'
/** The fraction of the quota at which the backend counts as nearly full. */
const HIGH_USE = 0.8

/** The cluster's status and current load, as this member sees them. */
export function createClusterView({ page, signal }: ViewOptions): View {
  const region = h('div')
  const rates = createRates()
  const diagnosis = diagnosisCards({ page, signal })
  const load = async (): Promise<Child[]> => {
    const state = await readCluster(page.calls, signal)
    const dialogs = memberDialogs(page, state)
    rates.show(state.metrics)
    diagnosis.update(state)
    const add = button('Add a member…', dialogs.add)
    const title = titleBar('Members', add)
    return [
      ...healthBoxes(state),
      ...alarmBoxes(state),
      summaryCard(state),
      diagnosis.findings,
      rates.element,
      keyed('members', h('section', { class: 'card' }, title, membersTable(state, dialogs))),
      diagnosis.backups,
      tenantsCard(state.metrics),
    ]
  }
  live({ page, signal, region, load })
  return { element: h('div', {}, h('h1', {}, 'Cluster'), region), show: () => undefined }
}

const HEALTH_MARKS = { good: 'mark good', weak: 'mark weak', bad: 'mark bad' } as const

function summaryCard(state: ClusterState): HTMLElement {
  const { status, metrics } = state
  const health = healthOf(state)
  const own = status.header.member_id
  const quota = metrics?.value('etcd_server_quota_backend_bytes') ?? 0
  const size = metrics?.value('etcd_server_quota_backend_used_bytes') || Number(status.dbSize ?? 0)
  const keys = metrics?.value('etcd_debugging_mvcc_keys_total')
  const release = metrics?.release
  const leader = status.leader
  return h(
    'dl',
    { class: 'card facts current-only' },
    fact('Cluster', h('span', { class: HEALTH_MARKS[health.kind] }, health.text)),
    fact('This member', nameOfMember(state, own)),
    fact(
      'Leader',
      leader === undefined
        ? h('span', { class: 'mark bad' }, 'no leader')
        : nameOfMember(state, leader),
    ),
    release !== undefined && fact('Release', release),
    fact('etcd version', status.version),
    keys !== undefined && fact('Keys', countText(keys)),
    fact('Revision', countText(status.header.revision ?? '0')),
    fact('Raft term', countText(status.raftTerm ?? '0')),
    fact('Raft index', countText(status.raftIndex ?? '0')),
    fact(
      'Database',
      quota > 0 ? `${sizeText(size)} of ${sizeText(quota)}` : sizeText(size),
      quota > 0 &&
        h('meter', {
          value: size / quota,
          high: HIGH_USE,
          optimum: 0,
          'aria-label': 'Backend quota usage',
        }),
    ),
  )
}

/** Reports the members that `--replace-dead-members-after` has declared dead. */
function deadText({ metrics }: ClusterState): string {
  const count = metrics?.value('etcd_server_dead_members') ?? 0
  if (count === 0) return ''
  const what = count === 1 ? '1 member is considered dead' : `${count} members are considered dead`
  return ` ${what}: the cluster removes a dead member once a replacement has joined.`
}

/** Shows the cluster's problem and its remedy, if there is one. */
function healthBoxes(state: ClusterState): HTMLElement[] {
  const { kind, advice } = healthOf(state)
  if (advice === undefined) return []
  const isBad = kind === 'bad'
  const attributes = {
    class: isBad ? 'state failure' : 'state weak',
    role: isBad ? 'alert' : 'status',
  }
  return [h('div', attributes, paragraph(advice, deadText(state)))]
}

const ALARMS: Readonly<Record<string, string>> = {
  NOSPACE: 'The backend quota is exhausted: the cluster rejects writes that need space.',
  CORRUPT: 'Its data differs from that of the other members: the cluster rejects all writes.',
}

function alarmBoxes({ alarms, members, status }: ClusterState): HTMLElement[] {
  const boxes = alarms.map(({ memberID, alarm }) =>
    h(
      'div',
      { class: 'state failure', role: 'alert' },
      paragraph(
        `${members.find(({ ID }) => ID === memberID)?.name ?? ''}: alarm ${alarm}. `,
        ALARMS[alarm],
      ),
      link('Open Maintenance', writeAddress('maintenance')),
    ),
  )
  // Other boxes already report these errors.
  const errors = (status.errors ?? []).filter((text) => !/NOSPACE|CORRUPT|no leader$/.test(text))
  return [...boxes, ...errors.map((text) => h('div', { class: 'state failure' }, text))]
}

/** Cards that compare each scrape with the one before. */
function createRates(): {
  readonly element: HTMLElement
  show(metrics: MemberMetrics | undefined): void
} {
  const puts = metricCard('Puts per second')
  const ranges = metricCard('Ranges per second')
  const watchers = metricCard('Watchers')
  const fsync = metricCard('WAL fsync, p99')
  const commit = metricCard('Backend commit, p99')
  const cards = [puts, ranges, watchers, fsync, commit]
  let before: MemberMetrics | undefined
  let beforeMs = 0
  const element = h(
    'dl',
    { class: 'cards', 'aria-label': 'Current load of this member' },
    ...cards.map((card) => card.element),
  )
  return {
    element,
    show(now) {
      element.hidden = now === undefined
      if (now === undefined) return
      const nowMs = performance.now()
      for (const [card, name] of [
        [puts, 'etcd_mvcc_put_total'],
        [ranges, 'etcd_mvcc_range_total'],
      ] as const) {
        const increase = before && now.increaseSince(before, name)
        card.show(increase && (1000 * increase) / (nowMs - beforeMs), rateText)
      }
      const watching = now.value('etcd_debugging_mvcc_watcher_total')
      watchers.show(watching, countText)
      for (const [card, name] of [
        [fsync, FSYNC],
        [commit, COMMIT],
      ] as const) {
        const latency = quantileBetween(before?.histogram(name), now.histogram(name), P99)
        // Without writes since the last scrape, keep showing the previous value.
        if (latency !== undefined || before === undefined) card.show(latency, latencyText)
      }
      before = now
      beforeMs = nowMs
    },
  }
}
