import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { until } from './until.js'

export interface TerminalOptions {
  /** For the socket; the shell starts there. */
  readonly directory: string
  readonly columns?: number
  readonly rows?: number
  readonly environment: Readonly<Record<string, string>>
}

/** Sockets must have short names. */
let counted = 0

/** A shell in a terminal of tmux, with a server of its own. */
export class Terminal {
  readonly #socket: string
  readonly #pid: number
  readonly #environment: TerminalOptions['environment']

  constructor({ directory, columns = 100, rows = 30, environment }: TerminalOptions) {
    this.#socket = join(directory, `t${counted++}`)
    this.#environment = { LANG: 'C.UTF-8', ...environment }
    this.#ask(
      ...['-f', '/dev/null', 'new-session', '-d', '-x', String(columns), '-y', String(rows)],
      ...['-c', directory],
      "PS1='$ ' exec bash --norc --noprofile",
    )
    this.#pid = Number(this.#ask('display-message', '-p', '#{pid}'))
  }

  #ask(...words: readonly string[]): string {
    return execFileSync('tmux', ['-S', this.#socket, ...words], {
      encoding: 'utf8',
      env: this.#environment,
    })
  }

  /** Types a line and Enter. */
  line(text: string): void {
    this.type(text)
    this.keys('Enter')
  }

  type(text: string): void {
    this.#ask('send-keys', '-l', text)
  }

  /** Keys by tmux's names: `C-c`, `Up`, `Tab`. */
  keys(...names: readonly string[]): void {
    this.#ask('send-keys', ...names)
  }

  resize(columns: number, rows: number): void {
    this.#ask('resize-window', '-x', String(columns), '-y', String(rows))
  }

  /** What is on the screen, without the empty lines at its end. */
  get screen(): string {
    return this.#ask('capture-pane', '-p').trimEnd()
  }

  /** Waits until the screen matches, and returns it. */
  async shows(wanted: RegExp): Promise<string> {
    try {
      return await until(`the screen shows ${wanted}`, () => {
        const { screen } = this
        return wanted.test(screen) && screen
      })
    } catch (error) {
      throw new Error(`${(error as Error).message}, but:\n${this.screen}`)
    }
  }

  close(): void {
    process.kill(this.#pid)
  }
}
