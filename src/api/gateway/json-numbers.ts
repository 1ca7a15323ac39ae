/** Integers of JSON requests, as Go's protojson reads them: in quotes or not, `1e3` too. */
import type { JsonNode } from './json-parser.js'

/** A protobuf integer type and its range. */
export interface IntegerRange {
  readonly type: string
  readonly min: bigint
  readonly max: bigint
}
export const INT32: IntegerRange = { type: 'int32', min: -(2n ** 31n), max: 2n ** 31n - 1n }
export const INT64: IntegerRange = { type: 'int64', min: -(2n ** 63n), max: 2n ** 63n - 1n }
export const UINT32: IntegerRange = { type: 'uint32', min: 0n, max: 2n ** 32n - 1n }
export const UINT64: IntegerRange = { type: 'uint64', min: 0n, max: 2n ** 64n - 1n }

const NUMBER = /^(-?)(0|[1-9]\d*)(?:\.(\d+))?(?:[eE]([+-]?\d+))?$/
/** Digits of the largest 64-bit number, and the longest number literal that is parsed. */
const DIGITS_MAX = 20
const TEXT_LENGTH_MAX = 100

/** The value of a quoted or bare number; `undefined` unless it is an integer in the range. */
export function integerOf(node: JsonNode, { min, max }: IntegerRange): bigint | undefined {
  if (node.kind !== 'number' && node.kind !== 'string') return undefined
  const value = wholeNumber(node.kind === 'number' ? node.text : node.value)
  return value === undefined || value < min || value > max ? undefined : value
}

/** The value of a decimal number; `undefined` if it has a fractional part. */
function wholeNumber(text: string): bigint | undefined {
  const parts = text.length > TEXT_LENGTH_MAX ? null : NUMBER.exec(text)
  if (parts === null) return undefined
  const [, sign, whole = '', fraction = '', exponent = '0'] = parts
  const digits = (whole + fraction).replace(/0+$/, '')
  if (/^0*$/.test(digits)) return 0n
  const zeros = whole.length + Number(exponent) - digits.length
  if (zeros < 0 || zeros > DIGITS_MAX) return undefined
  const value = BigInt(digits + '0'.repeat(zeros))
  return sign === '-' ? -value : value
}
