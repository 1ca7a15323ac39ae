import { type CompleterResult, createInterface } from 'node:readline'

export type Typed =
  | Readonly<{ kind: 'line'; text: string }>
  /** Ctrl-D on an empty line. */
  | Readonly<{ kind: 'end' }>
  /** Ctrl-C. */
  | Readonly<{ kind: 'interrupt' }>

export interface ReadOptions {
  readonly prompt: string
  /** Earlier lines, the newest first. */
  readonly history?: readonly string[]
  /** Returns the completions for the end of the line, and the substring that they replace. */
  readonly complete?: (line: string) => Promise<CompleterResult>
}

/**
 * Reads lines with editing and completion. The terminal is restored between lines, so that commands
 * and their child processes can use it.
 */
export class LineEditor {
  /**
   * Complete lines that were pasted after the current one, and the partial line that follows them.
   */
  readonly #pasted: string[] = []
  #partial = ''

  read({ prompt, history = [], complete }: ReadOptions): Promise<Typed> {
    const next = this.#pasted.shift()
    if (next !== undefined) {
      process.stdout.write(`${prompt}${next}\n`)
      return Promise.resolve({ kind: 'line', text: next })
    }
    return new Promise((resolve) => {
      const reader = createInterface({
        input: process.stdin,
        output: process.stdout,
        terminal: true,
        prompt,
        history: [...history],
        historySize: history.length + 1,
        ...(complete === undefined ? {} : { completer: completer(complete) }),
      })
      let isDone = false
      const finish = (typed: Typed): void => {
        if (isDone) return
        isDone = true
        // All pasted lines arrive in this event-loop iteration.
        setImmediate(() => {
          this.#partial = reader.line
          reader.close()
          resolve(typed)
        })
      }
      reader.on('line', (text) => {
        if (isDone) this.#pasted.push(text)
        else finish({ kind: 'line', text })
      })
      reader.on('SIGINT', () => {
        reader.write(null, { ctrl: true, name: 'e' })
        process.stdout.write('^C\n')
        reader.write(null, { ctrl: true, name: 'u' })
        finish({ kind: 'interrupt' })
      })
      reader.on('close', () => finish({ kind: 'end' }))
      reader.prompt()
      if (this.#partial !== '') reader.write(this.#partial)
      this.#partial = ''
    })
  }
}

type Callback = (error: Error | null, result: CompleterResult) => void

const completer =
  (complete: (line: string) => Promise<CompleterResult>) =>
  (line: string, callback: Callback): void => {
    complete(line).then(
      (result) => callback(null, result),
      () => callback(null, [[], line]),
    )
  }
