/**
 * The latency of other clients during one expensive operation, the delay in revoking leases that
 * expire together, and the cost of a watch's catch-up. BENCH_PEER names the program to compare with.
 */

import { parseCommandLine } from '../../tools/lib/command-line.mjs'
import { field, frame, number, putRequest, rangeRequest, readFields } from '../lib/grpc-frames.mjs'
import { fill, grpcLoad, openSession, unary } from '../lib/load.mjs'
import { cpuSeconds, OURS, PEER, sleep, startCluster } from '../lib/servers.mjs'

const values = parseCommandLine({
  description:
    'Measures how much one expensive request delays other clients. Run `npm run build` first.',
  options: {
    keys: { type: 'number', default: 1_000_000, describe: 'keys in the store' },
    leases: { type: 'number', default: 20_000, describe: 'leases that expire together' },
    revisions: { type: 'number', default: 20_000, describe: 'the shorter history of a catch-up' },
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

/** Sends `count` transactions, of which each has the puts that `putsOf` returns. */
async function putAll(session, count, putsOf) {
  let next = 0
  const send = async () => {
    while (next < count) {
      const operations = putsOf(next++).map((put) => field(2, field(2, put)))
      await unary(session, '/etcdserverpb.KV/Txn', Buffer.concat(operations))
    }
  }
  await Promise.all(Array.from({ length: 64 }, send))
}

const scattered = (at) => `bench/${(Math.imul(at, 2654435761) >>> 0).toString(16)}`

async function revoke(port) {
  const session = openSession(port)
  const grant = Buffer.concat([number(1, 3600), number(2, 1)])
  await unary(session, '/etcdserverpb.Lease/LeaseGrant', grant)
  const put = (at) => Buffer.concat([putRequest(scattered(at), 'x'), number(3, 1)])
  await putAll(session, 4000, (batch) =>
    Array.from({ length: 100 }, (_, at) => put(batch * 100 + at)),
  )
  const work = () => unary(session, '/etcdserverpb.Lease/LeaseRevoke', number(1, 1))
  return latenciesDuring(port, work).finally(() => session.destroy())
}

/** Creates watches of prefixes on a new connection, and resolves once `last` has arrived. */
function watchUntil(port, watches, last) {
  const session = openSession(port)
  const stream = session.request({
    ':method': 'POST',
    ':path': '/etcdserverpb.Watch/Watch',
    'content-type': 'application/grpc',
    te: 'trailers',
  })
  const requests = watches.map(([prefix, from]) =>
    frame(field(1, Buffer.concat([field(1, prefix), field(2, `${prefix}~`), number(3, from)]))),
  )
  stream.write(Buffer.concat(requests))
  return new Promise((done, fail) => {
    let tail = ''
    stream.on('error', fail).on('data', (chunk) => {
      tail = tail.slice(-last.length) + chunk.toString('latin1')
      if (tail.includes(last)) done(session)
    })
  })
}

async function closeWatches(port) {
  const writer = openSession(port)
  await unary(writer, '/etcdserverpb.KV/Put', putRequest('last', 'the end'))
  writer.destroy()
  const watches = Array.from({ length: 200_000 }, (_, at) => [scattered(at), 0])
  const session = await watchUntil(port, [...watches, ['last', 1]], 'the end')
  return latenciesDuring(port, () => session.destroy())
}

/** One watcher wants every revision, one wants only the last, and one starts there. */
const catchUp = (revisions) => async (port, pid) => {
  const writer = openSession(port)
  await putAll(writer, revisions, (at) => [putRequest(`busy/${at % 5000}`, 'x')])
  await putAll(writer, 1, () => ['busy/last', 'rare'].map((key) => putRequest(key, 'the end')))
  writer.destroy()
  await sleep(1000)
  const [startedMs, startedSeconds] = [performance.now(), cpuSeconds(pid)]
  const msOf = async (prefix, from) => {
    ;(await watchUntil(port, [[prefix, from]], 'the end')).destroy()
    return performance.now() - startedMs
  }
  const [busy, rare, recent] = await Promise.all([
    msOf('busy', 1),
    msOf('rare', 1),
    msOf('rare', revisions + 2),
  ])
  return {
    'ms for the old watches': Math.max(busy, rare),
    'ms for the new watch': recent,
    'ms of CPU time': (cpuSeconds(pid) - startedSeconds) * 1000,
  }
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
  { name: 'revoke of a lease with 400,000 keys', run: revoke },
  { name: 'close of 200,000 watches', run: closeWatches },
  ...[values.revisions, 10 * values.revisions].map((revisions) => ({
    name: `catch-up of ${revisions} revisions`,
    run: catchUp(revisions),
  })),
  { name: `leases of ${LEASE_SECONDS} s`, run: leases },
]

for (const { name, run } of LOADS) {
  if (!name.includes(values.only)) continue
  for (const kind of values.ours ? [OURS] : [PEER, OURS]) {
    const cluster = await startCluster(kind, 1)
    try {
      for (const [metric, amount] of Object.entries(
        await run(cluster.port, cluster.members[0].child.pid),
      )) {
        process.stdout.write(
          `${name}, ${kind.name} ${kind.version ?? ''}: ${amount.toFixed(1)} ${metric}\n`,
        )
      }
    } finally {
      await cluster.stop()
    }
  }
}
