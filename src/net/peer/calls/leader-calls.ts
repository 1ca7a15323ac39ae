/** HTTP requests that a follower sends to the leader on behalf of its clients. */

import { isError } from '../../../base/any-realm.js'
import { DaemonError, type ErrorCode } from '../../../base/errors.js'
import type { LeaseId, MemberId } from '../../../base/ids.js'
import { parseSilenceReport, type SilenceReport } from '../../../core/membership/dead-members.js'
import { define, message, repeated } from '../../../wire/codec.js'
import { WireError } from '../../../wire/reader.js'
import {
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseTimeToLiveRequest,
  LeaseTimeToLiveResponse,
} from '../../../wire/rpc.js'
import type { BufferedResponse } from '../../http1/buffered-request.js'
import type { PeerAgent } from '../http/dial.js'
import { parseDialUrl } from '../http/dial-url.js'
import { callPeer } from '../http/peer-request.js'
import type { CallOptions } from './cluster-discovery.js'

/** The endpoint where a member reports the peers it has not heard from recently. Not in etcd. */
export const SILENCES_PATH = '/members/silences'
/** The largest response is a list of members. */
const RESPONSE_BYTES_MAX = 16 * 1024 * 1024

/** leasepb: the request and response bodies of `/leases/internal`. */
export const LeaseInternalRequest = define('leasepb.LeaseInternalRequest', {
  request: message(1, () => LeaseTimeToLiveRequest),
})
export const LeaseInternalResponse = define('leasepb.LeaseInternalResponse', {
  response: message(1, () => LeaseTimeToLiveResponse),
})

/** The endpoint that renews several leases at once. Not in etcd. */
export const LEASE_BATCH_PATH = '/leases/batch'
export const LeaseBatchRequest = define('leasepb.LeaseBatchRequest', {
  leases: repeated(message(1, () => LeaseKeepAliveRequest)),
})
/** A lease that does not exist has a TTL of 0. A lease without a result is omitted. */
export const LeaseBatchResponse = define('leasepb.LeaseBatchResponse', {
  leases: repeated(message(1, () => LeaseKeepAliveResponse)),
})

/** The endpoint that reads the TTLs of the leases in a `LeaseBatchRequest`. Not in etcd. */
export const TTL_BATCH_PATH = '/leases/batch/ttl'
/** A lease that does not exist has a TTL of -1. A lease without a result is omitted. */
export const TtlBatchResponse = define('leasepb.TtlBatchResponse', {
  leases: repeated(message(1, () => LeaseTimeToLiveResponse)),
})

export interface RemoteHash {
  readonly hash: number
  readonly revision: number
  readonly compactRevision: number
  /** 0 when the member is older than etcd 3.5. */
  readonly hashRevision: number
}

export interface LeaseCallOptions extends CallOptions {
  /** A pool of keep-alive connections. Without it, each call opens its own connection. */
  readonly pool?: PeerAgent | undefined
}

interface LeaderRequest {
  readonly method: 'GET' | 'POST'
  readonly path: string
  readonly contentType?: string
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: Uint8Array
  /** Only for idempotent requests, which are retried if the leader closed an idle connection. */
  readonly pool?: PeerAgent | undefined
}

/** Maps a response other than 200 to an error code; undefined = unrecognized error. */
type ErrorOf = (status: number, text: string) => ErrorCode | undefined

/**
 * Tries the URLs in order until one responds with 200. A recognized error is thrown immediately,
 * because every URL would return it. If all URLs fail, throws the last error: TIMEOUT, or INTERNAL
 * with the cause.
 */
