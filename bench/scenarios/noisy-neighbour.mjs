/**
 * Ten quiet clients with small puts and reads, and a heavy client that keeps a thousand large
 * requests in flight. Reports three targets against etcd; BENCH_PEER names another program.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { rmSync, writeFileSync } from 'node:fs'
import { parseCommandLine } from '../../tools/lib/command-line.mjs'
import { frame, putRequest, rangeRequest } from '../lib/grpc-frames.mjs'
import { fill, leaderPort, openSession, unary } from '../lib/load.mjs'
import { OURS, PEER, scratchFile, sleep, startCluster } from '../lib/servers.mjs'

const values = parseCommandLine({
  description:
    'Measures how much a client with large requests delays other clients. Run `npm run build` first.',
  options: {
    seconds: { type: 'number', default: 5, describe: 'duration of each measurement' },
    rounds: {
      type: 'number',
      default: 3,
      describe: 'measurements of the heavy client alone, and together with the quiet clients',
    },
    only: {
      type: 'string',
      default: '',
      describe: 'run only the workloads whose name contains this text',
    },
    members: { type: 'number', default: 1, describe: 'cluster size; all clients use the leader' },
    ours: { type: 'boolean', default: false, describe: 'do not run etcd for comparison' },
  },
})
const QUIET_CLIENTS = 10
const PAUSE_MS = 10
/** Duration of the warm-up, and of the measurement of the quiet clients alone. */
const BASELINE_SECONDS = 1
/** Requests that the heavy client keeps in flight. */
const HEAVY_REQUESTS = 1000
/** The fraction of its throughput that the heavy client must keep. */
const THROUGHPUT_SHARE_MIN = 0.7
/** The p99 latency of the quiet clients as a fraction of etcd's. */
const P99_SHARE_MAX = 0.1

const WORKLOADS = [
  {
    name: 'puts of 128 KiB',
    path: '/etcdserverpb.KV/Put',
    message: putRequest('heavy', Buffer.alloc(128 * 1024, 'x')),
  },
  {
    name: 'lists of 1,000 keys',
    path: '/etcdserverpb.KV/Range',
    message: rangeRequest('bench/', { end: 'bench0', limit: 1000 }),
  },
]

const percentile = (all, share) => all.toSorted((a, b) => a - b)[Math.floor(all.length * share)]
const mean = (all) => all.reduce((sum, one) => sum + one, 0) / all.length

/** The latency of each request of the quiet clients in ms, and how many requests failed. */
async function runQuiet(port, seconds) {
  const latencies = []
  let failed = 0
  const endsMs = performance.now() + seconds * 1000
  const clients = Array.from({ length: QUIET_CLIENTS }, async (_, client) => {
    const session = openSession(port)
    for (let request = client; performance.now() < endsMs; request++) {
      const startedMs = performance.now()
      const call =
        request % 2 === 0
          ? unary(session, '/etcdserverpb.KV/Put', putRequest(`q${client}`, 'x'))
          : unary(session, '/etcdserverpb.KV/Range', rangeRequest(`q${client}`))
      await call.catch(() => failed++)
      latencies.push(performance.now() - startedMs)
      await sleep(PAUSE_MS)
    }
    session.destroy()
  })
  await Promise.all(clients)
  return { latencies, failed }
}

/**
 * The calls that the server has failed; h2load does not look at the gRPC status. Calls that were
 * cancelled because h2load exited do not count.
 */
