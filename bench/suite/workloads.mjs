/** The workloads of the benchmark. Each starts its own servers and returns the values of its metrics. */
import { putRequest, rangeRequest } from '../lib/grpc-frames.mjs'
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
} from '../lib/load.mjs'
import { mixedLoad } from '../lib/mixed-load.mjs'
import { OURS, PEER, residentBytes, sleep, startCluster, V2_PEER } from '../lib/servers.mjs'
import { isQuick, manyKeys } from './options.mjs'

const scale = isQuick ? 0.1 : 1

export const value = Buffer.alloc(256, 120)
export const key = Buffer.from('bench/key')

async function withCluster(kind, count, work, options) {
  const cluster = await startCluster(kind, count, options)
  try {
    return await work(cluster)
  } finally {
    // The data is discarded, and a graceful shutdown of all members at once can take seconds.
    await cluster.stop({ signal: 'SIGKILL' })
  }
}

/** Puts after which both servers have reached full speed. V8 optimizes hot code at run time. */
const WARM_UP_PUTS = 24_000
/** Of those, the puts that have the measured concurrency. The others are concurrent, to save time. */
const FINAL_WARM_UP_PUTS = 4_000

const pidsOf = (cluster) => cluster.members.map(({ child }) => child.pid)

/**
 * The load goes to the leader of each cluster, because the election is random and a follower adds
 * latency.
 */
export const put =
  ({ requests, connections = 100, streams = 10, members = 1, isUser, isCold, rate }) =>
  (kind) =>
    withCluster(kind, members, async (cluster) => {
      const load = {
        port: await leaderPort(cluster),
        pids: pidsOf(cluster),
        path: '/etcdserverpb.KV/Put',
        message: putRequest(key, value),
        connections,
        streams,
        token: isUser ? await signIn(cluster.port) : undefined,
      }
      if (!isCold) {
        const concurrent = (WARM_UP_PUTS - FINAL_WARM_UP_PUTS) * scale
        await grpcLoad({ ...load, connections: 100, streams: 10, requests: concurrent })
        await grpcLoad({ ...load, requests: FINAL_WARM_UP_PUTS * scale })
      }
      return grpcLoad({ ...load, requests: requests * scale, rate })
    })

export const range = (serializable) => (kind) =>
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

export const largePut = (valueBytes) => (kind) =>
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

export const overTls = (method, message) => (kind) => {
  const work = async (cluster) => {
    const load = {
      port: cluster.members[0].tlsPort,
      pids: pidsOf(cluster),
      connections: 100,
      streams: 10,
      tls: true,
    }
    const send = (name, request, requests) =>
      grpcLoad({ ...load, path: `/etcdserverpb.KV/${name}`, message: request, requests })
    await send('Put', putRequest(key, value), 1000)
    await send(method, message, WARM_UP_PUTS * scale)
    return send(method, message, 40_000 * scale)
  }
  return withCluster(kind, 1, work, { tls: {}, flags: ['--auto-tls'] })
}

/** Pages of 500 keys, as clients request them when they list a prefix. */
export const page =
  ({ keysOnly, requests }) =>
  (kind) =>
    withCluster(kind, 1, async (cluster) => {
      await fill({ port: cluster.port, keys: 10_000 })
      const load = {
        port: cluster.port,
        pids: pidsOf(cluster),
        path: '/etcdserverpb.KV/Range',
        message: rangeRequest('bench/', { end: 'bench0', limit: 500, keysOnly }),
        connections: 10,
        streams: 10,
      }
      await grpcLoad({ ...load, requests: 2_000 * scale })
      return grpcLoad({ ...load, requests: requests * scale })
    })

export const watch = (kind) =>
  withCluster(kind, 1, (cluster) =>
    watchLoad({ port: cluster.port, pids: pidsOf(cluster), puts: 1000 * scale }),
  )

/** Short rounds on the same two servers. */
const HTTP_ROUNDS = isQuick ? 1 : 5
const ROUND_SECONDS = 1

