import {
  axisMax,
  clockText,
  columnsOf,
  rowsOf,
  summaryText,
} from '../../data/cluster/chart-data.js'
import type { ChartSamples, Series } from '../../data/cluster/history.js'
import { timeText } from '../../data/format-numbers.js'
import { h, row, table } from '../../page/elements.js'
import { enlargeButton } from '../../page/enlarge-button.js'
import { patch } from '../../page/patch.js'
import type { createPlot } from '../../plot/plot.js'

/** A member of the cluster and its last hour. */
export interface ChartedMember {
  readonly id: string
  readonly name: string
  readonly history: ChartSamples
}

export interface ChartCard {
  readonly element: HTMLElement
  show(members: readonly ChartedMember[], nowMs: number): void
}

interface ChartCardOptions {
  /** Undefined if the script could not be loaded. The legend and the table work without it. */
  readonly createPlot: typeof createPlot | undefined
  readonly signal: AbortSignal
}

const STATES: Readonly<Record<ChartSamples['state'], string>> = {
  waiting: 'Loading…',
  known: '',
  down: 'unreachable',
  'not-offered': 'no history',
}

/** Plots one metric, with a line for each member. The legend has the values under the pointer. */
export function chartCard(series: Series, { createPlot, signal }: ChartCardOptions): ChartCard {
  const picture = h('div', { class: 'plot', role: 'img', hidden: createPlot === undefined })
  const legend = h('ul', { class: 'legend' })
  const pointedTime = h('span', { class: 'note end' })
  const values = h('div')
  let members: readonly ChartedMember[] = []
  let nowMs = 0
  let columns = columnsOf([], { nowMs, stepMs: 1 })
  let pointed: number | undefined

  const legendItem = ({ id, name, history }: ChartedMember, at: number): HTMLElement => {
    const value =
      pointed === undefined ? history.points(series).at(-1)?.value : columns.values[at]?.[pointed]
    const state = pointed === undefined ? STATES[history.state] : ''
    const stateClass = history.state === 'down' ? 'mark bad' : 'note'
    return h(
      'li',
      { 'data-key': id },
      h('span', { class: 'name' }, name),
      state === ''
        ? h('strong', {}, typeof value === 'number' ? series.text(value) : '–')
        : h('span', { class: stateClass }, state),
    )
  }
  const showLegend = (): void => {
    const time = pointed === undefined ? undefined : columns.times[pointed]
    pointedTime.textContent = time === undefined ? '' : timeText(time * 1000)
    patch(legend, members.map(legendItem))
  }
  const showValues = (): void => {
    if (details.open) patch(values, [valuesTable(series, members, nowMs)])
  }
  const details = h(
    'details',
    { toggle: showValues },
    h('summary', {}, 'Values', h('span', { class: 'unseen' }, ` of ${series.title}`)),
    values,
  )
  const onPoint = (index: number | undefined): void => {
    pointed = index
    showLegend()
  }
  const draw = createPlot?.({ element: picture, text: series.text, onPoint, signal })
  const title = [h('h2', {}, series.title), pointedTime, enlargeButton(series.title)]
  return {
    element: h(
      'section',
      { class: 'card' },
      h('div', { class: 'bar title' }, ...title),
      picture,
      legend,
      details,
    ),
    show(current, timeMs) {
      members = current
      nowMs = timeMs
      const points = members.map(({ history }) => history.points(series))
      const stepMs = Math.max(...members.map(({ history }) => history.intervalMs))
      columns = columnsOf(points, { nowMs, stepMs })
      const known = columns.values.flat().filter((value) => value !== null)
      picture.classList.toggle('empty', known.length === 0)
      const summaries = members.map(
        ({ name }, at) => `${name}: ${summaryText(series, points[at] ?? [])}`,
      )
      picture.setAttribute('aria-label', summaries.join('; '))
      draw?.(columns, axisMax(known, series.base))
      showLegend()
      showValues()
    },
  }
}

function valuesTable(
  series: Series,
  members: readonly ChartedMember[],
  nowMs: number,
): HTMLElement {
  const points = members.map(({ history }) => history.points(series))
  const rows = rowsOf(points, nowMs).map(({ fromMs, values }) =>
    row(
      clockText(fromMs),
      ...values.map((value) => (value === undefined ? '–' : series.text(value))),
    ),
  )
  const caption = `${series.title}: maximum per five minutes`
  return table(caption, ['From', ...members.map(({ name }) => name)], rows)
}
