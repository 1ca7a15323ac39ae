import { votesText } from '../../data/cluster/quorum.js'
import { idName } from '../../data/hex-ids.js'
import { shellWord } from '../../data/shell-word.js'
import {
  type ClusterState,
  isConnected,
  nameOfMember,
  votersOf,
} from '../../member/cluster-reader.js'
import type { MemberEntry } from '../../member/messages.js'
import { h } from '../../page/elements.js'
import { showFormDialog } from '../../page/form-dialog.js'
import type { Page } from '../../page/view.js'

interface MemberDialogsOptions {
  readonly page: Page
  /** Returns the latest cluster state. Called when a dialog opens. */
  readonly state: () => ClusterState
  readonly onDone: () => void
}

interface MemberAddResponse {
  readonly member: MemberEntry
  readonly members: readonly MemberEntry[]
}

/**
 * The dialogs for membership changes. Each names the member and explains the effect on the quorum.
 */
export function memberDialogs({ page, state, onDone }: MemberDialogsOptions) {
  const { calls } = page
  return {
    async add(): Promise<void> {
      const { count, connected } = votersOf(state())
      let name = ''
      let added: MemberAddResponse | undefined
      const isDone = await showFormDialog({
        title: 'Add a member',
        fields: [
          { name: 'name', label: 'Name' },
          {
            name: 'peerURLs',
            label: 'Peer URLs',
            hint: 'Comma-separated URLs at which the other members reach it, such as http://10.0.0.4:2380.',
          },
          {
            name: 'isLearner',
            label: 'As a learner',
            type: 'checkbox',
            value: 'on',
            hint: `A learner receives the data, but does not vote until you promote it. A voter counts toward the quorum even before it starts: the cluster would have ${votesText({ count: count + 1, connected })}`,
          },
        ],
        action: 'Add',
        submit: async ({ peerURLs = '', isLearner, ...given }) => {
          name = given.name?.trim() ?? ''
          added = await calls.call<MemberAddResponse>('cluster/member/add', {
            peerURLs: peerURLs.split(/[\s,]+/).filter((url) => url !== ''),
            isLearner: isLearner !== undefined,
          })
        },
      })
      if (!isDone || added === undefined) return
      onDone()
      await showFormDialog({
        title: `Start ${name}`,
        text: [
          h('p', {}, 'The member was added. Start it with an empty data directory:'),
          h('pre', { class: 'command', tabindex: 0 }, startCommand(name, added)),
          h(
            'p',
            {},
            'Add the other flags that your members use, such as client URLs and certificates.',
          ),
        ],
        action: 'Done',
        isNotice: true,
      })
    },

    async promote(member: MemberEntry): Promise<void> {
      const { count, connected } = votersOf(state())
      const runs = isConnected(state(), member.ID) === true
      const after = { count: count + 1, connected: connected + (runs ? 1 : 0) }
      const name = nameOfMember(state(), member.ID)
      const isDone = await showFormDialog({
        title: `Promote ${name}?`,
        text: [
          identity(member),
          h('p', {}, `It becomes a voter. The cluster will have ${votesText(after)}`),
        ],
        action: 'Promote',
        submit: () => calls.call('cluster/member/promote', { ID: member.ID }),
      })
      if (!isDone) return
      page.notify(`${name} was promoted.`)
      onDone()
    },

    async remove(member: MemberEntry): Promise<void> {
      const name = nameOfMember(state(), member.ID)
      const isDone = await showFormDialog({
        title: `Remove ${name}?`,
        text: [identity(member), ...removalTexts(state(), member).map((text) => h('p', {}, text))],
        action: 'Remove',
        isDangerous: true,
        submit: () => calls.call('cluster/member/remove', { ID: member.ID }),
      })
      if (!isDone) return
      page.notify(`${name} was removed.`)
      onDone()
    },
  }
}

const identity = ({ ID, peerURLs = [] }: MemberEntry): HTMLElement =>
  h('p', { class: 'code' }, `${idName(ID)} ${peerURLs.join(' ')}`)

/** The consequences of removing a member, most important first. */
function removalTexts(state: ClusterState, member: MemberEntry): readonly string[] {
  const { ID, isLearner = false } = member
  const { status } = state
  const others = votersOf(state, ID)
  return [
    ...(isLearner
      ? ['It is a learner, so the quorum does not change.']
      : [`The cluster will have ${votesText(others)}`]),
    ...(ID === status.leader
      ? ['It is the leader, so writes pause until a new leader is elected.']
      : []),
    ...(ID === status.header.member_id
      ? ['It serves this console. Afterwards, use the console of another member.']
      : []),
    'A removed member cannot rejoin with its data. You can add it again with an empty data directory.',
  ]
}

/**
 * The command that starts a new member. Other unstarted members have no name, so their id is used.
 */
function startCommand(name: string, { member, members }: MemberAddResponse): string {
  const urls = (member.peerURLs ?? []).join(',')
  const cluster = members.flatMap((one) => {
    const called = one.ID === member.ID ? name : one.name || idName(one.ID)
    return (one.peerURLs ?? []).map((url) => `${called}=${url}`)
  })
  return [
    `etcd --name ${shellWord(name)}`,
    `--initial-advertise-peer-urls ${shellWord(urls)}`,
    `--listen-peer-urls ${shellWord(urls)}`,
    '--initial-cluster-state existing',
    `--initial-cluster ${shellWord(cluster.join(','))}`,
  ].join(' \\\n  ')
}
