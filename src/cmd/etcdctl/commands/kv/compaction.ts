import { revision } from '../../../../base/ids.js'
import type { Command } from '../../../../cli/command.js'
import { badArguments, CommandFailure } from '../../../../cli/command-failure.js'
import { switchFlag, toSafeInteger } from '../../../../cli/flag.js'
import { METHODS } from '../../../../client/methods.js'
import { CompactionRequest } from '../../../../wire/rpc.js'
import { parseInBase } from '../../arguments/number-argument.js'
import type { Run, Session } from '../../session/session.js'

async function run(session: Session): Promise<void> {
  const [given, ...more] = session.args
  if (given === undefined || more.length > 0) {
    throw badArguments('compaction command needs 1 argument')
  }
  const read = parseInBase(given, 10)
  if (read.kind === 'refused') throw new CommandFailure(read.reason)
  const request = CompactionRequest.create({
    revision: revision(toSafeInteger(read.value)),
    physical: session.flags.isOn('physical'),
  })
  await session.call(METHODS.compact, request)
  session.console.out(`compacted revision ${read.value}\n`)
}

export const compactionCommand: Command<Run> = {
  use: 'compaction [options] <revision>',
  short: 'Compacts the event history in etcd',
  flags: [
    switchFlag('physical', "'true' to wait for compaction to physically remove all old revisions"),
  ],
  run,
}
