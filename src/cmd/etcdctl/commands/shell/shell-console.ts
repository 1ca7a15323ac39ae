import type { Console, Screen } from '../../../../cli/console.js'
import type { LineEditor } from './line-editor.js'

/** The console of one command in the shell. After `end`, the command's output is discarded. */
export class ShellConsole implements Console {
  readonly #console: Console
  readonly #editor: LineEditor
  readonly #interrupt: () => void
  #isEnded = false

  /** `interrupt` cancels the command if the user presses Ctrl-C while it reads input. */
  constructor(console: Console, editor: LineEditor, interrupt: () => void) {
    this.#console = console
    this.#editor = editor
    this.#interrupt = interrupt
  }

  get isTerminal(): boolean {
    return this.#console.isTerminal
  }

  get screen(): Screen | undefined {
    return this.#console.screen
  }

  end(): void {
    this.#isEnded = true
  }

  out(data: string | Uint8Array): void {
    if (!this.#isEnded) this.#console.out(data)
  }

  err(text: string): void {
    if (!this.#isEnded) this.#console.err(text)
  }

  async readAll(): Promise<string> {
    let all = ''
    for (let line = await this.readLine(); line !== undefined; line = await this.readLine()) {
      all += line
    }
    // The newline before Ctrl-D is not part of the value.
    return all.replace(/\n$/, '')
  }

  /** The next lines are the shell's commands. */
  async readAvailable(): Promise<string> {
    return ''
  }

  async readLine(): Promise<string | undefined> {
    const typed = await this.#editor.read({ prompt: '' })
    if (typed.kind === 'line') return `${typed.text}\n`
    if (typed.kind === 'interrupt') this.#interrupt()
    return undefined
  }
}
