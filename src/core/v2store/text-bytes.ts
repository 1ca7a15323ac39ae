/** UTF-8 of a text that is never in memory as one string. */
import { isPlainText, quoteExact } from '../../base/go-json.js'
import { invariant } from '../../base/invariant.js'

/** Takes the next piece of a text. No piece ends within a pair of surrogates. */
export type WriteText = (piece: string) => void

/** Pieces are joined up to about so many characters before they are encoded. */
const RUN_LENGTH = 16 * 1024
/** A text of up to so many bytes is written once, and copied. */
const SMALL_BYTES_MAX = 256 * 1024

const utf8 = new TextEncoder()

/** Whether a value is worth writing by itself: joined to other text it would be copied. */
export const isLongValue = (value: string | undefined): boolean =>
  value !== undefined && value.length >= RUN_LENGTH

/** Writes what `quoteExact` gives. */
export function writeQuoted(value: string, write: WriteText): void {
  if (!isLongValue(value) || !isPlainText(value)) {
    write(quoteExact(value))
    return
  }
  write('"')
  write(value)
  write('"')
}

/** Calls `onRun` with runs of several pieces. A long piece is a run, and is not copied. */
function inRuns(writeAll: (write: WriteText) => void, onRun: (run: string) => void): void {
  let run = ''
  writeAll((piece) => {
    if (piece.length >= RUN_LENGTH) {
      onRun(run)
      run = ''
    }
    run += piece
    if (run.length < RUN_LENGTH) return
    onRun(run)
    run = ''
  })
  onRun(run)
}

/**
 * The bytes of what `writeAll` writes, in one array of just their length. A large text is written
 * twice, first to be measured, and must be the same both times: an array that grows would need up
 * to three times the memory. `makeRoom` gets its length before the array is made.
 */
export function bytesOfText(
  writeAll: (write: WriteText) => void,
  makeRoom?: (bytes: number) => void,
): Uint8Array {
  const scratch = new Uint8Array(SMALL_BYTES_MAX)
  let length = 0
  let isSmall = true
  inRuns(writeAll, (run) => {
    for (let rest = run; rest !== ''; ) {
      const { read, written } = utf8.encodeInto(rest, isSmall ? scratch.subarray(length) : scratch)
      length += written
      isSmall &&= read === rest.length
      rest = rest.slice(read)
    }
  })
  if (isSmall) return scratch.slice(0, length)
  makeRoom?.(length)
  const bytes = new Uint8Array(length)
  let position = 0
  inRuns(writeAll, (run) => {
    const { read, written } = utf8.encodeInto(run, bytes.subarray(position))
    invariant(read === run.length, 'a text is no longer than it was measured')
    position += written
  })
  invariant(position === length, 'a text is no shorter than it was measured')
  return bytes
}
