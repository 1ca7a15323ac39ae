import { textFromBytes } from '../../../src/base/bytes/byte-text.js'
import type { Console, Screen } from '../../../src/cli/console.js'

/** Records a command's output, and supplies its input lines. */
export class RecordedConsole implements Console {
  readonly isTerminal: boolean
  readonly screen: Screen | undefined
  stdout = ''
  stderr = ''
  #input: string

  constructor(input = '', isTerminal = false, screen?: Screen) {
    this.screen = screen
    this.#input = input
    this.isTerminal = isTerminal
  }

  out(data: string | Uint8Array): void {
    this.stdout += typeof data === 'string' ? data : textFromBytes(data)
  }

  err(text: string): void {
    this.stderr += text
  }

  async readAll(): Promise<string> {
    const all = this.#input
    this.#input = ''
    return all
  }

  readAvailable(): Promise<string> {
    return this.readAll()
  }

  async readLine(): Promise<string | undefined> {
    const end = this.#input.indexOf('\n') + 1
    if (end === 0) return undefined
    const line = this.#input.slice(0, end)
    this.#input = this.#input.slice(end)
    return line
  }
}
