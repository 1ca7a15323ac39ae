/** Encodes text as UTF-8 without ever holding it in memory as one string. */
import { isPlainText, quoteExact } from '../../base/format/go-json.js'
import { invariant } from '../../base/invariant.js'

/** Receives the next chunk of text. No chunk ends inside a surrogate pair. */
export type WriteText = (chunk: string) => void

/** Chunks are concatenated up to about this many characters before they are encoded. */
const RUN_LENGTH = 16 * 1024
/** Text up to this size is written only once, and then copied. */
const SMALL_BYTES_MAX = 256 * 1024

const utf8 = new TextEncoder()

/** Whether a value should be a chunk of its own, because concatenation would copy it. */
export const isLongValue = (value: string | undefined): boolean =>
  value !== undefined && value.length >= RUN_LENGTH

/** Writes the result of `quoteExact`. */
export function writeQuoted(value: string, write: WriteText): void {
  if (!isLongValue(value) || !isPlainText(value)) {
    write(quoteExact(value))
    return
  }
  write('"')
  write(value)
  write('"')
}

/**
 * Calls `onRun` with runs of concatenated chunks. A long chunk is its own run, and is not copied.
 */
function inRuns(writeAll: (write: WriteText) => void, onRun: (run: string) => void): void {
  let run = ''
  writeAll((chunk) => {
    if (chunk.length >= RUN_LENGTH) {
      onRun(run)
      run = ''
    }
    run += chunk
    if (run.length < RUN_LENGTH) return
    onRun(run)
    run = ''
  })
  onRun(run)
}

/**
 * The bytes of everything that `writeAll` writes, in one exactly sized array. Large text is written
 * twice, first to measure it, and must be the same both times: a growing array would need up to
 * three times the memory. `beforeAllocate` is called with its size before the array is allocated.
 */
export function bytesOfText(
  writeAll: (write: WriteText) => void,
  beforeAllocate?: (bytes: number) => void,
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
  beforeAllocate?.(length)
  const bytes = new Uint8Array(length)
  let position = 0
  inRuns(writeAll, (run) => {
    const { read, written } = utf8.encodeInto(run, bytes.subarray(position))
    invariant(read === run.length, 'a string is not longer than its measured size')
    position += written
  })
  invariant(position === length, 'a string is not shorter than its measured size')
  return bytes
}
