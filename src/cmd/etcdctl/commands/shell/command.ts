import type { Command } from '../../../../cli/command.js'
import { badArguments } from '../../../../cli/command-failure.js'
import type { Run } from '../../session/session.js'

export const shellCommand: Command<Run> = {
  use: 'shell',
  isExtension: true,
  short: 'Starts an interactive shell that runs commands over one connection',
  long:
    "Type commands without the leading `etcdctl`. The shell's global flags and environment\n" +
    'apply to every command. Tab completes commands, flags and keys. Ctrl-C cancels a ' +
    'command;\n' +
    'Ctrl-D or `exit` quits. History is saved in etcdctl/history under $XDG_STATE_HOME or\n' +
    '~/.local/state, except for lines that contain passwords or begin with a space.\n',
  run: async (session) => {
    if (session.args.length > 0) throw badArguments('shell command does not accept any arguments')
    await (await import('./shell.js')).runShell(session)
  },
}
