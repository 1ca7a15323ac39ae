import { failureText } from '../../base/failure-text.js'
import { type ClientOptions, EtcdClient } from '../../client/client.js'
import { ClientError } from '../../client/client-error.js'
import type { CalledMethod } from '../../net/grpc/memory-channel.js'
import { STATUS } from '../../net/grpc/status.js'
import type { Log, LogFields } from '../../ports/log.js'
import { type Command, inheritedFlags, type Place } from '../command-line/command.js'
import { CommandFailure, EXIT } from '../command-line/command-failure.js'
import type { Console } from '../command-line/console.js'
import type { FlagValues } from '../command-line/flag.js'
import type { ReadWords } from '../command-line/flag-reader.js'
import { type Form, formOf } from '../command-line/output-forms.js'
import { type Printable, printResult } from '../command-line/printable.js'
import { clientSettings } from './client-settings.js'
import { applyVariables, type Environment, variableOf } from './environment.js'
import type { Reached } from './hints.js'

export type Settings = Awaited<ReturnType<typeof clientSettings>>

/** Runs one command. It ends well, or throws a CommandFailure. */
export type Run = (session: Session) => Promise<void>

/** How a failed call ends the command. */
export interface FailureForm {
  readonly exitCode?: number
  /** Makes the command's error of the server's. */
  readonly said?: (text: string) => string
}

export interface SessionOptions {
  readonly place: Place<Run>
  readonly read: ReadWords
  readonly console: Console
  readonly environment: Environment
  /** Creates clients. Default: they connect over the network. */
  readonly connect?: ((options: ClientOptions) => EtcdClient) | undefined
  /** Sets the global flags that were not typed. Default: from the variables. */
  readonly applyDefaults?: ((flags: FlagValues) => void) | undefined
}

/** What a running command uses: its words, the console, and clients of the cluster. */
export class Session {
  readonly flags: FlagValues
  readonly args: readonly string[]
  readonly words: ReadWords
  readonly console: Console
  readonly environment: Environment
  readonly #options: SessionOptions
  readonly #place: Place<Run>
  readonly #connect: (options: ClientOptions) => EtcdClient
  readonly #clients: EtcdClient[] = []
  #settings: Promise<Settings> | undefined
  #client: Promise<EtcdClient> | undefined
  #form: Form = 'simple'
  #reached: Reached = { attempt: '', endpoints: [] }
  /** Rejects when something that runs beside the command ends it. */
  readonly ended: Promise<never>
  /** Ends the command from beside it. */
  readonly end: (why: unknown) => void

  constructor(options: SessionOptions) {
    const { place, read, console, environment } = options
    this.flags = read.values
    this.args = read.args
    this.words = read
    this.console = console
    this.environment = environment
    this.#options = options
    this.#place = place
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
    return this.#place[0]
  }

  /** The same for other words. */
  withWords(read: ReadWords): Session {
    return new Session({ ...this.#options, read })
  }

  /** How to reach the cluster. The first call reads the variables. */
  settings(): Promise<Settings> {
    this.#settings ??= this.#readSettings()
    return this.#settings
  }

  async #readSettings(): Promise<Settings> {
    const flags = inheritedFlags(this.#place)
    const { applyDefaults } = this.#options
    applyDefaults?.(this.flags)
    const problems =
      applyDefaults === undefined ? applyVariables(flags, this.flags, this.environment) : []
    for (const problem of problems) {
      const { level, message, variable } = problem
      this.log(level, message, { 'environment-variable': variable })
      if (level === 'fatal') throw new CommandFailure('')
    }
    if (this.flags.isOn('debug')) {
      for (const { name, type } of flags) {
        this.console.err(`${variableOf(name)}=${this.flags.shown(name, type)}\n`)
      }
    }
    const settings = await clientSettings(this.flags, this.console)
    this.#reached = { attempt: '', endpoints: settings.endpoints }
    this.#form = formOf(this.flags)
    return settings
  }

  /** The client of all endpoints. */
  client(): Promise<EtcdClient> {
    this.#client ??= this.settings().then((settings) => this.connectTo(settings))
    return this.#client
  }

  /** A client of its own, which ends with the session. */
  connectTo(settings: ClientOptions): EtcdClient {
    try {
      const client = this.#connect({ ...settings, log: this.#logOf(settings) })
      this.#clients.push(client)
      return client
    } catch (error) {
      const text = failureText(error)
      const isNowhere = settings.endpoints?.length === 0
      throw new CommandFailure(text, isNowhere ? EXIT.badConnection : EXIT.badArguments, error)
    }
  }

  /**
   * Logs each failed attempt as etcd's client does; at a terminal it is kept for a hint instead.
   */
  #logOf(settings: ClientOptions): Log {
    const endpoints = [settings.endpoints ?? []].flat()
    const warn = (message: string, fields: LogFields = {}): void => {
      const { error = '' } = fields
      this.#reached = { attempt: String(error), endpoints }
      if (!this.console.isTerminal) this.log('warn', message, { logger: 'etcd-client', ...fields })
    }
    const silent = (): void => undefined
    return { isDebugEnabled: false, debug: silent, info: silent, warn, error: warn }
  }

  /** Where the command asked, and what came of the last attempt that failed. */
  get reached(): Reached {
    return this.#reached
  }

  /** One call within `--command-timeout`; a failure ends the command with the server's words. */
  async ask<Request, Response>(
    method: CalledMethod<Request, Response>,
    request: Request,
    form: FailureForm = {},
  ): Promise<Response> {
    const client = await this.client()
    try {
      return await client.call(method, request, { timeoutMs: this.flags.number('command-timeout') })
    } catch (error) {
      throw this.failureOf(error, form)
    }
  }

  /** What ends the command when a call has failed. */
  failureOf(
    error: unknown,
    { exitCode = EXIT.error, said = (text) => text }: FailureForm = {},
  ): CommandFailure {
    const failure = ClientError.from(error)
    // The login took too long.
    const isLate = failure.status === STATUS.DEADLINE_EXCEEDED && this.flags.text('user') !== ''
    if (isLate) return new CommandFailure(failure.goText, EXIT.badConnection, failure)
    return new CommandFailure(said(failure.goText), exitCode, failure)
  }

  get form(): Form {
    return this.#form
  }

  /** Prints in the form that was asked for. */
  print(answer: Printable): void {
    printResult(this.console, answer, this.#form, this.flags.isOn('hex'))
  }

  /** A line of log on standard error, in the form of etcd's client. */
  log(level: 'info' | 'warn' | 'fatal', msg: string, fields: LogFields = {}): void {
    const ts = new Date().toISOString().replace('Z', '000Z')
    this.console.err(`${JSON.stringify({ level, ts, msg, ...fields })}\n`)
  }

  async close(): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close()))
  }
}
