import { idToHex, memberId } from '../../../../base/ids.js'
import type { Command } from '../../../../cli/command.js'
import { badArguments, CommandFailure, EXIT } from '../../../../cli/command-failure.js'
import { switchFlag, textFlag } from '../../../../cli/flag.js'
import { goQuote, UINT64 } from '../../../../cli/go-value.js'
import type { Printable } from '../../../../cli/printable.js'
import { METHODS } from '../../../../client/methods.js'
import { parseServerUrls } from '../../../../config/urls/server-url.js'
import {
  MemberAddResponse,
  type MemberListResponse,
  MemberPromoteResponse,
  MemberRemoveResponse,
  MemberUpdateResponse,
} from '../../../../wire/rpc.js'
import { parseInBase } from '../../arguments/number-argument.js'
import { memberListOutput, membershipOutput } from '../../output/members.js'
import type { Run, Session } from '../../session/session.js'
import { OWN_COMMANDS } from '../own-commands.js'
import { memberInviteCommand } from './member-invite.js'
import { memberLeaveCommand } from './member-leave.js'

function idArgument({ args }: Session): ReturnType<typeof memberId> {
  const [given, ...more] = args
  if (given === undefined || more.length > 0) throw badArguments('member ID is not provided')
  const read = parseInBase(given, 16, UINT64)
  if (read.kind === 'value') return memberId(read.value)
  throw badArguments(`bad member ID arg (${read.reason}), expecting ID in Hex`)
}

function peerUrls({ flags }: Session): readonly string[] {
  const given = flags.text('peer-urls')
  if (given === '') throw badArguments('member peer urls not provided')
  const urls = given.split(',')
  const read = parseServerUrls(urls)
  if (read.kind === 'refused') throw new CommandFailure(read.reason)
  return urls
}

/** A hexadecimal id, padded to 16 characters with spaces. */
const padded = (id: bigint | undefined): string => idToHex(id ?? 0n).padStart(16)

function newName({ args }: Session): string {
  const [name, ...more] = args
  if (name === undefined) throw badArguments('member name not provided')
  if (more.length === 0) return name
  const urls = args.filter((word) => /^http/i.test(word))
  const hints = urls.map((url) => `, did you mean --peer-urls=${url}`)
  throw badArguments(`too many arguments${hints.join('')}`)
}

async function add(session: Session): Promise<void> {
  const name = newName(session)
  const peerURLs = peerUrls(session)
  const isLearner = session.flags.isOn('learner')
  const response = await session.call(METHODS.memberAdd, { peerURLs, isLearner })
  const { header, member } = response
  session.print(
    membershipOutput(MemberAddResponse, response, {
      simple: () =>
        `Member ${padded(member?.ID)} added ${member?.isLearner === true ? 'as learner ' : ''}` +
        `to cluster ${padded(header?.clusterId)}\n`,
    }),
  )
  if (session.format !== 'simple') return
  // Use the members in the response: another request might need the new member for its quorum.
  const initial = response.members.flatMap(({ ID, name: known, peerURLs: urls }) =>
    urls.map((url) => `${ID === member?.ID ? name : known}=${url}`),
  )
  session.console.out(
    `\nETCD_NAME=${goQuote(name)}\n` +
      `ETCD_INITIAL_CLUSTER=${goQuote(initial.join(','))}\n` +
      `ETCD_INITIAL_ADVERTISE_PEER_URLS=${goQuote(peerURLs.join(','))}\n` +
      'ETCD_INITIAL_CLUSTER_STATE="existing"\n',
  )
}

async function remove(session: Session): Promise<void> {
  const ID = idArgument(session)
  const response = await session.call(METHODS.memberRemove, { ID })
  session.print(changed(MemberRemoveResponse, response, (id) => `${padded(ID)} removed from ${id}`))
}

async function update(session: Session): Promise<void> {
  const ID = idArgument(session)
  const response = await session.call(METHODS.memberUpdate, { ID, peerURLs: peerUrls(session) })
  session.print(changed(MemberUpdateResponse, response, (id) => `${padded(ID)} updated in ${id}`))
}

async function promote(session: Session): Promise<void> {
  const ID = idArgument(session)
  const response = await session.call(METHODS.memberPromote, { ID })
  session.print(changed(MemberPromoteResponse, response, (id) => `${padded(ID)} promoted in ${id}`))
}

/** `say` receives the string `cluster <id>`. */
function changed<Response extends Pick<MemberListResponse, 'header' | 'members'>>(
  codec: Parameters<typeof membershipOutput<Response>>[0],
  response: Response,
  say: (cluster: string) => string,
): Printable {
  const cluster = `cluster ${padded(response.header?.clusterId)}`
  return membershipOutput(codec, response, { simple: () => `Member ${say(cluster)}\n` })
}

async function list(session: Session): Promise<void> {
  const consistency = session.flags.text('consistency')
  if (consistency !== 'l' && consistency !== 's') {
    const text = `unknown consistency flag ${goQuote(consistency)}`
    throw new CommandFailure(text, EXIT.badFeature)
  }
  const linearizable = consistency === 'l'
  const response = await session.call(METHODS.memberList, { linearizable })
  session.print(memberListOutput(response))
}

export const memberCommand: Command<Run> = {
  use: 'member <subcommand>',
  short: 'Membership related commands. Use `etcdctl member --help` to see subcommands',
  long: 'Membership related commands',
  groups: {
    'Available Commands:': ['add', 'list', 'promote', 'remove', 'update'],
    [OWN_COMMANDS]: ['invite', 'leave'],
  },
  commands: [
    {
      use: 'add <memberName> [options]',
      short: 'Adds a member into the cluster',
      flags: [
        textFlag('peer-urls', 'comma separated peer URLs for the new member.'),
        switchFlag('learner', 'indicates if the new member is raft learner'),
      ],
      run: add,
    },
    { use: 'remove <memberID>', short: 'Removes a member from the cluster', run: remove },
    {
      use: 'update <memberID> [options]',
      short: 'Updates a member in the cluster',
      flags: [textFlag('peer-urls', 'comma separated peer URLs for the updated member.')],
      run: update,
    },
    {
      use: 'list',
      short: 'Lists all members in the cluster',
      long:
        'When --write-out is set to simple, this command prints out comma-separated member lists ' +
        'for each endpoint.\n' +
        'The items in the lists are ID, Status, Name, Peer Addrs, Client Addrs, Is Learner.\n',
      flags: [textFlag('consistency', 'Linearizable(l) or Serializable(s)', 'l')],
      run: list,
    },
    {
      use: 'promote <memberID>',
      short: 'Promotes a non-voting member in the cluster',
      long: 'Promotes a non-voting learner member to a voting one in the cluster.\n',
      run: promote,
    },
    memberInviteCommand,
    memberLeaveCommand,
  ],
}
