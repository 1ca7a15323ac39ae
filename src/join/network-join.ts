/** Runs `--join` on the real network and clock. Loaded only by a member that has no data. */

import { randomBytes } from 'node:crypto'
import { clusterId } from '../base/ids.js'
import { EtcdClient } from '../client/client.js'
import { type CallOptions, fetchMembers } from '../net/peer/calls/cluster-discovery.js'
import { parseDialUrl } from '../net/peer/http/dial-url.js'
import { callPeer } from '../net/peer/http/peer-request.js'
import { monotonicMs, sleep } from '../platform/timers.js'
import { BOOTSTRAP_STATUS_PATH } from './bootstrap-status.js'
import type { JoinPorts } from './join-ports.js'
import { createJoining, type Joining, type JoiningStart } from './start-by-joining.js'

const STATUS_BYTES_MAX = 64 * 1024

async function fetchStatus(
  url: string,
  calls: CallOptions,
  timeoutMs: number,
): Promise<string | undefined> {
  try {
    const { status, body } = await callPeer({
      url: parseDialUrl(url),
      method: 'GET',
      path: BOOTSTRAP_STATUS_PATH,
      agent: calls,
      timeoutMs,
      responseBytesMax: STATUS_BYTES_MAX,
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
  fetchStatus: (url, timeoutMs) => fetchStatus(url, calls, timeoutMs),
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
