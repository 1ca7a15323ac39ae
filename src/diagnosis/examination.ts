import type { MemberId } from '../base/ids.js'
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
  /** The error of the status call; empty on success. */
  readonly failure: string
  /** Undefined if the endpoint serves no metrics. */
  readonly metrics: MemberMetrics | undefined
  readonly flags: ShownFlags
  /** How far its clock is ahead of the local one, accurate to a second. Undefined if unknown. */
  readonly clockAheadMs: number | undefined
  /** When its server certificate expires. */
  readonly certificateEndMs: number | undefined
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
}

/** A cluster at one moment. */
export interface Examination {
  readonly observations: readonly Observation[]
  readonly alarms: readonly AlarmMember[]
  /** The largest prefixes. Only surveyed if space is short. */
  readonly prefixes: readonly PrefixSize[]
  /** What could not be checked and why, as full sentences. */
  readonly unseen: readonly string[]
  readonly nowMs: number
  /** How suggested commands reach the cluster. Default: the members' endpoints, and no flags. */
  readonly connection?: Connection
}

export const isVoter = ({ member }: Observation): boolean => !member.isLearner
export const isUp = ({ status }: Observation): boolean => status !== undefined

/** How many members report an active peer connection to member `id`. */
export const connectedTo = (id: MemberId, observations: readonly Observation[]): number => {
  const Remote = id.toString(16)
  return observations.filter(({ metrics }) =>
    metrics
      ?.samples('etcd_network_active_peers')
      .some(({ labels, value }) => labels.Remote === Remote && value > 0),
  ).length
}

/** `m1, m2 and m3`. */
export function listed(names: readonly string[]): string {
  const last = names.at(-1) ?? ''
  return names.length < 2 ? last : `${names.slice(0, -1).join(', ')} and ${last}`
}
