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
  /** What fits the end of the line, and the part of the line that it stands for. */
  readonly complete?: (line: string) => Promise<CompleterResult>
}

/**
 * Reads lines that can be edited while they are typed. Between two of them the terminal is as the
 * shell left it, so that commands and their children can use it.
 */
export class LineEditor {
  /** Lines that were pasted behind the one that was read, and the one that they end in. */
  readonly #pasted: string[] = []
  #begun = ''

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
      let isOver = false
      const finish = (typed: Typed): void => {
        if (isOver) return
        isOver = true
        // Everything that was pasted comes in this turn.
        setImmediate(() => {
          this.#begun = reader.line
          reader.close()
          resolve(typed)
        })
      }
      reader.on('line', (text) => {
        if (isOver) this.#pasted.push(text)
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
      if (this.#begun !== '') reader.write(this.#begun)
      this.#begun = ''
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
