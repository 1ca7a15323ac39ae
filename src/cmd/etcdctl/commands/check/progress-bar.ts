import type { Console } from '../../../../cli/console.js'

const BAR_WIDTH = 40

/** A bar on standard output, in one line: ` 30 / 60 Boooom!            50.00%`. */
export class ProgressBar {
  readonly #console: Console
  readonly #total: number
  #done = 0
  #shownPercent = -1

  constructor(console: Console, total: number) {
    this.#console = console
    this.#total = total
    this.#show()
  }

  add(count: number): void {
    this.#done = Math.min(this.#done + count, this.#total)
    this.#show()
  }

  /** Leaves the bar on the screen and ends its line. */
  finish(): void {
    this.#console.out('\n')
  }

  #show(): void {
    const percent = Math.floor((100 * this.#done) / this.#total)
    if (percent === this.#shownPercent) return
    this.#shownPercent = percent
    const filled = Math.floor((BAR_WIDTH * this.#done) / this.#total)
    const bar = `B${'o'.repeat(filled)}m!`.padEnd(BAR_WIDTH + 3)
    this.#console.out(`\r ${this.#done} / ${this.#total} ${bar} ${percent.toFixed(2)}%`)
  }
}
