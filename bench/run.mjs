/**
 * Benchmarks this server and the newest etcd built by test/external/etcd.sh with the same load
 * generators, and prints the rows of docs/reference/benchmarks.md. Needs h2load, wrk and, for the v2 API,
 * /usr/bin/etcd.
 */
import { existsSync } from 'node:fs'
import { cpus } from 'node:os'
import { parseCommandLine } from '../tools/lib/command-line.mjs'
import { alternatingSaves, restoreLoad } from './lib/backup-load.mjs'
import { putRequest, rangeRequest } from './lib/grpc-frames.mjs'
import {
  fill,
  grpcLoad,
  httpLoad,
  leaderPort,
  openSession,
  signIn,
  unary,
  watchLoad,
  withWaiters,
  withWatches,
} from './lib/load.mjs'
import { medians } from './lib/medians.mjs'
import { mixedLoad } from './lib/mixed-load.mjs'
import { OURS, PEER, residentBytes, sleep, startCluster, V2_PEER } from './lib/servers.mjs'

const values = parseCommandLine({
  description:
    'Benchmarks this server and etcd, and prints a Markdown table. Run `npm run build` first.',
  options: {
    quick: { type: 'boolean', default: false, describe: 'run a tenth of the load' },
    only: { type: 'string', describe: 'run only the rows whose name contains this text' },
    keys: {
      type: 'number',
      defaultDescription: '1000000, or 50000 with --quick',
      describe: 'keys in the rows with a large store',
    },
  },
})
const isQuick = values.quick
const only = values.only?.toLowerCase()
const manyKeys = values.keys ?? (isQuick ? 50_000 : 1_000_000)
const scale = isQuick ? 0.1 : 1

const value = Buffer.alloc(256, 120)
const key = Buffer.from('bench/key')

async function withCluster(kind, count, work, options) {
  const cluster = await startCluster(kind, count, options)
  try {
    return await work(cluster)
  } finally {
    await cluster.stop()
  }
}

/** Puts after which both servers have reached full speed. V8 optimizes hot code at run time. */
const WARM_UP_PUTS = 24_000

const pidsOf = (cluster) => cluster.members.map(({ child }) => child.pid)

/**
 * The load goes to the leader of each cluster, because the election is random and a follower adds
 * latency.
 */
const put =
  (requests, connections, streams, members, isUser, warmUp = WARM_UP_PUTS) =>
  (kind) =>
    withCluster(kind, members, async (cluster) => {
      const load = {
        port: await leaderPort(cluster),
        pids: pidsOf(cluster),
        path: '/etcdserverpb.KV/Put',
        message: putRequest(key, value),
        connections,
        streams,
        token: isUser === true ? await signIn(cluster.port) : undefined,
      }
      if (warmUp > 0) await grpcLoad({ ...load, requests: warmUp * scale })
      return grpcLoad({ ...load, requests: requests * scale })
    })

const COLD_ROUNDS = isQuick ? 1 : 3

/** Cold clusters of both servers, alternating: the latency that a user sees in the first minute. */
async function firstPuts() {
  const kinds = [PEER, OURS]
  const first = put(2500 / scale, 1, 1, 3, false, 0)
  const results = kinds.map(() => [])
  for (let round = 0; round < COLD_ROUNDS; round++)
    for (const [at, kind] of kinds.entries()) results[at].push(await first(kind))
  return results.map(medians)
}

const range = (serializable) => (kind) =>
  withCluster(kind, 1, async (cluster) => {
    const session = openSession(cluster.port)
    await unary(session, '/etcdserverpb.KV/Put', putRequest(key, value))
    session.destroy()
    const load = {
      port: cluster.port,
      pids: pidsOf(cluster),
      path: '/etcdserverpb.KV/Range',
      message: rangeRequest(key, { serializable }),
      connections: 100,
      streams: 10,
    }
    await grpcLoad({ ...load, requests: 20_000 * scale })
    return grpcLoad({ ...load, requests: 100_000 * scale })
  })

