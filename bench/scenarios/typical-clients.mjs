/**
 * Typical workloads of Go clients, compared with etcd: one sequential client, dozens of clients,
 * Kubernetes objects, watch events during large reads, and the CPU use of idle members. Each round
 * starts a new three-member cluster of each server; the results are medians. Needs go-client on the
 * PATH (test/suites/external/go-client.sh). BENCH_PEER names the program to compare with.
 */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { parseCommandLine } from '../../tools/lib/command-line.mjs'
import { median } from '../lib/medians.mjs'
import { cpuSeconds, OURS, PEER, sleep, startCluster } from '../lib/servers.mjs'

const values = parseCommandLine({
  description: 'Benchmarks typical Go clients on this server and etcd. Run `npm run build` first.',
  options: { rounds: { type: 'number', default: 3, describe: 'new clusters of each server' } },
})
/** Time for a new member to finish its startup work and release memory, ms. */
const SETTLED_MS = 40_000
const IDLE_MS = 10_000

/** The goal of each row: a ratio to the other server, or an absolute limit. */
const GOALS = {
  'one caller, first 2,500 puts': 1,
  'one caller, puts after that': 1.3,
  'one caller, linearizable gets': 1.3,
  '50 clients, a connection each, puts': 2,
  'event beside ten readers of everything': '≤ 50 ms',
  'three idle members': '≤ 3.5 %',
}

const run = promisify(execFile)

async function resultsOf(kind) {
  const cluster = await startCluster(kind, 3)
  try {
    const busy = () => cluster.members.reduce((sum, { child }) => sum + cpuSeconds(child.pid), 0)
    await sleep(SETTLED_MS)
    const before = busy()
    await sleep(IDLE_MS)
    const percent = ((busy() - before) / (IDLE_MS / 1000)) * 100
    const endpoints = cluster.members.map(({ port }) => `127.0.0.1:${port}`).join(',')
    const { stdout } = await run('go-client', ['-patience', '5m', endpoints, 'figures'])
    const found = JSON.parse(stdout.replace('ok figures: ', ''))
    return [{ name: 'three idle members', unit: '% of a processor', value: percent }, ...found]
  } finally {
    await cluster.stop()
  }
}

const sides = [PEER, OURS].map((kind) => ({ kind, rounds: [] }))
for (let round = 0; round < values.rounds; round++)
  for (const { kind, rounds } of sides) rounds.push(await resultsOf(kind))

const show = (amount) => (amount >= 100 ? String(Math.round(amount)) : amount.toFixed(2))
console.log(`| workload | metric | etcd ${PEER.version} | ours | ratio | goal |`)
console.log('|---|---|---|---|---|---|')
for (const [at, { name, unit }] of sides[0].rounds[0].entries()) {
  const [theirs, ours] = sides.map(({ rounds }) => median(rounds.map((round) => round[at].value)))
  const ratio = unit === '/s' ? ours / theirs : theirs / ours
  const goal = GOALS[name] ?? 1
  console.log(
    `| ${name} | ${unit} | ${show(theirs)} | ${show(ours)} | ${ratio.toFixed(2)} | ${goal} |`,
  )
}
