/**
 * The bootstrap status that a member with `--join` serves on its peer port while it has no data.
 */
import { type ClusterId, clusterId, idToHex, parseHexId } from '../base/ids.js'
import type { ClusterMember } from '../core/membership/cluster-member.js'
import type { BootstrapStatus, InitialMemberState } from './bootstrap-agreement.js'
import type { JoinPorts } from './join-ports.js'

/** The path of the status. A member that has state does not serve it. */
export const BOOTSTRAP_STATUS_PATH = '/founder'
/** Timeout of a probe, ms. A waiting member responds immediately. */
const PROBE_TIMEOUT_MS = 2000

/** The status of a member that has no data and is not an initial member. */
export const JOINER_STATUS_TEXT = '{"isReady":false}\n'

/** The response body at `BOOTSTRAP_STATUS_PATH`. */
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
  if (plannedId === undefined || !Array.isArray(json.clientUrls)) return undefined
  return {
    plannedId,
    agreedId: json.isReady === true ? idIn(json, 'agreedId') : undefined,
    clientUrls: json.clientUrls.map(String),
  }
}

type PeerProbes = Pick<JoinPorts, 'fetchMembers' | 'fetchStatus'>

/** The status at a peer URL; undefined if there is none or the request fails. */
async function statusAt(url: string, ports: PeerProbes): Promise<StatusJson | undefined> {
  const text = await ports.fetchStatus(url, PROBE_TIMEOUT_MS)
  try {
    const json = text === undefined ? undefined : (JSON.parse(text) as StatusJson | null)
    return typeof json?.isReady === 'boolean' ? json : undefined
  } catch {
    return undefined
  }
}

/** Checks what responds at the peer URLs of an initial member. Any failure counts as `silent`. */
export async function probeInitialMember(
  { peerUrls }: ClusterMember,
  ports: PeerProbes,
): Promise<InitialMemberState> {
  const running = await ports.fetchMembers(peerUrls, PROBE_TIMEOUT_MS)
  if (running !== undefined) return { kind: 'running', clusterId: running.clusterId }
  for (const url of peerUrls) {
    const json = await statusAt(url, ports)
    const status = json && parseStatus(json)
    if (status !== undefined) return { kind: 'waiting', ...status }
  }
  return { kind: 'silent' }
}

/** Checks whether a member with or without data responds at a URL that may be a peer URL. */
export async function probePeerUrl(
  url: string,
  ports: PeerProbes,
): Promise<'has-data' | 'empty' | 'unknown'> {
  const running = await ports.fetchMembers([url], PROBE_TIMEOUT_MS)
  if (running !== undefined) return 'has-data'
  return (await statusAt(url, ports)) === undefined ? 'unknown' : 'empty'
}
