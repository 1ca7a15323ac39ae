/** What `--join` needs from the network, the clock and the entropy source. Types only. */
import type { ClusterId } from '../base/ids.js'
import type { ClientTls } from '../client/transport/tls.js'
import type { ClusterMember } from '../core/membership/cluster-member.js'
import type { SilenceReport } from '../core/membership/dead-members.js'
import type { CalledMethod } from '../net/grpc/client-channel.js'
import type { RemoteCluster, UrlFailure } from '../net/peer/calls/cluster-discovery.js'

export interface JoinLogin {
  readonly user: string
  readonly password: string
}

/** A connection to the client URL of one member. */
export interface JoinClient {
  /** Rejects with a ClientError. */
  call<Request, Response>(
    method: CalledMethod<Request, Response>,
    request: Request,
    options: { readonly timeoutMs: number },
  ): Promise<Response>
  close(): Promise<void>
}

export interface JoinPorts {
  /** The member list from the first of these peer URLs that has one. The timeout is per URL. */
  readonly fetchMembers: (
    urls: readonly string[],
    timeoutMs: number,
    onFailure?: (failure: UrlFailure) => void,
  ) => Promise<RemoteCluster | undefined>
  /** The bootstrap status at a peer URL; undefined if there is none or the request fails. */
  readonly fetchStatus: (url: string, timeoutMs: number) => Promise<string | undefined>
  /** A member's contact with its peers. `silent`: no response. `unable`: it runs etcd. */
  readonly fetchSilences: (
    urls: readonly string[],
    timeoutMs: number,
  ) => Promise<SilenceReport | 'silent' | 'unable'>
  /** `/metrics` at a client URL; undefined if the request fails. */
  readonly fetchMetrics: (
    url: string,
    tls: ClientTls | undefined,
    timeoutMs: number,
  ) => Promise<string | undefined>
  readonly connect: (
    endpoint: string,
    tls: ClientTls | undefined,
    login: JoinLogin | undefined,
  ) => JoinClient
  /** Whether the cluster version of these members is compatible with this one. */
  readonly mayJoin: (others: readonly ClusterMember[]) => Promise<boolean>
  /** A random id for a new cluster; never 0. */
  readonly drawClusterId: () => ClusterId
  readonly sleep: (ms: number) => Promise<unknown>
  readonly monotonicMs: () => number
}
