/** Generates docs/images/benchmarks.svg: the ratio to etcd of each row's first metric, on a log scale. */
import { type BenchmarkResult, comparisonsOf } from './result.js'

const WIDTH = 760
const PLOT_LEFT = 380
const PLOT_RIGHT = 700
const TOP = 52
const ROW_HEIGHT = 18
/** Blue and orange stay distinct with colour blindness, and a bar's direction says the same. */
const BETTER = '#0969da'
const WORSE = '#bc4c00'

const escapeXml = (text: string): string => text.replaceAll('&', '&amp;').replaceAll('<', '&lt;')

const label = (x: number, y: number, anchor: string, text: string): string =>
  `<text x="${x}" y="${y}" text-anchor="${anchor}">${escapeXml(text)}</text>`

export function benchmarkChart(result: BenchmarkResult): string {
  const bars = result.rows
    .flatMap((row) => comparisonsOf(result, row).slice(0, 1))
    .filter(({ ratio }) => ratio > 0 && Number.isFinite(ratio))
  const exponents = bars.map(({ ratio }) => Math.log2(ratio))
  const lowest = Math.floor(Math.min(-1, ...exponents))
  const highest = Math.ceil(Math.max(1, ...exponents))
  const xOf = (ratio: number): number =>
    Math.round(
      PLOT_LEFT + ((Math.log2(ratio) - lowest) / (highest - lowest)) * (PLOT_RIGHT - PLOT_LEFT),
    )
  const bottom = TOP + bars.length * ROW_HEIGHT
  const height = bottom + 28

  const grid = Array.from({ length: highest - lowest + 1 }, (_, at) => 2 ** (lowest + at)).flatMap(
    (tick) => [
      `<path d="M${xOf(tick)} ${TOP - 4}V${bottom}" stroke="${tick === 1 ? '#1f2328' : '#d0d7de'}"/>`,
      label(xOf(tick), bottom + 16, 'middle', tick < 1 ? `1/${1 / tick}` : String(tick)),
    ],
  )
  const marks = bars.flatMap(({ workload, name, ratio }, at) => {
    const y = TOP + at * ROW_HEIGHT
    const [left, right] = [xOf(Math.min(1, ratio)), xOf(Math.max(1, ratio))]
    return [
      label(PLOT_LEFT - 10, y + 11, 'end', `${workload}: ${name}`),
      `<rect x="${left}" y="${y + 1}" width="${right - left}" height="12" fill="${ratio < 1 ? WORSE : BETTER}"/>`,
      label(WIDTH - 14, y + 11, 'end', ratio.toFixed(2)),
    ]
  })
  const title = `Ratio of etcd-server ${result.versions.product} to etcd ${result.versions.etcd} (log scale)`
  const description = bars.map(
    ({ workload, name, ratio }) => `${workload}, ${name}: ${ratio.toFixed(2)}.`,
  )
  return `${[
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${height}" viewBox="0 0 ${WIDTH} ${height}" role="img" aria-labelledby="title" aria-describedby="description" font-family="Helvetica, Arial, sans-serif" font-size="12" fill="#1f2328">`,
    `<title id="title">${escapeXml(title)}</title>`,
    `<desc id="description">Above 1, etcd-server is better. ${escapeXml(description.join(' '))}</desc>`,
    // An opaque background keeps the contrast the same on light and dark pages.
    `<rect width="${WIDTH}" height="${height}" rx="6" fill="#fff"/>`,
    `<text x="14" y="22" font-size="14" font-weight="bold">${escapeXml(title)}</text>`,
    label(xOf(1) - 8, TOP - 10, 'end', '← etcd is better'),
    label(xOf(1) + 8, TOP - 10, 'start', 'etcd-server is better →'),
    ...grid,
    ...marks,
    '</svg>',
  ].join('\n')}\n`
}
