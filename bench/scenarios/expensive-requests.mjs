/**
 * The latency of other clients while one request deletes, sorts or reads all keys, and the delay in
 * revoking leases that expire together. BENCH_PEER names the program to compare with.
 */

import { parseCommandLine } from '../../tools/lib/command-line.mjs'
import { number, putRequest, rangeRequest, readFields } from '../lib/grpc-frames.mjs'
import { fill, grpcLoad, openSession, unary } from '../lib/load.mjs'
import { OURS, PEER, sleep, startCluster } from '../lib/servers.mjs'

const values = parseCommandLine({
  description:
    'Measures how much one expensive request delays other clients. Run `npm run build` first.',
  options: {
    keys: { type: 'number', default: 1_000_000, describe: 'keys in the store' },
    leases: { type: 'number', default: 20_000, describe: 'leases that expire together' },
    only: {
      type: 'string',
      default: '',
      describe: 'run only the workloads whose name contains this text',
    },
    ours: { type: 'boolean', default: false, describe: 'do not run etcd for comparison' },
  },
})
const LEASE_SECONDS = 20
/** Values of etcd's SortOrder and SortTarget. */
const DESCENDING = 2
const BY_VALUE = 4
const all = rangeRequest('bench/', { end: 'bench0' })

/** The latency of sequential puts and reads while `work` runs. */
async function latenciesDuring(port, work) {
  const session = openSession(port)
  const latencies = { put: [], read: [] }
  let isOver = false
  const repeat = async (name, path, message) => {
    while (!isOver) {
      const startedMs = performance.now()
      await unary(session, path, message)
      latencies[name].push(performance.now() - startedMs)
      await sleep(1)
    }
  }
  const others = [
    repeat('put', '/etcdserverpb.KV/Put', putRequest('other', 'x')),
    repeat('read', '/etcdserverpb.KV/Range', rangeRequest('other')),
  ]
  await sleep(500)
  const startedMs = performance.now()
  await work()
  const tookMs = performance.now() - startedMs
  // Background work continues after the request has returned.
  await sleep(3000)
  isOver = true
  await Promise.all(others)
  session.destroy()
  const p99 = latencies.put.sort((a, b) => a - b)[Math.floor(latencies.put.length * 0.99)]
  return {
    'ms in all': tookMs,
    'ms a put waits at most': Math.max(...latencies.put),
    'ms p99 of puts': p99,
    'ms a read waits at most': Math.max(...latencies.read),
  }
}

const withOtherClients =
  (work, keysMax = Number.POSITIVE_INFINITY) =>
  async (port) => {
    await fill({ port, keys: Math.min(values.keys, keysMax) })
    await sleep(3000)
    return latenciesDuring(port, () => work(port))
  }

const askFor = (path, message) =>
  withOtherClients(async (port) => {
    const session = openSession(port)
    try {
      await unary(session, path, message)
    } finally {
      session.destroy()
    }
  })

/** Ten clients in a separate process read all keys repeatedly. */
const readAll = withOtherClients((port) => {
  const clients = { connections: 10, streams: 1, requests: 100 }
  return grpcLoad({ port, pids: [], path: '/etcdserverpb.KV/Range', message: all, ...clients })
}, 100_000)

/** Seconds from the grant of the last lease until the keys of all are gone. */
async function leases(port) {
  const session = openSession(port)
  const ids = Array.from({ length: values.leases }, (_, at) => at + 1)
  const grant = async () => {
    for (let id = ids.pop(); id !== undefined; id = ids.pop()) {
      const lease = Buffer.concat([number(1, LEASE_SECONDS), number(2, id)])
      await unary(session, '/etcdserverpb.Lease/LeaseGrant', lease)
      const put = Buffer.concat([putRequest(`bench/${id}`, 'x'), number(3, id)])
      await unary(session, '/etcdserverpb.KV/Put', put)
    }
  }
  await Promise.all(Array.from({ length: 64 }, grant))
  const grantedMs = performance.now()
  const count = Buffer.concat([rangeRequest('bench/', { end: 'bench0' }), number(9, 1)])
  while (readFields(await unary(session, '/etcdserverpb.KV/Range', count)).has(4)) await sleep(20)
  session.destroy()
  return { 's until all are gone': (performance.now() - grantedMs) / 1000 }
}

const LOADS = [
  { name: 'delete of all keys', run: askFor('/etcdserverpb.KV/DeleteRange', all) },
  {
    name: 'sort of all keys by value',
    run: askFor(
      '/etcdserverpb.KV/Range',
      Buffer.concat([all, number(3, 10), number(5, DESCENDING), number(6, BY_VALUE)]),
    ),
  },
  { name: 'all keys read by 10 clients', run: readAll },
  { name: `leases of ${LEASE_SECONDS} s`, run: leases },
]

for (const { name, run } of LOADS) {
  if (!name.includes(values.only)) continue
  for (const kind of values.ours ? [OURS] : [PEER, OURS]) {
    const cluster = await startCluster(kind, 1)
    try {
      for (const [metric, amount] of Object.entries(await run(cluster.port))) {
        process.stdout.write(
          `${name}, ${kind.name} ${kind.version ?? ''}: ${amount.toFixed(1)} ${metric}\n`,
        )
      }
    } finally {
      await cluster.stop()
    }
  }
}
