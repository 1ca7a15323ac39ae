import { type Flag, FlagValues } from './flag.js'
import { type Arguments, type FlagSet, PFLAG, readFlagWords } from './flag-parser.js'

/** The parsed flags and positional arguments of a command. */
export interface ParsedArgs extends Arguments {
  readonly values: FlagValues
  /** Warnings about deprecated flags, each ending in a newline. */
  readonly warnings: string
}

/** Parses the arguments after the command name, as `pflag` does. Throws a UsageError. */
export function parseCommandArgs(flags: readonly Flag[], words: readonly string[]): ParsedArgs {
  const values = new FlagValues(flags)
  let warnings = ''
  const flagSet: FlagSet<Flag> = {
    find: (name, as) => flags.find((flag) => flag[as] === name),
    isSwitch: ({ type }) => type === 'bool',
    set(flag, text) {
      const { name, deprecated } = flag
      if (deprecated !== undefined) {
        warnings += `Flag --${name} has been deprecated, ${deprecated}\n`
      }
      return values.setText(flag, text)
    },
  }
  const read = readFlagWords(PFLAG, flagSet, words)
  return { ...read, values, warnings }
}
