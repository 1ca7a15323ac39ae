/** The workloads that open a connection for each request. */
import { serversOf } from '../lib/comparison.mjs'
import { putRequest, rangeRequest, readFields } from '../lib/grpc-frames.mjs'
import { grpcLoad, httpLoad, openSession, unary } from '../lib/load.mjs'
import { PEER, startCluster, V2_PEER } from '../lib/servers.mjs'
import { withNginx } from './nginx.mjs'

const VALUE = 'v'.repeat(256)
const HTTP_CLIENTS = 20
const HTTP_WARM_UP_SECONDS = 1
/** Each keeps one put in flight through nginx. */
export const GRPC_WRITERS = 200
const GRPC_WARM_UP_SHARE = 0.25

const METRICS = [
  { title: 'Requests per second', field: 'perSecond', better: 'higher' },
  { title: 'p99 latency (ms)', field: 'p99Ms', better: 'lower' },
  { title: 'CPU time per request (µs)', field: 'cpuMicros', better: 'lower' },
]

async function callOnce(port, method, message) {
  const session = openSession(port)
  return unary(session, `/etcdserverpb.KV/${method}`, message).finally(() => session.destroy())
}

async function revisionOf(port) {
  const header = readFields(await callOnce(port, 'Range', rangeRequest('bench'))).get(1)
  return Number(readFields(header).get(3))
}

async function closingReads(member, path, lines, { seconds }) {
  const script = ['wrk.headers["Connection"] = "close"', ...lines].join('\n')
  const load = { ...member, path, script, connections: HTTP_CLIENTS }
  await httpLoad({ ...load, seconds: HTTP_WARM_UP_SECONDS })
  return httpLoad({ ...load, seconds })
}

async function jsonReads(member, options) {
  await callOnce(member.port, 'Put', putRequest('bench', VALUE))
  const lines = ['wrk.method = "POST"', `wrk.body = '{"key":"${btoa('bench')}"}'`]
  return closingReads(member, '/v3/kv/range', lines, options)
}

async function v2Reads(member, options) {
  const body = new URLSearchParams({ value: VALUE })
  await fetch(`http://127.0.0.1:${member.port}/v2/keys/bench`, { method: 'PUT', body })
  return closingReads(member, '/v2/keys/bench', [], options)
}

const proxiedPuts = (member, { requests }) =>
  withNginx(member.port, async (port) => {
    const call = { path: '/etcdserverpb.KV/Put', message: putRequest('bench', VALUE) }
    const load = { ...member, ...call, port, connections: GRPC_WRITERS, streams: 1 }
    const warmUp = Math.max(GRPC_WRITERS, Math.ceil(requests * GRPC_WARM_UP_SHARE))
    await grpcLoad({ ...load, requests: warmUp })
    const before = await revisionOf(member.port)
    const result = await grpcLoad({ ...load, requests })
    // h2load does not read the gRPC status.
    const applied = (await revisionOf(member.port)) - before
    if (applied !== requests) throw new Error(`${applied} of ${requests} puts were applied`)
    return result
  })

/**
 * Returns the workloads for the JSON gateway, the v2 API and gRPC behind nginx.
 * @param {{seconds: number, requests: number, baseline?: string}} options
 * @returns {import('../lib/comparison.mjs').Workload[]}
 */
export function shortConnectionWorkloads(options) {
  const workload = (name, peer, load) => ({
    title: `One connection per request, ${name}`,
    servers: serversOf(options, peer),
    metrics: METRICS,
    async measure(kind) {
      const cluster = await startCluster(kind, 1)
      const member = { port: cluster.port, pids: [cluster.members[0].child.pid] }
      return load(member, options).finally(() => cluster.stop({ signal: 'SIGKILL' }))
    },
  })
  return [
    workload('JSON gateway range', PEER, jsonReads),
    workload('v2 GET', V2_PEER, v2Reads),
    workload('gRPC put behind nginx', PEER, proxiedPuts),
  ]
}
