/** Detects the encoding of a text file and decodes it. */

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
  const at = firstInvalidOffset(bytes)
  const line = bytes.subarray(0, at).reduce((count, byte) => count + (byte === 10 ? 1 : 0), 1)
  const character = new TextDecoder(LEGACY).decode(bytes.subarray(at, at + 1))
  return (
    `Line ${line} is not UTF-8. In Windows-1252 it has “${character}” there. ` +
    'Save the file as UTF-8 (Excel calls it “CSV UTF-8”) and choose it again.'
  )
}

/** The offset of the first invalid UTF-8 sequence. */
function firstInvalidOffset(bytes: Uint8Array<ArrayBuffer>): number {
  // Binary search. `good` is a length that is valid apart from a truncated last character.
  let [good, bad] = [0, bytes.length + CHARACTER_BYTES_MAX]
  while (good + 1 < bad) {
    const middle = (good + bad) >> 1
    if (validPrefixLength(bytes, middle) !== undefined) good = middle
    else bad = middle
  }
  return validPrefixLength(bytes, good) ?? 0
}

const CHARACTER_BYTES_MAX = 4

/**
 * Shortens `length` by up to three bytes until the prefix is valid UTF-8; undefined = it never is.
 */
function validPrefixLength(bytes: Uint8Array<ArrayBuffer>, length: number): number | undefined {
  for (let end = length; end > length - CHARACTER_BYTES_MAX && end >= 0; end--) {
    if (end <= bytes.length && isUtf8(bytes.subarray(0, end))) return end
  }
  return undefined
}

function isUtf8(bytes: Uint8Array<ArrayBuffer>): boolean {
  try {
    new TextDecoder('utf-8', { fatal: true }).decode(bytes)
    return true
  } catch {
    return false
  }
}
