/**
 * Reads files that people save or paste, whatever their editor or shell added: a byte order mark,
 * UTF-16 as PowerShell's `>` writes it, CRLF, and trailing whitespace.
 */
import { createReadStream, readFileSync } from 'node:fs'
import { TextDecoder } from 'node:util'

/**
 * The encoding that a byte order mark announces; UTF-8 if there is none. A pipe may deliver the
 * mark's first byte alone, which is enough, because that byte does not occur in UTF-8.
 */
export function encodingOf([first, second]: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  if (first === 0xff && (second ?? 0xfe) === 0xfe) return 'utf-16le'
  return first === 0xfe && (second ?? 0xff) === 0xff ? 'utf-16be' : 'utf-8'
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

/** A line of a text file, without its line end and trailing whitespace. */
export interface TextLine {
  /** Starts at 1, and counts blank lines too. */
  readonly number: number
  readonly text: string
}

/**
 * The lines of a file or a pipe that are not blank, read incrementally. Rejects with the system's
 * error. `node:readline` would also end a line at U+2028, which a JSON string may contain.
 */
export async function* readLines(path: string): AsyncGenerator<TextLine, undefined> {
  let decoder: TextDecoder | undefined
  let number = 1
  let partial = ''
  for await (const chunk of createReadStream(path) as AsyncIterable<Buffer>) {
    decoder ??= new TextDecoder(encodingOf(chunk))
    const [first = '', ...others] = decoder.decode(chunk, { stream: true }).split('\n')
    partial += first
    for (const next of others) {
      const text = partial.trimEnd()
      if (text !== '') yield { number, text }
      number += 1
      partial = next
    }
  }
  const text = (partial + (decoder?.decode() ?? '')).trimEnd()
  if (text !== '') yield { number, text }
}
