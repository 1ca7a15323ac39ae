import type { IncomingMessage, ServerResponse } from 'node:http'
import { versionJson } from '../../api/ops/ops-routes.js'
import { type ErrorCode, errors } from '../../base/errors.js'
import { failureText } from '../../base/failure-text.js'
import { passFailpoint } from '../../base/fault-injection/failpoints.js'
import { idToHex, type LeaseId, leaseId, memberId } from '../../base/ids.js'
import { SERVER_VERSION } from '../../base/version.js'
import { encodeMembers, isStarted } from '../../core/membership/cluster-member.js'
import { encodeSilenceReport } from '../../core/membership/dead-members.js'
import { claimedVersion, hasReachedTarget } from '../../core/membership/downgrade.js'
import type { MembershipOutcome } from '../../member/cluster/membership-service.js'
import type { Member } from '../../member/member.js'
import {
  contentLengthHeader,
  JSON_TYPE,
  TEXT_TYPE,
  writeRawResponse,
} from '../../net/http1/response/send.js'
import { BACKEND_USAGE_PATH } from '../../net/peer/calls/backend-usage.js'
import {
  LEASE_BATCH_PATH,
  LeaseBatchRequest,
  LeaseInternalRequest,
  PROMOTION_DENIED,
  SILENCES_PATH,
  TTL_BATCH_PATH,
} from '../../net/peer/calls/leader-calls.js'
import { FORCED_REMOVALS_HEADER, MEMBER_ID_HEADER } from '../../net/peer/protocol/peer-headers.js'
import { setTimeout } from '../../platform/timers.js'
import type { Log } from '../../ports/log.js'
import { WireError } from '../../wire/reader.js'
import { LeaseKeepAliveRequest, LeaseKeepAliveResponse } from '../../wire/rpc.js'
import { backendUsageOf } from '../maintenance/nospace-disarmer.js'
import { ForwardedTtls } from './forwarded-ttls.js'
import { readAllTtls, renewAll } from './lease-batches.js'

/** Limit of a request body. The largest, a batch of lease ids, is far smaller. */
const BODY_BYTES_MAX = 64 * 1024
/** How long a lease request waits for this member to apply its committed entries, ms. */
const APPLY_WAIT_MS = 1000

interface RouteResponse {
  readonly status: number
  readonly type: string
  readonly body: string | Uint8Array
  /** The Allow header of a 405 response. */
  readonly allow?: string
  /** Whether to add the headers with the cluster id and member id. */
  readonly hasClusterHeaders?: boolean
}
const text = (status: number, body: string): RouteResponse => ({
  status,
  type: TEXT_TYPE,
  body: `${body}\n`,
})

const PROMOTE = '/members/promote/'
const NOT_CAUGHT_UP = text(408, 'waiting for node to catch up its applied index has timed out')
const REPLAYING = text(503, 'this member is replaying its Raft log')
const UNDECODABLE = text(400, 'error unmarshalling request')
const GET_ONLY: RouteResponse = { ...text(405, 'Method Not Allowed'), allow: 'GET' }
const INTERNAL_ERROR: RouteResponse = {
  status: 500,
  type: JSON_TYPE,
  body: '{"message":"Internal Server Error"}\n',
}
const PROMOTION_FAILURES: Partial<Record<ErrorCode, RouteResponse>> = {
  MEMBER_NOT_FOUND: text(404, 'membership: ID not found'),
  MEMBER_NOT_LEARNER: text(412, 'membership: can only promote a learner member'),
  LEARNER_NOT_READY: text(412, errors.LEARNER_NOT_READY.message),
  PERMISSION_DENIED: text(403, PROMOTION_DENIED),
}

/** The revision of a hash request (0 = current); undefined if the request is invalid. */
function parseHashRevision(body: Uint8Array): number | undefined {
  try {
    const { revision } = JSON.parse(new TextDecoder().decode(body)) as { revision?: unknown }
    const at = typeof revision === 'number' ? revision : 0
    return Number.isInteger(at) ? at : undefined
  } catch {
    return undefined
  }
}

