import { TextDecoder } from 'node:util'
import { type Parsed, refused, value } from '../../cli/go-value.js'
import { decodeText, encodingOf } from '../../platform/fs/text-file.js'

/** `stream` ignores an odd last byte, such as a line feed that another editor has added. */
const utf16 = (bytes: Buffer, encoding: 'utf-16le' | 'utf-16be'): Parsed<string> =>
  value(new TextDecoder(encoding).decode(bytes, { stream: true }))

/** The line number and value of the first invalid UTF-8 byte. */
function firstInvalidByte(bytes: Buffer): { line: number; byte: string } {
  const replaced = Buffer.from(bytes.toString('utf8'))
  let at = 0
  while (at < bytes.length && bytes[at] === replaced[at]) at++
  const line = bytes
    .subarray(0, at)
    .toString('latin1')
    .split(/\r\n?|\n/).length
  return { line, byte: `0x${(bytes[at] ?? 0).toString(16).padStart(2, '0')}` }
}

/**
 * Decodes a configuration file: UTF-8, or UTF-16 as PowerShell's `>` writes it. Other encodings are
 * rejected, because a name with replacement characters would be stored permanently.
 */
export function decodeConfigText(file: string | Uint8Array): Parsed<string> {
  if (typeof file === 'string') return value(file)
  const bytes = Buffer.from(file.buffer, file.byteOffset, file.byteLength)
  const [first, second] = bytes
  if (encodingOf(bytes) !== 'utf-8') return value(decodeText(bytes))
  // Without a byte order mark, the zero byte of the first character shows the byte order.
  if (second === 0 && first !== 0 && first !== undefined) return utf16(bytes, 'utf-16le')
  if (first === 0 && second !== 0 && second !== undefined) return utf16(bytes, 'utf-16be')
  try {
    return value(new TextDecoder('utf-8', { fatal: true }).decode(bytes))
  } catch {
    const { line, byte } = firstInvalidByte(bytes)
    return refused(
      `line ${line}: byte ${byte} is not UTF-8; the file has another encoding, such as Latin-1. ` +
        'Save it as UTF-8',
    )
  }
}
