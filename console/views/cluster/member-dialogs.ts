import { votesText } from '../../data/cluster/quorum.js'
import {
  checkStartSettings,
  type StartSettings,
  startCommand,
  urlsIn,
} from '../../data/cluster/start-command.js'
import { idName } from '../../data/hex-ids.js'
import {
  type ClusterState,
  isConnected,
  nameOfMember,
  readMembers,
  votersOf,
} from '../../member/cluster-reader.js'
import type { MemberEntry } from '../../member/messages.js'
import { act, oneChange } from '../../page/act.js'
import type { Child } from '../../page/elements.js'
import { h } from '../../page/elements.js'
import { type FormField, showFormDialog, showNotice } from '../../page/form-dialog.js'
import type { Page } from '../../page/view.js'

interface MemberAddResponse {
  readonly member: MemberEntry
  readonly members: readonly MemberEntry[]
}

const NAME: FormField = { name: 'name', label: 'Name' }
const CLIENT_URLS: FormField = {
  name: 'clientURLs',
  label: 'Client URLs',
  isOptional: true,
  hint: 'URLs at which clients reach it, such as http://10.0.0.4:2379. Without them, it serves only localhost.',
}

const settingsOf = ({
  name = '',
  clientURLs = '',
}: Readonly<Record<string, string>>): StartSettings => ({
  name: name.trim(),
  clientUrls: urlsIn(clientURLs),
})

const showStartCommand = (command: string): Promise<boolean> =>
  showFormDialog({
    title: 'Start the new member',
    text: [
      'Run this command on its host, with an empty data directory:',
      h('pre', { class: 'command', tabindex: 0 }, command),
      'Add the other flags that your members use, such as certificates.',
    ],
    action: 'Done',
    isNotice: true,
  })

/**
 * The dialogs for membership changes. Each names the member and explains the effect on the quorum.
 */
export function memberDialogs(page: Page, state: ClusterState) {
  return {
    async add(): Promise<void> {
      const { count, connected } = votersOf(state)
      let command = ''
      const isDone = await act(page, {
        title: 'Add a member',
        fields: [
          NAME,
          {
            name: 'peerURLs',
            label: 'Peer URLs',
            hint: 'Comma-separated URLs at which the other members reach it, such as http://10.0.0.4:2380.',
          },
          CLIENT_URLS,
          {
            name: 'isLearner',
            label: 'As a learner',
            type: 'checkbox',
            value: 'on',
            hint: `A learner receives the data, but does not vote until you promote it. A voter counts toward the quorum even before it starts: the cluster would have ${votesText({ count: count + 1, connected })}`,
          },
        ],
        action: 'Add',
        submit: async (given, calls) => {
          const settings = settingsOf(given)
          checkStartSettings(settings, await readMembers(calls))
          const { member, members } = await calls.call<MemberAddResponse>('cluster/member/add', {
            peerURLs: urlsIn(given.peerURLs ?? ''),
            isLearner: given.isLearner !== undefined,
          })
          command = startCommand(settings, member, members)
          return 'The member was added.'
        },
      })
      if (isDone) await showStartCommand(command)
    },

    /** Shows the command for a member that was added, but has not started. */
    async showCommand(member: MemberEntry): Promise<void> {
      let command = ''
      const isDone = await showFormDialog({
        title: 'Start command',
        text: [identity(member), 'The cluster learns these settings when the member starts.'],
        fields: [NAME, CLIENT_URLS],
        action: 'Show',
        submit: async (given) => {
          const members = await readMembers(page.calls)
          checkStartSettings(settingsOf(given), members)
          command = startCommand(settingsOf(given), member, members)
        },
      })
      if (isDone) await showStartCommand(command)
    },

    async promote(member: MemberEntry): Promise<void> {
      const { count, connected } = votersOf(state)
      const runs = isConnected(state, member.ID) === true
      const after = { count: count + 1, connected: connected + (runs ? 1 : 0) }
      const name = nameOfMember(state, member.ID)
      await act(page, {
        title: `Promote ${name}?`,
        text: [identity(member), `It becomes a voter. The cluster will have ${votesText(after)}`],
        action: 'Promote',
        submit: oneChange('cluster/member/promote', { ID: member.ID }, `${name} was promoted.`),
      })
    },

    async remove(member: MemberEntry): Promise<void> {
      const name = nameOfMember(state, member.ID)
      if (votersOf(state, member.ID).count === 0) {
        const reason =
          'It is the only voter, and a cluster needs one. Add or promote another member first.'
        await showNotice(`${name} cannot be removed`, reason)
        return
      }
      await act(page, {
        title: `Remove ${name}?`,
        text: [identity(member), ...removalTexts(state, member)],
        action: 'Remove',
        isDangerous: true,
        submit: oneChange('cluster/member/remove', { ID: member.ID }, `${name} was removed.`),
      })
    },
  }
}

const identity = ({ ID, peerURLs = [] }: MemberEntry): HTMLElement =>
  h('p', { class: 'code' }, `${idName(ID)} ${peerURLs.join(' ')}`)

/** The consequences of removing a member, most important first. */
function removalTexts(state: ClusterState, member: MemberEntry): readonly Child[] {
  const { ID, isLearner = false } = member
  const { status } = state
  const others = votersOf(state, ID)
  return [
    isLearner
      ? 'It is a learner, so the quorum does not change.'
      : `The cluster will have ${votesText(others)}`,
    ID === status.leader && 'It is the leader, so writes pause until a new leader is elected.',
    ID === status.header.member_id &&
      'It serves this console. Afterwards, use the console of another member.',
    'A removed member cannot rejoin with its data. You can add it again with an empty data directory.',
  ]
}
