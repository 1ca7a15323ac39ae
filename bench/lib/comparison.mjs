/** Measures workloads on several servers in alternating rounds, and prints their ratios to etcd. */
import { existsSync } from 'node:fs'
import { compareRounds, median, printTable } from './medians.mjs'
import { removeScratchOf } from './scratch.mjs'
import { OURS, OURS_WITH_THREADS, PEER } from './servers.mjs'

/**
 * @typedef {object} Metric
 * @property {string} title
 * @property {string} field the property of a trial's result
 * @property {'lower' | 'higher' | 'zero'} better `zero` lists the count of each round, without a ratio
 *
 * @typedef {object} Workload
 * @property {string} title
 * @property {{title: string}[]} servers the first is the reference for the ratios
 * @property {Metric[]} metrics
 * @property {(server: object) => Promise<Record<string, number>>} measure runs one trial
 */

/** The command-line options that `serversOf` and `compare` read. */
export const COMPARISON_OPTIONS = {
  only: { type: 'string', describe: 'run only the rows whose title matches this expression' },
  rounds: { type: 'number', default: 3, describe: 'trials of each server; reports the medians' },
  baseline: { type: 'string', describe: 'also measure this program, such as an earlier release' },
  threads: { type: 'boolean', default: false, describe: 'also measure two client threads' },
}

/** Prints the message, and exits with code 1. */
export function fail(message) {
  process.stderr.write(`bench: ${message}\n`)
  process.exit(1)
}

/** The servers to compare: `peer`, the baseline, and this checkout without and with client threads. */
export const serversOf = ({ baseline, threads }, peer = PEER) => [
  {
    ...peer,
    title: process.env.BENCH_PEER && peer === PEER ? 'BENCH_PEER' : `etcd ${peer.version}`,
  },
  ...(baseline === undefined
    ? []
    : [{ ...OURS, name: 'baseline', title: 'baseline', command: [baseline] }]),
  { ...OURS, title: 'etcd-server' },
  ...(threads ? [{ ...OURS_WITH_THREADS, title: 'with client threads' }] : []),
]

/** Three significant digits, or a whole number. */
export const format = (amount) => amount.toFixed(amount < 10 ? 2 : amount < 100 ? 1 : 0)

/** `rounds` and `referenceRounds` hold the result of each trial, or undefined if it failed. */
function cellOf({ field, better }, rounds, referenceRounds) {
  if (rounds.includes(undefined)) return 'failed'
  const amounts = rounds.map((result) => result[field])
  if (amounts.includes(undefined)) return ''
  if (better === 'zero') return amounts.join(', ')
  if (rounds === referenceRounds || referenceRounds.includes(undefined))
    return format(median(amounts))
  const reference = referenceRounds.map((result) => result[field])
  const { etcd, ours, ratioMin, ratioMax } = compareRounds(reference, amounts, better)
  const ratio = better === 'higher' ? ours / etcd : etcd / ours
  return `${format(ours)} (${ratio.toFixed(2)}, ${ratioMin.toFixed(2)} to ${ratioMax.toFixed(2)})`
}

/** A failed trial sets the exit code, but does not cost the results of the others. */
async function runTrial({ title, measure }, server) {
  const report = (text) => process.stderr.write(`  ${title}, ${server.title}: ${text}\n`)
  try {
    const result = await measure(server)
    report(JSON.stringify(result))
    return result
  } catch (error) {
    report(`FAILED: ${error.message}`)
    process.exitCode = 1
  }
}

/**
 * Measures each selected workload, prints the result of each trial to standard error, and yields
 * the workload with its `results`: for each server, the result of each round.
 * @param {Workload[]} workloads
 * @param {{only?: string, rounds: number}} options
 */
export async function* measureAll(workloads, { only = '', rounds }) {
  const selected = workloads.filter(({ title }) => new RegExp(only, 'i').test(title))
  if (selected.length === 0)
    fail(
      `no row matches '${only}'. The rows are:\n${workloads.map(({ title }) => title).join('\n')}`,
    )
  if (rounds < 1) fail('--rounds must be at least 1')
  for (const { command } of selected.flatMap(({ servers }) => servers))
    if (!existsSync(command[0])) fail(`the server ${command[0]} does not exist`)
  process.on('exit', () => removeScratchOf(process.pid))

  for (const workload of selected) {
    const results = workload.servers.map(() => [])
    for (let round = 0; round < rounds; round++)
      for (const [at, server] of workload.servers.entries())
        results[at].push(await runTrial(workload, server))
    yield { ...workload, results }
  }
}

/** Prints one table for each workload that `measureAll` measures. */
export async function compare(workloads, options) {
  process.stdout.write(
    `Node.js ${process.versions.node}. A cell shows the median, its ratio to the first server, ` +
      'and the range of that ratio. A ratio above 1 is better.\n',
  )
  for await (const { title, servers, metrics, results } of measureAll(workloads, options)) {
    printTable(
      [title, ...servers.map((server) => server.title)],
      metrics.map((metric) => [
        metric.title,
        ...results.map((own) => cellOf(metric, own, results[0])),
      ]),
    )
  }
}
