/** `npm run bench:ordinary`. docs/reference/benchmarks.md describes the load. */
import { spawn } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { createInterface } from 'node:readline'
import { parseCommandLine } from '../../tools/lib/command-line.mjs'
import { buildGoProgram } from '../lib/go-program.mjs'
import { printTable } from '../lib/medians.mjs'
import { cpuSeconds, OURS, PEER, residentBytes, startCluster } from '../lib/servers.mjs'
import { mountDevice } from './device.mjs'

const options = parseCommandLine({
  description:
    'Compares the CPU time, latency and disk writes of a light load with etcd. Needs Go and a ' +
    'build. Counting disk writes needs root and mkfs.ext4.',
  options: {
    rates: {
      type: 'string',
      default: '5,50,500',
      describe: 'updates per second, separated by commas',
    },
    seconds: { type: 'number', default: 60, describe: 'length of a period' },
    periods: { type: 'number', default: 3, describe: 'periods, of which the first is the warm-up' },
    baseline: { type: 'string', describe: 'also measure these programs, separated by commas' },
    only: { type: 'string', choices: ['cluster', 'disk'], describe: 'print only this table' },
  },
})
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

/** Returns the results of each period, with the growth of each of the `counters` per update. */
async function runLoad({ members }, rate, counters) {
  const { seconds, periods } = options
  const pids = members.map(({ child }) => child.pid)
  const endpoints = members.map(({ port }) => `127.0.0.1:${port}`)
  const flags = Object.entries({ endpoints, rate, seconds, periods }).map(
    ([name, value]) => `-${name}=${value}`,
  )
  const { stdout } = spawn(generator, flags, { stdio: ['ignore', 'pipe', 'inherit'] })
  const results = []
  let before = counters(pids)
  for await (const line of createInterface(stdout)) {
    const after = counters(pids)
    const result = { ...JSON.parse(line), megabytes: Math.max(...pids.map(residentBytes)) / 1e6 }
    for (const name of Object.keys(after))
      result[name] = (after[name] - before[name]) / (rate * seconds)
    results.push(result)
    before = after
  }
  if (results.length < periods) throw new Error('the load generator failed')
  return results
}

async function measureCluster(kind, rate) {
  const cluster = await startCluster(kind, 3)
  return runLoad(cluster, rate, (pids) => ({
    cpuMs: 1000 * sum(pids.map(cpuSeconds)),
    wakeUps: sum(pids.map(wakeUpCount)),
  })).finally(() => cluster.stop({ signal: 'SIGKILL' }))
}

async function measureDisk(kind, rate) {
  const device = mountDevice()
  try {
    const data = join(device.directory, 'data')
    const cluster = await startCluster(kind, 1, { data, flags: ['--auto-compaction-retention=1m'] })
    return await runLoad(cluster, rate, device.counters).finally(() =>
      cluster.stop({ signal: 'SIGKILL' }),
    )
  } finally {
    device.remove()
  }
}

const later = (periods, field) => periods.slice(1).map((period) => period[field])
const meanOf = (field) => (periods) => sum(later(periods, field)) / (periods.length - 1)
const CLUSTER_METRICS = {
  'CPU time per update, first period (ms)': ([first]) => first.cpuMs,
  'CPU time per update (ms)': meanOf('cpuMs'),
  'Thread wake-ups per update': meanOf('wakeUps'),
  'Median latency (ms)': meanOf('p50Ms'),
  'p99 latency (ms)': meanOf('p99Ms'),
  'Longest update (ms)': (periods) => Math.max(...later(periods, 'longestMs')),
  'RSS of the largest member (MB)': (periods) => periods.at(-1).megabytes,
}
const DISK_METRICS = {
  'KiB written per update': meanOf('kibibytes'),
  'Write requests per update': meanOf('writes'),
  'Flushes per update': meanOf('flushes'),
}

function printResults(title, kinds, metrics, results) {
  const rows = Object.entries(metrics).map(([metric, amountOf]) => {
    const amounts = results.map(amountOf)
    const ratio = amounts[0] / amounts.at(-1)
    return [metric, ...amounts.map((amount) => amount.toPrecision(3)), ratio.toFixed(2)]
  })
  printTable([title, ...kinds.map(({ label, name }) => label ?? name), 'Ratio'], rows)
}

const etcd = { ...PEER, label: `etcd ${PEER.version}` }
const etcdWithOurInterval = {
  ...PEER,
  label: 'etcd, interval of 1 s',
  extra: [...PEER.extra, '--backend-batch-interval=1s'],
}
const others = [...baselines, { ...OURS, label: 'etcd-server' }]

/** Clusters on one disk delay each other, so each runs alone. */
async function compareClusters(rate) {
  const kinds = [etcd, ...others]
  const results = []
  for (const kind of kinds) results.push(await measureCluster(kind, rate))
  printResults(`Three members, ${rate} updates per second`, kinds, CLUSTER_METRICS, results)
}

/** Each member runs alone here too, because delayed writes are combined into fewer requests. */
async function compareDisks(rate) {
  const kinds = [etcd, etcdWithOurInterval, ...others]
  const results = []
  for (const kind of kinds) results.push(await measureDisk(kind, rate))
  printResults(`One member, ${rate} updates per second`, kinds, DISK_METRICS, results)
}

const canMount = process.getuid() === 0
if (!canMount && options.only !== 'cluster')
  process.stderr.write('bench: skipping the disk writes, because a loop device needs root\n')
for (const rate of options.rates.split(',').map(Number)) {
  if (options.only !== 'disk') await compareClusters(rate)
  if (options.only !== 'cluster' && canMount) await compareDisks(rate)
}
