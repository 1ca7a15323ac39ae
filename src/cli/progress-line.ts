import { humanSize } from '../base/format/human-size.js'

/** Minimum interval between updates. */
const EVERY_MS = 100
const CLEAR_LINE = '\r\x1b[K'

export interface ProgressLine {
  show(done: number, all: number): void
  /** Erases the line. */
  end(): void
}

/**
 * A progress line on standard error. `text` formats the amounts, by default as bytes. Does nothing
 * without a terminal.
 */
export function progressLine(what: string, text = humanSize): ProgressLine {
  const { stderr } = process
  if (stderr.isTTY !== true) return { show: () => undefined, end: () => undefined }
  // Short operations print nothing, so a program that reads the terminal sees only the result.
  let shownAtMs = performance.now()
  let isShown = false
  return {
    show: (done, all) => {
      if (performance.now() - shownAtMs < EVERY_MS) return
      shownAtMs = performance.now()
      isShown = true
      const percent = Math.floor((100 * done) / Math.max(all, 1))
      stderr.write(`${CLEAR_LINE}${what}: ${text(done)} of ${text(all)}, ${percent} %`)
    },
    end: () => {
      if (isShown) stderr.write(CLEAR_LINE)
      isShown = false
    },
  }
}
