import type { Command } from '../../../cli/command.js'
import { flagLines } from '../../../cli/usage.js'
import { GLOBAL_FLAGS } from '../session/global-flags.js'
import type { Run } from '../session/session.js'

export const optionsCommand: Command<Run> = {
  use: 'options',
  short: 'Show the global command-line flags',
  run: async ({ console }) => {
    const flags = GLOBAL_FLAGS.toSorted((left, right) => (left.name < right.name ? -1 : 1))
    console.out(`The following options can be passed to any command:\n${flagLines(flags)}\n`)
  },
}
