import { humanSize } from '../base/format/human-size.js'

/** Minimum interval between updates of the line on a terminal, ms. */
const TERMINAL_INTERVAL_MS = 100
/** Interval between log lines without a terminal, ms. */
const LOG_INTERVAL_MS = 10_000
const CLEAR_LINE = '\r\x1b[K'

export interface ProgressLine {
  /** `all` is undefined if the total is unknown. */
  show(done: number, all: number | undefined): void
  /** Erases the line. */
  end(): void
}

/**
 * Reports progress on standard error: in one line that is redrawn on a terminal, and otherwise in
 * periodic log lines. `text` formats the amounts, by default as bytes.
 */
export function progressLine(what: string, text = humanSize): ProgressLine {
  const { stderr } = process
  const isTerminal = stderr.isTTY === true
  const intervalMs = isTerminal ? TERMINAL_INTERVAL_MS : LOG_INTERVAL_MS
  // Short operations print nothing, so a program that reads the output sees only the result.
  let shownAtMs = performance.now()
  let isShown = false
  return {
    show: (done, all) => {
      if (performance.now() - shownAtMs < intervalMs) return
      shownAtMs = performance.now()
      isShown = isTerminal
      const share =
        all === undefined
          ? ''
          : ` of ${text(all)}, ${Math.floor((100 * done) / Math.max(all, 1))} %`
      const line = `${what}: ${text(done)}${share}`
      stderr.write(isTerminal ? CLEAR_LINE + line : `${new Date().toISOString()}\tinfo\t${line}\n`)
    },
    end: () => {
      if (isShown) stderr.write(CLEAR_LINE)
      isShown = false
    },
  }
}

/** Passes on the chunks of a file of `bytes` bytes, and reports the progress. */
export async function* withProgress(
  what: string,
  bytes: number | undefined,
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const progress = progressLine(what)
  let done = 0
  try {
    for await (const chunk of chunks) {
      done += chunk.length
      progress.show(done, bytes)
      yield chunk
    }
  } finally {
    progress.end()
  }
}
