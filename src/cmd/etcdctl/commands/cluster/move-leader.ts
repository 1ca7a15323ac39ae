import { idToHex, memberId } from '../../../../base/ids.js'
import type { Command } from '../../../../cli/command.js'
import { badArguments, CommandFailure } from '../../../../cli/command-failure.js'
import { UINT64 } from '../../../../cli/go-value.js'
import { METHODS } from '../../../../client/methods.js'
import { MoveLeaderResponse } from '../../../../wire/rpc.js'
import { parseInBase } from '../../arguments/number-argument.js'
import { messageOutput } from '../../output/message.js'
import { clientOf } from '../../session/each-endpoint.js'
import type { Run, Session } from '../../session/session.js'

async function run(session: Session): Promise<void> {
  const [given, ...more] = session.args
  if (given === undefined || more.length > 0) {
    throw badArguments('move-leader command needs 1 argument')
  }
  const read = parseInBase(given, 16, UINT64)
  if (read.kind === 'refused') throw badArguments(read.reason)
  const targetID = memberId(read.value)
  const { endpoints } = await session.settings()
  const options = { timeoutMs: session.flags.number('command-timeout') }
  try {
    for (const endpoint of endpoints) {
      const client = await clientOf(session, endpoint)
      const { header, leader } = await client.call(METHODS.status, {}, options)
      if (header?.memberId !== leader) continue
      // Only the leader can transfer leadership.
      const response = await client.call(METHODS.moveLeader, { targetID }, options)
      const [from, to] = [leader, targetID].map(idToHex)
      session.print(
        messageOutput(MoveLeaderResponse, response, {
          simple: () => `Leadership transferred from ${from} to ${to}\n`,
        }),
      )
      return
    }
  } catch (error) {
    if (error instanceof CommandFailure) throw error
    throw session.failureOf(error)
  }
  throw badArguments(`no leader endpoint given at [${endpoints.join(' ')}]`)
}

export const moveLeaderCommand: Command<Run> = {
  use: 'move-leader <transferee-member-id>',
  short: 'Transfers leadership to another etcd cluster member.',
  run,
}
