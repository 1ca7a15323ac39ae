/**
 * Generates the sections of docs/reference/benchmarks.md and README.md that hold benchmark results.
 * A section lies between the lines `<!-- name -->` and `<!-- /name -->`. Other text is preserved.
 */
import { type BenchmarkResult, type Comparison, comparisonsOf } from './result.js'

/** The workloads and metrics that the README always shows, whatever their results. */
const HEADLINES = [
  ['Put, 1,000 concurrent, 3 members', 'throughput'],
  ['Range, 1 key, linearizable', 'throughput'],
  ['Put, sequential, 3 members', 'p99 latency'],
] as const

/** For each of these metrics, the README also shows the worst case in which etcd is better. */
const WORST_CASE_METRICS = ['throughput', 'p99 latency', 'startup time', 'RSS']

function replaceSection(text: string, name: string, content: string): string {
  const [open, close] = [`<!-- ${name} -->\n`, `<!-- /${name} -->`]
  const [start, end] = [text.indexOf(open), text.indexOf(close)]
  if (start === -1 || end < start)
    throw new Error(`add the lines ${open.trim()} and ${close} to the document`)
  return `${text.slice(0, start)}${open}\n${content}\n\n${text.slice(end)}`
}

const amount = (value: number): string =>
  value.toLocaleString(
    'en',
    value >= 100 ? { maximumFractionDigits: 0 } : { maximumSignificantDigits: 3 },
  )

const ratioText = (ratio: number | null): string =>
  ratio !== null && Number.isFinite(ratio) ? ratio.toFixed(2) : '–'

function table(comparisons: readonly Comparison[]): string {
  const lines = comparisons.map(({ workload, name, unit, etcd, ours, ...ratios }) => {
    const range = `${ratioText(ratios.ratioMin)} to ${ratioText(ratios.ratioMax)}`
    return `| ${workload} | ${name} (${unit}) | ${amount(etcd)} | ${amount(ours)} | ${ratioText(ratios.ratio)} | ${range} |`
  })
  return [
    '| Workload | Metric | etcd | etcd-server | Ratio | Range |',
    '|---|---|--:|--:|--:|--:|',
    ...lines,
  ].join('\n')
}

const allComparisons = (result: BenchmarkResult): Comparison[] =>
  result.rows.flatMap((row) => comparisonsOf(result, row))

/** The comparisons in which etcd is better, the worst first. */
const slowerCases = (comparisons: readonly Comparison[]): Comparison[] =>
  comparisons.filter(({ ratio }) => ratio < 1).sort((a, b) => a.ratio - b.ratio)

const describeRun = ({ versions, machine, date }: BenchmarkResult): string =>
  `etcd-server ${versions.product} on Node.js ${versions.node} and etcd ${versions.etcd}, measured on ${date.slice(0, 10)} on ${machine.cores} CPU cores (${machine.cpu}) with ${machine.memoryGiB} GiB of memory and ${machine.os}.`

function cell({ etcd, ours, ratio, ratioMin, ratioMax }: Comparison): string {
  const isTie = ratioMin !== null && ratioMax !== null && ratioMin <= 1 && ratioMax >= 1
  const shown = ratio < 1 ? `**${ratioText(ratio)}**` : ratioText(ratio)
  return `${amount(etcd)} / ${amount(ours)} (${shown}${isTie ? ', tie' : ''})`
}

/** One row per workload, and one column per metric. */
function workloadTable(comparisons: readonly Comparison[]): string {
  const metricOf = ({ name, unit }: Comparison): string => `${name} (${unit})`
  const metrics = [...new Set(comparisons.map(metricOf))]
  const lines = [...new Set(comparisons.map(({ workload }) => workload))].map((workload) => {
    const cells = metrics.map((metric) => {
      const found = comparisons.find((one) => one.workload === workload && metricOf(one) === metric)
      return found === undefined ? '' : cell(found)
    })
    return `| ${workload} | ${cells.join(' | ')} |`
  })
  return [
    `| Workload | ${metrics.join(' | ')} |`,
    `|---|${'--:|'.repeat(metrics.length)}`,
    ...lines,
  ].join('\n')
}

function groupSection(result: BenchmarkResult, group: string): string {
  const rows = result.rows.filter((row) => row.group === group)
  const comparisons = rows.flatMap((row) => comparisonsOf(result, row))
  const failures = rows
    .filter(({ failure }) => failure !== undefined)
    .map(({ name, failure }) => `The workload "${name}" failed in this run: \`${failure}\`.`)
  return [
    `### ${group}`,
    ...(comparisons.length > 0 ? [workloadTable(comparisons)] : []),
    ...failures,
  ].join('\n\n')
}

export function benchmarksPage(page: string, result: BenchmarkResult): string {
  const groups = [...new Set(result.rows.map(({ group }) => group))]
  const sections = {
    summary: [
      `The results compare ${describeRun(result)} The run took ${amount(Math.round(result.durationSeconds / 6) / 10)} minutes.`,
      '![Bar chart of the ratio to etcd for each workload, on a log scale. The tables below have the same values.](../images/benchmarks.svg)',
    ].join('\n\n'),
    results: groups.map((group) => groupSection(result, group)).join('\n\n'),
  }
  return Object.entries(sections).reduce(
    (text, [name, content]) => replaceSection(text, name, content),
    page,
  )
}

export function readmeWithBenchmarks(readme: string, result: BenchmarkResult): string {
  const all = allComparisons(result)
  const headlines = HEADLINES.flatMap(([workload, name]) =>
    all.filter((one) => one.workload === workload && one.name === name),
  )
  const slower = slowerCases(all)
  const worst = WORST_CASE_METRICS.flatMap((name) => slower.find((one) => one.name === name) ?? [])
  const caption = `The table compares ${describeRun(result)} Values are medians of alternating rounds, and a ratio above 1 means that etcd-server is better.`
  return replaceSection(
    readme,
    'benchmarks',
    `${table([...new Set([...headlines, ...worst])])}\n\n${caption}`,
  )
}
