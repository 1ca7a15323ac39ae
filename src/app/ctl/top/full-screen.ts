const ESCAPE = '\x1b['
/** A screen of its own, so that what was there before comes back. */
const ENTER = `${ESCAPE}?1049h${ESCAPE}?25l`
const LEAVE = `${ESCAPE}?25h${ESCAPE}?1049l`
const HOME = `${ESCAPE}H`
const CLEAR_LINE = `${ESCAPE}K`
const CLEAR_BELOW = `${ESCAPE}J`
const [REVERSED, PLAIN] = [`${ESCAPE}7m`, `${ESCAPE}0m`]

/** `q`, Ctrl-C and Ctrl-D. */
const LEAVING = ['q', 'Q', '\x03', '\x04']

/** Shows lines on the whole terminal, as many as it has room for, until a key asks to leave. */
export class FullScreen {
  readonly #onKey: (typed: string) => void
  readonly #onResize = (): void => this.#draw()
  #lines: readonly string[] = ['Polling the members …']

  constructor(leave: () => void) {
    this.#onKey = (typed) => {
      if (LEAVING.some((key) => typed.includes(key))) leave()
    }
    process.stdin.setRawMode(true).setEncoding('utf8').on('data', this.#onKey).resume()
    process.stdout.on('resize', this.#onResize).write(ENTER)
    this.#draw()
  }

  /** The second line is the head of a table. */
  show(lines: readonly string[]): void {
    this.#lines = lines
    this.#draw()
  }

  #draw(): void {
    const { rows, columns } = process.stdout
    const fitting = this.#lines.slice(0, rows - 1).map((line) => line.slice(0, columns))
    const drawn = fitting.map((line, at) =>
      at === 1 ? `${REVERSED}${line.padEnd(columns)}${PLAIN}` : `${line}${CLEAR_LINE}`,
    )
    process.stdout.write(`${HOME}${drawn.join('\r\n')}\r\n${CLEAR_BELOW}q quits`)
  }

  close(): void {
    process.stdin.off('data', this.#onKey).pause().setRawMode(false)
    process.stdout.off('resize', this.#onResize).write(LEAVE)
  }
}
