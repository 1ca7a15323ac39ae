import { leaseId } from '../../../../base/ids.js'
import type { Command } from '../../../../cli/command.js'
import { badArguments, CommandFailure, EXIT } from '../../../../cli/command-failure.js'
import { switchFlag, toSafeInteger } from '../../../../cli/flag.js'
import { ClientError } from '../../../../client/client-error.js'
import { leaseNowMs } from '../../../../client/lease/lease-clock.js'
import { LeaseLife } from '../../../../client/lease/lease-life.js'
import { METHODS } from '../../../../client/methods.js'
import { LeaseRevokeResponse } from '../../../../wire/rpc.js'
import { parseInBase } from '../../arguments/number-argument.js'
import { headerFields, leaseText } from '../../output/fields.js'
import { grantOutput, keepAliveOutput, leasesOutput, timeToLiveOutput } from '../../output/lease.js'
import { messageOutput } from '../../output/message.js'
import type { Run, Session } from '../../session/session.js'

/** Time allowed for the first response on top of the dial timeout, as in etcd's client. */
const FIRST_RESPONSE_MS = 1000

const CONNECTION = { exitCode: EXIT.badConnection }

function leaseArgument({ args }: Session, needs: string): ReturnType<typeof leaseId> {
  const [given, ...more] = args
  if (given === undefined || more.length > 0) throw badArguments(needs)
  const read = parseInBase(given, 16)
  if (read.kind === 'value') return leaseId(read.value)
  throw badArguments(`bad lease ID arg (${read.reason}), expecting ID in Hex`)
}

async function grant(session: Session): Promise<void> {
  const [given, ...more] = session.args
  if (given === undefined || more.length > 0) {
    throw badArguments('lease grant command needs TTL argument')
  }
  const ttl = parseInBase(given, 10)
  if (ttl.kind === 'refused') throw badArguments(`bad TTL (${ttl.reason})`)
  const response = await session.call(
    METHODS.leaseGrant,
    { TTL: toSafeInteger(ttl.value), ID: leaseId(0n) },
    { formatMessage: (text) => `failed to grant lease (${text})` },
  )
  session.print(grantOutput(response))
}

async function revoke(session: Session): Promise<void> {
  const ID = leaseArgument(session, 'lease revoke command needs 1 argument')
  const response = await session.call(
    METHODS.leaseRevoke,
    { ID },
    { formatMessage: (text) => `failed to revoke lease (${text})` },
  )
  session.print(
    messageOutput(LeaseRevokeResponse, response, {
      simple: () => `lease ${leaseText(ID)} revoked\n`,
      fields: (isHex) => headerFields(response.header, isHex),
    }),
  )
}

async function timeToLive(session: Session): Promise<void> {
  const ID = leaseArgument(session, 'lease timetolive command needs lease ID as argument')
  const keys = session.flags.isOn('keys')
  const response = await session.call(METHODS.leaseTimeToLive, { ID, keys }, CONNECTION)
  session.print(timeToLiveOutput(response, keys))
}

async function list(session: Session): Promise<void> {
  session.print(leasesOutput(await session.call(METHODS.leaseLeases, {}, CONNECTION)))
}

async function keepAlive(session: Session): Promise<void> {
  const ID = leaseArgument(session, 'lease keep-alive command needs lease ID as argument')
  const client = await session.client()
  const isOnce = session.flags.isOn('once')
  try {
    // The remaining TTL is unknown until the first response. --once has no timeout.
    const dialMs = session.flags.number('dial-timeout')
    const firstResponseMs = isOnce ? Number.POSITIVE_INFINITY : dialMs + FIRST_RESPONSE_MS
    const life = new LeaseLife(leaseNowMs() + firstResponseMs)
    for await (const response of client.keepAlive(ID, { life })) {
      session.print(keepAliveOutput(response))
      if (isOnce) return
    }
    // The renewals can also end because the TTL has passed without a response from any member.
    // etcd's etcdctl reports success even then.
    if (leaseNowMs() >= life.untilMs) {
      const text = `lease ${leaseText(ID)} could not be renewed in time, and may have expired`
      throw new CommandFailure(text, EXIT.badConnection)
    }
  } catch (error) {
    if (error instanceof CommandFailure) throw error
    throw new CommandFailure(ClientError.from(error).goText, EXIT.badConnection, error)
  }
  if (isOnce) {
    throw new CommandFailure('etcdserver: requested lease not found', EXIT.badConnection)
  }
  if (session.format === 'simple') {
    session.console.out(`lease ${leaseText(ID)} expired or revoked.\n`)
  }
}

export const leaseCommand: Command<Run> = {
  use: 'lease <subcommand>',
  short: 'Lease related commands. Use `etcdctl lease --help` to see subcommands',
  long: 'Lease related commands',
  commands: [
    { use: 'grant <ttl>', short: 'Creates leases', run: grant },
    { use: 'revoke <leaseID>', short: 'Revokes leases', run: revoke },
    {
      use: 'timetolive <leaseID> [options]',
      short: 'Get lease information',
      flags: [switchFlag('keys', 'Get keys attached to this lease')],
      run: timeToLive,
    },
    { use: 'list', short: 'List all active leases', run: list },
    {
      use: 'keep-alive [options] <leaseID>',
      short: 'Keeps leases alive (renew)',
      flags: [
        switchFlag(
          'once',
          'Resets the keep-alive time to its original value and cobrautl.Exits immediately',
        ),
      ],
      run: keepAlive,
    },
  ],
}
