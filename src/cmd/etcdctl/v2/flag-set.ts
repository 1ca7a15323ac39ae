/** Flag parsing for the v2 etcdctl: Go's `flag` syntax, with one or two dashes. */
import { type Flag, FlagValues } from '../../../cli/flag.js'
import {
  type FlagSet,
  GO_FLAG,
  readFlagWords,
  splitFlag,
  UsageError,
} from '../../../cli/flag-parser.js'
import type { ParsedArgs } from '../../../cli/parse-args.js'

/** A flag was given by both its name and its shorthand. */
export class DuplicateFlagError extends UsageError {}

export const findFlag = (flags: readonly Flag[], word: string): Flag | undefined =>
  flags.find(({ name, letter }) => word === name || word === letter)

/** Whether a word names one of the flags. */
export const isFlag = (flags: readonly Flag[], word: string): boolean =>
  findFlag(flags, splitFlag(word)?.name ?? '') !== undefined

/**
 * Moves flags before the positional arguments. The word after a flag moves with it, even after a
 * boolean flag, where it remains a positional argument.
 */
export function flagsFirst(flags: readonly Flag[], words: readonly string[]): readonly string[] {
  const first: string[] = []
  const rest: string[] = []
  let mayBeValue = false
  for (const [at, word] of words.entries()) {
    if (mayBeValue && !isFlag(flags, word)) {
      mayBeValue = false
      first.push(word)
    } else if (word === '--') return [...first, '--', ...rest, ...words.slice(at + 1)]
    else if (isFlag(flags, word)) {
      first.push(word)
      mayBeValue = !word.includes('=')
    } else rest.push(word)
  }
  return [...first, ...rest]
}

/** Parses flags up to the first positional argument. Throws a UsageError. */
export function readFlags(
  flags: readonly Flag[],
  words: readonly string[],
): Pick<ParsedArgs, 'values' | 'args'> {
  const values = new FlagValues(flags)
  const typedAs = new Map<Flag, string>()
  const flagSet: FlagSet<Flag> = {
    find: (name) => findFlag(flags, name),
    isSwitch: ({ type }) => type === 'bool',
    set(flag, text, name) {
      if (values.setText(flag, text) !== undefined) return 'parse error'
      if ((typedAs.get(flag) ?? name) !== name) {
        throw new DuplicateFlagError(
          `Cannot use two forms of the same flag: ${flag.letter} ${flag.name}`,
        )
      }
      typedAs.set(flag, name)
      return undefined
    },
  }
  return { values, args: readFlagWords(GO_FLAG, flagSet, words).args }
}
