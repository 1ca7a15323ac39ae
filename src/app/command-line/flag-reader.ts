import { type Flag, FlagValues } from './flag.js'
import { type Arguments, type FlagSet, PFLAG, readFlagWords } from './flag-words.js'

/** The words of a command, taken apart. */
export interface ReadWords extends Arguments {
  readonly values: FlagValues
  /** Warnings about deprecated flags, each with its end of line. */
  readonly warnings: string
}

/** Reads the words behind a command's name, as `pflag` does. Throws a UsageMistake. */
export function readWords(flags: readonly Flag[], words: readonly string[]): ReadWords {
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
