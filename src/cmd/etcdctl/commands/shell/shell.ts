/** `etcdctl shell`: runs commands interactively over one connection. */

import type { CompleterResult } from 'node:readline'
import { failureText } from '../../../../base/failure-text.js'
import { visibleText } from '../../../../base/format/visible-text.js'
import { SERVER_VERSION } from '../../../../base/version.js'
import { CommandFailure, EXIT } from '../../../../cli/command-failure.js'
import type { Console } from '../../../../cli/console.js'
import type { FlagValues } from '../../../../cli/flag.js'
import { goQuote } from '../../../../cli/go-value.js'
import { hasOpenQuote, wordsOfLine } from '../../arguments/go-unquote.js'
import { applyContext } from '../../session/context.js'
import { GLOBAL_FLAGS } from '../../session/global-flags.js'
import { runCommandLine } from '../../session/run.js'
import type { Session, Settings } from '../../session/session.js'
import { SIGNALS } from '../../session/signals.js'
import { ctlCandidates } from '../completion.js'
import { History, historyFile } from './history-file.js'
import { LineEditor } from './line-editor.js'
import { SharedClients } from './shared-clients.js'
import { ShellConsole } from './shell-console.js'

const PROMPT = 'etcdctl> '
const EXIT_COMMANDS: ReadonlySet<string | undefined> = new Set(['exit', 'quit'])
/** The conventional exit code after SIGINT. */
const INTERRUPTED_CODE = 130

/**
 * Passes the shell's global flags and credentials to a command that does not set its own. A command
 * that names another context inherits nothing.
 */
function inheritGlobalFlags({ flags: shell, environment }: Session, { user, password }: Settings) {
  return (flags: FlagValues): void => {
    if (flags.isGiven('context') && flags.text('context') !== shell.text('context')) {
      applyContext(flags, environment)
      return
    }
    if (!flags.isGiven('user') && !flags.isGiven('password') && user !== undefined) {
      flags.give('user', user)
      flags.give('password', password ?? '')
    }
    for (const { name } of GLOBAL_FLAGS) {
      const isLogin = name === 'user' || name === 'password'
      if (!isLogin && shell.isGiven(name) && !flags.isGiven(name)) {
        flags.give(name, shell.valueOf(name))
      }
    }
  }
}

class Shell {
  readonly #session: Session
  readonly #settings: Settings
  readonly #clients = new SharedClients()
  readonly #applyDefaults: (flags: FlagValues) => void

  constructor(session: Session, settings: Settings) {
    this.#session = session
    this.#settings = settings
    this.#applyDefaults = inheritGlobalFlags(session, settings)
  }

  /** Runs one line and returns its exit code, or undefined to exit the shell. */
  async run(
    line: string,
    console: Console,
    interrupted?: Promise<never>,
  ): Promise<number | undefined> {
    if (line.trimStart().startsWith('#')) return EXIT.ok
    const words = wordsOfLine(line)
    if (words === undefined || hasOpenQuote(line)) {
      console.err('Error: unterminated quote or unknown escape sequence\n')
      return EXIT.badArguments
    }
    const [name] = words
    if (name === undefined) return EXIT.ok
    if (EXIT_COMMANDS.has(name)) return undefined
    if (name === 'shell') {
      console.err('Error: already in a shell\n')
      return EXIT.badArguments
    }
    // Tolerate a leading `etcdctl`.
    const typed = name === 'etcdctl' ? words.slice(1) : words
    try {
      return await runCommandLine(this.#session.program, typed, {
        console,
        environment: this.#session.environment,
        interrupted,
        connect: this.#clients.connect,
        applyDefaults: this.#applyDefaults,
      })
    } catch (error) {
      console.err(`Error: ${failureText(error)}\n`)
      return EXIT.error
    }
  }

  /** Runs lines from a pipe or file. The shell exits with the code of the last command. */
  async runScript(): Promise<void> {
    const { console } = this.#session
    let code: number = EXIT.ok
    for (;;) {
      // The last line may have no newline.
      const line = (await console.readLine()) ?? (await console.readAll())
      const last = line === '' ? undefined : await this.run(line, console)
      if (last === undefined) break
      code = last
    }
    if (code !== EXIT.ok) throw new CommandFailure('', code)
  }

  async runTyped(): Promise<void> {
    const { console, environment } = this.#session
    const history = new History(historyFile(environment))
    const editor = new LineEditor()
    console.out(`etcdctl ${SERVER_VERSION}: \`help\` lists the commands, Ctrl-D exits.\n`)
    for (;;) {
      const complete = (line: string) => this.#complete(line)
      const typed = await editor.read({ prompt: PROMPT, history: history.lines, complete })
      if (typed.kind === 'interrupt') continue
      if (typed.kind === 'end') {
        console.out('\n')
        return
      }
      history.add(typed.text)
      if ((await this.#runInterruptibly(typed.text, editor)) === undefined) return
    }
  }

  /** Ctrl-C cancels the command, unless the command handles SIGINT itself. */
  async #runInterruptibly(line: string, editor: LineEditor): Promise<number | undefined> {
    let interrupt: () => void = () => undefined
    const interrupted = new Promise<never>((_, reject) => {
      interrupt = () => reject(new CommandFailure('', INTERRUPTED_CODE))
    })
    interrupted.catch(() => undefined)
    const console = new ShellConsole(this.#session.console, editor, interrupt)
    const before = SIGNALS.map((signal) => process.listeners(signal))
    const count = process.listenerCount('SIGINT') + 1
    process.on('SIGINT', () => {
      if (process.listenerCount('SIGINT') === count) interrupt()
    })
    try {
      return await this.run(line, console, interrupted)
    } finally {
      console.end()
      for (const [at, signal] of SIGNALS.entries()) {
        for (const listener of process.listeners(signal)) {
          if (before[at]?.includes(listener) !== true) process.off(signal, listener)
        }
      }
    }
  }

  async #complete(line: string): Promise<CompleterResult> {
    const begun = /\S*$/.exec(line)?.[0] ?? ''
    const words = wordsOfLine(line.slice(0, line.length - begun.length)) ?? []
    const found = await ctlCandidates(this.#session.program, [...words, begun], async () =>
      this.#clients.connect(this.#settings),
    )
    const typed = begun.startsWith('--') ? begun.slice(begun.indexOf('=') + 1) : begun
    const isValue = begun.startsWith('--') && begun.includes('=')
    const fitting = found.map(({ word }) =>
      /[\s'"]/.test(word) || visibleText(word) !== word ? goQuote(word) : word,
    )
    // A unique completion gets a trailing space.
    const [only] = fitting
    return [
      fitting.length === 1 && only !== undefined ? [`${only} `] : fitting,
      isValue ? typed : begun,
    ]
  }

  close(): Promise<void> {
    return this.#clients.close()
  }
}

export async function runShell(session: Session): Promise<void> {
  const shell = new Shell(session, await session.settings())
  try {
    if (session.console.screen === undefined) await shell.runScript()
    else await shell.runTyped()
  } finally {
    await shell.close()
  }
}
