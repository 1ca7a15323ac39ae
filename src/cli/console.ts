import { fstatSync } from 'node:fs'
import { isatty } from 'node:tty'
import { bytesFromText, textFromBytes } from '../base/bytes/byte-text.js'
import { sleep } from '../platform/timers.js'
import { ERR, IN, OUT, writeAll, writeError } from './standard-output.js'

/** How long `readAvailable` waits for more input or the end of a pipe, ms. */
const PIPE_WAIT_MS = 100

/** The size of a terminal, in characters. */
export interface Screen {
  readonly rows: number
  readonly columns: number
}

/**
 * Standard input and output of a command. Strings can carry arbitrary bytes (see `textFromBytes`),
 * so binary keys and values pass through unchanged.
 */
export interface Console {
  /** Blocks while the reader is not ready. The caller may reuse the bytes afterwards. */
  out(data: string | Uint8Array): void
  err(text: string): void
  /** All of standard input. */
  readAll(): Promise<string>
  /** The next line, including its newline. Undefined at end of input, even after a partial line. */
  readLine(): Promise<string | undefined>
  /**
   * The rest of a file, or what has been written to a pipe so far. It does not wait for a writer
   * that keeps the pipe open, or for a terminal. No other read may follow.
   */
  readAvailable(): Promise<string>
  /** Whether standard output and standard error are both terminals. */
  readonly isTerminal: boolean
  /** The terminal size; undefined unless input and output are both terminals. */
  readonly screen: Screen | undefined
}

/** The console of this process. */
export class ProcessConsole implements Console {
  #input: AsyncIterator<Uint8Array> | undefined
  #read: Uint8Array = new Uint8Array(0)

  get isTerminal(): boolean {
    return isatty(OUT) && isatty(ERR)
  }

  get screen(): Screen | undefined {
    if (!this.isTerminal || !isatty(IN)) return undefined
    const { rows, columns } = process.stdout
    // Some terminals report a size of 0: nothing can be drawn on them.
    return rows > 0 && columns > 0 ? { rows, columns } : undefined
  }

  out(data: string | Uint8Array): void {
    writeAll(OUT, typeof data === 'string' ? bytesFromText(data) : data)
  }

  err(text: string): void {
    writeError(text)
  }

  async readAll(): Promise<string> {
    const chunks = [this.#read]
    for (let chunk = await this.#nextChunk(); chunk !== undefined; chunk = await this.#nextChunk())
      chunks.push(chunk)
    this.#read = new Uint8Array(0)
    return textFromBytes(Buffer.concat(chunks))
  }

  async readLine(): Promise<string | undefined> {
    for (let from = 0; ; ) {
      const end = this.#read.indexOf(0x0a, from)
      if (end >= 0) {
        const line = textFromBytes(this.#read.subarray(0, end + 1))
        this.#read = this.#read.subarray(end + 1)
        return line
      }
      from = this.#read.length
      const chunk = await this.#nextChunk()
      if (chunk === undefined) return undefined
      this.#read = Buffer.concat([this.#read, chunk])
    }
  }

  async readAvailable(): Promise<string> {
    if (isatty(IN)) return ''
    if (fstatSync(IN).isFile()) return this.readAll()
    const chunks = [this.#read]
    const timeout = sleep(PIPE_WAIT_MS).then(() => undefined)
    for (;;) {
      const chunk = await Promise.race([timeout, this.#nextChunk()])
      if (chunk === undefined) return textFromBytes(Buffer.concat(chunks))
      chunks.push(chunk)
    }
  }

  /** Undefined at end of input. */
  async #nextChunk(): Promise<Uint8Array | undefined> {
    this.#input ??= process.stdin[Symbol.asyncIterator]() as AsyncIterator<Uint8Array>
    const { done, value } = await this.#input.next()
    return done === true ? undefined : value
  }
}
