/** Parses the times of `--time` and `--since`. */
import { parseRfc3339 } from '../../../../base/format/rfc3339.js'
import { visibleText } from '../../../../base/format/visible-text.js'
import { badArguments } from '../../../../cli/command-failure.js'
import { parseDurationMs } from '../../../../cli/go-value.js'
import { localTime } from '../../../etcdutl/context/console-log.js'

const TIME = /^(?:(\d{4}-\d\d-\d\d)[T ])?(\d\d?:\d\d)(:\d\d(?:\.\d+)?)? ?(Z|[+-]\d\d:\d\d)?$/
const MINUTE_MS = 60_000
const DAY_MS = 24 * 60 * MINUTE_MS

/** RFC 3339 to the second, in the local time zone. */
export const timeText = (timeMs: number): string => localTime(new Date(timeMs))

/**
 * The past instants that a time can mean, in Unix milliseconds, the earliest first. There are two
 * if the local clock showed that time twice. Throws if there is none.
 */
export function parseTimeArgument(
  flag: string,
  text: string,
  nowMs: number,
): readonly [number, ...number[]] {
  const invalid = (reason: string) => badArguments(`--${flag} ${visibleText(text)} ${reason}`)
  const age = parseDurationMs(text)
  if (age.kind === 'value' && age.value > 0) return [nowMs - Math.round(age.value)]
  const [, date, minute = '', second = ':00', zone] = TIME.exec(text.toUpperCase()) ?? []
  const day = date ?? timeText(nowMs).slice(0, 10)
  const nanos = parseRfc3339(`${day}T${minute.padStart(5, '0')}${second}${zone ?? 'Z'}`)
  if (nanos === undefined || (date === undefined && zone !== undefined))
    throw invalid('is not a time: write 14:04, 2026-03-01T14:04, 2026-03-01T14:04:00Z or 90m')
  // The parser reads February 31 as March 3.
  if (!new Date(day).toISOString().startsWith(day)) throw invalid('has a day that does not exist')
  const readMs = Number(nanos / 1_000_000n)
  const instants = zone === undefined ? localInstants(readMs) : [readMs]
  if (instants.length === 0) throw invalid('does not exist in this time zone: the clock skipped it')
  // Assuming yesterday would turn a wrong time zone into a restore of the wrong day.
  const [first, ...rest] = instants.filter((instant) => instant <= nowMs)
  if (first !== undefined) return [first, ...rest]
  throw invalid(`is in the future: it is ${timeText(nowMs)} now. Add the date or the time zone`)
}

/** The instants at which the local clock showed what a UTC clock shows at `readMs`. */
function localInstants(readMs: number): number[] {
  const offsetAt = (timeMs: number): number => new Date(timeMs).getTimezoneOffset() * MINUTE_MS
  const offsets = new Set([offsetAt(readMs - DAY_MS), offsetAt(readMs + DAY_MS)])
  return [...offsets]
    .filter((offset) => offsetAt(readMs + offset) === offset)
    .map((offset) => readMs + offset)
}
