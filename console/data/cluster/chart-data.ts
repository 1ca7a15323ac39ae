/** Converts time series to plot columns, text summaries and table rows. */
import { HOUR_MS, type Point, type Series } from './history.js'

/** The top of the y axis: the lowest of 1, 2 or 5 times a power of ten that covers all values. */
export function axisMax(values: readonly (number | undefined)[], base: Series['base']): number {
  const highest = values.reduce<number>((most, value) => Math.max(most, value ?? 0), 0)
  if (highest === 0) return 1
  const unit = base === 10 ? 1 : base ** Math.floor(Math.log(highest) / Math.log(base))
  const power = 10 ** Math.floor(Math.log10(highest / unit))
  const step = [1, 2, 5].find((one) => one * power * unit >= highest) ?? 10
  return step * power * unit
}

/** One time axis, in Unix seconds, and the values of each member on it; null = a gap. */
export interface Columns {
  readonly times: readonly number[]
  readonly values: readonly (readonly (number | null)[])[]
}

/**
 * Aligns the members' samples, which are taken at different moments, on steps of `stepMs`. The axis
 * starts at the oldest sample of the last hour.
 */
export function columnsOf(
  members: readonly (readonly Point[])[],
  { nowMs, stepMs }: Readonly<{ nowMs: number; stepMs: number }>,
): Columns {
  const recent = members.map((points) => points.filter(({ timeMs }) => timeMs >= nowMs - HOUR_MS))
  // Steps are counted back from now, so that no sample appears to be in the future.
  const stepsAgo = ({ timeMs }: Point): number => Math.max(0, Math.floor((nowMs - timeMs) / stepMs))
  const length = Math.max(-1, ...recent.flat().map(stepsAgo)) + 1
  const times = Array.from({ length }, (_, at) => (nowMs - (length - 1 - at) * stepMs) / 1000)
  const values = recent.map((points) => {
    const column = times.map((): number | null => null)
    for (const point of points) column[length - 1 - stepsAgo(point)] = point.value ?? null
    return column
  })
  return { times, values }
}

/** `14:05`. */
export const clockText = (timeMs: number): string => new Date(timeMs).toTimeString().slice(0, 5)

/** Describes a chart for screen readers. */
export function summaryText({ text }: Series, points: readonly Point[]): string {
  const known = points.flatMap(({ timeMs, value }) =>
    value === undefined ? [] : [{ timeMs, value }],
  )
  const [first] = known
  const last = known.at(-1)
  if (first === undefined || last === undefined) return 'no data in the last hour'
  let [lowest, highest] = [first, first]
  for (const point of known) {
    if (point.value < lowest.value) lowest = point
    if (point.value > highest.value) highest = point
  }
  const now = `${text(last.value)} at ${clockText(last.timeMs)}`
  if (text(lowest.value) === text(highest.value))
    return `${now}, unchanged since ${clockText(first.timeMs)}`
  const most = `maximum ${text(highest.value)} at ${clockText(highest.timeMs)}`
  return `${now}, ${most}, minimum ${text(lowest.value)} at ${clockText(lowest.timeMs)}`
}

const ROW_MS = 300_000

/** The maximum of each five-minute interval, newest first; undefined = no data. */
export function rowsOf(
  members: readonly (readonly Point[])[],
  endMs: number,
): readonly Readonly<{ fromMs: number; values: readonly (number | undefined)[] }>[] {
  const lastMs = Math.floor(endMs / ROW_MS) * ROW_MS
  return Array.from({ length: HOUR_MS / ROW_MS }, (_, at) => {
    const fromMs = lastMs - at * ROW_MS
    const values = members.map((points) =>
      points.reduce<number | undefined>((most, { timeMs, value }) => {
        if (value === undefined || timeMs < fromMs || timeMs >= fromMs + ROW_MS) return most
        return Math.max(most ?? 0, value)
      }, undefined),
    )
    return { fromMs, values }
  })
}
