import {
  allFlags,
  type Command,
  type CommandPath,
  commandAt,
  findCommand,
  nameOf,
  pathOf,
} from './command.js'
import { editDistance } from './edit-distance.js'
import { FlagValues } from './flag.js'
import { UsageError } from './flag-parser.js'
import { goQuote } from './go-value.js'
import { type ParsedArgs, parseCommandArgs } from './parse-args.js'
import { isListed } from './usage.js'

/** The result of parsing a command line. */
export type ParsedCommandLine<Run> =
  | Readonly<{ kind: 'run'; commandPath: CommandPath<Run>; run: Run; read: ParsedArgs }>
  | Readonly<{ kind: 'help'; commandPath: CommandPath<Run> }>
  /** `help` about a command that does not exist. */
  | Readonly<{ kind: 'unknown-topic'; commandPath: CommandPath<Run>; topic: readonly string[] }>
  | Readonly<{ kind: 'unknown-command'; commandPath: CommandPath<Run>; message: string }>
  /** Invalid flags or arguments. The usage of the command is shown. */
  | Readonly<{ kind: 'mistake'; commandPath: CommandPath<Run>; message: string }>

/** Maximum edit distance at which a command is suggested. */
const SUGGESTED_DISTANCE_MAX = 2

const helpCommand = (program: string): Command<never> => ({
  use: 'help [command]',
  short: 'Help about any command',
  long:
    'Help provides help for any command in the application.\n' +
    `Simply type ${program} help [path to command] for full details.`,
})

/** Adds the `help` command to a program. */
export function withHelp<Run>(root: Command<Run>): Command<Run> {
  return { ...root, commands: [...(root.commands ?? []), helpCommand(nameOf(root))] }
}

/** Parses the arguments after the program name. `root` must come from `withHelp`. */
export function parseCommandLine<Run>(
  root: Command<Run>,
  words: readonly string[],
): ParsedCommandLine<Run> {
  const { commandPath, words: rest, unknown } = findCommand(root, words)
  if (unknown !== undefined) {
    const message = `unknown command ${goQuote(unknown)} for ${goQuote(nameOf(root))}`
    return { kind: 'unknown-command', commandPath, message: message + suggestions(root, unknown) }
  }
  const command = commandAt(commandPath)
  try {
    const read =
      command.disablesFlagParsing === true
        ? withoutFlags(commandPath, rest)
        : parseCommandArgs(allFlags(commandPath), rest)
    if (read.values.isOn('help')) return { kind: 'help', commandPath }
    if (commandPath.length === 2 && nameOf(command) === 'help') return helpAbout(root, read.args)
    if (command.run === undefined) {
      checkArguments(commandPath, read.args)
      return { kind: 'help', commandPath }
    }
    const missing = (command.flags ?? [])
      .filter(({ name, isRequired }) => isRequired === true && !read.values.isGiven(name))
      .map(({ name }) => `"${name}"`)
      .sort()
    if (missing.length > 0) {
      throw new UsageError(`required flag(s) ${missing.join(', ')} not set`)
    }
    checkArguments(commandPath, read.args)
    return { kind: 'run', commandPath, run: command.run, read }
  } catch (error) {
    if (!(error instanceof UsageError)) throw error
    return { kind: 'mistake', commandPath, message: error.message }
  }
}

function checkArguments(commandPath: CommandPath<unknown>, args: readonly string[]): void {
  const { takesNoArguments, choices } = commandAt(commandPath)
  const [first] = args
  const path = goQuote(pathOf(commandPath))
  if (takesNoArguments === true && first !== undefined) {
    throw new UsageError(`unknown command ${goQuote(first)} for ${path}`)
  }
  if (choices === undefined) return
  if (args.length !== 1) throw new UsageError(`accepts 1 arg(s), received ${args.length}`)
  if (first !== undefined && !choices.includes(first)) {
    throw new UsageError(`invalid argument ${goQuote(first)} for ${path}`)
  }
}

const withoutFlags = (commandPath: CommandPath<unknown>, args: readonly string[]): ParsedArgs => ({
  values: new FlagValues(allFlags(commandPath)),
  args,
  argsBeforeDashes: undefined,
  warnings: '',
})

function helpAbout<Run>(root: Command<Run>, topic: readonly string[]): ParsedCommandLine<Run> {
  const { commandPath, unknown } = findCommand(root, topic)
  return unknown === undefined
    ? { kind: 'help', commandPath }
    : { kind: 'unknown-topic', commandPath: [root], topic }
}

function suggestions(root: Command<unknown>, typed: string): string {
  // Scripts may compare this text, so commands that etcd's program lacks are left out.
  const names = (root.commands ?? [])
    .filter((command) => isListed(command) && command.isExtension !== true)
    .map(nameOf)
  const word = typed.toLowerCase()
  const near = names.filter(
    (name) => editDistance(word, name) <= SUGGESTED_DISTANCE_MAX || name.startsWith(word),
  )
  if (near.length === 0) return ''
  return `\n\nDid you mean this?\n${near.map((name) => `\t${name}\n`).join('')}`
}

/** What cobra prints to standard error for a usage error, before the program's own message. */
export function usageErrorText(
  asked: Extract<ParsedCommandLine<unknown>, { kind: 'mistake' | 'unknown-command' }>,
): string {
  const line = `Error: ${asked.message}\n`
  return asked.kind === 'mistake'
    ? line
    : `${line}Run '${pathOf(asked.commandPath)} --help' for usage.\n`
}

/** Whether the command line is only a version flag, which etcd's tools lack. */
export const isVersionFlag = ([word = '', ...more]: readonly string[]): boolean =>
  more.length === 0 && ['--version', '-version', '-v'].includes(word)
