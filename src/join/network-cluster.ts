/** Implements the calls of a joining member over the network, with etcd's standard RPCs. */
import { errors } from '../base/errors.js'
import { idToHex, type MemberId } from '../base/ids.js'
import { ClientError } from '../client/client-error.js'
import { METHODS } from '../client/methods.js'
import type { ClientTls } from '../client/transport/tls.js'
import { type ClusterMember, parseMembers } from '../core/membership/cluster-member.js'
import type { CalledMethod } from '../net/grpc/client-channel.js'
import type { Member, ResponseHeader } from '../wire/rpc.js'
import type { ClusterCalls, MemberSlot, RunningCluster } from './join-cluster.js'
import { type CredentialKind, failureOfCall, JoinFailure } from './join-failure.js'
import type { JoinClient, JoinLogin, JoinPorts } from './join-ports.js'
import type { MemberContact } from './member-contact.js'

/** Timeout of a query to one member, ms. */
const QUERY_TIMEOUT_MS = 4000
/** Timeout of a membership change, ms. It exceeds the member's own request timeout. */
const CHANGE_TIMEOUT_MS = 10_000
/** Timeout of a probe of a member that may be lost, ms. */
const ALIVE_TIMEOUT_MS = 2000

export interface NetworkClusterOptions {
  /** The client or peer URLs of `--join`. */
  readonly urls: readonly string[]
  /** URLs that are known to be peer URLs: this member's, and those of `--initial-cluster`. */
  readonly knownPeerUrls: readonly string[]
  /** The client URLs of this process, on which it does not respond yet. */
  readonly ownClientUrls: readonly string[]
  readonly proof: CredentialKind
  readonly login: JoinLogin | undefined
  /** An address of `--join`, read as a peer URL. */
  readonly peerUrlOf: (address: string) => string
  /** The TLS options for a client endpoint; undefined = plaintext. */
  readonly tlsOf: (endpoint: string) => ClientTls | undefined
  readonly ports: Pick<JoinPorts, 'connect' | 'fetchMembers'>
  readonly contact: Pick<MemberContact, 'isInContact'>
  /** Whether the cluster version of these members is compatible with this one. */
  readonly mayJoin: (others: readonly ClusterMember[]) => Promise<boolean>
}

const memberOf = ({ ID, name, peerURLs, clientURLs, isLearner }: Member): ClusterMember => ({
  id: ID,
  name,
  isLearner,
  peerUrls: [...peerURLs].sort(),
  clientUrls: clientURLs,
})

interface EndpointView extends RunningCluster {
  readonly endpoint: string
}

/** Whether another member may accept the request that failed with this error. */
const isWorthFailover = (error: ClientError, proof: CredentialKind): boolean =>
  error.isUnsent ||
  error.message === errors.LEARNER_RPC_NOT_SUPPORTED.message ||
  // A member that replaces dead members admits a learner when others do not.
  error.message === errors.UNHEALTHY_CLUSTER.message ||
  (proof === 'invite' && error.message === errors.PERMISSION_DENIED.message)

export class NetworkCluster implements ClusterCalls {
  readonly #options: NetworkClusterOptions
  readonly #clients = new Map<string, JoinClient>()
  /** Endpoints that responded to the last query. */
  #responding: readonly string[] = []
  #lastView: RunningCluster | undefined

  constructor(options: NetworkClusterOptions) {
    this.#options = options
  }

