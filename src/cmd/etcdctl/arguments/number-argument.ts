import {
  goQuote,
  INT64,
  type IntegerRange,
  type Parsed,
  refused,
  value,
} from '../../../cli/go-value.js'

const DIGITS = { 10: /^\d+$/, 16: /^[0-9a-fA-F]+$/ } as const

/** Parses an integer in the given base, with the rules and error messages of Go's `strconv`. */
export function parseInBase(
  text: string,
  base: 10 | 16,
  range: IntegerRange = INT64,
): Parsed<bigint> {
  const isSigned = range.min < 0n
  const called = isSigned ? 'ParseInt' : 'ParseUint'
  const refuse = (why: string) => refused(`strconv.${called}: parsing ${goQuote(text)}: ${why}`)
  const digits = isSigned && /^[+-]/.test(text) ? text.slice(1) : text
  if (!DIGITS[base].test(digits)) return refuse('invalid syntax')
  const magnitude = BigInt(base === 16 ? `0x${digits}` : digits)
  const read = text.startsWith('-') ? -magnitude : magnitude
  return read < range.min || read > range.max ? refuse('value out of range') : value(read)
}
