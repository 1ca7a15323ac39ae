/** `npm run bench:leases`. docs/reference/benchmarks.md describes the load. */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { parseCommandLine } from '../../tools/lib/command-line.mjs'
import { buildGoProgram } from '../lib/go-program.mjs'
import { comparisonCells, median, printTable } from '../lib/medians.mjs'
import { OURS, PEER, startCluster } from '../lib/servers.mjs'

const options = parseCommandLine({
  description:
    'Compares this server with etcd on the node leases of a large Kubernetes cluster. ' +
    'Needs Go and a build. BENCH_PEER names another program to compare with.',
  options: {
    members: { type: 'number', default: 3, choices: [1, 3], describe: 'members of the cluster' },
    nodes: { type: 'number', default: 130_000, describe: 'leases; a multiple of 100' },
    seconds: { type: 'number', default: 40, describe: 'duration of one run' },
    rate: { type: 'number', default: 0, describe: 'updates per second; 0 is unlimited' },
    rounds: { type: 'number', default: 3, describe: 'runs of each server; reports the medians' },
  },
})
const QUOTA_BYTES = 8 * 2 ** 30
const generator = buildGoProgram('node-leases/load')

async function measure(kind) {
  const flags = [`--quota-backend-bytes=${QUOTA_BYTES}`]
  const cluster = await startCluster(kind, options.members, { flags })
  try {
    const { stdout } = await promisify(execFile)(generator, [
      `-endpoints=${cluster.members.map(({ port }) => `127.0.0.1:${port}`)}`,
      `-pids=${cluster.members.map(({ child }) => child.pid)}`,
      ...['nodes', 'seconds', 'rate'].map((name) => `-${name}=${options[name]}`),
    ])
    process.stderr.write(`  ${kind.name}: ${stdout}`)
    return JSON.parse(stdout)
  } finally {
    await cluster.stop({ signal: 'SIGKILL' })
  }
}

const [etcd, ours] = [[], []]
for (let round = 0; round < options.rounds; round++) {
  etcd.push(await measure(PEER))
  ours.push(await measure(OURS))
}

const valuesOf = (rounds, field) => rounds.map((result) => result[field])
const compared = (field) => comparisonCells(valuesOf(etcd, field), valuesOf(ours, field), 0)
const medianOf = (rounds, field) => median(valuesOf(rounds, field)).toFixed(0)
const listed = (field) => [medianOf(etcd, field), medianOf(ours, field), '', '']
// Go has no main thread that limits a member.
const mainThread = ['', medianOf(ours, 'mainThreadMicroseconds'), '', '']
printTable(
  ['Metric', `etcd ${PEER.version}`, 'etcd-server', 'Ratio', 'Range'],
  [
    ['CPU time per update, all members (µs)', ...compared('cpuMicroseconds')],
    ['Main-thread CPU time per update, busiest member (µs)', ...mainThread],
    ['p99 latency from update to event (ms)', ...compared('eventP99Ms')],
    ['Anonymous memory of the largest member (MB)', ...compared('anonymousMB')],
    ['Updates per second', ...listed('updatesPerSecond')],
    ['Failed updates', ...listed('failures')],
  ],
)
