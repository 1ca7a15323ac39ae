const ESCAPE = '\x1b['
/** Switches to the alternate screen, so that the previous content is restored on exit. */
const ENTER = `${ESCAPE}?1049h${ESCAPE}?25l`
const LEAVE = `${ESCAPE}?25h${ESCAPE}?1049l`
const HOME = `${ESCAPE}H`
const CLEAR_LINE = `${ESCAPE}K`
const CLEAR_BELOW = `${ESCAPE}J`
const [REVERSED, PLAIN] = [`${ESCAPE}7m`, `${ESCAPE}0m`]

/** `q`, Ctrl-C and Ctrl-D. */
const QUIT_KEYS = ['q', 'Q', '\x03', '\x04']

/** Shows as many lines as fit in the terminal, until the user presses a quit key. */
export class FullScreen {
  readonly #onKey: (typed: string) => void
  readonly #onResize = (): void => this.#draw()
  #lines: readonly string[] = ['Polling the members …']

  constructor(leave: () => void) {
    this.#onKey = (typed) => {
      if (QUIT_KEYS.some((key) => typed.includes(key))) leave()
    }
    process.stdin.setRawMode(true).setEncoding('utf8').on('data', this.#onKey).resume()
    process.stdout.on('resize', this.#onResize).write(ENTER)
    this.#draw()
  }

  /** The second line is highlighted as the table header. */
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