async function failedCalls(port) {
  const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text()
  const series = /^grpc_server_handled_total\{.*grpc_code="(?!OK"|Canceled").*\} (\S+)$/gm
  return [...metrics.matchAll(series)].reduce((sum, [, count]) => sum + Number(count), 0)
}

/** Runs the heavy client in a separate process, from before `work` starts until after it ends. */
async function withHeavy(port, { path, message }, work) {
  const data = scratchFile(`heavy-${process.pid}.bin`)
  writeFileSync(data, frame(message))
  const seconds = values.seconds + 1
  const load = ['-c', '1', '-m', `${HEAVY_REQUESTS}`, '-t', '1', '-D', `${seconds}`, '-d', data]
  const headers = ['-H', 'content-type: application/grpc', '-H', 'te: trailers']
  const url = `http://127.0.0.1:${port}${path}`
  const child = spawn('h2load', [...load, ...headers, url], { stdio: ['ignore', 'pipe', 'ignore'] })
  let output = ''
  child.stdout.on('data', (chunk) => (output += chunk))
  const closed = once(child, 'close')
  await sleep(500)
  const result = await work()
  const rejected = await failedCalls(port)
  await closed
  rmSync(data)
  const counts = /(\d+) succeeded, (\d+) failed/.exec(output)
  if (counts === null) throw new Error(`h2load reported no result:\n${output}`)
  const perSecond = Math.max(0, Number(counts[1]) - rejected) / seconds
  return { result, perSecond, failed: rejected + Number(counts[2]) }
}

/** Every measurement gets a new cluster, so that none inherits the data or backlog of another. */
async function withCluster(kind, work) {
  // At full speed, one measurement can write more than the default quota.
  const flags = ['--quota-backend-bytes=8000000000']
  // etcd prints a line for every request that is in flight when h2load exits.
  const stderr = kind === OURS ? 'inherit' : 'ignore'
  const cluster = await startCluster(kind, values.members, { flags, stderr })
  try {
    const port = await leaderPort(cluster)
    await fill({ port, keys: 1000 })
    await runQuiet(port, BASELINE_SECONDS)
    return await work(port)
  } finally {
    await cluster.stop({ signal: 'SIGKILL' })
  }
}

async function measure(kind, workload) {
  const rates = { alone: [], together: [] }
  const latencies = { alone: [], together: [] }
  let failed = 0
  for (let round = 0; round < values.rounds; round++) {
    await withCluster(kind, async (port) => {
      const heavy = await withHeavy(port, workload, () => sleep(values.seconds * 1000))
      rates.alone.push(heavy.perSecond)
      failed += heavy.failed
    })
    await withCluster(kind, async (port) => {
      latencies.alone.push(...(await runQuiet(port, BASELINE_SECONDS)).latencies)
      const heavy = await withHeavy(port, workload, () => runQuiet(port, values.seconds))
      rates.together.push(heavy.perSecond)
      latencies.together.push(...heavy.result.latencies)
      // The server's count includes the errors that it returned to the quiet clients.
      failed += Math.max(heavy.failed, heavy.result.failed)
    })
  }
  const change = (share) =>
    [latencies.alone, latencies.together].map((all) => percentile(all, share).toFixed(1))
  const [alone, together] = [mean(rates.alone), mean(rates.together)]
  process.stdout.write(
    `  ${`${kind.name} ${kind.version ?? ''}`.trim()}: ` +
      `heavy ${alone.toFixed(0)} -> ${together.toFixed(0)} requests/s, ` +
      `quiet p50 ${change(0.5).join(' -> ')} ms, p99 ${change(0.99).join(' -> ')} ms, ` +
      `${failed} failed\n`,
  )
  return { share: together / alone, p99Ms: percentile(latencies.together, 0.99), failed }
}

function report(isMet, text) {
  process.stdout.write(`  ${isMet ? 'met' : 'MISSED'}: ${text}\n`)
  if (!isMet) process.exitCode = 1
}

const percent = (share) => `${(share * 100).toFixed(1)}%`

for (const workload of WORKLOADS) {
  if (!workload.name.includes(values.only)) continue
  process.stdout.write(`${workload.name} (alone -> together)\n`)
  const peer = values.ours ? undefined : await measure(PEER, workload)
  const { failed, p99Ms, share } = await measure(OURS, workload)
  report(
    share >= THROUGHPUT_SHARE_MIN,
    `the heavy client keeps ${percent(share)} of its throughput ` +
      `(at least ${percent(THROUGHPUT_SHARE_MIN)})`,
  )
  if (peer === undefined) continue
  report(
    p99Ms <= P99_SHARE_MAX * peer.p99Ms,
    `the quiet clients' p99 is ${percent(p99Ms / peer.p99Ms)} of etcd's ` +
      `(at most ${percent(P99_SHARE_MAX)})`,
  )
  report(failed <= peer.failed, `${failed} requests failed (etcd: ${peer.failed})`)
}
