import type { Command } from '../../../../cli/command.js'
import { badArguments } from '../../../../cli/command-failure.js'
import { durationFlag, switchFlag } from '../../../../cli/flag.js'
import type { Run } from '../../session/session.js'

export const topCommand: Command<Run> = {
  use: 'top',
  isExtension: true,
  short:
    'Shows live cluster activity: leader, rates, latencies, sizes, busiest clients and prefixes',
  long:
    'Polls the status and metrics of the endpoints, and samples writes with a watch.\n' +
    'The busiest clients are those of all members, and need the root role.\n' +
    'Prints once if it is not run in a terminal.\n',
  flags: [
    switchFlag('cluster', 'use all endpoints from the cluster member list'),
    durationFlag('interval', 'refresh interval', '2s'),
    switchFlag('once', 'print once, after one interval'),
  ],
  run: async (session) => {
    if (session.args.length > 0) throw badArguments('top command does not accept any arguments')
    await (await import('./top.js')).runTop(session)
  },
}
