/** `npm run bench:ordinary`. docs/reference/benchmarks.md describes the load. */
import { spawn } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { basename } from 'node:path'
import { createInterface } from 'node:readline'
import { parseCommandLine } from '../../tools/lib/command-line.mjs'
import { buildGoProgram } from '../lib/go-program.mjs'
import { printTable } from '../lib/medians.mjs'
import { cpuSeconds, OURS, PEER, residentBytes, startCluster } from '../lib/servers.mjs'

const options = parseCommandLine({
  description: 'Compares three members with etcd under a light load. Needs Go and a build.',
  options: {
    rates: {
      type: 'string',
      default: '5,50,500',
      describe: 'updates per second, separated by commas',
    },
    seconds: { type: 'number', default: 60, describe: 'length of a period' },
    periods: { type: 'number', default: 3, describe: 'periods, of which the first is the warm-up' },
    baseline: { type: 'string', describe: 'also measure these programs, separated by commas' },
  },
})
/** Up to this rate, the clusters run at the same time, and so share the machine's noise. */
const CONCURRENT_RATE_MAX = 100
const generator = buildGoProgram('ordinary-load/load')
const baselines = (options.baseline?.split(',') ?? []).map((program) => ({
  ...OURS,
  name: basename(program),
  command: [program],
}))

const sum = (amounts) => amounts.reduce((total, amount) => total + amount, 0)

/** How often the threads of a process have slept. */
function wakeUpCount(pid) {
  const countOf = (thread) => {
    const status = readFileSync(`/proc/${pid}/task/${thread}/status`, 'utf8')
    return Number(/^voluntary_ctxt_switches:\s+(\d+)/m.exec(status)[1])
  }
  return sum(readdirSync(`/proc/${pid}/task`).map(countOf))
}

/** Returns the results of each period. */
async function runLoad({ members }, rate) {
  const { seconds, periods } = options
  const pids = members.map(({ child }) => child.pid)
  const usage = () => [1000 * sum(pids.map(cpuSeconds)), sum(pids.map(wakeUpCount))]
  const endpoints = members.map(({ port }) => `127.0.0.1:${port}`)
  const flags = Object.entries({ endpoints, rate, seconds, periods }).map(
    ([name, value]) => `-${name}=${value}`,
  )
  const { stdout } = spawn(generator, flags, { stdio: ['ignore', 'pipe', 'inherit'] })
  const results = []
  let before = usage()
  for await (const line of createInterface(stdout)) {
    const after = usage()
    const [cpuMs, wakeUps] = after.map((amount, at) => (amount - before[at]) / (rate * seconds))
    const megabytes = Math.max(...pids.map(residentBytes)) / 1e6
    results.push({ ...JSON.parse(line), cpuMs, wakeUps, megabytes })
    before = after
  }
  if (results.length < periods) throw new Error('the load generator failed')
  return results
}

async function measure(kinds, rate) {
  const clusters = []
  try {
    for (const kind of kinds) clusters.push(await startCluster(kind, 3))
    return await Promise.all(clusters.map((cluster) => runLoad(cluster, rate)))
  } finally {
    for (const cluster of clusters) await cluster.stop({ signal: 'SIGKILL' })
  }
}

const later = (periods, field) => periods.slice(1).map((period) => period[field])
const meanOf = (field) => (periods) => sum(later(periods, field)) / (periods.length - 1)
const METRICS = {
  'CPU time per update, first period (ms)': ([first]) => first.cpuMs,
  'CPU time per update (ms)': meanOf('cpuMs'),
  'Thread wake-ups per update': meanOf('wakeUps'),
  'Median latency (ms)': meanOf('p50Ms'),
  'p99 latency (ms)': meanOf('p99Ms'),
  'Longest update (ms)': (periods) => Math.max(...later(periods, 'longestMs')),
  'RSS of the largest member (MB)': (periods) => periods.at(-1).megabytes,
}

const kinds = [PEER, ...baselines, OURS]
const names = [`etcd ${PEER.version}`, ...baselines.map(({ name }) => name), 'etcd-server']
for (const rate of options.rates.split(',').map(Number)) {
  const results = []
  const groups = rate <= CONCURRENT_RATE_MAX ? [kinds] : kinds.map((kind) => [kind])
  for (const group of groups) results.push(...(await measure(group, rate)))
  const rows = Object.entries(METRICS).map(([metric, amountOf]) => {
    const amounts = results.map(amountOf)
    const ratio = amounts[0] / amounts.at(-1)
    return [metric, ...amounts.map((amount) => amount.toPrecision(3)), ratio.toFixed(2)]
  })
  printTable([`${rate} updates per second`, ...names, 'Ratio'], rows)
}