/** Bytes written for every value size: enough to make the backend compact some of its files. */
const LARGE_PUTS_BYTES = 256 * 1024 ** 2

const largePut = (valueBytes) => (kind) =>
  withCluster(kind, 1, (cluster) =>
    grpcLoad({
      port: cluster.port,
      pids: pidsOf(cluster),
      connections: 5,
      streams: 10,
      path: '/etcdserverpb.KV/Put',
      message: putRequest(key, Buffer.alloc(valueBytes, 120)),
      requests: Math.ceil((LARGE_PUTS_BYTES * scale) / valueBytes),
    }),
  )

/** Requests over TLS. `threads` is the number of client threads of our server. */
const overTls = (method, message, threads) => (kind) => {
  const flags = kind === OURS ? [`--client-threads=${threads}`] : []
  const work = async (cluster) => {
    const load = {
      port: cluster.port,
      pids: pidsOf(cluster),
      connections: 100,
      streams: 10,
      tls: true,
    }
    const ask = (name, asked, requests) =>
      grpcLoad({ ...load, path: `/etcdserverpb.KV/${name}`, message: asked, requests })
    await ask('Put', putRequest(key, value), 1000)
    await ask(method, message, WARM_UP_PUTS * scale)
    return ask(method, message, 100_000 * scale)
  }
  return withCluster(kind, 1, work, { tls: true, flags })
}

/** Pages of keys without values, as clients request them when they list keys. */
const keysPage = (kind) =>
  withCluster(kind, 1, async (cluster) => {
    await fill({ port: cluster.port, keys: 10_000 })
    const load = {
      port: cluster.port,
      pids: pidsOf(cluster),
      path: '/etcdserverpb.KV/Range',
      message: rangeRequest('bench/', { end: 'bench0', limit: 500, keysOnly: true }),
      connections: 10,
      streams: 10,
    }
    await grpcLoad({ ...load, requests: 2_000 * scale })
    return grpcLoad({ ...load, requests: 20_000 * scale })
  })

const watch = (kind) =>
  withCluster(kind, 1, (cluster) =>
    watchLoad({ port: cluster.port, pids: pidsOf(cluster), puts: 1000 * scale }),
  )

/** Rounds of alternating measurements. The result is the median. */
const ROUNDS = isQuick ? 3 : 7
const ROUND_SECONDS = isQuick ? 1 : 2

/** Runs a wrk load on both servers alternately. Returns etcd's results and ours. */
const alternating = (peerKind, loadOf) => () =>
  withCluster(peerKind, 1, (peer) =>
    withCluster(OURS, 1, async (own) => {
      const sides = [await loadOf(peer), await loadOf(own)]
      for (const load of sides) await httpLoad({ ...load, seconds: isQuick ? 1 : 3 })
      const results = sides.map(() => [])
      for (let round = 0; round < ROUNDS; round++)
        for (const [at, load] of sides.entries())
          results[at].push(await httpLoad({ ...load, seconds: ROUND_SECONDS }))
      return results.map(medians)
    }),
  )

const v2 = (script) => alternating(V2_PEER, (cluster) => v2Load(cluster, script))

async function v2Load(cluster, script) {
  const path = '/v2/keys/bench'
  const made = await fetch(`http://127.0.0.1:${cluster.port}${path}`, {
    method: 'PUT',
    body: new URLSearchParams({ value: 'x'.repeat(256) }),
  })
  if (!made.ok) throw new Error(`no v2 API (${made.status})`)
  return { port: cluster.port, pids: pidsOf(cluster), path, script }
}
const v2Put = `wrk.method = "PUT"; wrk.body = "value=${'x'.repeat(256)}"; wrk.headers["Content-Type"] = "application/x-www-form-urlencoded"`

const base64 = (bytes) => Buffer.from(bytes).toString('base64')

