import type { MemberMetrics } from '../../../src/diagnosis/member-metrics.js'
import { consoleUrl } from '../../data/cluster/console-url.js'
import { latencyText } from '../../data/format-numbers.js'
import { idName } from '../../data/hex-ids.js'
import { type ClusterState, isConnected, nameOfMember } from '../../member/cluster-reader.js'
import type { MemberEntry } from '../../member/messages.js'
import { bar, button, type Child, h, keyed, link, row, table } from '../../page/elements.js'
import type { memberDialogs } from './member-dialogs.js'

export function membersTable(
  state: ClusterState,
  actions: ReturnType<typeof memberDialogs>,
): HTMLElement {
  const { status, members } = state
  const own = status.header.member_id
  const rows = members.map((member) => {
    const { ID, name, clientURLs = [], peerURLs = [], isLearner = false } = member
    const role = roleOf(state, member)
    const href = consoleUrl(clientURLs)
    const isOwn = ID === own
    /** Without the member's name, the buttons of all rows sound alike in a screen reader. */
    const of = (action: string) => ({ 'aria-label': `${action} ${nameOfMember(state, ID)}` })
    const cells = row(
      [
        name === undefined || name === '' ? '(not started)' : name,
        h('div', { class: 'note code id' }, idName(ID)),
      ],
      h('span', { class: ROLE_MARKS[role] }, role),
      isOwn ? 'this member' : connection(state, ID),
      [...lines('clients', clientURLs), ...lines('peers', peerURLs)],
      bar(
        !isOwn &&
          href !== undefined &&
          link('Console', href, { class: 'button', ...of('Console of') }),
        !name &&
          button('Start command…', () => actions.showCommand(member), of('Start command of')),
        isLearner && !!name && button('Promote…', () => actions.promote(member), of('Promote')),
        button('Remove…', () => actions.remove(member), { class: 'danger', ...of('Remove') }),
      ),
    )
    return keyed(ID, cells)
  })
  return table('Members', ['Name', 'Role', 'Connection', 'URLs', ''], rows)
}

type Role = 'leader' | 'follower' | 'learner' | 'unreachable'
const ROLE_MARKS: Readonly<Record<Role, string>> = {
  leader: 'mark good',
  follower: 'mark',
  learner: 'mark',
  unreachable: 'mark bad',
}

/** The role of a disconnected member is unknown, and so is whether it is running. */
function roleOf(state: ClusterState, { ID, isLearner = false }: MemberEntry): Role {
  if (isConnected(state, ID) === false) return 'unreachable'
  if (isLearner) return 'learner'
  return ID === state.status.leader ? 'leader' : 'follower'
}

/** One line per URL, labelled with who connects to it. */
const lines = (users: string, urls: readonly string[]): Child[] =>
  urls.map((url) =>
    h(
      'div',
      { class: 'url' },
      h('span', { class: 'note' }, users),
      h('span', { class: 'code' }, url),
    ),
  )

/** The state of the connection to another member, according to this member's metrics. */
function connection(state: ClusterState, id: string): Child {
  const connected = isConnected(state, id)
  if (connected === undefined) return '–'
  if (!connected) return h('span', { class: 'mark bad' }, 'not connected')
  return h(
    'span',
    { class: 'mark good', title: 'Mean round-trip time' },
    `connected${roundTrip(state.metrics, idName(id))}`,
  )
}

function roundTrip(metrics: MemberMetrics | undefined, peer: string): string {
  const metric = (part: string): number =>
    metrics
      ?.samples(`etcd_network_peer_round_trip_time_seconds_${part}`)
      .find(({ labels }) => labels.To === peer)?.value ?? 0
  return metric('count') > 0 ? `, ${latencyText(metric('sum') / metric('count'))}` : ''
}