async function requestFromAny(
  urls: readonly string[],
  request: LeaderRequest,
  options: CallOptions,
  errorOf: ErrorOf,
): Promise<Buffer> {
  let last: DaemonError = new DaemonError('NO_LEADER')
  for (const url of urls) {
    let reply: BufferedResponse
    try {
      reply = await callPeer({
        url: parseDialUrl(url),
        method: request.method,
        path: request.path,
        headers: {
          ...(request.contentType === undefined ? {} : { 'Content-Type': request.contentType }),
          ...request.headers,
        },
        body: request.body,
        agent: request.pool ?? options,
        isIdempotent: request.method === 'GET' || request.pool !== undefined,
        timeoutMs: options.timeoutMs,
        responseBytesMax: RESPONSE_BYTES_MAX,
      })
    } catch (error) {
      const isTimeout = isError(error) && error.message.endsWith('i/o timeout')
      last = new DaemonError(isTimeout ? 'TIMEOUT' : 'INTERNAL', { cause: error })
      continue
    }
    if (reply.status === 200) return reply.body
    const text = reply.body.toString('utf8').replace(/\n$/, '')
    const code = reply.status === 408 ? 'TIMEOUT' : errorOf(reply.status, text)
    if (code !== undefined && code !== 'TIMEOUT') throw new DaemonError(code)
    const cause = new Error(`${request.path}: unknown error(${text})`)
    last = new DaemonError(code ?? 'INTERNAL', { cause })
  }
  throw last
}

/** Decodes a response body. Throws INTERNAL if it is malformed. */
function decodeResponse<Value>(
  codec: { readonly decode: (bytes: Uint8Array) => Value },
  bytes: Uint8Array,
): Value {
  try {
    return codec.decode(bytes)
  } catch (error) {
    if (error instanceof WireError) throw new DaemonError('INTERNAL', { cause: error })
    throw error
  }
}

const leaseError: ErrorOf = (status) => (status === 404 ? 'LEASE_NOT_FOUND' : undefined)

/**
 * Renews a lease at the leader and returns the new TTL in seconds. Throws LEASE_NOT_FOUND, TIMEOUT,
 * INTERNAL.
 */
export async function postLeaseKeepAlive(
  urls: readonly string[],
  id: LeaseId,
  options: LeaseCallOptions,
): Promise<number> {
  const contentType = 'application/protobuf'
  const body = LeaseKeepAliveRequest.encode({ ID: id })
  const request = {
    method: 'POST',
    path: '/leases',
    contentType,
    body,
    pool: options.pool,
  } as const
  const reply = decodeResponse(
    LeaseKeepAliveResponse,
    await requestFromAny(urls, request, options, leaseError),
  )
  if (reply.ID === id) return reply.TTL
  throw new DaemonError('INTERNAL', { cause: new Error('lease: renew id mismatch') })
}

/** An endpoint that takes a `LeaseBatchRequest`. */
export interface BatchEndpoint<Lease> {
  readonly path: string
  readonly response: { readonly decode: (bytes: Uint8Array) => { leases: readonly Lease[] } }
}

/** Sends several leases to the leader, and returns their responses. Throws TIMEOUT, INTERNAL. */
export async function postLeaseBatch<Lease extends { readonly ID: bigint }>(
  urls: readonly string[],
  { path, response }: BatchEndpoint<Lease>,
  ids: readonly LeaseId[],
  options: LeaseCallOptions,
): Promise<ReadonlyMap<bigint, Lease> | 'unsupported'> {
  const contentType = 'application/protobuf'
  const body = LeaseBatchRequest.encode({ leases: ids.map((ID) => ({ ID })) })
  const request = { method: 'POST', path, contentType, body, pool: options.pool } as const
  try {
    const bytes = await requestFromAny(urls, request, options, leaseError)
    return new Map(decodeResponse(response, bytes).leases.map((lease) => [lease.ID, lease]))
  } catch (error) {
    // Here, status 404 means that the leader lacks the endpoint, and not that a lease is missing.
    if (DaemonError.from(error).code === 'LEASE_NOT_FOUND') return 'unsupported'
    throw error
  }
}

/** Asks the leader for the remaining TTL of a lease. Throws LEASE_NOT_FOUND, TIMEOUT, INTERNAL. */
export async function postLeaseTimeToLive(
  urls: readonly string[],
  timeToLive: LeaseTimeToLiveRequest,
  options: LeaseCallOptions,
): Promise<LeaseTimeToLiveResponse> {
  const contentType = 'application/protobuf'
  const body = LeaseInternalRequest.encode({ request: timeToLive })
  const { pool } = options
  const request = { method: 'POST', path: '/leases/internal', contentType, body, pool } as const
  const bytes = await requestFromAny(urls, request, options, leaseError)
  const { response } = decodeResponse(LeaseInternalResponse, bytes)
  if (response !== undefined && response.ID === timeToLive.ID) return response
  throw new DaemonError('INTERNAL', { cause: new Error('lease: TTL id mismatch') })
}

