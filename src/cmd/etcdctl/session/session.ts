import { failureText } from '../../../base/failure-text.js'
import {
  type Command,
  type CommandPath,
  commandAt,
  inheritedFlags,
  nameOf,
} from '../../../cli/command.js'
import { CommandFailure, EXIT } from '../../../cli/command-failure.js'
import type { Console } from '../../../cli/console.js'
import type { FlagValues } from '../../../cli/flag.js'
import { type OutputFormat, outputFormatOf } from '../../../cli/output-format.js'
import type { ParsedArgs } from '../../../cli/parse-args.js'
import { type Printable, printResult } from '../../../cli/printable.js'
import { type ClientOptions, EtcdClient } from '../../../client/client.js'
import { ClientError } from '../../../client/client-error.js'
import { METHODS } from '../../../client/methods.js'
import type { CalledMethod } from '../../../net/grpc/memory-channel.js'
import { STATUS } from '../../../net/grpc/status.js'
import type { Log, LogFields } from '../../../ports/log.js'
import { clientSettings } from './client-settings.js'
import { applyContext, contextNotice } from './context.js'
import { overridesOf, reportOverrides } from './context-overrides.js'
import { applyVariables, type Environment, variableOf, withoutSecret } from './environment.js'
import type { LastAttempt } from './error-hints.js'

export type Settings = Awaited<ReturnType<typeof clientSettings>>

/** A command handler. It resolves on success and throws a CommandFailure otherwise. */
export type Run = (session: Session) => Promise<void>

/** How to report a failed call. */
interface FailureOptions {
  readonly exitCode?: number
  /** Builds the command's error message from the server's. */
  readonly formatMessage?: (text: string) => string
}

export interface SessionOptions {
  readonly commandPath: CommandPath<Run>
  readonly read: ParsedArgs
  readonly console: Console
  readonly environment: Environment
  /** Creates clients. Default: they connect over the network. */
  readonly connect?: ((options: ClientOptions) => EtcdClient) | undefined
  /** Sets the global flags that were not given. Default: from the environment and context. */
  readonly applyDefaults?: ((flags: FlagValues) => void) | undefined
}

/** The context of a running command: its flags and arguments, the console, and cluster clients. */
export class Session {
  readonly flags: FlagValues
  readonly args: readonly string[]
  readonly words: ParsedArgs
  readonly console: Console
  readonly environment: Environment
  readonly #options: SessionOptions
  readonly #commandPath: CommandPath<Run>
  readonly #connect: (options: ClientOptions) => EtcdClient
  readonly #clients: EtcdClient[] = []
  #settings: Promise<Settings> | undefined
  #client: Promise<EtcdClient> | undefined
  #form: OutputFormat = 'simple'
  #lastAttempt: LastAttempt = { attempt: '', endpoints: [] }
  /** Rejects when a background task fails the command. */
  readonly ended: Promise<never>
  /** Fails the command from a background task. */
  readonly end: (why: unknown) => void

  constructor(options: SessionOptions) {
    const { commandPath, read, console, environment } = options
    this.flags = read.values
    this.args = read.args
    this.words = read
    this.console = console
    this.environment = environment
    this.#options = options
    this.#commandPath = commandPath
    this.#connect = options.connect ?? ((settings) => new EtcdClient(settings))
    let end: (why: unknown) => void = () => undefined
    this.ended = new Promise((_, reject) => {
      end = reject
    })
    this.end = end
    // It may reject after the command has ended.
    this.ended.catch(() => undefined)
  }

  /** The root of the command tree that the running command belongs to. */
  get program(): Command<Run> {
    return this.#commandPath[0]
  }

  /** Whether `etcdctl shell` runs this command. Standard input then belongs to the shell. */
  get isInShell(): boolean {
    return this.#options.applyDefaults !== undefined
  }

