import { countText } from '../../../src/base/format/count-text.js'
import { writeAddress } from '../../data/address.js'
import type { Alarm } from '../../data/cluster/alarms.js'
import { sizeText } from '../../data/format-numbers.js'
import { idName } from '../../data/hex-ids.js'
import {
  type ClusterState,
  healthOf,
  isConnected,
  nameOfMember,
  readCluster,
} from '../../member/cluster-reader.js'
import type { MemberEntry, StatusResponse } from '../../member/messages.js'
import { button, type Child, h, link } from '../../page/elements.js'
import { showFormDialog } from '../../page/form-dialog.js'
import { fill, type View, type ViewOptions } from '../../page/view.js'
import { startSnapshotDownload } from './snapshot-job.js'

const card = (title: string, ...children: readonly Child[]): HTMLElement =>
  h('section', { class: 'card' }, h('h2', {}, title), ...children)

/** Maintenance operations. Irreversible ones ask for confirmation. */
export function createMaintenanceView(options: ViewOptions): View {
  const { signal, page } = options
  const region = h('div')
  const load = (): void =>
    void fill({
      ...options,
      region,
      load: async () => {
        const state = await readCluster(page.calls, signal)
        const parts = { ...options, state, reload: load }
        const { kind, advice } = healthOf(state)
        return [
          kind === 'bad' &&
            advice !== undefined &&
            h('p', { class: 'state failure', role: 'alert' }, advice),
          alarmsCard(parts),
          snapshotCard(parts),
          compactCard(parts),
          defragmentCard(parts),
          leaderCard(parts),
        ]
      },
    })
  load()
  return { element: h('div', {}, h('h1', {}, 'Maintenance'), region), show: () => undefined }
}

interface CardOptions extends ViewOptions {
  readonly state: ClusterState
  readonly reload: () => void
}

function alarmsCard({ page, signal, state, reload }: CardOptions): HTMLElement | undefined {
  if (state.alarms.length === 0) return undefined
  const nameOf = ({ memberID, alarm }: Alarm): string =>
    `${alarm} on ${nameOfMember(state, memberID)}`
  /** Undefined = all alarms that are active now. */
  const disarm = async (only: Alarm | undefined): Promise<void> => {
    const { alarms } = await readCluster(page.calls, signal)
    const chosen = alarms.filter(
      (one) => only === undefined || (one.alarm === only.alarm && one.memberID === only.memberID),
    )
    const others = alarms.filter((one) => !chosen.includes(one))
    const effect =
      others.length === 0
        ? 'The cluster will accept writes again. An alarm returns if its cause remains.'
        : `Writes will still be rejected, because these alarms remain: ${others.map(nameOf).join(', ')}.`
    if (chosen.length > 0) {
      await showFormDialog({
        title: `Disarm ${chosen.map(nameOf).join(', ')}?`,
        text: [h('p', {}, effect)],
        action: 'Disarm',
        submit: async () => {
          for (const one of chosen)
            await page.calls.call('maintenance/alarm', { action: 'DEACTIVATE', ...one })
        },
      })
    }
    reload()
  }
  const rows = state.alarms.map((one) =>
    h(
      'p',
      {},
      h('span', { class: 'mark bad' }, one.alarm),
      ` ${nameOfMember(state, one.memberID)} `,
      button('Disarm…', () => disarm(one)),
    ),
  )
  return card(
    'Alarms',
    h(
      'p',
      {},
      'NOSPACE: delete keys and compact, then disarm. CORRUPT: first follow the finding on the Cluster page.',
    ),
    ...rows,
    rows.length > 1 && button('Disarm all…', () => disarm(undefined)),
  )
}

function snapshotCard({ page, state }: CardOptions): HTMLElement {
  const name = nameOfMember(state, state.status.header.member_id)
  return card(
    'Backup',
    h(
      'p',
      {},
      'A snapshot contains this member’s keys, leases, users and roles, including those of the v2 API. ',
      'Restore it with ',
      h('code', {}, 'etcdutl snapshot restore'),
      '.',
    ),
    button('Download a snapshot', async () => startSnapshotDownload(page, name)),
  )
}

function compactCard({ page, signal, reload }: CardOptions): HTMLElement {
  const compact = async (): Promise<void> => {
    const { header } = await page.calls.call<StatusResponse>('maintenance/status', {}, signal)
    const { revision = '0' } = header
    const isDone = await showFormDialog({
      title: 'Compact the history?',
      text: [
        h(
          'p',
          {},
          'Older versions are deleted permanently, so earlier deletions can no longer be undone. Current values are kept.',
        ),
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
      submit: (given) =>
        page.calls.call('kv/compaction', { revision: given.revision, physical: true }),
    })
    if (!isDone) return
    page.notify('The history was compacted.')
    reload()
  }
  return card(
    'Compact',
    h('p', {}, 'Old versions of keys are kept until a compaction.'),
    button('Compact…', compact),
  )
}

function defragmentCard({ page, state, reload }: CardOptions): HTMLElement {
  const { dbSize = '0', dbSizeInUse = '0', header } = state.status
  const defragment = async (): Promise<void> => {
    const isDone = await showFormDialog({
      title: `Defragment ${nameOfMember(state, header.member_id)}?`,
      text: [
        h(
          'p',
          {},
          'The member may respond slowly meanwhile. Defragment one member at a time, and the leader last.',
        ),
      ],
      action: 'Defragment',
      submit: () => page.calls.call('maintenance/defragment'),
    })
    if (!isDone) return
    page.notify('The member was defragmented.')
    reload()
  }
  return card(
    'Defragment',
    h(
      'p',
      {},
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

function leaderCard({ page, signal, state, reload }: CardOptions): HTMLElement {
  const { leader, header } = state.status
  if (leader === undefined)
    return card('Transfer leadership', h('p', {}, 'This member has no leader.'))
  if (leader !== header.member_id) {
    const membersLink = link('the Cluster view', writeAddress('cluster'))
    return card(
      'Transfer leadership',
      h(
        'p',
        {},
        `Only the leader can transfer leadership. Open the console of ${nameOfMember(state, leader)} from `,
        membersLink,
        '.',
      ),
    )
  }
  const move = async (): Promise<void> => {
    const current = await readCluster(page.calls, signal)
    const others = successorsOf(current)
    if (current.status.leader !== leader || others.length === 0) return reload()
    const isDone = await showFormDialog({
      title: 'Transfer leadership?',
      text: [h('p', {}, 'Writes pause briefly during the transfer.')],
      fields: [
        {
          name: 'targetID',
          label: 'New leader',
          options: others.map(({ ID, name = '' }) => [ID, name || idName(ID)]),
        },
      ],
      action: 'Transfer',
      submit: ({ targetID }) => page.calls.call('maintenance/transfer-leadership', { targetID }),
    })
    if (!isDone) return
    page.notify('Leadership was transferred.')
    reload()
  }
  const isAlone = successorsOf(state).length === 0
  return card(
    'Transfer leadership',
    h('p', {}, isAlone ? 'No other voting member is connected.' : 'This member is the leader.'),
    button('Transfer…', move, { disabled: isAlone }),
  )
}
