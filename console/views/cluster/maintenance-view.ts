import { countOf, countText } from '../../../src/base/format/count-text.js'
import { writeAddress } from '../../data/address.js'
import type { Alarm } from '../../data/cluster/alarms.js'
import { diagnoseSpace } from '../../data/cluster/examination.js'
import { sizeText } from '../../data/format-numbers.js'
import {
  type ClusterState,
  healthOf,
  isConnected,
  nameOfMember,
  readCluster,
} from '../../member/cluster-reader.js'
import type { MemberEntry, StatusResponse } from '../../member/messages.js'
import { readClusterReport } from '../../member/report-reader.js'
import { act, oneChange } from '../../page/act.js'
import { button, type Child, card, h, link, paragraph } from '../../page/elements.js'
import { live } from '../../page/live.js'
import type { View, ViewOptions } from '../../page/view.js'
import { findingsContent } from './diagnosis-cards.js'
import { startSnapshotDownload } from './snapshot-job.js'

/** Each check of the space scrapes the metrics of every member. */
const SPACE_INTERVAL_MS = 10_000

/** Maintenance operations. Irreversible ones ask for confirmation. */
export function createMaintenanceView(options: ViewOptions): View {
  const { signal, page } = options
  const region = h('div')
  const space = h('div')
  const loadSpace = async (): Promise<Child[]> => {
    const state = await readCluster(page.calls, signal)
    const findings = diagnoseSpace(await readClusterReport(page.calls, state, signal))
    return [findings.length > 0 && card('Space', ...findingsContent(findings))]
  }
  const load = async (): Promise<Child[]> => {
    const state = await readCluster(page.calls, signal)
    const parts = { ...options, state }
    const { kind, advice } = healthOf(state)
    return [
      kind === 'bad' &&
        advice !== undefined &&
        h('p', { class: 'state failure', role: 'alert' }, advice),
      alarmsCard(parts),
      space,
      snapshotCard(parts),
      compactCard(parts),
      defragmentCard(parts),
      leaderCard(parts),
    ]
  }
  live({ ...options, region, load })
  live({ ...options, region: space, load: loadSpace, intervalMs: SPACE_INTERVAL_MS })
  return { element: h('div', {}, h('h1', {}, 'Maintenance'), region), show: () => undefined }
}

interface CardOptions extends ViewOptions {
  readonly state: ClusterState
}

function alarmsCard({ page, state }: CardOptions): HTMLElement | undefined {
  if (state.alarms.length === 0) return undefined
  const nameOf = ({ memberID, alarm }: Alarm): string =>
    `${alarm} on ${nameOfMember(state, memberID)}`
  const disarm = async (chosen: readonly Alarm[]): Promise<void> => {
    const others = state.alarms.filter((one) => !chosen.includes(one))
    const effect =
      others.length === 0
        ? 'The cluster will accept writes again. An alarm returns if its cause remains.'
        : `Writes will still be rejected, because these alarms remain: ${others.map(nameOf).join(', ')}.`
    await act(page, {
      title: `Disarm ${chosen.map(nameOf).join(', ')}?`,
      text: [effect],
      action: 'Disarm',
      submit: async (_, calls) => {
        for (const one of chosen)
          await calls.call('maintenance/alarm', { action: 'DEACTIVATE', ...one })
        return `${countOf(chosen.length, 'alarm was', 'alarms were')} disarmed.`
      },
    })
  }
  const rows = state.alarms.map((one) =>
    paragraph(
      h('span', { class: 'mark bad' }, one.alarm),
      ` ${nameOfMember(state, one.memberID)} `,
      button('Disarm…', () => disarm([one])),
    ),
  )
  return card(
    'Alarms',
    paragraph(
      'NOSPACE: delete keys and compact, then disarm. CORRUPT: first follow the finding on the Cluster page.',
    ),
    ...rows,
    rows.length > 1 && button('Disarm all…', () => disarm(state.alarms)),
  )
}

function snapshotCard({ page, state }: CardOptions): HTMLElement {
  const name = nameOfMember(state, state.status.header.member_id)
  return card(
    'Backup',
    paragraph(
      'A snapshot contains this member’s keys, leases, users and roles, including those of the v2 API. ',
      'Restore it with ',
      h('code', {}, 'etcdutl snapshot restore'),
      '.',
    ),
    button('Download a snapshot', async () => startSnapshotDownload(page, name)),
  )
}

function compactCard({ page, signal }: CardOptions): HTMLElement {
  const compact = async (): Promise<void> => {
    const { header } = await page.calls.call<StatusResponse>('maintenance/status', {}, signal)
    const { revision = '0' } = header
    await act(page, {
      title: 'Compact the history?',
      text: [
        'Older versions are deleted permanently, so earlier deletions can no longer be undone. Current values are kept.',
      ],
      fields: [
        {
          name: 'revision',
          label: 'Up to revision',
          type: 'number',
          value: revision,
          hint: `The current revision is ${countText(revision)}.`,
        },
      ],
      action: 'Compact',
      isDangerous: true,
      submit: oneChange('kv/compaction', { physical: true }, 'The history was compacted.'),
    })
  }
  return card(
    'Compact',
    paragraph('Old versions of keys are kept until a compaction.'),
    button('Compact…', compact),
  )
}

function defragmentCard({ page, state }: CardOptions): HTMLElement {
  const { dbSize = '0', dbSizeInUse = '0', header } = state.status
  const defragment = async (): Promise<void> => {
    await act(page, {
      title: `Defragment ${nameOfMember(state, header.member_id)}?`,
      text: [
        'The member may respond slowly meanwhile. Defragment one member at a time, and the leader last.',
      ],
      action: 'Defragment',
      submit: oneChange('maintenance/defragment', {}, 'The member was defragmented.'),
    })
  }
  return card(
    'Defragment',
    paragraph(
      `Reclaims the disk space of compacted revisions. Currently ${sizeText(Number(dbSizeInUse))} of ${sizeText(Number(dbSize))} are in use.`,
    ),
    button('Defragment this member…', defragment),
  )
}

/** The voters that can take over from the leader. */
const successorsOf = (state: ClusterState): readonly MemberEntry[] =>
  state.members.filter(
    ({ ID, isLearner }) =>
      ID !== state.status.leader && isLearner !== true && isConnected(state, ID) !== false,
  )

function leaderCard({ page, state }: CardOptions): HTMLElement {
  const { leader, header } = state.status
  if (leader === undefined)
    return card('Transfer leadership', paragraph('This member has no leader.'))
  if (leader !== header.member_id) {
    const membersLink = link('the Cluster view', writeAddress('cluster'))
    return card(
      'Transfer leadership',
      paragraph(
        `Only the leader can transfer leadership. Open the console of ${nameOfMember(state, leader)} from `,
        membersLink,
        '.',
      ),
    )
  }
  const others = successorsOf(state)
  const move = async (): Promise<void> => {
    await act(page, {
      title: 'Transfer leadership?',
      text: ['Writes pause briefly during the transfer.'],
      fields: [
        {
          name: 'targetID',
          label: 'New leader',
          options: others.map(({ ID }) => [ID, nameOfMember(state, ID)]),
        },
      ],
      action: 'Transfer',
      submit: oneChange('maintenance/transfer-leadership', {}, 'Leadership was transferred.'),
    })
  }
  const isAlone = others.length === 0
  return card(
    'Transfer leadership',
    paragraph(isAlone ? 'No other voting member is connected.' : 'This member is the leader.'),
    button('Transfer…', move, { disabled: isAlone }),
  )
}
