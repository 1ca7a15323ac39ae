import type { Command } from '../../../../cli/command.js'
import { badArguments } from '../../../../cli/command-failure.js'
import { durationFlag, textFlag, uint32Flag } from '../../../../cli/flag.js'
import type { Run } from '../../session/session.js'

const throttleCommand: Command<Run> = {
  use: 'throttle {user <name> | host <IP address>} --calls-per-second <rate>',
  short: 'Limits the rate of one user or host on every member, for a time',
  long:
    'Further calls wait. Lease renewals, health checks and logins pass. A member forgets its\n' +
    'throttles when it restarts. Needs the root role.\n',
  flags: [
    uint32Flag('calls-per-second', 'the limit on each member; 0 blocks the client'),
    durationFlag('for', 'how long the throttle lasts', '1h0m0s'),
  ],
  run: async (session) => (await import('./throttle.js')).runThrottle(session, false),
}

const unthrottleCommand: Command<Run> = {
  use: 'unthrottle {user <name> | host <IP address>}',
  short: 'Lifts a throttle on every member',
  run: async (session) => (await import('./throttle.js')).runThrottle(session, true),
}

export const clientsCommand: Command<Run> = {
  use: 'clients',
  isExtension: true,
  short: 'Lists the clients of all members by user and host, the busiest first',
  long:
    'Shows the rates, watches, keep-alive streams, address, library and certificate of each\n' +
    'client that is connected, or was recently. Needs the root role.\n' +
    'The exit code is 1 if a member cannot be listed, or does not remember as far back as\n' +
    'a given --since.\n',
  flags: [
    textFlag('issued-by', 'list only clients with a certificate under a CA in this PEM file', ''),
    durationFlag(
      'since',
      'also list clients that disconnected within this time; unlimited with --issued-by',
      '1m0s',
    ),
  ],
  commands: [throttleCommand, unthrottleCommand],
  run: async (session) => {
    if (session.args.length > 0) throw badArguments('clients command does not accept any arguments')
    await (await import('./clients.js')).runClients(session)
  },
}
