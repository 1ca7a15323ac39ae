import type { Command } from '../../cli/command.js'
import {
  candidateLines,
  candidatesFor,
  completeCommands,
  completionCommand,
} from '../../cli/completion-commands.js'
import { OUTPUT_FORMATS } from '../../cli/output-format.js'
import { ETCD_VERSIONS } from './backend/etcd-versions.js'
import type { Run } from './context/command-context.js'

const values = {
  'write-out': OUTPUT_FORMATS,
  'etcd-version': ETCD_VERSIONS,
  // 3.5 is the lowest migration target.
  'target-version': ETCD_VERSIONS.slice(1),
}

/** `program` is a function: the tree of commands contains these. */
export const completionCommands = (program: () => Command<Run>): readonly Command<Run>[] => [
  completionCommand<Run>(
    'etcdutl',
    (textFor) =>
      async ({ args }, { terminal }) =>
        terminal.out(textFor(args[0] ?? '')),
  ),
  ...completeCommands<Run>(({ hasHelp }) => async ({ args }, { terminal }) => {
    const found = await candidatesFor(program(), args, { values })
    terminal.out(candidateLines(found, { program: 'etcdutl', environment: process.env, hasHelp }))
  }),
]