/** One method of the JSON gateway, called repeatedly for the same key. */
const gateway = (method, more = {}) =>
  alternating(PEER, async (cluster) => {
    const key64 = base64(key)
    const put = JSON.stringify({ key: key64, value: base64(value) })
    const made = await fetch(`http://127.0.0.1:${cluster.port}/v3/kv/put`, {
      method: 'POST',
      body: put,
    })
    if (!made.ok) throw new Error(`no gateway (${made.status})`)
    const body = method === 'put' ? put : JSON.stringify({ key: key64, ...more })
    const script = `wrk.method = "POST"; wrk.body = '${body}'`
    return { port: cluster.port, pids: pidsOf(cluster), path: `/v3/kv/${method}`, script }
  })

const v2Waiters = (kind) =>
  withCluster(kind, 1, (cluster) =>
    withWaiters({ port: cluster.port, count: 10_000 }, async () => {
      await sleep(2000)
      return { megabytes: residentBytes(pidsOf(cluster)[0]) / 1e6 }
    }),
  )

/** Memory per connection, in KB, with 10,000 connections that have one watch each. */
const idleWatches = (kind) =>
  withCluster(kind, 1, async (cluster) => {
    const [pid] = pidsOf(cluster)
    const count = 10_000
    // Excludes the one-time cost of serving watches.
    await withWatches({ port: cluster.port, count: 100 }, () => sleep(1000))
    const before = residentBytes(pid)
    return withWatches({ port: cluster.port, count }, async () => {
      await sleep(2000)
      return { kilobytes: (residentBytes(pid) - before) / 1000 / count }
    })
  })

/** An idle member releases its caches within this time, ms. */
const IDLE_MS = 12_000

/** The RSS of a member at the end of a mixed load, and after it has been idle. */
const mixed = (members) => (kind) =>
  withCluster(kind, members, async (cluster) => {
    const megabytes = () =>
      pidsOf(cluster).reduce((sum, pid) => sum + residentBytes(pid) / 1e6, 0) / members
    await mixedLoad(cluster, scale)
    const loaded = megabytes()
    await sleep(IDLE_MS)
    return { megabytes: loaded, idleMegabytes: megabytes() }
  })

const IDLE_STARTS = 5

async function idle(kind) {
  const starts = []
  for (let times = 0; times < IDLE_STARTS; times++) {
    const start = await withCluster(kind, 1, async (cluster) => {
      await sleep(IDLE_MS)
      return { megabytes: residentBytes(pidsOf(cluster)[0]) / 1e6, milliseconds: cluster.readyMs }
    })
    starts.push(start)
  }
  return medians(starts)
}

async function large(kind) {
  const cluster = await startCluster(kind, 1)
  await fill({ port: cluster.port, keys: manyKeys })
  await sleep(2000)
  const megabytes = residentBytes(pidsOf(cluster)[0]) / 1e6
  await cluster.stop({ remove: false })
  const again = await startCluster(kind, 1, { keepData: true, data: cluster.members[0].directory })
  const milliseconds = again.readyMs
  await again.stop()
  return { megabytes, milliseconds }
}

/** How long a member runs before it is stopped, ms, so that it is not stopped under load. */
const SETTLE_MS = 5000
const RESTARTS = 3

/**
 * Time from process start to the first healthy response, after a member with `keys` keys was
 * stopped by `signal`.
 */
const restart = (keys, signal) => async (kind) => {
  let cluster = await startCluster(kind, 1)
  const { directory } = cluster.members[0]
  await fill({ port: cluster.port, keys: keys * scale })
  const starts = []
  for (let times = 0; times < RESTARTS; times++) {
    await sleep(SETTLE_MS)
    await cluster.stop({ remove: false, signal })
    cluster = await startCluster(kind, 1, { keepData: true, data: directory })
    starts.push({ milliseconds: cluster.readyMs })
  }
  await cluster.stop()
  return medians(starts)
}

/**
 * The benchmarks. `goal` is an absolute limit or a ratio; a ratio above 1 means that ours is
 * better.
 */
