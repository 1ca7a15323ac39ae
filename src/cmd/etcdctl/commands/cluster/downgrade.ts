import type { Command } from '../../../../cli/command.js'
import { badArguments } from '../../../../cli/command-failure.js'
import { METHODS } from '../../../../client/methods.js'
import { type DowngradeRequest, DowngradeResponse } from '../../../../wire/rpc.js'
import { messageOutput } from '../../output/message.js'
import type { Run, Session } from '../../session/session.js'

async function ask(
  session: Session,
  action: DowngradeRequest['action'],
  version = '',
): Promise<void> {
  const response = await session.call(METHODS.downgrade, { action, version })
  const verb = action.toLowerCase()
  session.print(
    messageOutput(DowngradeResponse, response, {
      simple: () => `Downgrade ${verb} success, cluster version ${response.version}\n`,
    }),
  )
}

const withVersion =
  (action: DowngradeRequest['action']): Run =>
  async (session) => {
    const [version, ...more] = session.args
    if (version === undefined) throw badArguments('TARGET_VERSION not provided')
    if (more.length > 0) throw badArguments('too many arguments')
    if (version === '') throw badArguments('target version not provided')
    await ask(session, action, version)
  }

export const downgradeCommand: Command<Run> = {
  use: 'downgrade <TARGET_VERSION>',
  short: 'Downgrade related commands. Use `etcdctl downgrade --help` to see subcommands',
  long: 'Downgrade related commands',
  commands: [
    {
      use: 'validate <TARGET_VERSION>',
      short: 'Validate downgrade capability before starting downgrade',
      run: withVersion('VALIDATE'),
    },
    {
      use: 'enable <TARGET_VERSION>',
      short: 'Start a downgrade action to cluster',
      run: withVersion('ENABLE'),
    },
    {
      use: 'cancel',
      short: 'Cancel the ongoing downgrade action to cluster',
      run: async (session) => ask(session, 'CANCEL'),
    },
  ],
}
