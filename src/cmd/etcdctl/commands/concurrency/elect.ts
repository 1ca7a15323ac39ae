import { bytesFromText } from '../../../../base/bytes/byte-text.js'
import type { Command } from '../../../../cli/command.js'
import { badArguments, CommandFailure, EXIT } from '../../../../cli/command-failure.js'
import { switchFlag } from '../../../../cli/flag.js'
import { ClientError } from '../../../../client/client-error.js'
import { observeLeaders } from '../../../../client/concurrency/observe-leaders.js'
import { METHODS } from '../../../../client/methods.js'
import { RangeRequest } from '../../../../wire/rpc.js'
import type { Run, Session } from '../../session/session.js'
import { untilSignal } from '../../session/signals.js'
import { rangeOutput } from '../kv/get.js'
import { acquireOwnership } from './ownership.js'

/** Lease TTL: how long other candidates wait after this process has died. */
const TTL_S = 60

async function run(session: Session): Promise<void> {
  const [name, proposal, ...more] = session.args
  if (name === undefined || more.length > 0) {
    throw badArguments('elect takes one election name argument and an optional proposal argument')
  }
  await session.client()
  const isListening = session.flags.isOn('listen')
  if (proposal === undefined && !isListening) {
    throw badArguments('no proposal argument but -l not set')
  }
  if (proposal !== undefined && isListening) {
    throw badArguments('proposal given but -l is set')
  }
  try {
    await untilSignal((ended) =>
      proposal === undefined
        ? observe(session, { name, ended })
        : campaign(session, { name, value: proposal, ended }),
    )
  } catch (error) {
    if (error instanceof CommandFailure) throw error
    throw new CommandFailure(ClientError.from(error).goText, EXIT.error, error)
  }
}

interface Election {
  readonly name: string
  /** Aborted by SIGINT or SIGTERM. */
  readonly ended: AbortSignal
}

async function observe(session: Session, { name, ended }: Election): Promise<void> {
  const form = { isHex: session.flags.isOn('hex') }
  try {
    const client = await session.client()
    for await (const leader of observeLeaders(client, bytesFromText(name), { signal: ended })) {
      session.print(rangeOutput(leader, form))
    }
  } catch (error) {
    if (!ended.aborted) throw error
  }
  if (!ended.aborted) throw new CommandFailure('elect: observer lost')
}

async function campaign(
  session: Session,
  election: Election & { readonly value: string },
): Promise<void> {
  const client = await session.client()
  const expired = 'elect: session expired'
  const ownership = await acquireOwnership(client, { ...election, ttlSeconds: TTL_S, expired })
  const response = await client.call(METHODS.range, RangeRequest.create({ key: ownership.key }))
  session.print(rangeOutput(response, { isHex: session.flags.isOn('hex') }))
  if (await ownership.isLost()) throw new CommandFailure(expired)
  await ownership.release()
}

export const electCommand: Command<Run> = {
  use: 'elect <election-name> [proposal]',
  short: 'Observes and participates in leader election',
  flags: [switchFlag('listen, l', 'observation mode')],
  run,
}
