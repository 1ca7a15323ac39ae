import { RELEASE_LINE } from '../../../base/version.js'
import { allFlags, type Command, commandAt, nameOf, pathOf } from '../../../cli/command.js'
import { CommandFailure, EXIT } from '../../../cli/command-failure.js'
import type { Console } from '../../../cli/console.js'
import {
  isVersionFlag,
  type ParsedCommandLine,
  parseCommandLine,
  usageErrorText,
} from '../../../cli/parse.js'
import { helpText, usageText } from '../../../cli/usage.js'
import type { ClientOptions, EtcdClient } from '../../../client/client.js'
import { ClientError } from '../../../client/client-error.js'
import type { Environment } from './environment.js'
import { blockingErrorHint, commandHint, errorHint, flagHint, RUN_DOCTOR } from './error-hints.js'
import { type Run, Session, type SessionOptions } from './session.js'
import { syntaxHint } from './v2-syntax-hints.js'

type RunFallback = (
  words: readonly string[],
  environment: Environment,
) => Promise<number | undefined>

export interface RunOptions {
  readonly console: Console
  readonly environment: Environment
  /** Creates clients. Default: they connect over the network. */
  readonly connect?: (options: ClientOptions) => EtcdClient
  readonly applyDefaults?: SessionOptions['applyDefaults']
  /** Rejects with a CommandFailure to cancel the command from outside. */
  readonly interrupted?: Promise<never> | undefined
  /** Fallback for a command line that does not parse. Returns its exit code, or undefined. */
  readonly runFallback?: RunFallback | undefined
  /** The process exits right after the command, so connections need not be closed. */
  readonly endsProcess?: boolean
}

const OPTIONS_HINT =
  'Use "etcdctl options" for a list of global command-line options (applies to all commands).\n'

const RED = '\x1b[31m'
const DIM = '\x1b[2m'
const PLAIN = '\x1b[0m'

/** Runs one command line of `program` and returns its exit code. */
export async function runCommandLine(
  program: Command<Run>,
  words: readonly string[],
  options: RunOptions,
): Promise<number> {
  const { console } = options
  if (isVersionFlag(words)) {
    const code = await runCommandLine(program, ['version'], options)
    console.out(`${RELEASE_LINE}\n`)
    return code
  }
  const asked = parseCommandLine(program, words)
  if (asked.kind !== 'run' && asked.kind !== 'help') {
    const code = await options.runFallback?.(words, options.environment)
    if (code !== undefined) return code
  }
  switch (asked.kind) {
    case 'help':
      console.out(`${helpText(asked.commandPath)}${OPTIONS_HINT}`)
      return EXIT.ok
    case 'unknown-topic':
      console.err(`Unknown help topic [${asked.topic.map((word) => `\`${word}\``).join(' ')}]\n`)
      console.err(usageText(asked.commandPath))
      return EXIT.ok
    case 'unknown-command':
    case 'mistake':
      if (console.isTerminal) explainUsageError(asked, options)
      else reportUsageError(asked, console)
      return EXIT.error
    case 'run':
      return runCommand(asked, options)
  }
}

type UsageProblem = Extract<ParsedCommandLine<Run>, { kind: 'mistake' | 'unknown-command' }>

/** Prints the error and usage as etcd's etcdctl does, with a hint between them. */
function reportUsageError(asked: UsageProblem, console: Console): void {
  const hint = syntaxHint(asked.message)
  console.err(`${usageErrorText(asked)}${hint === undefined ? '' : `${hint}\n`}`)
  if (asked.kind === 'mistake') console.err(`${usageText(asked.commandPath)}\n`)
}

/** For terminals: omits the usage, which would push the error off the screen. */
function explainUsageError(
  { commandPath, message }: UsageProblem,
  { console, environment }: RunOptions,
): void {
  const hint =
    syntaxHint(message) ??
    flagHint(message, allFlags(commandPath)) ??
    commandHint(message, commandPath[0])
  const help = `Run '${pathOf(commandPath)} --help' for usage.`
  const text = [message.trimEnd(), ...(hint === undefined ? [] : [hint]), help].join('\n')
  console.err(errorText(text, environment))
}

/** Formats `Error: …` with a red label and dimmed continuation lines, unless NO_COLOR is set. */
function errorText(message: string, { NO_COLOR: noColor = '', TERM: term }: Environment): string {
  if (noColor !== '' || term === 'dumb') return `Error: ${message}\n`
  const [first = '', ...rest] = message.split('\n')
  const more = rest.length === 0 ? '' : `\n${DIM}${rest.join('\n')}${PLAIN}`
  return `${RED}Error:${PLAIN} ${first}${more}\n`
}

async function runCommand(
  { commandPath, read, run }: Extract<ParsedCommandLine<Run>, { kind: 'run' }>,
  options: RunOptions,
): Promise<number> {
  const { console, environment } = options
  console.err(read.warnings)
  const session = new Session({ ...options, commandPath, read })
  try {
    const { interrupted = session.ended } = options
    await Promise.race([run(session), session.ended, interrupted])
    return EXIT.ok
  } catch (error) {
    if (!(error instanceof CommandFailure)) throw error
    const { cause } = error
    // etcd's client authenticates while connecting, so a failed login is a connection error.
    const login = cause instanceof ClientError && cause.isLogin ? cause : undefined
    const exitCode = login === undefined ? error.exitCode : EXIT.badConnection
    const message = login?.goText ?? error.message
    if (message === '') return exitCode
    const hint = (console.isTerminal ? errorHint : blockingErrorHint)(message, session.lastAttempt)
    const isDoctor = nameOf(commandAt(commandPath)) === 'doctor'
    const advice = isDoctor ? hint?.replace(` ${RUN_DOCTOR}`, '') : hint
    const text = advice === undefined ? message : `${message}\n${advice}`
    console.err(console.isTerminal ? errorText(text, environment) : `Error: ${text}\n`)
    return exitCode
  } finally {
    if (options.endsProcess !== true) await session.close()
  }
}
