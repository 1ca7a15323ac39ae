/** Prints the results as Markdown: every row, then the groups and the rows that etcd wins. */
import { format } from '../lib/comparison.mjs'
import { compareRounds, median, printTable } from '../lib/medians.mjs'

/** The kernel counts CPU time in ticks of 10 ms, so a shorter time gives no useful ratio. */
const CPU_MS_MIN = 50

const print = (paragraph) => process.stdout.write(`\n${paragraph}\n`)
const geometricMean = (ratios) =>
  Math.exp(ratios.reduce((sum, ratio) => sum + Math.log(ratio), 0) / ratios.length)
const ratioCell = (ratio) => (ratio < 1 ? `**${ratio.toFixed(2)}**` : ratio.toFixed(2))
const pairCell = ({ etcd, ours }) => `${format(etcd)} / ${format(ours)}`
const ratioOf = ({ etcd, ours }) => etcd / ours
const isLost = ({ ratio }) => ratio < 1

/** Compares one row, given its usage in each round on etcd and on ours. */
function compareUsage(etcd, ours) {
  const [wall, cpu, rss] = ['wallMs', 'cpuMs', 'rssMB'].map((field) =>
    compareRounds(...[etcd, ours].map((rounds) => rounds.map((usage) => usage[field]))),
  )
  return { wall, cpu, rss, ratio: ratioOf(wall) }
}

/**
 * Compares each row of a group on the server at `position` with etcd. A row that starts its own
 * process has one measurement, which counts as both `cold` and `warm`.
 */
function compareRows({ group, servers }, position) {
  const sides = [servers[0].rounds, servers[position].rounds]
  return Object.keys(sides[0][0]).map((title) => {
    const compare = (select) =>
      compareUsage(...sides.map((rounds) => rounds.map((rows) => select(rows[title]))))
    return {
      title: `${group}: ${title}`,
      cold: compare((usage) => usage),
      warm: compare((usage) => usage.warm ?? usage),
    }
  })
}

function printRows(heading, rows) {
  printTable(
    [
      heading,
      'Ratio, new process',
      'Ratio, warm',
      'Range',
      'Wall time (ms)',
      'CPU time ratio',
      'Peak RSS (MB)',
    ],
    rows.map(({ title, cold, warm: { wall, cpu, rss, ratio } }) => [
      title,
      ratioCell(cold.ratio),
      ratioCell(ratio),
      `${wall.ratioMin.toFixed(2)}–${wall.ratioMax.toFixed(2)}`,
      pairCell(wall),
      Math.min(cpu.etcd, cpu.ours) < CPU_MS_MIN ? '' : ratioCell(ratioOf(cpu)),
      rss.etcd === 0 || rss.ours === 0 ? '' : pairCell(rss),
    ]),
  )
}

/** The number of rows that etcd wins, the median and the geometric mean. */
function summaryCells(comparisons) {
  const ratios = comparisons.map(({ ratio }) => ratio)
  return [
    comparisons.filter(isLost).length,
    ...[median(ratios), geometricMean(ratios)].map(ratioCell),
  ]
}

function printServer(results, position) {
  const groups = results.map((result) => [result.group, compareRows(result, position)])
  const rows = groups.flatMap(([, own]) => own)
  const lost = rows.filter(({ warm }) => isLost(warm)).sort((a, b) => a.warm.ratio - b.warm.ratio)
  print(`## ${results[0].servers[position].title}`)
  printRows('Row', rows)
  printTable(
    [
      'Group',
      'Rows',
      'New process: etcd wins',
      'Median',
      'Geometric mean',
      'Warm: etcd wins',
      'Median',
      'Geometric mean',
    ],
    [...groups, ['**All rows**', rows]].map(([title, own]) => [
      title,
      own.length,
      ...summaryCells(own.map(({ cold }) => cold)),
      ...summaryCells(own.map(({ warm }) => warm)),
    ]),
  )
  if (lost.length > 0) printRows('Rows that etcd wins warm', lost)
}

/**
 * @param {import('./result-files.mjs').GroupResult[]} results with equal settings
 * @param {string[]} allGroups to name the groups that are missing
 */
export function printReport(results, allGroups) {
  const [{ settings, servers }] = results
  const references = new Set(results.map((result) => result.servers[0].title))
  const missing = allGroups.filter((name) => !results.some(({ group }) => group === name))
  print(
    `Compared with ${[...references].join(' and ')}, on Node.js ${settings.node}. ` +
      `Size: ${settings.size}. Seed: ${settings.seed}. Rounds: ${settings.rounds}. ` +
      `Passes: ${settings.passes}. A ratio compares wall times, and above 1 is better. ` +
      "The columns after the ratios are from the last pass. A pair shows etcd's median first.",
  )
  if (missing.length > 0) print(`Not included: ${missing.join(', ')}.`)
  if (settings.only !== '') print(`Only the rows that match \`${settings.only}\`.`)
  for (let position = 1; position < servers.length; position++) printServer(results, position)
}
