/**
 * What ordinary users see, beside another etcd: one Go client that waits for each answer, some dozens of clients, Kubernetes'
 * objects, events beside readers of everything, and what three idle members cost. Each side has new clusters of three
 * members, in turns; medians count.
 * `node bench/scenarios/typical-clients.mjs [--rounds 3]`, built, with go-client on the PATH (test/external/go-client.sh). BENCH_PEER names the
 * program to compare with.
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
/** What a start leaves to do is done, and what it took is given back, ms. */
const SETTLED_MS = 40_000
const IDLE_MS = 10_000

/** Times as good as the peer, or what it may come to at most. */
const GOALS = {
  'one caller, first 2,500 puts': 1,
  'one caller, puts after that': 1.3,
  'one caller, linearizable gets': 1.3,
  '50 clients, a connection each, puts': 2,
  'event beside ten readers of everything': '≤ 50 ms',
  'three idle members': '≤ 3.5 %',
}

const run = promisify(execFile)

async function figuresOf(kind) {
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
  for (const { kind, rounds } of sides) rounds.push(await figuresOf(kind))

const show = (amount) => (amount >= 100 ? String(Math.round(amount)) : amount.toFixed(2))
console.log(`| work | figure | etcd ${PEER.version} | ours | ratio | to reach |`)
console.log('|---|---|---|---|---|---|')
for (const [at, { name, unit }] of sides[0].rounds[0].entries()) {
  const [theirs, ours] = sides.map(({ rounds }) => median(rounds.map((round) => round[at].value)))
  const ratio = unit === '/s' ? ours / theirs : theirs / ours
  const goal = GOALS[name] ?? 1
  console.log(
    `| ${name} | ${unit} | ${show(theirs)} | ${show(ours)} | ${ratio.toFixed(2)} | ${goal} |`,
  )
}
