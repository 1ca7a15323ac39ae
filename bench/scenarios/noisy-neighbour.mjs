/**
 * How long ten quiet clients wait for small puts and reads beside one that sends a thousand large requests at once, and
 * without it. Run after a build: `node bench/scenarios/noisy-neighbour.mjs [--seconds 5] [--rounds 3] [--only put] [--ours]`.
 * BENCH_PEER names the program to compare with; with `--ours` there is none.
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
/** After this the server has done what the noisy client left behind, ms. */
const SETTLE_MS = 3000
/** Requests of the noisy client that are under way at once. */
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

/** Milliseconds that each request of the quiet clients took. */
async function quietWaits(port) {
  const waits = []
  const endsMs = performance.now() + values.seconds * 1000
  const clients = Array.from({ length: QUIET_CLIENTS }, async (_, client) => {
    const session = openSession(port)
    for (let turn = client; performance.now() < endsMs; turn++) {
      const startedMs = performance.now()
      if (turn % 2 === 0)
        await unary(session, '/etcdserverpb.KV/Put', putRequest(`q${client}`, 'x'))
      else await unary(session, '/etcdserverpb.KV/Range', rangeRequest(`q${client}`))
      waits.push(performance.now() - startedMs)
      await sleep(PAUSE_MS)
    }
    session.destroy()
  })
  await Promise.all(clients)
  return waits
}

/** A client in a process of its own, until it is stopped; resolves to its requests a second. */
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
  // At full speed three rounds write more than the usual quota.
  const cluster = await startCluster(kind, 1, { flags: ['--quota-backend-bytes=8000000000'] })
  const waits = { alone: [], beside: [] }
  const rates = []
  try {
    await fill({ port: cluster.port, keys: 1000 })
    await quietWaits(cluster.port)
    for (let round = 0; round < values.rounds; round++) {
      waits.alone.push(...(await quietWaits(cluster.port)))
      const noisy = beNoisy(cluster.port, noise)
      await sleep(500)
      waits.beside.push(...(await quietWaits(cluster.port)))
      rates.push(await noisy)
      await sleep(SETTLE_MS)
    }
  } finally {
    await cluster.stop()
  }
  const [alone, beside] = [waits.alone, waits.beside].map((all) => all.sort((a, b) => a - b))
  const figure = (share) =>
    `${percentile(alone, share).toFixed(1)} -> ${percentile(beside, share).toFixed(1)} ms`
  const ratio = percentile(beside, 0.99) / percentile(alone, 0.99)
  const rate = rates.reduce((sum, one) => sum + one, 0) / rates.length
  process.stdout.write(
    `${noise.name}, ${kind.name} ${kind.version ?? ''}: p50 ${figure(0.5)}, p99 ${figure(0.99)} ` +
      `(${ratio.toFixed(1)} x), ${rate.toFixed(0)} large requests a second\n`,
  )
}

for (const noise of NOISE) {
  if (!noise.name.includes(values.only)) continue
  for (const kind of values.ours ? [OURS] : [PEER, OURS]) await measure(kind, noise)
}
