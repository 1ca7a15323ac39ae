/** Converts time series to SVG paths, text summaries and table rows. */
import { HOUR_MS, type Point, type Series } from './history.js'

/** The drawing area: the x axis covers one hour, the y axis 0 to `top`. */
export interface Frame {
  readonly endMs: number
  readonly top: number
  readonly width: number
  readonly height: number
  /** Points further apart than this are not connected. */
  readonly gapMs: number
}

/** The top of the y axis: the lowest of 1, 2 or 5 times a power of ten that covers all values. */
export function axisMax(values: readonly (number | undefined)[], base: Series['base']): number {
  const highest = values.reduce<number>((most, value) => Math.max(most, value ?? 0), 0)
  if (highest === 0) return 1
  const unit = base === 10 ? 1 : base ** Math.floor(Math.log(highest) / Math.log(base))
  const power = 10 ** Math.floor(Math.log10(highest / unit))
  const step = [1, 2, 5].find((one) => one * power * unit >= highest) ?? 10
  return step * power * unit
}

/** Splits the known points of the last hour into runs without gaps. */
function runsOf(points: readonly Point[], { endMs, gapMs }: Frame): Required<Point>[][] {
  const runs: Required<Point>[][] = []
  let last = Number.NEGATIVE_INFINITY
  for (const { timeMs, value } of points) {
    if (value === undefined || timeMs < endMs - HOUR_MS) continue
    if (timeMs - last > gapMs) runs.push([])
    runs.at(-1)?.push({ timeMs, value })
    last = timeMs
  }
  return runs
}

/** The SVG paths for the lines and for isolated points. */
export function pathsOf(
  points: readonly Point[],
  frame: Frame,
): { readonly line: string; readonly dots: string } {
  const { endMs, top, width, height } = frame
  const coordinates = ({ timeMs, value = 0 }: Point): string => {
    const x = width * (1 - (endMs - timeMs) / HOUR_MS)
    return `${x.toFixed(1)} ${(height - (value / top) * height).toFixed(1)}`
  }
  let [line, dots] = ['', '']
  for (const run of runsOf(points, frame)) {
    const path = `M${run.map(coordinates).join('L')}`
    if (run.length > 1) line += path
    // A zero-length line, which its round caps turn into a dot.
    else dots += `${path}h0`
  }
  return { line, dots }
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
  if (first === undefined || last === undefined) return 'nothing was measured in the last hour'
  let [lowest, highest] = [first, first]
  for (const point of known) {
    if (point.value < lowest.value) lowest = point
    if (point.value > highest.value) highest = point
  }
  const now = `${text(last.value)} at ${clockText(last.timeMs)}`
  if (text(lowest.value) === text(highest.value))
    return `${now}, the same since ${clockText(first.timeMs)}`
  const most = `at most ${text(highest.value)} at ${clockText(highest.timeMs)}`
  return `${now}, ${most}, at least ${text(lowest.value)} at ${clockText(lowest.timeMs)}`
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
