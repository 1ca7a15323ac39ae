/**
 * The flag parser. etcd uses two libraries: Go's `flag` for the server and the v2 etcdctl, and
 * `pflag` for everything else. Each is a dialect here, with its own error messages.
 */
import { goQuote } from './go-value.js'

/** Invalid flags or arguments. The message matches that of etcd's flag library. */
export class UsageError extends Error {}

interface Named {
  readonly name: string
  readonly letter?: string
}

/** The flags of a command, and where their values go. */
export interface FlagSet<Flag extends Named> {
  /** Only `pflag` looks flags up by shorthand letter. */
  find(name: string, as: 'name' | 'letter'): Flag | undefined
  /** Whether the bare flag means `true`. If not, it takes the `next` word as its value. */
  isSwitch(flag: Flag, next?: string): boolean
  /** Stores a value, or returns why it is invalid. `name` is the flag as it was typed. */
  set(flag: Flag, text: string, name: string): string | undefined
}

/** One flag within a word. */
interface Typed<Flag> {
  readonly flag: Flag
  readonly name: string
  /** Its value, if that is in the same word. */
  readonly attached: string | undefined
  /** The flag's name in the error message for a missing value. */
  readonly shown: string
}

export interface Dialect {
  /** Flags may follow arguments. Otherwise the first argument ends the flags. */
  readonly isInterspersed: boolean
  /** Throws a UsageError at the first unknown flag. */
  flagsIn<Flag extends Named>(word: string, flags: FlagSet<Flag>): Iterable<Typed<Flag>>
  /** The error message for an invalid value, without the reason. */
  invalid(typed: Typed<Named>, quotedText: string, isSwitch: boolean): string
}

export const isFlagWord = (word: string): boolean => word.startsWith('-') && word !== '-'

/** The parts of `--name=value`, with one dash or two; undefined for every other word. */
export function splitFlag(word: string): Pick<Typed<never>, 'name' | 'attached'> | undefined {
  const [, name, attached] = /^--?([^-=][^=]*)(?:=(.*))?$/s.exec(word) ?? []
  return name === undefined ? undefined : { name, attached }
}

function reject(message: string): never {
  throw new UsageError(message)
}

/** `-name` and `--name` are equivalent, and each word holds one flag. */
export const GO_FLAG: Dialect = {
  isInterspersed: false,
  flagsIn(word, flags) {
    const { name, attached } = splitFlag(word) ?? reject(`bad flag syntax: ${word}`)
    const flag = flags.find(name, 'name') ?? reject(`flag provided but not defined: -${name}`)
    return [{ flag, name, attached, shown: `-${name}` }]
  },
  invalid: ({ name }, text, isSwitch) =>
    isSwitch
      ? `invalid boolean value ${text} for -${name}`
      : `invalid value ${text} for flag -${name}`,
}

/** `--` starts a long name. `-` starts shorthands: booleans, then at most one with a value. */
export const PFLAG: Dialect = {
  isInterspersed: true,
  *flagsIn(word, flags) {
    if (word.startsWith('--')) {
      const { name, attached } = splitFlag(word) ?? reject(`bad flag syntax: ${word}`)
      const flag = flags.find(name, 'name') ?? reject(`unknown flag: --${name}`)
      yield { flag, name, attached, shown: `--${name}` }
      return
    }
    for (let rest = word.slice(1); rest !== ''; ) {
      const [name, tail] = [rest.charAt(0), rest.slice(1)]
      // Other tools take credentials as `-uNAME:PASSWORD` or `-password=PASSWORD`.
      const shown = `'${name}' in -${rest.replace(/^(u[^:]*:|password=).+/s, '$1***')}`
      const flag = flags.find(name, 'letter') ?? reject(`unknown shorthand flag: ${shown}`)
      const joined = tail === '' || flags.isSwitch(flag) ? undefined : tail
      const attached = /^=./s.test(tail) ? tail.slice(1) : joined
      yield { flag, name, attached, shown }
      rest = attached === undefined ? tail : ''
    }
  },
  invalid: ({ flag: { name, letter } }, text) =>
    `invalid argument ${text} for "${letter === undefined ? '' : `-${letter}, `}--${name}" flag`,
}

export interface Arguments {
  /** The positional arguments, in order. */
  readonly args: readonly string[]
  /** The number of `args` before `--`; undefined if there is no `--`. */
  readonly argsBeforeDashes: number | undefined
}

/** Sets the flags in `words` from left to right. Throws a UsageError at the first error. */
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
    const text = given ?? reject(`flag needs an argument: ${shown}`)
    const reason = flags.set(flag, text, name)
    if (reason === undefined) return
    reject(`${dialect.invalid(typed, goQuote(text), flags.isSwitch(flag))}: ${reason}`)
  }
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    if (word === '--') return { args: [...args, ...rest], argsBeforeDashes: args.length }
    if (isFlagWord(word)) for (const typed of dialect.flagsIn(word, flags)) set(typed)
    else if (dialect.isInterspersed) args.push(word)
    else return { args: [word, ...rest], argsBeforeDashes: undefined }
  }
  return { args, argsBeforeDashes: undefined }
}
