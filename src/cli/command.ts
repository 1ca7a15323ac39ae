/** The command tree of a program, and the lookup of a command from its arguments. */
import { type Flag, switchFlag } from './flag.js'

/** One command. `Run` is the program's type of command handler. */
export interface Command<Run> {
  /** The usage line, starting with the name: `get [options] <key> [range_end]`. */
  readonly use: string
  /** One line, for lists of commands. */
  readonly short: string
  readonly long?: string
  /** Example lines for the help. */
  readonly examples?: string
  readonly aliases?: readonly string[]
  readonly flags?: readonly Flag[]
  /** Flags that subcommands inherit (cobra's persistent flags). */
  readonly sharedFlags?: readonly Flag[]
  /** Omits the shared flags from help, because a separate command lists them. */
  readonly hidesSharedFlags?: boolean
  readonly commands?: readonly Command<Run>[]
  /** Help headings for the subcommands, each with the names of its commands. */
  readonly groups?: Readonly<Record<string, readonly string[]>>
  /** The command works, but help does not list it. */
  readonly isHidden?: boolean
  /** What to use instead. The command still works, but help does not list it. */
  readonly deprecated?: string
  /** Omits `[flags]` from the usage line. */
  readonly hidesFlags?: boolean
  /** Root command only: commands can be abbreviated to any unambiguous prefix. */
  readonly allowsPrefixMatch?: boolean
  /**
   * Marks a command that must not change how etcd's own commands are resolved: it loses ambiguous
   * abbreviations and is left out of "Did you mean this?".
   */
  readonly isExtension?: boolean
  /** The command rejects positional arguments. */
  readonly takesNoArguments?: boolean
  /** The command needs exactly one argument, which is one of these. */
  readonly choices?: readonly string[]
  /** Everything after the name is a positional argument, even if it looks like a flag. */
  readonly disablesFlagParsing?: boolean
  /** Undefined for a group of commands, which prints its help. */
  readonly run?: Run
}

/** The chain of commands from the root to one command. */
export type CommandPath<Run> = readonly [Command<Run>, ...Command<Run>[]]

export const nameOf = ({ use }: Pick<Command<unknown>, 'use'>): string => use.split(' ', 1)[0] ?? ''

export const commandAt = <Run>(commandPath: CommandPath<Run>): Command<Run> =>
  commandPath.at(-1) ?? commandPath[0]

/** `etcdctl member add`. */
export const pathOf = (commandPath: CommandPath<unknown>): string =>
  commandPath.map(nameOf).join(' ')

const byName = (left: Flag, right: Flag): number => (left.name < right.name ? -1 : 1)

/** The flags declared on the command itself, plus `--help`. */
export function ownFlags(commandPath: CommandPath<unknown>): readonly Flag[] {
  const command = commandAt(commandPath)
  const flags = [...(command.flags ?? []), ...(command.sharedFlags ?? [])]
  if (flags.every(({ name }) => name !== 'help')) {
    const isTaken = flags.some(({ letter }) => letter === 'h')
    flags.push(switchFlag(isTaken ? 'help' : 'help, h', `help for ${nameOf(command)}`))
  }
  return flags.sort(byName)
}

/** The flags inherited from parent commands. */
export const inheritedFlags = (commandPath: CommandPath<unknown>): readonly Flag[] =>
  sharedBy(commandPath.slice(0, -1))

export const sharedBy = (commands: readonly Command<unknown>[]): readonly Flag[] =>
  commands.flatMap(({ sharedFlags = [] }) => sharedFlags).sort(byName)

export const allFlags = (commandPath: CommandPath<unknown>): readonly Flag[] => [
  ...ownFlags(commandPath),
  ...inheritedFlags(commandPath),
]

/** Finds a subcommand by name, by alias or, if the program allows it, by prefix. */
function findSubcommand<Run>(
  commandPath: CommandPath<Run>,
  word: string,
): Command<Run> | undefined {
  const { commands = [] } = commandAt(commandPath)
  const names = (command: Command<Run>) => [nameOf(command), ...(command.aliases ?? [])]
  const exact = commands.find((command) => names(command).includes(word))
  if (exact !== undefined || commandPath[0].allowsPrefixMatch !== true) return exact
  const prefixed = commands.filter((command) =>
    names(command).some((name) => name.startsWith(word)),
  )
  const first = prefixed.filter(({ isExtension }) => isExtension !== true)
  const found = first.length === 0 ? prefixed : first
  return found.length === 1 ? found[0] : undefined
}

/** Whether `word` is a flag that takes the next word as its value. */
function takesNextWord(flags: readonly Flag[], word: string): boolean {
  const isLong = word.startsWith('--') && !word.includes('=')
  const isLetter = /^-[^=]$/s.test(word)
  if (!isLong && !isLetter) return false
  const flag = flags.find(({ name, letter }) =>
    word.startsWith('--') ? name === word.slice(2) : letter === word.slice(1),
  )
  return flag?.type !== 'bool'
}

/** Index of the first word that is neither a flag nor the value of a flag. */
function firstArgument(flags: readonly Flag[], words: readonly string[]): number | undefined {
  for (let at = 0; at < words.length; at++) {
    const word = words[at] ?? ''
    if (word === '--') return undefined
    if (takesNextWord(flags, word)) {
      // cobra never treats the last word as a command if a flag precedes it.
      if (words.length - at <= 2) return undefined
      at++
    } else if (word !== '' && !word.startsWith('-')) return at
  }
  return undefined
}

/** The command that a command line selects. */
interface FoundCommand<Run> {
  readonly commandPath: CommandPath<Run>
  /** The arguments without the command names. */
  readonly words: readonly string[]
  /** The first argument, if it matches no subcommand of the root. */
  readonly unknown: string | undefined
}

/**
 * Walks down the tree along the command names in `words`. Flags may precede a name; those that are
 * unknown at that level are assumed to take a value.
 */
export function findCommand<Run>(root: Command<Run>, words: readonly string[]): FoundCommand<Run> {
  let commandPath: CommandPath<Run> = [root]
  let rest = words
  for (;;) {
    // cobra adds --help only after the command is found. Until then it takes a value, like any
    // unknown flag.
    const known = allFlags(commandPath).filter(({ name }) => name !== 'help')
    const at = firstArgument(known, rest)
    const word = at === undefined ? undefined : rest[at]
    const next = word === undefined ? undefined : findSubcommand(commandPath, word)
    if (at === undefined || next === undefined) {
      return { commandPath, words: rest, unknown: commandPath.length === 1 ? word : undefined }
    }
    commandPath = [...commandPath, next]
    rest = rest.toSpliced(at, 1)
  }
}
