import { errors } from '../../../../base/errors.js'
import { shellWord } from '../../../../base/format/shell-word.js'
import { idToHex } from '../../../../base/ids.js'
import type { Command } from '../../../../cli/command.js'
import { badArguments, CommandFailure } from '../../../../cli/command-failure.js'
import { switchFlag } from '../../../../cli/flag.js'
import type { EtcdClient } from '../../../../client/client.js'
import { ClientError } from '../../../../client/client-error.js'
import { METHODS } from '../../../../client/methods.js'
import { sleep } from '../../../../platform/timers.js'
import { type Member, MemberRemoveResponse } from '../../../../wire/rpc.js'
import { messageOutput } from '../../output/message.js'
import type { Run, Session } from '../../session/session.js'

/** Retry limit and interval while the cluster temporarily rejects membership changes. */
const ATTEMPTS_MAX = 15
const PAUSE_MS = 1000

function nameArgument({ args }: Session): string {
  const [name, ...more] = args
  if (name === undefined || more.length > 0) throw badArguments('exactly one member name is needed')
  return name
}

/** A client for all endpoints except the leaving member, which may stop before it responds. */
async function clientOfOthers(session: Session, leaving: Member): Promise<EtcdClient> {
  const settings = await session.settings()
  const isItsOwn = (endpoint: string): boolean =>
    leaving.clientURLs.some(
      (url) => url.replace(/^\w+:\/\//, '') === endpoint.replace(/^\w+:\/\//, ''),
    )
  const others = settings.endpoints.filter((endpoint) => !isItsOwn(endpoint))
  return others.length === 0
    ? session.client()
    : session.connectTo({ ...settings, endpoints: others })
}

/**
 * Transfers leadership away from the leaving member, so that writes do not wait for an election.
 */
async function transferLeadership(
  session: Session,
  leaving: Member,
  voters: readonly Member[],
): Promise<void> {
  const { leader } = await session.call(METHODS.status, {})
  const next = voters.find(({ ID, name }) => ID !== leaving.ID && name !== '')
  if (leader !== leaving.ID || next === undefined || leaving.clientURLs.length === 0) return
  const settings = await session.settings()
  const client = session.connectTo({ ...settings, endpoints: leaving.clientURLs })
  const timeoutMs = session.flags.number('command-timeout')
  // If the transfer fails, an election follows, as when any leader is removed.
  await client.call(METHODS.moveLeader, { targetID: next.ID }, { timeoutMs }).catch(() => undefined)
}

/** Transient errors: during elections, and for a few seconds after a membership change. */
const TRANSIENT_ERRORS: ReadonlySet<string> = new Set([
  errors.UNHEALTHY_CLUSTER.message,
  errors.NO_LEADER.message,
  errors.LEADER_CHANGED.message,
])

async function remove(session: Session, leaving: Member): Promise<MemberRemoveResponse> {
  const client = await clientOfOthers(session, leaving)
  const timeoutMs = session.flags.number('command-timeout')
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await client.call(METHODS.memberRemove, { ID: leaving.ID }, { timeoutMs })
    } catch (error) {
      const { message } = ClientError.from(error)
      // An earlier attempt may have succeeded although its response was lost.
      const isGone = attempt > 1 && message === errors.MEMBER_NOT_FOUND.message
      if (isGone) return MemberRemoveResponse.decode(new Uint8Array(0))
      if (!TRANSIENT_ERRORS.has(message) || attempt >= ATTEMPTS_MAX) throw session.failureOf(error)
      await sleep(PAUSE_MS)
    }
  }
}

function unknownMember(name: string, members: readonly Member[]): CommandFailure {
  const all = members.map(({ ID, name: known }) =>
    known === '' ? `${idToHex(ID)} (not started)` : shellWord(known),
  )
  const isId = members.some(({ ID }) => idToHex(ID) === name)
  return new CommandFailure(
    `no member is named ${shellWord(name)}, so nothing was removed. The members are: ` +
      `${all.join(', ')}${isId ? '. To remove a member by ID, use etcdctl member remove' : ''}`,
  )
}

async function leave(session: Session): Promise<void> {
  const name = nameArgument(session)
  const shown = shellWord(name)
  const { members } = await session.call(METHODS.memberList, { linearizable: true })
  const [leaving, ...namesakes] = members.filter((member) => member.name === name)
  if (leaving === undefined) {
    if (!session.flags.isOn('if-exists')) throw unknownMember(name, members)
    session.console.err(`There is no member ${shown} in the cluster.\n`)
    return
  }
  if (namesakes.length > 0) {
    const ids = [leaving, ...namesakes].map(({ ID }) => idToHex(ID)).join(' or ')
    const text = `several members have the name ${shown}: use etcdctl member remove ${ids}`
    throw new CommandFailure(text)
  }
  const voters = members.filter(({ isLearner }) => !isLearner)
  if (!leaving.isLearner && voters.length === 1)
    throw new CommandFailure(`${shown} is the only voting member: it cannot leave`)
  if (!leaving.isLearner) await transferLeadership(session, leaving, voters)
  const response = await remove(session, leaving)
  const simple = (): string => `Member ${shown} (${idToHex(leaving.ID)}) left the cluster\n`
  session.print(messageOutput(MemberRemoveResponse, response, { simple }))
}

export const memberLeaveCommand: Command<Run> = {
  use: 'leave <memberName> [options]',
  short: 'Removes a member from the cluster by name',
  long:
    'Removes a member from the cluster by name. A leader transfers leadership first.\n' +
    'Fails if there is no such member, unless --if-exists is given.\n',
  flags: [switchFlag('if-exists', 'succeed if there is no such member, so that scripts can retry')],
  run: leave,
}
