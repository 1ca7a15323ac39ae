/**
 * The one reader of flags. etcd's programs use two libraries: Go's `flag` for the member and for
 * etcdctl of the v2 API, `pflag` for all others. Each is a dialect here, with its error texts.
 */
import { goQuote } from '../config/go-value.js'

/** The words cannot be read as this command's; the message is in the words of etcd's library. */
export class UsageMistake extends Error {}

interface Named {
  readonly name: string
  readonly letter?: string
}

/** The flags of a command, and where their values go. */
export interface FlagSet<Flag extends Named> {
  /** Only `pflag` asks for letters. */
  find(name: string, as: 'name' | 'letter'): Flag | undefined
  /** Whether the flag means `true` as it stands. If not, it takes the `next` word as its value. */
  isSwitch(flag: Flag, next?: string): boolean
  /** Stores a value, or returns why it is refused. `name` is the flag as it was typed. */
  set(flag: Flag, text: string, name: string): string | undefined
}

/** One flag within a word. */
interface Typed<Flag> {
  readonly flag: Flag
  readonly name: string
  /** Its value, if that is in the same word. */
  readonly attached: string | undefined
  /** How an error text names it when its value is missing. */
  readonly shown: string
}

export interface Dialect {
  /** Flags may follow arguments. Otherwise the first argument ends the flags. */
  readonly isInterspersed: boolean
  /** Throws a UsageMistake when it reaches a flag that is not in the set. */
  flagsIn<Flag extends Named>(word: string, flags: FlagSet<Flag>): Iterable<Typed<Flag>>
  /** The error text for a value, up to the reason. */
  invalid(typed: Typed<Named>, quotedText: string, isSwitch: boolean): string
}

export const isFlagWord = (word: string): boolean => word.startsWith('-') && word !== '-'

/** The parts of `--name=value`, with one dash or two; undefined for every other word. */
export function splitFlag(word: string): Pick<Typed<never>, 'name' | 'attached'> | undefined {
  const [, name, attached] = /^--?([^-=][^=]*)(?:=(.*))?$/s.exec(word) ?? []
  return name === undefined ? undefined : { name, attached }
}

function refuse(message: string): never {
  throw new UsageMistake(message)
}

/** One dash is the same as two, and a word has one flag. */
export const GO_FLAG: Dialect = {
  isInterspersed: false,
  flagsIn(word, flags) {
    const { name, attached } = splitFlag(word) ?? refuse(`bad flag syntax: ${word}`)
    const flag = flags.find(name, 'name') ?? refuse(`flag provided but not defined: -${name}`)
    return [{ flag, name, attached, shown: `-${name}` }]
  },
  invalid: ({ name }, text, isSwitch) =>
    isSwitch
      ? `invalid boolean value ${text} for -${name}`
      : `invalid value ${text} for flag -${name}`,
}

/** Two dashes begin a name. One dash begins letters: switches, then at most one with a value. */
export const PFLAG: Dialect = {
  isInterspersed: true,
  *flagsIn(word, flags) {
    if (word.startsWith('--')) {
      const { name, attached } = splitFlag(word) ?? refuse(`bad flag syntax: ${word}`)
      const flag = flags.find(name, 'name') ?? refuse(`unknown flag: --${name}`)
      yield { flag, name, attached, shown: `--${name}` }
      return
    }
    for (let rest = word.slice(1); rest !== ''; ) {
      const [name, behind] = [rest.charAt(0), rest.slice(1)]
      const shown = `'${name}' in -${rest}`
      const flag = flags.find(name, 'letter') ?? refuse(`unknown shorthand flag: ${shown}`)
      const joined = behind === '' || flags.isSwitch(flag) ? undefined : behind
      const attached = /^=./s.test(behind) ? behind.slice(1) : joined
      yield { flag, name, attached, shown }
      rest = attached === undefined ? behind : ''
    }
  },
  invalid: ({ flag: { name, letter } }, text) =>
    `invalid argument ${text} for "${letter === undefined ? '' : `-${letter}, `}--${name}" flag`,
}

export interface Arguments {
  /** The words that are no flags, in order. */
  readonly args: readonly string[]
  /** How many of `args` stood before `--`; undefined where there was none. */
  readonly argsBeforeDashes: number | undefined
}

/** Sets the flags among `words` from left to right. Throws a UsageMistake at the first mistake. */
export function readFlagWords<Flag extends Named>(
  dialect: Dialect,
  flags: FlagSet<Flag>,
  words: readonly string[],
): Arguments {
  const rest = [...words]
  const args: string[] = []
  const set = (typed: Typed<Flag>): void => {
    const { flag, name, attached, shown } = typed
    const given = attached ?? (flags.isSwitch(flag, rest[0]) ? 'true' : rest.shift())
    const text = given ?? refuse(`flag needs an argument: ${shown}`)
    const reason = flags.set(flag, text, name)
    if (reason === undefined) return
    refuse(`${dialect.invalid(typed, goQuote(text), flags.isSwitch(flag))}: ${reason}`)
  }
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    if (word === '--') return { args: [...args, ...rest], argsBeforeDashes: args.length }
    if (isFlagWord(word)) for (const typed of dialect.flagsIn(word, flags)) set(typed)
    else if (dialect.isInterspersed) args.push(word)
    else return { args: [word, ...rest], argsBeforeDashes: undefined }
  }
  return { args, argsBeforeDashes: undefined }
}
