/**
 * The bootstrap status that a member with `--join` serves on its peer port while it has no data.
 */
import { type ClusterId, clusterId, idToHex, parseHexId } from '../base/ids.js'
import type { ClusterMember } from '../core/membership/cluster-member.js'
import { type CallOptions, fetchMembers } from '../net/peer/calls/cluster-discovery.js'
import { callPeer } from '../net/peer/http/peer-request.js'
import type { BootstrapStatus, InitialMemberState } from './bootstrap-agreement.js'

/** The path of the status. A member that has state does not serve it. */
export const BOOTSTRAP_STATUS_PATH = '/founder'
const STATUS_BYTES_MAX = 64 * 1024
/** Timeout of a probe, ms. A waiting member responds immediately. */
const PROBE_TIMEOUT_MS = 2000

/** The status of a member that has no data and is not an initial member. */
export const JOINER_STATUS_TEXT = '{"isReady":false}\n'

/** Releases up to 0.8.1 read `clusterId` and `isReady`, and write nothing else. */
export function encodeBootstrapStatus({
  plannedId,
  agreedId,
  clientUrls,
}: BootstrapStatus): string {
  const ready = agreedId === undefined ? {} : { agreedId: idToHex(agreedId) }
  const isReady = agreedId !== undefined
  return `${JSON.stringify({ clusterId: idToHex(plannedId), isReady, ...ready, clientUrls })}\n`
}

type StatusJson = Readonly<Record<string, unknown>>

function idIn(json: StatusJson, field: string): ClusterId | undefined {
  const text = json[field]
  const id = typeof text === 'string' ? parseHexId(text) : undefined
  return id === undefined ? undefined : clusterId(id)
}

function parseStatus(json: StatusJson): BootstrapStatus | undefined {
  const plannedId = idIn(json, 'clusterId')
  if (plannedId === undefined) return undefined
  return {
    plannedId,
    agreedId: json.isReady === true ? (idIn(json, 'agreedId') ?? plannedId) : undefined,
    clientUrls: Array.isArray(json.clientUrls) ? json.clientUrls.map(String) : undefined,
  }
}

/** The status at a peer URL; undefined if there is none or the request fails. */
async function fetchStatus(url: string, calls: CallOptions): Promise<StatusJson | undefined> {
  try {
    const { status, body } = await callPeer({
      url: new URL(url),
      method: 'GET',
      path: BOOTSTRAP_STATUS_PATH,
      agent: calls,
      timeoutMs: PROBE_TIMEOUT_MS,
      responseBytesMax: STATUS_BYTES_MAX,
    })
    const json = status === 200 ? (JSON.parse(body.toString('utf8')) as StatusJson) : undefined
    return typeof json?.isReady === 'boolean' ? json : undefined
  } catch {
    return undefined
  }
}

/** Checks what responds at the peer URLs of an initial member. Any failure counts as `silent`. */
export async function probeInitialMember(
  { peerUrls }: ClusterMember,
  options: CallOptions,
): Promise<InitialMemberState> {
  const running = await fetchMembers(peerUrls, { ...options, timeoutMs: PROBE_TIMEOUT_MS })
  if (running !== undefined) return { kind: 'running', clusterId: running.clusterId }
  for (const url of peerUrls) {
    const json = await fetchStatus(url, options)
    const status = json && parseStatus(json)
    if (status !== undefined) return { kind: 'waiting', ...status }
  }
  return { kind: 'silent' }
}

/** Checks whether a member with or without data responds at a URL that may be a peer URL. */
export async function probePeerUrl(
  url: string,
  options: CallOptions,
): Promise<'has-data' | 'empty' | 'unknown'> {
  const running = await fetchMembers([url], { ...options, timeoutMs: PROBE_TIMEOUT_MS })
  if (running !== undefined) return 'has-data'
  return (await fetchStatus(url, options)) === undefined ? 'unknown' : 'empty'
}
