/** `ETCDCTL_API=2 etcdctl`. */
import { SERVER_VERSION } from '../../../base/version.js'
import { nameOf } from '../../../cli/command.js'
import { CommandFailure } from '../../../cli/command-failure.js'
import { type Console, ProcessConsole } from '../../../cli/console.js'
import type { Flag, FlagValues } from '../../../cli/flag.js'
import { UsageError } from '../../../cli/flag-parser.js'
import type { Environment } from '../session/environment.js'
import { usageFailure, V2_EXIT, type V2Command, V2Exit, type V2Session } from './command.js'
import { withContext } from './context.js'
import { DuplicateFlagError, flagsFirst, readFlags } from './flag-set.js'
import { commandHelp, HELP_FLAG, programHelp } from './help-text.js'
import { etcdctlV2, GLOBAL_FLAGS } from './program.js'

const HELP_WORDS: readonly (string | undefined)[] = ['help', 'h']

const noHelp = (topic: string): V2Exit =>
  new V2Exit(V2_EXIT.noHelp, `No help topic for '${topic}'\n`)

/** The current command group, with its full name and help text. */
interface CommandGroup {
  readonly path: string
  readonly group: V2Command
  readonly help: string
}

class Run {
  readonly #console: Console
  readonly #environment: Environment
  readonly #global: FlagValues

  constructor(console: Console, environment: Environment, global: FlagValues) {
    this.#console = console
    this.#environment = environment
    this.#global = global
  }

  /** Dispatches on the first word: a command of the group, `help`, or nothing. */
  async choose(current: CommandGroup, [name, ...words]: readonly string[]): Promise<void> {
    const { path, group, help } = current
    const find = (wanted: string | undefined): V2Command | undefined =>
      group.commands?.find((one) => nameOf(one) === wanted)
    const command = find(name)
    if (command !== undefined) {
      await this.#enter(`${path} ${name}`, command, words)
      return
    }
    const topic = HELP_WORDS.includes(name) ? words[0] : name
    if (topic === undefined) {
      this.#console.out(help)
      return
    }
    const about = find(topic)
    if (about === undefined) throw noHelp(topic)
    this.#console.out(commandHelp(`${path} ${topic}`, about))
  }

  async #enter(path: string, command: V2Command, words: readonly string[]): Promise<void> {
    const help = commandHelp(path, command)
    const isGroup = command.commands !== undefined
    const flags = [...(command.flags ?? []), HELP_FLAG]
    const read = readOrExplain(this.#console, {
      flags,
      words: isGroup ? words : flagsFirst(flags, words),
      help,
      before: isGroup ? 'Incorrect Usage.' : 'Incorrect Usage:',
    })
    if (read.values.isOn('help')) this.#console.out(help)
    else if (isGroup) await this.choose({ path, group: command, help }, read.args)
    else await command.run?.(await withContext(this.#session(read), nameOf(command)))
  }

  #session({ values, args }: ReturnType<typeof readFlags>): V2Session {
    return {
      values,
      args,
      global: this.#global,
      console: this.#console,
      environment: this.#environment,
    }
  }
}

/** Parses flags. On a usage error, prints the help and throws a V2Exit. */
function readOrExplain(
  console: Console,
  asked: {
    readonly flags: readonly Flag[]
    readonly words: readonly string[]
    readonly help: string
    readonly before: string
    readonly isProgram?: boolean
  },
): ReturnType<typeof readFlags> {
  try {
    return readFlags(asked.flags, asked.words)
  } catch (error) {
    if (!(error instanceof UsageError)) throw error
    const isPlain = error instanceof DuplicateFlagError && asked.isProgram === true
    console.out(
      isPlain
        ? `${error.message}\n${asked.help}`
        : `${asked.before} ${error.message}\n\n${asked.help}`,
    )
    throw usageFailure(error.message)
  }
}

/** Runs a v2 command line and returns its exit code. */
export async function runV2(
  words: readonly string[],
  environment: Environment,
  console: Console = new ProcessConsole(),
): Promise<number> {
  const help = programHelp(etcdctlV2, GLOBAL_FLAGS, SERVER_VERSION)
  try {
    const asked = { flags: GLOBAL_FLAGS, words, help, before: 'Incorrect Usage.', isProgram: true }
    const { values, args } = readOrExplain(console, asked)
    if (values.isOn('help')) console.out(help)
    else if (values.isOn('version')) {
      console.out(`etcdctl version: ${SERVER_VERSION}\nAPI version: 2\n`)
    } else {
      const run = new Run(console, environment, values)
      await run.choose({ path: etcdctlV2.use, group: etcdctlV2, help }, args)
    }
    return V2_EXIT.ok
  } catch (error) {
    const exit = error instanceof CommandFailure ? usageFailure(error.message) : error
    if (!(exit instanceof V2Exit)) throw error
    console.err(exit.message)
    return exit.exitCode
  }
}
