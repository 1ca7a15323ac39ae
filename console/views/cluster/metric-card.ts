import { countOf } from '../../../src/base/format/count-text.js'
import { h, svg } from '../../page/elements.js'
import { enlargeButton } from '../../page/enlarge-button.js'

/** The length of the sparkline: two minutes of samples. */
const VALUES = 60
/** The sparkline is drawn once it has this many points. */
const VALUES_MIN = 5
const [WIDTH, HEIGHT] = [120, 30]

interface MetricCard {
  readonly element: HTMLElement
  /** Appends a value. Undefined = no data yet, which adds no point to the line. */
  show(value: number | undefined, textOf: (value: number) => string): void
}

/** A live metric with a sparkline of its recent values. */
export function metricCard(title: string): MetricCard {
  const values: (number | undefined)[] = []
  const text = h('div', { class: 'figure none' }, 'no data yet')
  const scale = h('div', { class: 'note when-enlarged' })
  const line = svg('polyline', {
    fill: 'none',
    stroke: 'currentColor',
    'stroke-width': 1.5,
    'vector-effect': 'non-scaling-stroke',
  })
  const picture = svg(
    'svg',
    {
      class: 'spark',
      viewBox: `0 0 ${WIDTH} ${HEIGHT}`,
      preserveAspectRatio: 'none',
      'aria-hidden': true,
    },
    line,
  )
  const element = h(
    'div',
    { class: 'card' },
    h('dt', {}, title),
    h('dd', {}, text, scale, picture, enlargeButton(title)),
  )
  return {
    element,
    show(value, textOf) {
      const given = value === undefined ? 'no data yet' : textOf(value)
      if (text.textContent !== given) text.textContent = given
      text.classList.toggle('none', value === undefined)
      values.push(value)
      if (values.length > VALUES) values.shift()
      const peak = Math.max(...values.map((one) => one ?? 0))
      scale.textContent = `The last ${countOf(values.length, 'sample')}, from 0 to ${textOf(peak)}`
      const highest = Math.max(peak, 1e-9)
      const points = values.flatMap((one, at) => {
        if (one === undefined) return []
        // Always span the card's full width: a short line looks like a rendering glitch.
        const x = (at * WIDTH) / (values.length - 1)
        return [`${x.toFixed(1)},${(HEIGHT - 1 - (one / highest) * (HEIGHT - 2)).toFixed(1)}`]
      })
      if (points.length >= VALUES_MIN) line.setAttribute('points', points.join(' '))
    },
  }
}