/** Serves the member overview to peers; undefined for any other path. */
type OverviewHandler = (
  path: string,
  request: IncomingMessage,
) => Promise<Uint8Array | 'refused' | undefined>

export interface PeerRoutesOptions {
  readonly member: Member
  readonly versions: Parameters<typeof versionJson>[0]
  readonly log: Log
  readonly overview: OverviewHandler
  /** Whether the caller may promote a learner. */
  readonly mayPromote: (request: IncomingMessage) => Promise<boolean>
  /** The value of FORCED_REMOVALS_HEADER; '' = none. */
  readonly forcedRemovals: string
}

/** The routes of the peer port other than `/raft`. */
export class PeerRoutes {
  readonly #options: PeerRoutesOptions
  readonly #member: Member
  readonly #forwardedTtls: ForwardedTtls
  /** The commit index at startup. */
  readonly #replayedIndex: number

  constructor(options: PeerRoutesOptions) {
    this.#options = options
    this.#member = options.member
    this.#forwardedTtls = new ForwardedTtls(options.member)
    this.#replayedIndex = options.member.committedIndex
  }

  handle(request: IncomingMessage, response: ServerResponse): void {
    const responded = this.#route(request).then((result) => {
      const { status, type, body, allow, hasClusterHeaders } = result
      const { clusterId, id } = this.#member
      const cluster = ['X-Etcd-Cluster-Id', idToHex(clusterId), MEMBER_ID_HEADER, idToHex(id)]
      const { forcedRemovals } = this.#options
      if (forcedRemovals !== '') cluster.push(FORCED_REMOVALS_HEADER, forcedRemovals)
      const headers = [
        'Content-Type',
        type,
        ...contentLengthHeader(body),
        ...(allow === undefined ? [] : ['Allow', allow]),
        ...(hasClusterHeaders === true ? cluster : []),
        ...(status >= 400 ? ['X-Content-Type-Options', 'nosniff'] : []),
      ]
      writeRawResponse(response, status, headers, body)
    })
    responded.catch((error: unknown) => {
      this.#options.log.error('failed to respond to a peer', { error: failureText(error) })
      response.destroy()
    })
  }

  /**
   * A restart replays the entries in which members published their client URLs. Until then, a
   * member that has lost its data would conclude from the list that it has never run.
   */
  #mayHideEarlierRun(): boolean {
    const { appliedIndex, membership } = this.#member
    if (appliedIndex >= this.#replayedIndex) return false
    return membership.members().some(({ clientUrls }) => clientUrls.length === 0)
  }

  async #route(request: IncomingMessage): Promise<RouteResponse> {
    const path = (request.url ?? '').replace(/[?#].*$/s, '')
    const { method } = request
    switch (path) {
      case '/members':
        if (method !== 'GET') return GET_ONLY
        if (this.#mayHideEarlierRun()) return REPLAYING
        return {
          status: 200,
          type: JSON_TYPE,
          body: `${encodeMembers(this.#member.membership.members())}\n`,
          hasClusterHeaders: true,
        }
      case SILENCES_PATH:
        if (method !== 'GET') return GET_ONLY
        return {
          status: 200,
          type: JSON_TYPE,
          body: encodeSilenceReport(this.#member.silenceReport()),
          hasClusterHeaders: true,
        }
      case BACKEND_USAGE_PATH:
        if (method !== 'GET') return GET_ONLY
        return {
          status: 200,
          type: JSON_TYPE,
          body: JSON.stringify(backendUsageOf(this.#member)),
          hasClusterHeaders: true,
        }
      case '/version':
        if (method !== 'GET') return GET_ONLY
        return { status: 200, type: JSON_TYPE, body: this.#versionForPeers() }
      case '/downgrade/enabled':
        return this.#downgrade()
      case '/leases':
      case LEASE_BATCH_PATH:
      case TTL_BATCH_PATH:
      case '/leases/internal':
      case '/members/hashkv':
        return this.#withBody(request, path)
      default:
        if (!path.startsWith(PROMOTE)) return this.#overviewResponse(path, request)
        return {
          ...(await this.#promote(path.slice(PROMOTE.length), request)),
          hasClusterHeaders: true,
        }
    }
  }

  async #overviewResponse(path: string, request: IncomingMessage): Promise<RouteResponse> {
    const body = await this.#options.overview(path, request)
    if (body === undefined) return text(404, '404 page not found')
    if (body === 'refused') return text(403, 'Forbidden')
    return { status: 200, type: 'application/protobuf', body, hasClusterHeaders: true }
  }

  async #withBody(request: IncomingMessage, path: string): Promise<RouteResponse> {
    if (path === '/members/hashkv') {
      const cluster = request.headers['x-etcd-cluster-id'] ?? ''
      if (request.method !== 'GET') return GET_ONLY
      if (cluster !== '' && cluster !== idToHex(this.#member.clusterId))
        return text(412, 'cluster ID mismatch')
    } else if (request.method !== 'POST') return text(405, 'Method Not Allowed')
    const chunks: Uint8Array[] = []
    let bytes = 0
    try {
      for await (const chunk of request as AsyncIterable<Uint8Array>) {
        bytes += chunk.length
        if (bytes > BODY_BYTES_MAX) return text(413, 'request body too large')
        chunks.push(chunk)
      }
    } catch {
      return text(400, 'error reading body')
    }
    const body = Buffer.concat(chunks)
    try {
      if (path === '/members/hashkv') {
        const at = parseHashRevision(body)
        if (at === undefined) return UNDECODABLE
        return { ...(await this.#hashKv(at)), hasClusterHeaders: true }
      }
      if (path === LEASE_BATCH_PATH) return await this.#batch(body, renewAll)
      if (path === TTL_BATCH_PATH) return await this.#batch(body, readAllTtls)
      return await (path === '/leases' ? this.#keepAlive(body) : this.#timeToLive(body))
    } catch (error) {
      if (error instanceof WireError) return UNDECODABLE
      throw error
    }
  }

  #linearized(): Promise<boolean> {
    return new Promise((resolve) => {
      this.#member.linearize((failure) => resolve(failure === undefined))
    })
  }

  /**
   * Like `/version` for clients. During a downgrade it claims the target version, and adds the real
   * one as `release`.
   */
  #versionForPeers(): string {
    const serverVersion = claimedVersion(this.#member.membership)
    const text = versionJson({
      serverVersion,
      clusterVersion: () => this.#options.versions.clusterVersion(),
      storageVersion: () => this.#options.versions.storageVersion(),
    })
    return serverVersion === SERVER_VERSION
      ? text
      : `${text.slice(0, -1)},"release":${JSON.stringify(SERVER_VERSION)}}`
  }

  /**
   * Whether a downgrade has yet to lower the cluster version. Only joining members ask, and etcd
   * then expects a cluster version above its own. Once the version is lowered, they join as usual.
   *
   * If this is the only voter that has started, it has every committed entry and responds without a
   * linearizable read: the second member asks before it runs, and until then there is no quorum.
   */
  async #downgrade(): Promise<RouteResponse> {
    const started = this.#member.membership.votingMembers().filter(isStarted)
    const isOnly = started.length === 1 && started[0]?.id === this.#member.id
    if (!isOnly && !(await this.#linearized()))
      return text(500, 'failed linearized read: etcdserver: request timed out')
    const { membership } = this.#member
    return {
      status: 200,
      type: TEXT_TYPE,
      body: String(membership.downgrade.isEnabled && !hasReachedTarget(membership)),
    }
  }

  async #keepAlive(body: Uint8Array): Promise<RouteResponse> {
    const { ID } = LeaseKeepAliveRequest.decode(body)
    if (!this.#member.isLeader) return text(500, errors.NOT_PRIMARY_LESSOR.message)
    if (!(await this.#hasApplied())) return NOT_CAUGHT_UP
    return new Promise((resolve) => {
      this.#member.renewLease(leaseId(ID), (outcome) => {
        if (outcome.kind === 'renewed') {
          const encoded = LeaseKeepAliveResponse.encode({ ID, TTL: outcome.ttlSeconds })
          resolve({ status: 200, type: 'application/protobuf', body: encoded })
        } else if (outcome.code === 'LEASE_NOT_FOUND') resolve(text(404, 'lease not found'))
        else resolve(text(500, errors[outcome.code].message))
      })
    })
  }

  async #batch(
    body: Uint8Array,
    serve: (member: Member, ids: readonly LeaseId[]) => Promise<Uint8Array>,
  ): Promise<RouteResponse> {
    const ids = LeaseBatchRequest.decode(body).leases.map(({ ID }) => leaseId(ID))
    if (!this.#member.isLeader) return text(500, errors.NOT_PRIMARY_LESSOR.message)
    if (!(await this.#hasApplied())) return NOT_CAUGHT_UP
    return { status: 200, type: 'application/protobuf', body: await serve(this.#member, ids) }
  }

  async #timeToLive(body: Uint8Array): Promise<RouteResponse> {
    const { request } = LeaseInternalRequest.decode(body)
    if (request === undefined) return UNDECODABLE
    if (!this.#member.isLeader) return text(500, errors.NOT_PRIMARY_LESSOR.message)
    if (!(await this.#hasApplied())) return NOT_CAUGHT_UP
    await new Promise<void>((pass) => passFailpoint('beforeLookupWhenForwardLeaseTimeToLive', pass))
    const result = await this.#forwardedTtls.read(request)
    if (result === 'LEASE_NOT_FOUND') return text(404, 'lease not found')
    if (typeof result === 'string') return text(500, errors[result].message)
    return { status: 200, type: 'application/protobuf', body: result }
  }

  /** Waits until the entries that were committed at the time of the call are applied. */
  #hasApplied(): Promise<boolean> {
    const member = this.#member
    const index = member.committedIndex
    const untilMs = performance.now() + APPLY_WAIT_MS
    return new Promise((resolve) => {
      const poll = (): void => {
        if (member.appliedIndex >= index) resolve(true)
        else if (performance.now() > untilMs) resolve(false)
        else setTimeout(poll, 10)
      }
      poll()
    })
  }

  #hashKv(at: number): Promise<RouteResponse> {
    if (!this.#member.store.isHashComparable(at)) {
      // A leader skips members that are behind. A hash that may differ would look like corruption.
      return Promise.resolve(text(400, 'mvcc: required revision is a future revision'))
    }
    return new Promise((resolve) => {
      const refused = this.#member.store.hashKv(at, (hashed) => {
        const { hash, compactRevision, revision: hashRevision, currentRevision } = hashed
        // Older etcd leaders raise the alarm for the member in this header. The id is a 64-bit JSON
        // number, which JSON.stringify cannot write.
        const header = `{"member_id":${this.#member.id},"revision":${currentRevision}}`
        const revisions = `"compact_revision":${compactRevision},"hash_revision":${hashRevision}`
        const body = `{"header":${header},"hash":${hash},${revisions}}`
        resolve({ status: 200, type: JSON_TYPE, body })
      })
      if (refused !== undefined)
        resolve(text(400, errors[refused.code].message.replace('etcdserver: ', '')))
    })
  }

  /**
   * A caller without permission only learns whether the learner is ready. A follower that has no
   * token to forward then proposes the promotion itself.
   */
  async #promote(digits: string, request: IncomingMessage): Promise<RouteResponse> {
    if (request.method !== 'POST') return text(405, 'Method Not Allowed')
    if (!/^\d{1,20}$/.test(digits)) return text(404, `member ${digits} not found in cluster`)
    const id = memberId(BigInt(digits))
    const { members } = this.#member
    const isAllowed = await this.#options.mayPromote(request)
    const outcome = await new Promise<MembershipOutcome>((resolve) => {
      if (isAllowed) members.promote(id, resolve)
      else members.denyPromotion(id, resolve)
    })
    if (outcome.kind === 'failed') return PROMOTION_FAILURES[outcome.code] ?? INTERNAL_ERROR
    const body = `${encodeMembers(this.#member.membership.members())}\n`
    return { status: 200, type: JSON_TYPE, body }
  }
}
