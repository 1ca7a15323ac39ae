/** Runs `--join` on the real network and clock. An ordinary restart does not load it. */

import { randomBytes } from 'node:crypto'
import { clusterId } from '../base/ids.js'
import { EtcdClient } from '../client/client.js'
import { tlsDialer } from '../client/transport/tls.js'
import { type CallOptions, fetchMembers } from '../net/peer/calls/cluster-discovery.js'
import { getSilences } from '../net/peer/calls/leader-calls.js'
import { parseDialUrl } from '../net/peer/http/dial-url.js'
import { callPeer } from '../net/peer/http/peer-request.js'
import { monotonicMs, sleep } from '../platform/timers.js'
import { BOOTSTRAP_STATUS_PATH } from './bootstrap-status.js'
import type { JoinPorts } from './join-ports.js'
import { createJoining, type Joining, type JoiningStart } from './start-by-joining.js'

/** etcd's metrics are the largest response, with less than 1 MiB. */
const RESPONSE_BYTES_MAX = 8 * 1024 * 1024

async function fetchText(
  url: string,
  path: string,
  calls: CallOptions,
): Promise<string | undefined> {
  try {
    const { status, body } = await callPeer({
      url: parseDialUrl(url),
      method: 'GET',
      path,
      agent: calls,
      timeoutMs: calls.timeoutMs,
      responseBytesMax: RESPONSE_BYTES_MAX,
    })
    return status === 200 ? body.toString('utf8') : undefined
  } catch {
    return undefined
  }
}

/** `calls` are the options for requests to peer URLs. */
export const networkJoinPorts = (calls: CallOptions, mayJoin: JoinPorts['mayJoin']): JoinPorts => ({
  fetchMembers: (urls, timeoutMs, onFailure) =>
    fetchMembers(urls, { ...calls, timeoutMs }, onFailure),
  fetchStatus: (url, timeoutMs) => fetchText(url, BOOTSTRAP_STATUS_PATH, { ...calls, timeoutMs }),
  fetchSilences: (urls, timeoutMs) => getSilences(urls, { ...calls, timeoutMs }),
  fetchMetrics: (url, tls, timeoutMs) =>
    fetchText(url, '/metrics', {
      timeoutMs,
      dialTimeoutMs: timeoutMs,
      connectTls: (options) => tlsDialer(tls ?? {})(options),
    }),
  connect: (endpoint, tls, login) => new EtcdClient({ endpoints: [endpoint], tls, ...login }),
  mayJoin,
  drawClusterId: () => clusterId(randomBytes(8).readBigUInt64BE() | 1n),
  sleep,
  monotonicMs,
})

export const networkJoin = (
  start: JoiningStart,
  calls: CallOptions,
  { mayJoin, sleep }: Pick<JoinPorts, 'mayJoin' | 'sleep'>,
): Joining => createJoining(start, { ...networkJoinPorts(calls, mayJoin), sleep })
