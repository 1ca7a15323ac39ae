/**
 * Benchmarks report medians, because the speed of a shared machine varies from second to second.
 */
export const median = (amounts) => amounts.toSorted((a, b) => a - b)[Math.floor(amounts.length / 2)]

/**
 * Summarizes one metric over alternating rounds: the median of each server, and the lowest and the
 * highest ratio of a round. A ratio above 1 means that ours is better.
 */
export function compareRounds(etcd, ours, better = 'lower') {
  const ratios = ours.map((own, at) => (better === 'higher' ? own / etcd[at] : etcd[at] / own))
  return {
    etcd: median(etcd),
    ours: median(ours),
    ratioMin: Math.min(...ratios),
    ratioMax: Math.max(...ratios),
  }
}

/** Table cells for a metric that is better when lower: both medians, their ratio and its range. */
export function comparisonCells(etcdRounds, ourRounds, digits) {
  const { etcd, ours, ratioMin, ratioMax } = compareRounds(etcdRounds, ourRounds)
  const format = (amount, places) => (Number.isFinite(amount) ? amount.toFixed(places) : '–')
  const range = `${format(ratioMin, 2)} to ${format(ratioMax, 2)}`
  return [format(etcd, digits), format(ours, digits), format(etcd / ours, 2), range]
}

/** Prints a Markdown table whose first column is text. */
export function printTable(header, rows) {
  const line = (cells) => `| ${cells.join(' | ')} |\n`
  const rule = `|---|${'--:|'.repeat(header.length - 1)}\n`
  process.stdout.write(`\n${line(header)}${rule}${rows.map(line).join('')}`)
}
