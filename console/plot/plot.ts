/** Time series plots with uPlot. This is a separate script, which only the Charts view loads. */
import uPlot from 'uplot'
import type { Columns } from '../data/cluster/chart-data.js'

interface PlotOptions {
  /** The plot fills this element, and follows its size. */
  readonly element: HTMLElement
  readonly text: (value: number) => string
  /** Receives the index of the time under the pointer; undefined = the pointer has left. */
  readonly onPoint: (index: number | undefined) => void
  /** Removes the plot. */
  readonly signal: AbortSignal
}

/** Draws the columns on a y axis from 0 to `top`. */
type DrawPlot = (columns: Columns, top: number) => void

/** style.css defines this many `--series-N` colours. Further lines reuse them, dashed. */
const COLOURS = 7
/** The time axis is at least this long, in seconds. */
const SPAN_MIN = 60
/** The distances between labels on the time axis, in seconds. */
const TIME_STEPS = [15, 30, 60, 120, 300, 600, 900, 1800]
const FONT = '12px system-ui, sans-serif'

/** The indexes of values without a neighbour, which no line would show. */
function isolatedIn(values: ArrayLike<number | null | undefined> = []): number[] {
  const isKnown = (at: number): boolean => typeof values[at] === 'number'
  return Array.from(values, (_, at) => at).filter(
    (at) => isKnown(at) && !isKnown(at - 1) && !isKnown(at + 1),
  )
}

export function createPlot({ element, text, onPoint, signal }: PlotOptions): DrawPlot {
  let plot: uPlot | undefined
  let yMax = 1
  const size = () => ({ width: element.clientWidth, height: element.clientHeight })
  const colour = (name: string) => (): string => getComputedStyle(element).getPropertyValue(name)
  const axis = {
    font: FONT,
    stroke: colour('--soft'),
    grid: { stroke: colour('--line'), width: 1 },
    ticks: { show: false },
  }
  const lineOf = (at: number): uPlot.Series => {
    const stroke = colour(`--series-${at % COLOURS}`)
    const filter = ({ data }: uPlot, index: number) => isolatedIn(data[index])
    const points = { show: false, size: 5, fill: stroke, filter }
    return { stroke, width: 1.75, dash: at < COLOURS ? [] : [6, 4], points }
  }
  const optionsOf = (lines: number): uPlot.Options => ({
    ...size(),
    padding: [10, 26, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false } },
    scales: {
      x: { range: (_, from, to) => [Math.min(from, to - SPAN_MIN), to] },
      y: { range: () => [0, yMax] },
    },
    axes: [
      {
        ...axis,
        size: 26,
        space: 70,
        incrs: TIME_STEPS,
        values: (_, times, _axis, _space, step) =>
          times.map((time) => new Date(time * 1000).toTimeString().slice(0, step < 60 ? 8 : 5)),
      },
      {
        ...axis,
        size: 66,
        // Half of 1 or 5 would be a fraction on the axis of a count.
        splits: () => (yMax === 1 || yMax === 5 ? [0, yMax] : [0, yMax / 2, yMax]),
        values: (_, values) => values.map(text),
      },
    ],
    series: [{}, ...Array.from({ length: lines }, (_, at) => lineOf(at))],
    hooks: { setCursor: [({ cursor }) => onPoint(cursor.idx ?? undefined)] },
  })
  const resizes = new ResizeObserver(() => plot?.setSize(size()))
  resizes.observe(element)
  const redraw = (): void => plot?.redraw(false, true)
  matchMedia('(prefers-color-scheme: dark)').addEventListener('change', redraw, { signal })
  signal.addEventListener('abort', () => {
    resizes.disconnect()
    plot?.destroy()
  })
  return ({ times, values }, top) => {
    if (signal.aborted) return
    yMax = top
    const data: uPlot.AlignedData = [[...times], ...values.map((column) => [...column])]
    if (plot?.series.length === data.length) {
      plot.setData(data)
      return
    }
    plot?.destroy()
    plot = new uPlot(optionsOf(values.length), data, element)
  }
}
