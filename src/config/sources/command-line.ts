import { type FlagSet, GO_FLAG, readFlagWords, UsageError } from '../../cli/flag-parser.js'
import type { FlagDefinition } from '../flags/flag-definition.js'
import { findFlag } from '../flags/flag-table.js'
import { directoryName, isDirectoryFlag } from './directory-name.js'
import type { Settings } from './settings.js'

/** The result of parsing the command line. */
type CommandLine =
  | Readonly<{ kind: 'parsed'; words: readonly string[] }>
  | Readonly<{ kind: 'help' }>
  | Readonly<{ kind: 'refused'; message: string }>

/** Stops parsing: errors after `--help` are ignored. */
class HelpRequested extends Error {}

/** Parses the arguments after the program name into `settings`, as Go's `flag` does. */
export function parseCommandLine(argv: readonly string[], settings: Settings): CommandLine {
  const flagSet: FlagSet<FlagDefinition> = {
    find(name) {
      if (name === 'help' || name === 'h') throw new HelpRequested()
      return findFlag(name)
    },
    // etcd rejects a separate word after a boolean flag. Here `true` and `false` are accepted.
    isSwitch: ({ kind }, next) =>
      kind === 'ignored' || (kind === 'boolean' && next !== 'true' && next !== 'false'),
    set: (flag, text) => settings.setText(flag, isDirectoryFlag(flag) ? directoryName(text) : text),
  }
  try {
    return { kind: 'parsed', words: readFlagWords(GO_FLAG, flagSet, argv).args }
  } catch (error) {
    if (error instanceof HelpRequested) return { kind: 'help' }
    if (error instanceof UsageError) return { kind: 'refused', message: error.message }
    throw error
  }
}