  async close(): Promise<void> {
    await Promise.all([...this.#clients.values()].map((client) => client.close()))
  }

  async view(): Promise<RunningCluster> {
    const { urls } = this.#options
    const endpoints = (await Promise.all(urls.map((url) => this.#endpointsOf(url)))).flat()
    const results = await Promise.all(
      [...new Set(endpoints)].map((one) => (one instanceof JoinFailure ? one : this.#query(one))),
    )
    const seen = results.filter(
      (result): result is EndpointView => !(result instanceof JoinFailure),
    )
    const [first] = seen
    if (first === undefined) throw noResponseFailure(results as readonly JoinFailure[])
    const stranger = seen.find(({ clusterId }) => clusterId !== first.clusterId)
    if (stranger !== undefined) {
      const [one, other] = [first, stranger].map(
        ({ endpoint, clusterId }) => `${endpoint} to ${idToHex(clusterId)}`,
      )
      throw new JoinFailure('refuse', `--join leads to two clusters: ${one}, ${other}`)
    }
    this.#responding = seen.map(({ endpoint }) => endpoint)
    this.#lastView = seen.find(({ hasQuorum }) => hasQuorum) ?? first
    return this.#lastView
  }

  async viewOfPeers(peerUrls: readonly string[]): Promise<RunningCluster | undefined> {
    const remote = await this.#options.ports.fetchMembers(peerUrls, ALIVE_TIMEOUT_MS)
    const members = remote && parseMembers(remote.membersJson)
    return members && { clusterId: remote.clusterId, members, hasQuorum: true }
  }

  async isAlive(member: ClusterMember): Promise<boolean> {
    if (await this.#responds(member)) return true
    return this.#options.contact.isInContact(member.id, this.#lastView?.members ?? [])
  }

  async #responds({ id, peerUrls, clientUrls }: ClusterMember): Promise<boolean> {
    // This process may already listen on these URLs, but it does not respond as a member yet.
    const found = await this.viewOfPeers(peerUrls)
    if (found !== undefined)
      return this.#lastView === undefined || found.clusterId === this.#lastView.clusterId
    const elsewhere = clientUrls.filter((url) => !this.#options.ownClientUrls.includes(url))
    const ids = await Promise.all(elsewhere.map((url) => this.#idAt(url)))
    return ids.includes(id)
  }

  async incompatibility(others: readonly ClusterMember[]): Promise<string | undefined> {
    const urls = others.flatMap(({ peerUrls }) => peerUrls)
    const failures: string[] = []
    const found = await this.#options.ports.fetchMembers(
      urls,
      QUERY_TIMEOUT_MS,
      ({ address, error }) => failures.push(`${address}: ${error}`),
    )
    if (found === undefined) {
      const why = `no member can be reached at its peer URL: ${failures.join('; ')}`
      throw new JoinFailure('wait', why)
    }
    const isCompatible = await this.#options.mayJoin(others)
    return isCompatible ? undefined : 'incompatible with current running cluster'
  }

  async add(peerURLs: readonly string[], isLearner: boolean): Promise<MemberSlot> {
    const { header, member, members } = await this.#change(METHODS.memberAdd, {
      peerURLs,
      isLearner,
    })
    if (header === undefined || member === undefined)
      throw new JoinFailure('wait', 'the MemberAdd response has no member')
    const remotes = members.filter(({ ID }) => ID !== member.ID).map(memberOf)
    return { id: member.ID, clusterId: header.clusterId, remotes }
  }

  async remove({ id }: ClusterMember): Promise<void> {
    await this.#change(METHODS.memberRemove, { ID: id })
  }

  #clientOf(endpoint: string): JoinClient {
    const known = this.#clients.get(endpoint)
    if (known !== undefined) return known
    const { login, ports, tlsOf } = this.#options
    const client = ports.connect(endpoint, tlsOf(endpoint), login)
    this.#clients.set(endpoint, client)
    return client
  }

  /** Resolves a peer URL to the client URLs of all members. Any other URL is used as it is. */
  async #endpointsOf(url: string): Promise<readonly string[] | JoinFailure> {
    const { peerUrlOf, knownPeerUrls, ports } = this.#options
    const peerUrl = peerUrlOf(url)
    let reason = 'no member has started yet'
    const remote = await ports.fetchMembers([peerUrl], ALIVE_TIMEOUT_MS, ({ error }) => {
      reason = error
    })
    const members = (remote && parseMembers(remote.membersJson)) ?? []
    const clientUrls = members.flatMap((member) => member.clientUrls)
    // A peer port rejects gRPC, and with TLS its member would log each attempt as a warning.
    if (clientUrls.length === 0 && knownPeerUrls.includes(peerUrl))
      return new JoinFailure('wait', `${url}: ${reason}`)
    // The member that this one replaces is still listed. A call to its URL would only time out.
    const others = clientUrls.filter((one) => !this.#options.ownClientUrls.includes(one))
    return [others, clientUrls].find((urls) => urls.length > 0) ?? [url]
  }

  async #query(endpoint: string): Promise<EndpointView | JoinFailure> {
    const timeoutMs = QUERY_TIMEOUT_MS
    try {
      const client = this.#clientOf(endpoint)
      const list = async (linearizable: boolean, hasQuorum: boolean): Promise<EndpointView> => {
        const response = await client.call(METHODS.memberList, { linearizable }, { timeoutMs })
        const clusterId = (response.header as ResponseHeader).clusterId
        return { endpoint, clusterId, members: response.members.map(memberOf), hasQuorum }
      }
      // Without a quorum there is no stable leader, and the list is this member's local view.
      const { leader } = await client.call(METHODS.status, {}, { timeoutMs })
      if (leader === 0n) return await list(false, false)
      return await list(true, true).catch(() => list(false, false))
    } catch (thrown) {
      return failureAt(endpoint, failureOfCall(ClientError.from(thrown), this.#options.proof))
    }
  }

  /** The id of the member that serves clients at `url`. */
  async #idAt(url: string): Promise<MemberId | undefined> {
    try {
      const options = { timeoutMs: ALIVE_TIMEOUT_MS }
      const { header } = await this.#clientOf(url).call(METHODS.status, {}, options)
      return header?.memberId
    } catch {
      return undefined
    }
  }

  async #change<Request, Response>(
    method: CalledMethod<Request, Response>,
    request: Request,
  ): Promise<Response> {
    const { proof } = this.#options
    let failure: JoinFailure | undefined
    for (const endpoint of this.#responding) {
      try {
        const options = { timeoutMs: CHANGE_TIMEOUT_MS }
        return await this.#clientOf(endpoint).call(method, request, options)
      } catch (thrown) {
        const error = ClientError.from(thrown)
        failure = failureOfCall(error, proof)
        if (!isWorthFailover(error, proof)) break
      }
    }
    throw failure ?? new JoinFailure('wait', 'no member responds')
  }
}

const failureAt = (endpoint: string, { kind, message, cause }: JoinFailure): JoinFailure =>
  new JoinFailure(kind, kind === 'wait' ? `${endpoint}: ${message}` : message, cause)

/** Prefers a failure that needs action by the operator over unreachable members. */
function noResponseFailure(failures: readonly JoinFailure[]): JoinFailure {
  const final = failures.find(({ kind }) => kind === 'refuse')
  if (final !== undefined) return final
  const why = failures.map(({ message }) => message).join('; ')
  return new JoinFailure('wait', `no member of --join answers: ${why}`)
}