/** The body of status 403 for a promotion that lacks only the caller's permission. */
export const PROMOTION_DENIED =
  'the learner is ready, but a promotion needs the root role: send "member promote" to the client URL of the leader'

/**
 * Asks the leader to promote a learner. Returns the new member list as a JSON string (member ids
 * exceed the precision of a number). With authentication enabled, the leader requires the caller's
 * `token`. Throws MEMBER_NOT_FOUND, MEMBER_NOT_LEARNER, LEARNER_NOT_READY, TIMEOUT, INTERNAL, and
 * PERMISSION_DENIED for a learner that is ready.
 */
export async function postPromote(
  urls: readonly string[],
  id: MemberId,
  options: CallOptions & { readonly token?: string | undefined },
): Promise<string> {
  const errorOf: ErrorOf = (status, text) => {
    if (status === 404) return 'MEMBER_NOT_FOUND'
    // A proxy may respond with 403 too.
    if (status === 403 && text === PROMOTION_DENIED) return 'PERMISSION_DENIED'
    if (status !== 412) return undefined
    if (text.includes('can only promote a learner member which is in sync with leader')) {
      return 'LEARNER_NOT_READY'
    }
    return text.includes('can only promote a learner member') ? 'MEMBER_NOT_LEARNER' : undefined
  }
  const headers = options.token === undefined ? {} : { Authorization: options.token }
  const request = { method: 'POST', path: `/members/promote/${id}`, headers } as const
  return (await requestFromAny(urls, request, options, errorOf)).toString('utf8')
}

/**
 * The hash of another member's keys at a revision; 0 = its latest. `clusterIdText` guards against
 * asking a member of another cluster. Throws COMPACTED, FUTURE_REVISION, CLUSTER_ID_MISMATCH,
 * TIMEOUT, INTERNAL.
 */
export async function getHashKV(
  urls: readonly string[],
  revision: number,
  options: CallOptions & { readonly clusterIdText: string },
): Promise<RemoteHash> {
  const errorOf: ErrorOf = (status, text) => {
    if (text.includes('required revision has been compacted')) return 'COMPACTED'
    if (text.includes('required revision is a future revision')) return 'FUTURE_REVISION'
    return status === 412 && text.includes('cluster ID mismatch')
      ? 'CLUSTER_ID_MISMATCH'
      : undefined
  }
  const request = {
    method: 'GET',
    path: '/members/hashkv',
    contentType: 'application/json',
    headers: { 'X-Etcd-Cluster-ID': options.clusterIdText },
    body: Buffer.from(JSON.stringify({ revision })),
  } as const
  const text = (await requestFromAny(urls, request, options, errorOf)).toString('utf8')
  return parseHash(text)
}

/** Fetches the peers that another member has not heard from recently. Never rejects. */
export async function getSilences(
  urls: readonly string[],
  options: CallOptions,
): Promise<SilenceReport | 'silent' | 'unable'> {
  try {
    const request = { method: 'GET', path: SILENCES_PATH } as const
    const reply = await requestFromAny(urls, request, options, (status) =>
      status === 404 ? 'MEMBER_NOT_FOUND' : undefined,
    )
    return parseSilenceReport(reply.toString('utf8')) ?? 'unable'
  } catch (error) {
    return DaemonError.from(error).code === 'MEMBER_NOT_FOUND' ? 'unable' : 'silent'
  }
}

/** Ids in the header lose precision here, but they are not used. */
function parseHash(text: string): RemoteHash {
  try {
    const reply = JSON.parse(text) as Record<string, unknown>
    const header = (reply.header ?? {}) as Record<string, unknown>
    const count = (value: unknown): number => (typeof value === 'number' ? value : 0)
    return {
      hash: count(reply.hash),
      revision: count(header.revision),
      compactRevision: count(reply.compact_revision),
      hashRevision: count(reply.hash_revision),
    }
  } catch (error) {
    throw new DaemonError('INTERNAL', { cause: error })
  }
}
