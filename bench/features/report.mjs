/** Prints the results as Markdown: every row, then the groups and the rows that etcd wins. */
import { format } from '../lib/comparison.mjs'
import { compareRounds, printTable } from '../lib/medians.mjs'

/** The kernel counts CPU time in ticks of 10 ms, so a shorter time gives no useful ratio. */
const CPU_MS_MIN = 50

const print = (paragraph) => process.stdout.write(`\n${paragraph}\n`)
const geometricMean = (ratios) =>
  Math.exp(ratios.reduce((sum, ratio) => sum + Math.log(ratio), 0) / ratios.length)
const ratioCell = (ratio) => (ratio < 1 ? `**${ratio.toFixed(2)}**` : ratio.toFixed(2))
const pairCell = ({ etcd, ours }) => `${format(etcd)} / ${format(ours)}`
const isLost = ({ ratio }) => ratio < 1

/** Compares each row of a group on the server at `position` with etcd. */
function compareRows({ group, servers }, position) {
  const [etcd, ours] = [servers[0].rounds, servers[position].rounds]
  return Object.keys(etcd[0]).map((title) => {
    const [wall, cpu, rss] = ['wallMs', 'cpuMs', 'rssMB'].map((field) =>
      compareRounds(...[etcd, ours].map((rounds) => rounds.map((rows) => rows[title][field]))),
    )
    return { title: `${group}: ${title}`, wall, cpu, rss, ratio: wall.etcd / wall.ours }
  })
}

function printRows(heading, rows) {
  printTable(
    [heading, 'Wall time (ms)', 'Ratio', 'Range', 'CPU time ratio', 'Peak RSS (MB)'],
    rows.map(({ title, wall, cpu, rss, ratio }) => [
      title,
      pairCell(wall),
      ratioCell(ratio),
      `${wall.ratioMin.toFixed(2)}–${wall.ratioMax.toFixed(2)}`,
      Math.min(cpu.etcd, cpu.ours) < CPU_MS_MIN ? '' : ratioCell(cpu.etcd / cpu.ours),
      rss.etcd === 0 || rss.ours === 0 ? '' : pairCell(rss),
    ]),
  )
}

function summaryOf(title, rows) {
  const ratios = rows.map(({ ratio }) => ratio)
  const cells = [geometricMean(ratios), Math.min(...ratios), Math.max(...ratios)].map(ratioCell)
  return [title, rows.length, rows.filter(isLost).length, ...cells]
}

function printServer(results, position) {
  const groups = results.map((result) => [result.group, compareRows(result, position)])
  const rows = groups.flatMap(([, own]) => own)
  const lost = rows.filter(isLost).sort((a, b) => a.ratio - b.ratio)
  print(`## ${results[0].servers[position].title}`)
  printRows('Row', rows)
  printTable(
    ['Group', 'Rows', 'Rows that etcd wins', 'Geometric mean', 'Lowest ratio', 'Highest ratio'],
    [...groups, ['**All rows**', rows]].map(([title, own]) => summaryOf(title, own)),
  )
  if (lost.length > 0) printRows('Rows that etcd wins', lost)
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
      "A pair shows etcd's median first. A ratio compares wall times, and above 1 is better.",
  )
  if (missing.length > 0) print(`Not included: ${missing.join(', ')}.`)
  if (settings.only !== '') print(`Only the rows that match \`${settings.only}\`.`)
  for (let position = 1; position < servers.length; position++) printServer(results, position)
}
