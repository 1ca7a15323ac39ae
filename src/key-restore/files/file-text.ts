/** Detects the encoding of a text file and decodes it. */
import { textFromBytes } from '../../base/bytes/byte-text.js'

/** The encoding in which spreadsheets save CSV by default. */
const LEGACY = 'windows-1252'

/**
 * Decodes UTF-8 and UTF-16, with or without a byte order mark. For any other encoding, throws an
 * error that names the line, instead of guessing what non-ASCII bytes mean.
 */
export function decodeTextFile(bytes: Uint8Array<ArrayBuffer>): string {
  const [first = 1, second = 1] = bytes
  // An import file starts with an ASCII character, so a zero in its first two bytes means UTF-16.
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) {
    return new TextDecoder('utf-16le').decode(bytes)
  }
  if ((first === 0xfe && second === 0xff) || first === 0) {
    return new TextDecoder('utf-16be').decode(bytes)
  }
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes)
  } catch {
    throw new Error(encodingErrorMessage(bytes))
  }
}

function encodingErrorMessage(bytes: Uint8Array<ArrayBuffer>): string {
  const text = textFromBytes(bytes)
  // An invalid byte is decoded to a lone surrogate, whose low 8 bits are that byte.
  const at = text.search(/\p{Surrogate}/u)
  const line = text.slice(0, at).split('\n').length
  const character = new TextDecoder(LEGACY).decode(Uint8Array.of(text.charCodeAt(at) & 0xff))
  return (
    `Line ${line} is not UTF-8. In Windows-1252 it has “${character}” there. ` +
    'Save the file as UTF-8 (Excel calls it “CSV UTF-8”) and try again.'
  )
}
