/**
 * A mixed workload, to measure how much memory a member uses and how much it releases afterwards.
 */
import { putRequest, rangeRequest } from './grpc-frames.mjs'
import { fill, grpcLoad, leaderPort, watchLoad } from './load.mjs'

const KEYS = 30_000

/** Writers of small and of large values, readers of one key and of pages, and watchers, all at once. */
export async function mixedLoad(cluster, scale = 1) {
  const port = await leaderPort(cluster)
  await fill({ port, keys: KEYS * scale })
  const ask = (method, message, requests, connections) =>
    grpcLoad({
      port,
      pids: [],
      path: `/etcdserverpb.KV/${method}`,
      message,
      connections,
      streams: 4,
      requests: requests * scale,
    })
  const page = rangeRequest('bench/', { end: 'bench0', limit: 500 })
  await Promise.all([
    ask('Put', putRequest('bench/small', Buffer.alloc(256, 120)), 40_000, 50),
    ask('Put', putRequest('bench/large', Buffer.alloc(10_000, 120)), 3_000, 10),
    ask('Range', rangeRequest('bench/small'), 40_000, 50),
    ask('Range', page, 2_000, 10),
    watchLoad({ port, pids: [], watchers: 200, puts: 200 * scale }),
  ])
}