const ROWS = [
  {
    name: 'Put 256 B, 100 connections x 10 streams',
    goal: 2,
    run: put(100_000, 100, 10, 1),
    metrics: ['perSecond', 'p99Ms', 'cpuMicros'],
  },
  {
    name: 'Put 256 B by a user with 101 ranges, 100 connections x 10 streams',
    goal: 2,
    run: put(100_000, 100, 10, 1, true),
    metrics: ['perSecond', 'p99Ms', 'cpuMicros'],
  },
  {
    name: 'Put 256 B, one client in turn',
    goal: 1.3,
    run: put(8_000, 1, 1, 1),
    metrics: ['perSecond', 'p99Ms', 'cpuMicros'],
  },
  {
    name: 'Put 256 B, 3 members',
    goal: 1.5,
    run: put(60_000, 100, 10, 3),
    metrics: ['perSecond', 'p99Ms', 'cpuMicros'],
  },
  {
    name: 'Put 256 B, 3 members, one client in turn',
    goal: 1,
    run: put(4_000, 1, 1, 3),
    metrics: ['perSecond', 'p99Ms'],
  },
  {
    name: 'first 2,500 puts of one client, three members',
    goal: 1,
    both: firstPuts,
    metrics: ['perSecond', 'p99Ms', 'cpuMicros'],
  },
  ...[4, 16, 128].map((kibibytes) => ({
    name: `Put ${kibibytes} KiB, 50 at once`,
    goal: 1,
    run: largePut(kibibytes * 1024),
    metrics: ['perSecond', 'p99Ms', 'cpuMicros'],
  })),
  {
    name: 'Put 256 B over TLS, two client threads',
    goal: 2,
    run: overTls('Put', putRequest(key, value), 2),
    metrics: ['perSecond', 'p99Ms', 'cpuMicros'],
  },
  {
    name: 'Range of one key over TLS, two client threads',
    goal: 4,
    run: overTls('Range', rangeRequest(key), 2),
    metrics: ['perSecond', 'p99Ms', 'cpuMicros'],
  },
  {
    name: 'Range of one key, linearizable',
    goal: 4,
    run: range(false),
    metrics: ['perSecond', 'p99Ms', 'cpuMicros'],
  },
  {
    name: 'Range of one key, serializable',
    goal: 4,
    run: range(true),
    metrics: ['perSecond', 'p99Ms', 'cpuMicros'],
  },
  {
    name: '500 keys without their values',
    goal: 2,
    run: keysPage,
    metrics: ['perSecond', 'p99Ms', 'cpuMicros'],
  },
  {
    name: 'Watch, 1,000 watchers of one key, events',
    goal: 2,
    run: watch,
    metrics: ['perSecond', 'cpuMicros'],
  },
  {
    name: 'v2 GET, beside etcd 3.4',
    goal: 2,
    both: v2(undefined),
    metrics: ['perSecond', 'p99Ms', 'cpuMicros'],
  },
  {
    name: 'v2 PUT, beside etcd 3.4',
    goal: 2,
    both: v2(v2Put),
    metrics: ['perSecond', 'p99Ms', 'cpuMicros'],
  },
  {
    name: 'JSON gateway, range of one key',
    goal: 3,
    both: gateway('range'),
    metrics: ['perSecond', 'p99Ms', 'cpuMicros'],
  },
  {
    name: 'JSON gateway, put 256 B',
    goal: 3,
    both: gateway('put'),
    metrics: ['perSecond', 'p99Ms', 'cpuMicros'],
  },
  {
    name: 'v2: 10,000 clients wait, beside etcd 3.4',
    goal: '≤ 200 MB',
    peer: V2_PEER,
    run: v2Waiters,
    metrics: ['megabytes'],
  },
  {
    name: '10,000 connections with a watch each',
    goal: '≤ 15 KB',
    run: idleWatches,
    metrics: ['kilobytes'],
  },
  {
    name: 'idle member: RSS, start to healthy',
    goal: '≤ 65 MB, ≤ 350 ms',
    run: idle,
    metrics: ['megabytes', 'milliseconds'],
  },
  {
    name: 'a mixed load: RSS behind it, after a rest',
    goal: '≤ 134 MB',
    run: mixed(1),
    metrics: ['megabytes', 'idleMegabytes'],
  },
  {
    name: 'the same, one of three members',
    goal: '≤ 90 MB when idle',
    run: mixed(3),
    metrics: ['megabytes', 'idleMegabytes'],
  },
  {
    name: `${manyKeys.toLocaleString('en')} keys: RSS, restart to healthy`,
    goal: 1,
    run: large,
    metrics: ['megabytes', 'milliseconds'],
  },
  {
    name: 'restart after kill -9, 300,000 keys',
    goal: 2,
    run: restart(300_000, 'SIGKILL'),
    metrics: ['milliseconds'],
  },
  {
    name: 'restart after a clean stop, 500,000 keys',
    goal: 2,
    run: restart(500_000, 'SIGTERM'),
    metrics: ['milliseconds'],
  },
  {
    name: `snapshot save of ${manyKeys.toLocaleString('en')} keys, one client puts`,
    goal: 1,
    both: () => alternatingSaves([PEER, OURS], manyKeys),
    metrics: ['milliseconds', 'p99Ms', 'megabytes'],
  },
  {
    name: `snapshot restore of ${manyKeys.toLocaleString('en')} keys, start on it`,
    goal: 1,
    run: (kind) => restoreLoad(kind, manyKeys),
    metrics: ['milliseconds', 'startMs'],
  },
]

