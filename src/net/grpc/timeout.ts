import { goQuote } from './status.js'

const UNIT_MS: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1_000,
  m: 1,
  u: 0.001,
  n: 0.000_001,
}

/**
 * Parses a `grpc-timeout` value to milliseconds, or returns grpc-go's error message. `lengthMax`
 * counts characters.
 */
export function parseTimeout(value: string, lengthMax = 9): number | string {
  if (value.length < 2) return `transport: timeout string is too short: ${goQuote(value)}`
  if (value.length > lengthMax) return `transport: timeout string is too long: ${goQuote(value)}`
  const unit = UNIT_MS[value.charAt(value.length - 1)]
  if (unit === undefined) {
    return `transport: timeout unit is not recognized: ${goQuote(value)}`
  }
  const digits = value.slice(0, -1)
  if (!/^[+-]?\d+$/.test(digits)) {
    return `strconv.ParseInt: parsing ${goQuote(digits)}: invalid syntax`
  }
  return Number(digits) * unit
}
