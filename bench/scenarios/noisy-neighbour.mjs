/**
 * The latency of ten quiet clients with small puts and reads, with and without a client that keeps
 * a thousand large requests in flight. BENCH_PEER names the program to compare with.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { parseCommandLine } from '../../tools/lib/command-line.mjs'
import { frame, putRequest, rangeRequest } from '../lib/grpc-frames.mjs'
import { fill, openSession, unary } from '../lib/load.mjs'
import { OURS, PEER, scratchFile, sleep, startCluster } from '../lib/servers.mjs'

const values = parseCommandLine({
  description:
    'Measures how much a client with large requests delays other clients. Run `npm run build` first.',
  options: {
    seconds: { type: 'number', default: 5, describe: 'duration of each measurement' },
    rounds: {
      type: 'number',
      default: 3,
      describe: 'measurements with and without the noisy client',
    },
    only: {
      type: 'string',
      default: '',
      describe: 'run only the workloads whose name contains this text',
    },
    ours: { type: 'boolean', default: false, describe: 'do not run etcd for comparison' },
  },
})
const QUIET_CLIENTS = 10
const PAUSE_MS = 10
/** Time for the server to finish the noisy client's remaining requests, ms. */
const SETTLE_MS = 3000
/** Requests that the noisy client keeps in flight. */
const NOISY_REQUESTS = 1000

const NOISE = [
  {
    name: 'puts of 128 KiB',
    path: '/etcdserverpb.KV/Put',
    message: putRequest('noisy', Buffer.alloc(128 * 1024, 'x')),
  },
  {
    name: 'lists of 1,000 keys',
    path: '/etcdserverpb.KV/Range',
    message: rangeRequest('bench/', { end: 'bench0', limit: 1000 }),
  },
]

const percentile = (sorted, share) => sorted[Math.floor(sorted.length * share)]

/** The latency of each request of the quiet clients, ms. */
async function quietLatencies(port) {
  const latencies = []
  const endsMs = performance.now() + values.seconds * 1000
  const clients = Array.from({ length: QUIET_CLIENTS }, async (_, client) => {
    const session = openSession(port)
    for (let request = client; performance.now() < endsMs; request++) {
      const startedMs = performance.now()
      if (request % 2 === 0)
        await unary(session, '/etcdserverpb.KV/Put', putRequest(`q${client}`, 'x'))
      else await unary(session, '/etcdserverpb.KV/Range', rangeRequest(`q${client}`))
      latencies.push(performance.now() - startedMs)
      await sleep(PAUSE_MS)
    }
    session.destroy()
  })
  await Promise.all(clients)
  return latencies
}

/**
 * Runs the noisy client in a separate process for one measurement. Resolves to its requests per
 * second.
 */
function beNoisy(port, { path, message }) {
  const data = scratchFile(`noise-${process.pid}.bin`)
  writeFileSync(data, frame(message))
  const seconds = String(values.seconds + 1)
  const load = ['-c', '1', '-m', String(NOISY_REQUESTS), '-t', '1', '-D', seconds, '-d', data]
  const headers = ['-H', 'content-type: application/grpc', '-H', 'te: trailers']
  const url = `http://127.0.0.1:${port}${path}`
  const child = spawn('h2load', [...load, ...headers, url], { stdio: ['ignore', 'pipe', 'ignore'] })
  let output = ''
  child.stdout.on('data', (chunk) => (output += chunk))
  return once(child, 'exit').then(() => Number(/finished in [^,]+, ([\d.]+) req/.exec(output)?.[1]))
}

async function measure(kind, noise) {
  // At full speed, three rounds write more than the default quota.
  const cluster = await startCluster(kind, 1, { flags: ['--quota-backend-bytes=8000000000'] })
  const latencies = { alone: [], contended: [] }
  const rates = []
  try {
    await fill({ port: cluster.port, keys: 1000 })
    await quietLatencies(cluster.port)
    for (let round = 0; round < values.rounds; round++) {
      latencies.alone.push(...(await quietLatencies(cluster.port)))
      const noisy = beNoisy(cluster.port, noise)
      await sleep(500)
      latencies.contended.push(...(await quietLatencies(cluster.port)))
      rates.push(await noisy)
      await sleep(SETTLE_MS)
    }
  } finally {
    await cluster.stop()
  }
  const [alone, contended] = [latencies.alone, latencies.contended].map((all) =>
    all.sort((a, b) => a - b),
  )
  const change = (share) =>
    `${percentile(alone, share).toFixed(1)} -> ${percentile(contended, share).toFixed(1)} ms`
  const ratio = percentile(contended, 0.99) / percentile(alone, 0.99)
  const rate = rates.reduce((sum, one) => sum + one, 0) / rates.length
  process.stdout.write(
    `${noise.name}, ${kind.name} ${kind.version ?? ''}: p50 ${change(0.5)}, p99 ${change(0.99)} ` +
      `(${ratio.toFixed(1)} x), ${rate.toFixed(0)} large requests a second\n`,
  )
}

for (const noise of NOISE) {
  if (!noise.name.includes(values.only)) continue
  for (const kind of values.ours ? [OURS] : [PEER, OURS]) await measure(kind, noise)
}
