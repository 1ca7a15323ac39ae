import { goQuote } from '../config/go-value.js'
import {
  allFlags,
  type Command,
  commandAt,
  findCommand,
  nameOf,
  type Place,
  pathOf,
} from './command.js'
import { editDistance } from './edit-distance.js'
import { FlagValues } from './flag.js'
import { type ReadWords, readWords } from './flag-reader.js'
import { UsageMistake } from './flag-words.js'
import { isListed } from './usage.js'

/** What a command line asks for. */
export type Asked<Run> =
  | Readonly<{ kind: 'run'; place: Place<Run>; run: Run; read: ReadWords }>
  | Readonly<{ kind: 'help'; place: Place<Run> }>
  /** `help` about a command that does not exist. */
  | Readonly<{ kind: 'unknown-topic'; place: Place<Run>; topic: readonly string[] }>
  | Readonly<{ kind: 'unknown-command'; place: Place<Run>; message: string }>
  /** Flags or arguments are wrong: the usage of the command is shown. */
  | Readonly<{ kind: 'mistake'; place: Place<Run>; message: string }>

/** Mistyped letters up to which a command is still suggested. */
const SUGGESTED_DISTANCE_MAX = 2

const helpCommand = (program: string): Command<never> => ({
  use: 'help [command]',
  short: 'Help about any command',
  long:
    'Help provides help for any command in the application.\n' +
    `Simply type ${program} help [path to command] for full details.`,
})

/** The program with the command `help` that every one with commands has. */
export function withHelp<Run>(root: Command<Run>): Command<Run> {
  return { ...root, commands: [...(root.commands ?? []), helpCommand(nameOf(root))] }
}

/** Reads the words behind the program's name. `root` is one that `withHelp` gave. */
export function parseCommandLine<Run>(root: Command<Run>, words: readonly string[]): Asked<Run> {
  const { place, words: rest, unknown } = findCommand(root, words)
  if (unknown !== undefined) {
    const message = `unknown command ${goQuote(unknown)} for ${goQuote(nameOf(root))}`
    return { kind: 'unknown-command', place, message: message + suggestions(root, unknown) }
  }
  const command = commandAt(place)
  try {
    const read =
      command.takesAllWords === true ? unread(place, rest) : readWords(allFlags(place), rest)
    if (read.values.isOn('help')) return { kind: 'help', place }
    if (place.length === 2 && nameOf(command) === 'help') return helpAbout(root, read.args)
    if (command.run === undefined) {
      checkArguments(place, read.args)
      return { kind: 'help', place }
    }
    const missing = (command.flags ?? [])
      .filter(({ name, isRequired }) => isRequired === true && !read.values.isGiven(name))
      .map(({ name }) => `"${name}"`)
      .sort()
    if (missing.length > 0) {
      throw new UsageMistake(`required flag(s) ${missing.join(', ')} not set`)
    }
    checkArguments(place, read.args)
    return { kind: 'run', place, run: command.run, read }
  } catch (error) {
    if (!(error instanceof UsageMistake)) throw error
    return { kind: 'mistake', place, message: error.message }
  }
}

function checkArguments(place: Place<unknown>, args: readonly string[]): void {
  const { takesNoArguments, choices } = commandAt(place)
  const [first] = args
  const path = goQuote(pathOf(place))
  if (takesNoArguments === true && first !== undefined) {
    throw new UsageMistake(`unknown command ${goQuote(first)} for ${path}`)
  }
  if (choices === undefined) return
  if (args.length !== 1) throw new UsageMistake(`accepts 1 arg(s), received ${args.length}`)
  if (first !== undefined && !choices.includes(first)) {
    throw new UsageMistake(`invalid argument ${goQuote(first)} for ${path}`)
  }
}

const unread = (place: Place<unknown>, args: readonly string[]): ReadWords => ({
  values: new FlagValues(allFlags(place)),
  args,
  argsBeforeDashes: undefined,
  warnings: '',
})

function helpAbout<Run>(root: Command<Run>, topic: readonly string[]): Asked<Run> {
  const { place, unknown } = findCommand(root, topic)
  return unknown === undefined
    ? { kind: 'help', place }
    : { kind: 'unknown-topic', place: [root], topic }
}

function suggestions(root: Command<unknown>, typed: string): string {
  // Scripts may compare this text, so commands that etcd's program lacks are left out.
  const names = (root.commands ?? [])
    .filter((command) => isListed(command) && command.givesWay !== true)
    .map(nameOf)
  const word = typed.toLowerCase()
  const near = names.filter(
    (name) => editDistance(word, name) <= SUGGESTED_DISTANCE_MAX || name.startsWith(word),
  )
  if (near.length === 0) return ''
  return `\n\nDid you mean this?\n${near.map((name) => `\t${name}\n`).join('')}`
}

/** What the library itself writes to standard error about a mistake, before the program's word. */
export function mistakeText(
  asked: Extract<Asked<unknown>, { kind: 'mistake' | 'unknown-command' }>,
): string {
  const line = `Error: ${asked.message}\n`
  return asked.kind === 'mistake' ? line : `${line}Run '${pathOf(asked.place)} --help' for usage.\n`
}
