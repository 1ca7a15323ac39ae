import {
  axisMax,
  clockText,
  type Frame,
  pathsOf,
  rowsOf,
  summaryText,
} from '../../data/cluster/chart-shape.js'
import { HOUR_MS, type MemberHistory, type Point, type Series } from '../../data/cluster/history.js'
import { h, row, svg, table } from '../../page/elements.js'
import { enlargeButton } from '../../page/enlarge-button.js'
import { patch } from '../../page/patch.js'

const [WIDTH, HEIGHT] = [360, 64]
/** Grid lines every 15 minutes. */
const QUARTERS = [0.25, 0.5, 0.75]
/** A sample that is merely late does not count as a gap. */
const GAP_INTERVALS = 2.5

/** A member of the cluster and its last hour. */
export interface ChartedMember {
  readonly id: string
  readonly name: string
  readonly history: MemberHistory
}

export interface ChartCard {
  readonly element: HTMLElement
  show(members: readonly ChartedMember[], nowMs: number): void
}

/** Charts one metric for all members side by side, on a shared scale. */
export function chartCard(series: Series): ChartCard {
  const scale = h('span', { class: 'note end' })
  const region = h('div', { class: 'panels' })
  const values = h('div')
  let latest: { readonly members: readonly ChartedMember[]; readonly nowMs: number } | undefined
  const showValues = (): void => {
    if (details.open && latest !== undefined) {
      patch(values, [valuesTable(series, latest.members, latest.nowMs)])
    }
  }
  const details = h(
    'details',
    { toggle: showValues },
    h('summary', {}, 'Values', h('span', { class: 'unseen' }, ` of ${series.title}`)),
    values,
  )
  const panels = new Map<string, Panel>()
  /** The pointer's horizontal position, from 0 to 1. All panels show their value at that time. */
  let pointed: number | undefined
  const point = (event: Event): void => {
    const target = event.target instanceof Element ? event.target.closest('svg') : null
    const { left = 0, width = 1 } = target?.getBoundingClientRect() ?? {}
    const isOver = event.type !== 'pointerleave' && target !== null
    pointed = isOver ? ((event as PointerEvent).clientX - left) / width : undefined
    for (const panel of panels.values()) panel.point(pointed)
  }
  region.addEventListener('pointermove', point)
  region.addEventListener('pointerleave', point)
  return {
    element: h(
      'section',
      { class: 'card' },
      h(
        'div',
        { class: 'bar title' },
        h('h2', {}, series.title),
        scale,
        enlargeButton(series.title),
      ),
      region,
      details,
    ),
    show(members, nowMs) {
      latest = { members, nowMs }
      const points = members.map(({ history }) => history.points(series))
      const top = axisMax(
        points.flat().map(({ value }) => value),
        series.base,
      )
      scale.textContent = `0 to ${series.text(top)}`
      for (const id of panels.keys()) {
        if (!members.some((member) => member.id === id)) panels.delete(id)
      }
      members.forEach((member, at) => {
        const panel = panels.get(member.id) ?? new Panel(series)
        panels.set(member.id, panel)
        const gapMs = member.history.intervalMs * GAP_INTERVALS
        const frame = { endMs: nowMs, top, width: WIDTH, height: HEIGHT, gapMs }
        panel.show(member, points[at] ?? [], frame)
        panel.point(pointed)
      })
      const wanted = members.map(({ id }) => panels.get(id)?.element ?? '')
      // Reinserting unchanged elements would clear the text selection.
      if (
        wanted.some((element, at) => region.children[at] !== element) ||
        region.childElementCount !== wanted.length
      )
        region.replaceChildren(...wanted)
      showValues()
    },
  }
}

const STATES: Readonly<Record<MemberHistory['state'], string>> = {
  waiting: 'Loading…',
  known: '',
  down: 'down',
  'not-offered': 'no history',
}

/** One member's chart, with its latest value or the value under the pointer. */
class Panel {
  readonly #series: Series
  readonly #name = h('span', { class: 'name' })
  readonly #value = h('span')
  readonly #line = svg('path', { class: 'line' })
  readonly #dots = svg('path', { class: 'dots' })
  readonly #cursor = svg('path', { class: 'cursor' })
  readonly #picture = svg(
    'svg',
    { role: 'img', viewBox: `0 -2 ${WIDTH} ${HEIGHT + 4}`, preserveAspectRatio: 'none' },
    svg('path', {
      class: 'grid',
      d: `M0 ${HEIGHT}H${WIDTH}${QUARTERS.map((part) => `M${part * WIDTH} 0V${HEIGHT}`).join('')}`,
    }),
    this.#cursor,
    this.#line,
    this.#dots,
  )
  readonly #times = h('div', { class: 'note times', 'aria-hidden': 'true' })
  readonly element = h(
    'div',
    {},
    h('div', { class: 'panel-title' }, this.#name, this.#value),
    this.#picture,
    this.#times,
  )
  #points: readonly Point[] = []
  #frame: Frame | undefined
  #state: MemberHistory['state'] = 'waiting'

  constructor(series: Series) {
    this.#series = series
  }

  show({ name, history }: ChartedMember, points: readonly Point[], frame: Frame): void {
    this.#points = points
    this.#frame = frame
    this.#state = history.state
    this.#name.textContent = name
    const { line, dots } = pathsOf(points, frame)
    this.#line.setAttribute('d', line)
    this.#dots.setAttribute('d', dots)
    const state = STATES[history.state]
    // A member without data shows only its state, not a chart.
    const isEmpty = history.state !== 'known' && points.length === 0
    this.#picture.toggleAttribute('hidden', isEmpty)
    this.#times.hidden = isEmpty
    const summary = [`${name}: `, state && `${state}, `, summaryText(this.#series, points)].join('')
    this.#picture.setAttribute('aria-label', summary)
    const tick = (part: number): HTMLElement =>
      h(
        'span',
        { class: QUARTERS.includes(part) && 'when-enlarged' },
        clockText(frame.endMs - HOUR_MS * (1 - part)),
      )
    patch(this.#times, [0, ...QUARTERS, 1].map(tick))
  }

  /** Shows the value at this fraction of the hour; undefined = the latest value. */
  point(part: number | undefined): void {
    if (this.#frame === undefined) return
    const { endMs, gapMs } = this.#frame
    const { text } = this.#series
    this.#cursor.setAttribute('d', part === undefined ? '' : `M${part * WIDTH} 0V${HEIGHT}`)
    if (part !== undefined && this.#points.length > 0) {
      const timeMs = endMs - HOUR_MS * (1 - part)
      const near = this.#points.filter((one) => Math.abs(one.timeMs - timeMs) < gapMs / 2)
      const { value } = near.find((one) => one.value !== undefined) ?? {}
      this.#showValue(
        `${clockText(timeMs)}  ${value === undefined ? '–' : text(value)}`,
        'figure-now',
      )
    } else if (this.#state === 'known') {
      const { value } = this.#points.at(-1) ?? {}
      this.#showValue(value === undefined ? '–' : text(value), 'figure-now')
    } else {
      this.#showValue(STATES[this.#state], this.#state === 'down' ? 'mark bad' : 'note')
    }
  }

  #showValue(text: string, className: string): void {
    this.#value.textContent = text
    this.#value.className = className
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
