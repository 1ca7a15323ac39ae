import { type FlagSet, GO_FLAG, readFlagWords, UsageMistake } from '../command-line/flag-words.js'
import type { FlagDefinition } from './flag-definition.js'
import { findFlag } from './flag-table.js'
import type { Settings } from './settings.js'

/** What the command line asks for. */
export type CommandLine =
  | Readonly<{ kind: 'parsed'; words: readonly string[] }>
  | Readonly<{ kind: 'help' }>
  | Readonly<{ kind: 'refused'; message: string }>

/** Ends the reading: mistakes behind `--help` do not count. */
class HelpAsked extends Error {}

/** Reads the words after the program's name into `settings`, as Go's `flag` does. */
export function parseCommandLine(argv: readonly string[], settings: Settings): CommandLine {
  const flagSet: FlagSet<FlagDefinition> = {
    find(name) {
      if (name === 'help' || name === 'h') throw new HelpAsked()
      return findFlag(name)
    },
    // etcd refuses the word after a boolean flag. Here `true` and `false` count as its value.
    isSwitch: ({ kind }, next) =>
      kind === 'ignored' || (kind === 'boolean' && next !== 'true' && next !== 'false'),
    set: (flag, text) => settings.setText(flag, text),
  }
  try {
    return { kind: 'parsed', words: readFlagWords(GO_FLAG, flagSet, argv).args }
  } catch (error) {
    if (error instanceof HelpAsked) return { kind: 'help' }
    if (error instanceof UsageMistake) return { kind: 'refused', message: error.message }
    throw error
  }
}
