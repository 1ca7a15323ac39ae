/** Parses JSON that consists mostly of long strings, without holding all of it in one string. */
import { crc32c } from '../../base/bytes/crc32c.js'

/** Shorter JSON is decoded as a whole. */
const LARGE_BYTES_MIN = 1024 ** 2
/** Values longer than this are decoded separately. */
const LONG_BYTES_MIN = 128
/** Equal values longer than this share one string, because events repeat the tree's values. */
const SHARED_BYTES_MIN = 1024
/** Shorter values are never skipped. */
const SKIPPED_BYTES_MIN = 1024

const QUOTE = 0x22
const COLON = 0x3a
const BACKSLASH = 0x5c
const SPACE = 0x20
/** The first character of a placeholder, and its only possible JSON encoding. */
const MARK = '\u0000'
const MARK_JSON = '\\u0000'

/** Offset of the closing quote of the string that starts at `open`; -1 if there is none. */
function closeOf(bytes: Uint8Array, open: number): number {
  for (let at = bytes.indexOf(QUOTE, open + 1); at !== -1; at = bytes.indexOf(QUOTE, at + 1)) {
    let backslashes = 0
    while (bytes[at - 1 - backslashes] === BACKSLASH) backslashes++
    if (backslashes % 2 === 0) return at
  }
  return -1
}

/** Whether the string that ends at `close` is a property name. */
function isName(bytes: Uint8Array, close: number): boolean {
  let at = close + 1
  while ((bytes[at] ?? COLON) <= SPACE) at++
  return bytes[at] === COLON
}

const looksLikePlaceholder = (bytes: Uint8Array, open: number): boolean =>
  bytes[open + 1] === BACKSLASH &&
  [...MARK_JSON].every((letter, at) => bytes[open + 1 + at] === letter.charCodeAt(0))

/** Whether the string that starts at `open` is the value of this quoted name and colon. */
function follows(bytes: Uint8Array, open: number, name: string): boolean {
  const start = open - name.length
  const isEqual = [...name].every((letter, at) => bytes[start + at] === letter.charCodeAt(0))
  return isEqual && bytes[start - 1] !== BACKSLASH
}

/** The JSON with a numbered placeholder for each long value, and those values. */
function withoutLongValues(
  bytes: Uint8Array,
  skippedName: string | undefined,
): { outline: string; values: readonly string[] } {
  const decoder = new TextDecoder()
  const values: string[] = []
  const byChecksum = new Map<number, string>()
  const outline: string[] = []
  const skipped = skippedName === undefined ? undefined : `"${skippedName}":`
  let from = 0
  for (let open = bytes.indexOf(QUOTE); open !== -1; ) {
    const close = closeOf(bytes, open)
    if (close === -1) break
    const isExtracted = close - open > LONG_BYTES_MIN || looksLikePlaceholder(bytes, open)
    if (
      skipped !== undefined &&
      close - open > SKIPPED_BYTES_MIN &&
      follows(bytes, open, skipped)
    ) {
      outline.push(decoder.decode(bytes.subarray(from, open + 1)))
      from = close
    } else if (isExtracted && !isName(bytes, close)) {
      let value: string = JSON.parse(decoder.decode(bytes.subarray(open, close + 1)))
      if (close - open > SHARED_BYTES_MIN) {
        const checksum = crc32c(bytes, open, close)
        const known = byChecksum.get(checksum)
        if (known === value) value = known
        else byChecksum.set(checksum, value)
      }
      outline.push(decoder.decode(bytes.subarray(from, open + 1)), MARK_JSON, `${values.length}`)
      values.push(value)
      from = close
    }
    open = bytes.indexOf(QUOTE, close + 1)
  }
  outline.push(decoder.decode(bytes.subarray(from)))
  return { outline: outline.join(''), values }
}

/** Replaces the placeholders. Iterative, because users control the depth of the tree. */
function restoreValues(parsed: unknown, values: readonly string[]): unknown {
  const top = { parsed }
  const rest: object[] = [top]
  for (let next = rest.pop(); next !== undefined; next = rest.pop()) {
    const members = next as Record<string, unknown>
    for (const name in members) {
      const value = members[name]
      if (typeof value === 'object' && value !== null) rest.push(value)
      else if (typeof value === 'string' && value.startsWith(MARK)) {
        members[name] = values[Number(value.slice(MARK.length))]
      }
    }
  }
  return top.parsed
}

/**
 * Like `JSON.parse` on these UTF-8 bytes, including its SyntaxError. Long values are on the heap
 * only once, instead of in both the input string and the result. Long values of properties named
 * `skippedName` may be returned as empty strings. Cost: linear.
 */
export function parseLargeJson(
  bytes: Uint8Array,
  {
    largeBytesMin = LARGE_BYTES_MIN,
    skippedName,
  }: { largeBytesMin?: number; skippedName?: string } = {},
): unknown {
  if (bytes.length < largeBytesMin) return JSON.parse(new TextDecoder().decode(bytes))
  const { outline, values } = withoutLongValues(bytes, skippedName)
  const parsed: unknown = JSON.parse(outline)
  return values.length === 0 ? parsed : restoreValues(parsed, values)
}