  /** A new session with other flags and arguments. */
  withWords(read: ParsedArgs): Session {
    return new Session({ ...this.#options, read })
  }

  /** The connection settings. The first call reads the environment. */
  settings(): Promise<Settings> {
    this.#settings ??= this.#readSettings()
    return this.#settings
  }

  async #readSettings(): Promise<Settings> {
    const flags = inheritedFlags(this.#commandPath)
    const { applyDefaults } = this.#options
    applyDefaults?.(this.flags)
    const typed = flags.filter(({ name }) => this.flags.isGiven(name))
    const problems =
      applyDefaults === undefined ? applyVariables(flags, this.flags, this.environment) : []
    for (const problem of problems) {
      const { level, message, variable } = problem
      this.log(level, message, { 'environment-variable': variable })
      if (level === 'fatal') throw new CommandFailure('')
    }
    const command = nameOf(commandAt(this.#commandPath))
    if (applyDefaults === undefined) {
      const fromVariables = flags.filter((flag) => !typed.includes(flag))
      const overrides = overridesOf(this.flags, fromVariables, this.environment)
      applyContext(this.flags, this.environment)
      await reportOverrides(this.console, command, overrides)
      // The command goes to another cluster than the context's, so its output must not name the
      // context.
      if (overrides.some(({ isTarget }) => isTarget)) this.flags.give('context', '')
    }
    const context = this.flags.text('context')
    if (this.flags.isOn('debug')) {
      for (const { name, type } of flags) {
        if (name === 'context' && context === '') continue
        const value = withoutSecret(name, this.flags.shown(name, type))
        this.console.err(`${variableOf(name)}=${value}\n`)
      }
    }
    const settings = await clientSettings(this.flags, this.console)
    this.#lastAttempt = { attempt: '', endpoints: settings.endpoints }
    this.#form = outputFormatOf(this.flags)
    this.console.err(contextNotice(command, context, settings.endpoints.join(',')))
    return settings
  }

  /** The shared client for all endpoints. */
  client(): Promise<EtcdClient> {
    this.#client ??= this.settings().then((settings) => this.connectTo(settings))
    return this.#client
  }

  /** Creates another client, which is closed with the session. A quiet one logs no attempts. */
  connectTo(settings: ClientOptions, { isQuiet = false } = {}): EtcdClient {
    try {
      const client = this.#connect({ ...settings, log: this.#logOf(settings, isQuiet) })
      this.#clients.push(client)
      return client
    } catch (error) {
      const text = failureText(error)
      const isNowhere = settings.endpoints?.length === 0
      throw new CommandFailure(text, isNowhere ? EXIT.badConnection : EXIT.badArguments, error)
    }
  }

  /** Logs each failed attempt as etcd's client does. In a terminal, only records it for a hint. */
  #logOf(settings: ClientOptions, isQuiet: boolean): Log {
    const warn = (message: string, { endpoints: failed, ...fields }: LogFields = {}): void => {
      const { error = '' } = fields
      const endpoints = failed?.toString().split(',') ?? [settings.endpoints ?? []].flat()
      const hasTlsOptions = settings.tls !== undefined
      this.#lastAttempt = { attempt: String(error), endpoints, hasTlsOptions }
      if (isQuiet || this.console.isTerminal) return
      this.log('warn', message, { logger: 'etcd-client', ...fields })
    }
    const silent = (): void => undefined
    return { isDebugEnabled: false, debug: silent, info: silent, warn, error: warn }
  }

  /** The endpoints in use and the error of the last failed attempt. */
  get lastAttempt(): LastAttempt {
    return this.#lastAttempt
  }

  /** Makes a unary call within `--command-timeout`. An error fails the command. */
  async call<Request, Response>(
    method: CalledMethod<Request, Response>,
    request: Request,
    form: FailureOptions = {},
  ): Promise<Response> {
    const client = await this.client()
    try {
      return await client.call(method, request, { timeoutMs: this.flags.number('command-timeout') })
    } catch (error) {
      throw this.failureOf(error, form)
    }
  }

  /** Logs in now, for a command whose first call may come much later. Ignores other errors. */
  async logIn(client: EtcdClient): Promise<void> {
    const options = { timeoutMs: this.flags.number('command-timeout') }
    await client.call(METHODS.memberList, {}, options).catch((error: unknown) => {
      if (ClientError.from(error).isLogin) throw this.failureOf(error)
    })
  }

  /** Converts the error of a call to a CommandFailure. */
  failureOf(
    error: unknown,
    { exitCode = EXIT.error, formatMessage = (text) => text }: FailureOptions = {},
  ): CommandFailure {
    const failure = ClientError.from(error)
    // With a user, a deadline error counts as a login timeout.
    const isLate = failure.status === STATUS.DEADLINE_EXCEEDED && this.flags.text('user') !== ''
    if (isLate) return new CommandFailure(failure.goText, EXIT.badConnection, failure)
    return new CommandFailure(formatMessage(failure.goText), exitCode, failure)
  }

  get format(): OutputFormat {
    return this.#form
  }

  /** Prints a result in the `--write-out` format. */
  print(answer: Printable): void {
    printResult(this.console, answer, this.#form, this.flags.isOn('hex'))
  }

  /** Writes a log line to standard error in the format of etcd's client. */
  log(level: 'info' | 'warn' | 'fatal', msg: string, fields: LogFields = {}): void {
    const ts = new Date().toISOString().replace('Z', '000Z')
    this.console.err(`${JSON.stringify({ level, ts, msg, ...fields })}\n`)
  }

  async close(): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close()))
  }
}