const UNITS = {
  perSecond: '/s',
  p99Ms: 'ms p99',
  cpuMicros: 'µs CPU',
  megabytes: 'MB',
  idleMegabytes: 'MB when idle',
  kilobytes: 'KB a connection',
  milliseconds: 'ms',
  startMs: 'ms to healthy',
}
const show = (amount) =>
  amount === undefined ? '–' : amount >= 100 ? String(Math.round(amount)) : amount.toFixed(2)

const failed = (error) => ({ failure: String(error.message).split('\n')[0] })

/**
 * Returns etcd's results and ours for a row. `run` measures one server at a time, and `both`
 * alternates between them.
 */
async function measure({ run, both, peer = PEER }) {
  if (both !== undefined) return both().catch((error) => [failed(error), failed(error)])
  return [await run(peer).catch(failed), await run(OURS).catch(failed)]
}

if (!existsSync(PEER.command[0])) {
  process.stdout.write('bench: no etcd to compare with: run test/external/etcd.sh .tmp/gobin 3.7\n')
  process.exit(1)
}
const rows = ROWS.filter(({ name }) => only === undefined || name.toLowerCase().includes(only))
if (rows.length === 0) {
  process.stdout.write(
    `bench: no row's name has '${only}'. ${ROWS.map(({ name }) => name).join('; ')}\n`,
  )
  process.exit(1)
}
process.stdout.write(`Machine: ${cpus().length} x ${cpus()[0].model}, Node ${process.version}\n\n`)
process.stdout.write(
  `| workload | metric | etcd ${PEER.version} | ours | ratio | goal |\n|---|---|---|---|---|---|\n`,
)
for (const row of rows) {
  const [theirs, ours] = await measure(row)
  if (theirs.failure !== undefined || ours.failure !== undefined) {
    process.stdout.write(
      `| ${row.name} | | ${theirs.failure ?? 'ok'} | ${ours.failure ?? 'ok'} | – | ${row.goal} |\n`,
    )
    continue
  }
  row.metrics.forEach((metric, at) => {
    const ratio =
      metric === 'perSecond' ? ours[metric] / theirs[metric] : theirs[metric] / ours[metric]
    process.stdout.write(
      `| ${row.name} | ${UNITS[metric]} | ${show(theirs[metric])} | ${show(ours[metric])} | ${ratio.toFixed(2)} | ${at === 0 || row.metrics[0] === 'megabytes' ? row.goal : 1} |\n`,
    )
  })
}
