/** Help output in the format of cobra, etcd's command-line library. */

import { goDuration } from '../base/format/go-duration.js'
import { exhaustive } from '../base/invariant.js'
import {
  allFlags,
  type Command,
  type CommandPath,
  commandAt,
  inheritedFlags,
  nameOf,
  ownFlags,
  pathOf,
  sharedBy,
} from './command.js'
import type { Flag } from './flag.js'
import { goQuote, parseDurationMs } from './go-value.js'

/** Minimum width of the command name column. */
const NAME_WIDTH_MIN = 11
const HELP = 'help'

const isShown = (flag: Flag): boolean => flag.isHidden !== true && flag.deprecated === undefined

/** Whether the command appears in command lists. `help` is handled separately. */
export function isListed(command: Command<unknown>): boolean {
  if (command.deprecated !== undefined || command.isHidden === true) return false
  if (nameOf(command) === HELP) return false
  return command.run !== undefined || (command.commands ?? []).some(isListed)
}

/** A default as Go's flags print it: `5s`, `[a,b]`. */
export function defaultText({ type, default: text }: Flag): string {
  switch (type) {
    case 'strings':
    case 'stringArray':
      return `[${text}]`
    case 'duration': {
      const read = parseDurationMs(text)
      return goDuration(read.kind === 'value' ? read.value : 0)
    }
    case 'bool':
    case 'int':
    case 'string':
    case 'uint':
    case 'uint32':
      return text
    default:
      return exhaustive(type)
  }
}

const ZEROS: ReadonlySet<string> = new Set(['false', '0', '0s', '[]'])

function shownDefault(flag: Flag): string {
  const text = defaultText(flag)
  if (flag.type === 'string') return text === '' ? '' : ` (default ${goQuote(text)})`
  return ZEROS.has(text) ? '' : ` (default ${text})`
}

/** The placeholder for a flag's value: the backquoted word in its help, or else its type. */
function valueName({ type, help }: Flag): string {
  const named = /`([^`]*)`/.exec(help)?.[1]
  return named ?? (type === 'bool' ? '' : type)
}

/** One line per visible flag, each preceded by a newline. */
export function flagLines(flags: readonly Flag[]): string {
  const rows = flags.filter(isShown).map((flag) => {
    const letter = flag.letter === undefined ? '      ' : `  -${flag.letter}, `
    const named = valueName(flag)
    return {
      head: `${letter}--${flag.name}${named === '' ? '' : ` ${named}`}`,
      text: flag.help.replace(/`([^`]*)`/, '$1') + shownDefault(flag),
    }
  })
  const width = Math.max(...rows.map(({ head }) => head.length)) + 3
  return rows.map(({ head, text }) => `\n${head.padEnd(width)}${text}`).join('')
}

/** `etcdutl defrag [flags]`. */
function useLine(commandPath: CommandPath<unknown>): string {
  const above = commandPath.slice(0, -1).map((command) => `${nameOf(command)} `)
  const line = above.join('') + commandAt(commandPath).use
  const isWhole = commandAt(commandPath).hidesFlags === true || line.includes('[flags]')
  return allFlags(commandPath).some(isShown) && !isWhole ? `${line} [flags]` : line
}

/** The subcommands by heading. Ungrouped commands come last. */
export function groupedCommands<Run>({
  commands,
  groups = {},
}: Command<Run>): readonly (readonly [heading: string, commands: readonly Command<Run>[]])[] {
  const listed = sortedCommands(commands).filter((one) => isListed(one) || nameOf(one) === HELP)
  const named = Object.entries(groups)
  const isNamed = (one: Command<Run>) => named.some(([, names]) => names.includes(nameOf(one)))
  return [
    ...named.map(
      ([heading, names]) => [heading, listed.filter((one) => names.includes(nameOf(one)))] as const,
    ),
    [
      named.length === 0 ? 'Available Commands:' : 'Additional Commands:',
      listed.filter((one) => !isNamed(one)),
    ] as const,
  ].filter(([, found]) => found.length > 0)
}

function commandLines(command: Command<unknown>): string {
  const groups = groupedCommands(command)
  // The commands that this project adds must not change the help lines of etcd's commands.
  const names = groups
    .flatMap(([, commands]) => commands.filter((one) => one.isExtension !== true))
    .map((one) => nameOf(one).length)
  const width = Math.max(NAME_WIDTH_MIN, ...names)
  return groups
    .map(([heading, commands]) => {
      const lines = commands.map((one) => `\n  ${nameOf(one).padEnd(width)} ${one.short}`)
      return `\n\n${heading}${lines.join('')}`
    })
    .join('')
}

export const sortedCommands = <Run>(
  commands: readonly Command<Run>[] = [],
): readonly Command<Run>[] =>
  commands.toSorted((left, right) => (nameOf(left) < nameOf(right) ? -1 : 1))

const flagSection = (heading: string, flags: readonly Flag[]): string =>
  flags.some(isShown) ? `\n\n${heading}:${flagLines(flags)}` : ''

/** The full usage of a command, ending in a newline. */
export function usageText(commandPath: CommandPath<unknown>): string {
  const command = commandAt(commandPath)
  const groups = (command.commands ?? []).some(isListed)
  const hidden = sharedBy(commandPath.filter(({ hidesSharedFlags }) => hidesSharedFlags === true))
  const isNamed = (flag: Flag): boolean => !hidden.includes(flag)
  const aliases = command.aliases ?? []
  return [
    'Usage:',
    command.run === undefined ? '' : `\n  ${useLine(commandPath)}`,
    groups ? `\n  ${pathOf(commandPath)} [command]` : '',
    aliases.length === 0 ? '' : `\n\nAliases:\n  ${[nameOf(command), ...aliases].join(', ')}`,
    command.examples === undefined ? '' : `\n\nExamples:\n${command.examples}`,
    groups ? commandLines(command) : '',
    flagSection('Flags', ownFlags(commandPath).filter(isNamed)),
    flagSection('Global Flags', inheritedFlags(commandPath).filter(isNamed)),
    groups
      ? `\n\nUse "${pathOf(commandPath)} [command] --help" for more information about a command.`
      : '',
    '\n',
  ].join('')
}

/** The description of a command, followed by its usage. */
export function helpText(commandPath: CommandPath<unknown>): string {
  const { long, short } = commandAt(commandPath)
  return `${(long ?? short).trimEnd()}\n\n${usageText(commandPath)}`
}
