/**
 * Reads files that people save or paste, whatever their editor or shell added: a byte order mark,
 * UTF-16 as PowerShell's `>` writes it, CRLF, and trailing whitespace.
 */
import { createReadStream, readFileSync } from 'node:fs'
import { TextDecoder } from 'node:util'

/** The length of a UTF-16 byte order mark. */
const MARK_BYTES = 2

/** The encoding that a byte order mark announces; UTF-8 if there is none. */
export function encodingOf([first, second]: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  if (first === 0xff && second === 0xfe) return 'utf-16le'
  return first === 0xfe && second === 0xff ? 'utf-16be' : 'utf-8'
}

/** The text without a leading byte order mark. */
export const withoutByteOrderMark = (text: string): string => text.replace(/^\ufeff/, '')

/** Decodes the content of a text file, and drops its byte order mark. */
export const decodeText = (content: string | Uint8Array): string =>
  typeof content === 'string'
    ? withoutByteOrderMark(content)
    : new TextDecoder(encodingOf(content)).decode(content)

/**
 * Normalizes PEM data to LF line ends without trailing whitespace. Any line may start with a byte
 * order mark, because bundles are made by concatenating files.
 */
export const decodePem = (content: string | Uint8Array): string =>
  decodeText(content)
    .split('\n')
    .map((line) => withoutByteOrderMark(line).trimEnd())
    .join('\n')

/**
 * The password in a file, without the final line end and any blank lines after it. Spaces on the
 * password's own line are kept, because a password may contain them. Throws the system's error.
 */
export function readPasswordFile(path: string): string {
  const lines = decodeText(readFileSync(path)).split('\n')
  const count = lines.findLastIndex((line) => line.trim() !== '') + 1 || 1
  const password = lines.slice(0, count).join('\n')
  return count < lines.length ? password.replace(/\r$/, '') : password
}

/** The decoded chunks of a file or a pipe. */
async function* readChunks(path: string): AsyncGenerator<string> {
  let decoder: TextDecoder | undefined
  let start = Buffer.alloc(0)
  for await (const chunk of createReadStream(path) as AsyncIterable<Buffer>) {
    if (decoder !== undefined) {
      yield decoder.decode(chunk, { stream: true })
      continue
    }
    start = Buffer.concat([start, chunk])
    if (start.length < MARK_BYTES) continue
    decoder = new TextDecoder(encodingOf(start))
    yield decoder.decode(start, { stream: true })
  }
  yield decoder?.decode() ?? decodeText(start)
}

/** A line of a text file, without its line end and trailing whitespace. */
export interface TextLine {
  /** Starts at 1, and counts blank lines too. */
  readonly number: number
  readonly text: string
}

/** The lines of a file that are not blank, read incrementally. Rejects with the system's error. */
export async function* readLines(path: string): AsyncGenerator<TextLine, undefined> {
  let number = 1
  let partial = ''
  for await (const chunk of readChunks(path)) {
    const [first = '', ...others] = chunk.split('\n')
    partial += first
    for (const next of others) {
      const text = partial.trimEnd()
      if (text !== '') yield { number, text }
      number += 1
      partial = next
    }
  }
  const text = partial.trimEnd()
  if (text !== '') yield { number, text }
}
