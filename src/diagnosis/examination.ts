import { goDuration } from '../base/format/go-duration.js'
import type { StartupState } from '../base/health-state.js'
import type { MemberId } from '../base/ids.js'
import type { ClientThrottle } from '../wire/overviewpb.js'
import type { AlarmMember, Member, StatusResponse } from '../wire/rpc.js'
import type { MemberMetrics } from './member-metrics.js'

/** The command-line flags of a member by name, as far as it exposes them. */
export type ShownFlags = ReadonlyMap<string, string>

/** The observed state of one member. */
export interface Observation {
  readonly member: Member
  /** Its name, or its id when it has none yet. */
  readonly name: string
  /** The endpoint that was queried. */
  readonly endpoint: string
  /** Undefined if the member did not respond. */
  readonly status: StatusResponse | undefined
  /**
   * Its applied index, read again after all members had responded. Only needed if it seems to lag:
   * on a busy cluster, an early response looks stale compared with a late one.
   */
  readonly laterAppliedIndex?: number | undefined
  /** The error of the status call; empty on success. */
  readonly failure: string
  /** Set if the member is running, but serves no clients yet. */
  readonly startupState?: StartupState | undefined
  /** Undefined if the endpoint serves no metrics. */
  readonly metrics: MemberMetrics | undefined
  readonly flags: ShownFlags
  /** Its security and backup settings by flag name. The console never sets them. */
  readonly settings?: ReadonlyMap<string, string> | undefined
  /** How far its clock is ahead of the local one, accurate to a second. Undefined if unknown. */
  readonly clockAheadMs: number | undefined
  /** When its server certificate expires. */
  readonly certificateEndMs: number | undefined
  /** When the CA that its server certificate was verified with expires. */
  readonly caEndMs?: number | undefined
}

/** The size of one key prefix. */
export interface PrefixSize {
  readonly prefix: string
  readonly keys: number
  /** Size of the keys and their latest values, estimated from a sample. */
  readonly bytes: number
}

/** The global `etcdctl` flags that reach the cluster. */
export interface Connection {
  readonly endpoints: readonly string[]
  /** The TLS flags and the user name, as unquoted words. Never a password or a token. */
  readonly flags: readonly string[]
  /** The `ETCDCTL_*` variables that are set and could conflict with a command's flags. */
  readonly variables?: Readonly<Record<string, string>>
}

/** A cluster other than the examined one, as far as it was seen. */
export interface OtherCluster {
  readonly clusterId: bigint
  readonly revision: number
  readonly members: readonly Pick<Observation, 'name' | 'endpoint'>[]
}

/** The throttles of one member. */
export type MemberThrottles = Readonly<{ name: string; throttles: readonly ClientThrottle[] }>

/** A cluster at one moment. */
export interface Examination {
  readonly observations: readonly Observation[]
  readonly alarms: readonly AlarmMember[]
  /**
   * How the members' data differs, as a clause. The console never sets it, because it polls, and
   * does not compare hashes.
   */
  readonly dataDifference?: string | undefined
  /** The largest prefixes. Only surveyed if space is short. */
  readonly prefixes: readonly PrefixSize[]
  /** The estimated backend space of all live keys. Undefined if they were not surveyed. */
  readonly liveBytes?: number | undefined
  /** Clusters that respond at a given endpoint, or at the URL of a member. */
  readonly otherClusters?: readonly OtherCluster[]
  /** When the client certificate that was used for the examination expires. */
  readonly clientCertificateEndMs?: number | undefined
  /** Those of the members that have any, if the caller may list them. */
  readonly throttles?: readonly MemberThrottles[]
  /** What could not be checked and why, as full sentences. */
  readonly unseen: readonly string[]
  readonly nowMs: number
  /** How suggested commands reach the cluster. Default: the members' endpoints, and no flags. */
  readonly connection?: Connection
}

/** The `failure` of a member that did not respond before the timeout. */
export const TIMEOUT_REASON = 'timed out'

/** A slower response does not tell when the member read its clock. */
const CLOCK_ROUND_TRIP_MS_MAX = 1500

/** How far a member's clock is ahead of the local one. Undefined if the response was too slow. */
export function clockAheadOf(
  memberMs: number,
  { sentMs, receivedMs }: Readonly<{ sentMs: number; receivedMs: number }>,
): number | undefined {
  if (Number.isNaN(memberMs) || receivedMs - sentMs > CLOCK_ROUND_TRIP_MS_MAX) return undefined
  return memberMs - (sentMs + receivedMs) / 2
}

export const isVoter = ({ member }: Observation): boolean => !member.isLearner
export const isUp = ({ status }: Observation): boolean => status !== undefined

export const hasLeader = ({ status }: Observation): boolean => (status?.leader ?? 0n) !== 0n

/** Whether a member reports an active peer connection to member `id`. */
export const isConnected = ({ metrics }: Observation, id: MemberId): boolean =>
  metrics
    ?.samples('etcd_network_active_peers')
    .some(({ labels, value }) => labels.Remote === id.toString(16) && value > 0) === true

/** `1m30s ago`. */
export const ago = (thenMs: number, nowMs: number): string =>
  `${goDuration(Math.max(1, Math.round((nowMs - thenMs) / 1000)) * 1000)} ago`

/** `m1, m2 and m3`. */
export function listed(names: readonly string[]): string {
  const last = names.at(-1) ?? ''
  return names.length < 2 ? last : `${names.slice(0, -1).join(', ')} and ${last}`
}

/** Groups the names of members by a property, in its order. Members without it are left out. */
export function namesBy(
  observations: readonly Observation[],
  property: (observation: Observation) => string | undefined,
): ReadonlyMap<string, readonly string[]> {
  const values = [...new Set(observations.flatMap((one) => property(one) ?? []))].sort()
  const namesWith = (value: string): readonly string[] =>
    observations.filter((one) => property(one) === value).map(({ name }) => name)
  return new Map(values.map((value) => [value, namesWith(value)]))
}

/** `3.6.1 on m3; 3.7.4 on m1 and m2`. */
export const listedByValue = (groups: ReadonlyMap<string, readonly string[]>): string =>
  [...groups].map(([value, names]) => `${value} on ${listed(names)}`).join('; ')