/** Runs a wrk load on both servers alternately. Returns etcd's results and ours. */
const alternating = (peerKind, loadOf) => () =>
  withCluster(peerKind, 1, (peer) =>
    withCluster(OURS, 1, async (own) => {
      const sides = [await loadOf(peer), await loadOf(own)]
      for (const load of sides) await httpLoad({ ...load, seconds: isQuick ? 1 : 3 })
      const results = sides.map(() => [])
      for (let round = 0; round < HTTP_ROUNDS; round++)
        for (const [at, load] of sides.entries())
          results[at].push(await httpLoad({ ...load, seconds: ROUND_SECONDS }))
      return results
    }),
  )

export const v2 = (script) => alternating(V2_PEER, (cluster) => v2Load(cluster, script))

async function v2Load(cluster, script) {
  const path = '/v2/keys/bench'
  const made = await fetch(`http://127.0.0.1:${cluster.port}${path}`, {
    method: 'PUT',
    body: new URLSearchParams({ value: 'x'.repeat(256) }),
  })
  if (!made.ok) throw new Error(`no v2 API (${made.status})`)
  return { port: cluster.port, pids: pidsOf(cluster), path, script }
}
export const v2Put = `wrk.method = "PUT"; wrk.body = "value=${'x'.repeat(256)}"; wrk.headers["Content-Type"] = "application/x-www-form-urlencoded"`

const base64 = (bytes) => Buffer.from(bytes).toString('base64')

/** One method of the JSON gateway, called repeatedly for the same key. */
export const gateway = (method, more = {}) =>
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

export const v2Waiters = (kind) =>
  withCluster(kind, 1, (cluster) =>
    withWaiters({ port: cluster.port, count: 10_000 }, async () => {
      await sleep(2000)
      return { megabytes: residentBytes(pidsOf(cluster)[0]) / 1e6 }
    }),
  )

/** Memory per connection, in KB, with 10,000 connections that have one watch each. */
export const idleWatches = (kind) =>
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

/** How long a member is idle before its memory is measured, ms. */
const IDLE_MS = 12_000

/** The RSS of a member at the end of a mixed load, and after it has been idle. */
export const mixed = (members) => (kind) =>
  withCluster(kind, members, async (cluster) => {
    const megabytes = () =>
      pidsOf(cluster).reduce((sum, pid) => sum + residentBytes(pid) / 1e6, 0) / members
    await mixedLoad(cluster, scale)
    const loaded = megabytes()
    await sleep(IDLE_MS)
    return { megabytes: loaded, idleMegabytes: megabytes() }
  })

export const idle = (kind) =>
  withCluster(kind, 1, async (cluster) => {
    await sleep(IDLE_MS)
    return { megabytes: residentBytes(pidsOf(cluster)[0]) / 1e6 }
  })

export const emptyStart = (kind) => withCluster(kind, 1, ({ readyMs }) => ({ startMs: readyMs }))

export async function large(kind) {
  // Ten million keys exceed the default quota.
  const flags = [`--quota-backend-bytes=${2 ** 34}`]
  const cluster = await startCluster(kind, 1, { flags })
  await fill({ port: cluster.port, keys: manyKeys })
  await sleep(2000)
  const megabytes = residentBytes(pidsOf(cluster)[0]) / 1e6
  await cluster.stop({ remove: false })
  const data = cluster.members[0].directory
  const again = await startCluster(kind, 1, { flags, keepData: true, data })
  const startMs = again.readyMs
  await again.stop()
  return { megabytes, startMs }
}

/** How long a member runs before it is stopped, ms, so that it is not stopped under load. */
const SETTLE_MS = 5000

/**
 * Time from process start to the first healthy response, after a member with `keys` keys was
 * stopped by `signal`.
 */
export const restart = (keys, signal) => async (kind) => {
  const cluster = await startCluster(kind, 1)
  await fill({ port: cluster.port, keys: keys * scale })
  await sleep(SETTLE_MS)
  await cluster.stop({ remove: false, signal })
  const options = { keepData: true, data: cluster.members[0].directory }
  return withCluster(kind, 1, ({ readyMs }) => ({ startMs: readyMs }), options)
}
