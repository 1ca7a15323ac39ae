/** `npm run bench:cores`. docs/reference/benchmarks.md describes the method. */
import { parseCommandLine } from '../../tools/lib/command-line.mjs'
import { createCertificates, mutualTlsFlags } from '../lib/certificates.mjs'
import { COMPARISON_OPTIONS, format, measureAll, serversOf } from '../lib/comparison.mjs'
import { buildGoProgram, withLoadGenerator } from '../lib/go-program.mjs'
import { leaderPort } from '../lib/load.mjs'
import { compareRounds, median, printTable } from '../lib/medians.mjs'
import { cpuSeconds, mainThreadCpuSeconds, startCluster } from '../lib/servers.mjs'

/**
 * `load` has the flags of load/main.go. A row measures a number of operations, not a duration, so
 * that V8 gets the same warm-up on every machine.
 */
const ROWS = [
  { title: 'Put, 30 connections', load: { workload: 'put', connections: 30, count: 20_000 } },
  { title: 'Put, 600 connections', load: { workload: 'put', connections: 600, count: 12_000 } },
  { title: 'Get, 30 connections', load: { workload: 'get', connections: 30, count: 30_000 } },
  { title: 'Get, 600 connections', load: { workload: 'get', connections: 600, count: 20_000 } },
  { title: 'Swap, 500 B', load: { workload: 'swap', bytes: 500, keys: 15_000, count: 12_000 } },
  { title: 'Swap, 8 KB', load: { workload: 'swap', bytes: 8192, keys: 1500, count: 4000 } },
  {
    title: 'List, 10 MB',
    members: 1,
    load: { workload: 'list', connections: 4, bytes: 8000, keys: 1250, count: 80 },
  },
  { title: 'Event, 500 connections', load: { workload: 'event', connections: 500, count: 60_000 } },
  { title: 'Connection, ECDSA', members: 1, load: { workload: 'connect', count: 1000 } },
  {
    title: 'Connection, RSA',
    members: 1,
    keyType: 'rsa',
    load: { workload: 'connect', count: 600 },
  },
]

const options = parseCommandLine({
  description:
    "Measures the CPU time per operation of this server's main thread, of its other threads, and " +
    'of etcd. Needs a build, Go and openssl. BENCH_PEER names another program to compare with.',
  options: {
    ...COMPARISON_OPTIONS,
    rounds: { ...COMPARISON_OPTIONS.rounds, default: 5 },
    threads: { ...COMPARISON_OPTIONS.threads, default: true },
    'one-port': { type: 'boolean', default: false, describe: 'also measure etcd on one port' },
  },
})
const generator = buildGoProgram('cores/load')
const [etcd, ...ours] = serversOf(options)
const onePort = options.onePort ? [{ ...etcd, title: 'etcd on one port', isOnePort: true }] : []

/** Returns the CPU time of the leader in µs per operation, and the operations per second. */
async function runLoad(cluster, settings) {
  const leader = await leaderPort(cluster)
  const { child, tlsPort } = cluster.members.find(({ port }) => port === leader)
  const endpoint = `https://127.0.0.1:${tlsPort}`
  const sample = () => ({
    total: cpuSeconds(child.pid),
    main: mainThreadCpuSeconds(child.pid),
    elapsed: performance.now() / 1000,
  })
  return withLoadGenerator(generator, { endpoint, ...settings }, async ({ nextLine, sendLine }) => {
    await nextLine()
    const before = sample()
    sendLine()
    await nextLine()
    const after = sample()
    if ((await leaderPort(cluster)) !== leader) throw new Error('the leader has changed')
    const micros = (name) => ((after[name] - before[name]) * 1e6) / settings.count
    const [total, main] = [micros('total'), micros('main')]
    return { total, main, others: total - main, perSecond: 1e6 / micros('elapsed') }
  })
}

const workloadOf = ({ title, load, members = 3, keyType = 'ecdsa' }) => ({
  title,
  servers: [etcd, ...ours, ...onePort],
  async measure(kind) {
    const tls = createCertificates(keyType)
    // The load saturates the machine, which must not cause an election.
    const flags = [...mutualTlsFlags(tls), '--election-timeout=3000']
    const cluster = await startCluster(kind, members, { flags, tls, peerTls: true })
    return runLoad(cluster, { ...load, ...tls }).finally(() => cluster.stop({ signal: 'SIGKILL' }))
  },
})

const valuesOf = (rounds, field) => rounds.map((result) => result[field])

/** The median of `dividends` divided by that of `divisors`, and the range of that ratio. */
function ratioCell(dividends, divisors) {
  const { ratioMin, ratioMax } = compareRounds(dividends, divisors)
  const [ratio, least, most] = [median(dividends) / median(divisors), ratioMin, ratioMax].map(
    format,
  )
  return `${ratio} (${least} to ${most})`
}

/** Prints the table of one server. `cellsOf` gets the rounds of that server, and those of etcd. */
function printServer(measured, server, header, cellsOf) {
  const rows = measured.map(({ title, servers, results }) => {
    const [own, reference] = [results[servers.indexOf(server)], results[0]]
    return [title, ...([...own, ...reference].includes(undefined) ? [] : cellsOf(own, reference))]
  })
  printTable([server.title, ...header], rows)
}

const measured = []
for await (const row of measureAll(ROWS.map(workloadOf), options)) measured.push(row)

process.stdout.write(
  `Node.js ${process.versions.node}, ${etcd.title}. Times are medians, in µs of CPU time per ` +
    'operation. The range of a ratio is that of the rounds.\n',
)
const HEADER = ['Main thread', 'Other threads', 'etcd', 'etcd / main thread', 'etcd / all threads']
for (const server of ours) {
  printServer(measured, server, [...HEADER, 'Throughput ratio'], (own, reference) => [
    format(median(valuesOf(own, 'main'))),
    format(median(valuesOf(own, 'others'))),
    format(median(valuesOf(reference, 'total'))),
    ratioCell(valuesOf(reference, 'total'), valuesOf(own, 'main')),
    ratioCell(valuesOf(reference, 'total'), valuesOf(own, 'total')),
    ratioCell(valuesOf(own, 'perSecond'), valuesOf(reference, 'perSecond')),
  ])
}
for (const server of onePort) {
  const header = ['CPU time / with two ports', 'Throughput / with two ports']
  printServer(measured, server, header, (own, reference) =>
    ['total', 'perSecond'].map((field) =>
      ratioCell(valuesOf(own, field), valuesOf(reference, field)),
    ),
  )
}
