import { durationText, latencyText } from '../format-numbers.js'

/** The unit of a Unix timestamp by its number of digits: s, ms, µs or ns. */
const SECONDS_PER_UNIT: Readonly<Record<number, number>> = { 10: 1, 13: 1e-3, 16: 1e-6, 19: 1e-9 }
/** The year 2100: larger numbers are not treated as timestamps. */
const LAST_SECOND = 4_102_444_800
/** Field names that state a unit, or that suggest a Go duration in nanoseconds. */
const DURATIONS: readonly (readonly [name: RegExp, secondsPerUnit: number, unitsMin: number])[] = [
  [/(?:[sS]econds|(?:^|[_-])secs?|Secs?|(?:^|[_-])ttl|T(?:TL|tl))$/, 1, 60],
  [/(?:[mM]illis(?:econds)?|(?:^|[_-])ms|[a-z]Ms)$/, 1e-3, 1000],
  [/(?:[nN]anos(?:econds)?|(?:^|[_-])ns|[a-z]Ns)$/, 1e-9, 1e6],
  [/(?:timeout|interval|duration|period|delay)$/i, 1e-9, 1e9],
]

/** Formats a number in a value as a date or a duration, if it looks like one. */
export function numberMeaning(name: string, digits: string): string | undefined {
  if (!/^\d{2,19}$/.test(digits)) return undefined
  const amount = Number(digits)
  for (const [rule, secondsPerUnit, unitsMin] of DURATIONS) {
    if (!rule.test(name) || amount < unitsMin) continue
    const seconds = amount * secondsPerUnit
    return seconds < 60 ? latencyText(seconds) : durationText(seconds)
  }
  const seconds = amount * (SECONDS_PER_UNIT[digits.length] ?? Number.NaN)
  if (!(seconds < LAST_SECOND)) return undefined
  return `${new Date(seconds * 1000).toISOString().slice(0, 19).replace('T', ' ')} UTC`
}
