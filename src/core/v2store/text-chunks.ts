/** Encodes text as UTF-8 without ever holding it in memory as one string. */
import { chunkBytesMax } from '../../base/bytes/large-bytes.js'
import { Quoter, quoteExact } from '../../base/format/go-json.js'

/** Receives the next text, which does not end inside a surrogate pair. */
export type WriteText = (chunk: string) => void

/** Text is concatenated up to about this many characters before it is encoded. */
const RUN_LENGTH = 16 * 1024

const utf8 = new TextEncoder()

/** Whether a value should be written separately, because concatenation would copy it. */
export const isLongValue = (value: string | undefined): boolean =>
  value !== undefined && value.length >= RUN_LENGTH

/** A quoted value in parts that take a fraction of a millisecond each. */
export const quotedParts = (value: string, quoter: Quoter): Iterable<string> =>
  quoter.quoteInParts(value, RUN_LENGTH)

/** Writes the result of `quoteExact`. */
export function writeQuoted(value: string, write: WriteText): void {
  if (isLongValue(value)) for (const part of quotedParts(value, new Quoter('kept'))) write(part)
  else write(quoteExact(value))
}

/** Collects text, and encodes it into chunks that share one buffer. */
export class TextChunks {
  readonly #buffer = new Uint8Array(chunkBytesMax())
  #length = 0
  /** Runs of concatenated text that wait to be encoded. Long text is its own run. */
  readonly #runs: string[] = []
  #run = ''

  readonly write: WriteText = (text) => {
    if (text.length >= RUN_LENGTH) this.#endRun()
    this.#run += text
    if (this.#run.length >= RUN_LENGTH) this.#endRun()
  }

  /** Whether `fullChunks` should be called before more is written. */
  get hasBacklog(): boolean {
    return this.#runs.length > 0
  }

  /** Encodes the backlog. Each chunk is valid only until the next is requested. */
  *fullChunks(): Generator<Uint8Array, void, void> {
    for (let rest of this.#runs.splice(0)) {
      for (;;) {
        const { read, written } = utf8.encodeInto(rest, this.#buffer.subarray(this.#length))
        this.#length += written
        if (read === rest.length) break
        rest = rest.slice(read)
        yield this.#buffer.subarray(0, this.#length)
        this.#length = 0
      }
    }
  }

  /** Like `fullChunks`, after the last text. */
  *lastChunks(): Generator<Uint8Array, void, void> {
    this.#endRun()
    yield* this.fullChunks()
    yield this.#buffer.subarray(0, this.#length)
  }

  #endRun(): void {
    this.#runs.push(this.#run)
    this.#run = ''
  }
}
