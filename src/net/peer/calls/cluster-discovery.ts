/** HTTP requests to other members outside of Raft: membership, versions and downgrade status. */

import { failureText } from '../../../base/failure-text.js'
import { parseExactJson } from '../../../base/format/exact-json.js'
import {
  type ClusterId,
  clusterId,
  type MemberId,
  memberId,
  parseHexId,
} from '../../../base/ids.js'
import type { BufferedResponse } from '../../http1/buffered-request.js'
import type { DialOptions } from '../http/dial.js'
import { parseDialUrl } from '../http/dial-url.js'
import { callPeer } from '../http/peer-request.js'
import { FORCED_REMOVALS_HEADER, MEMBER_ID_HEADER } from '../protocol/peer-headers.js'

/** These responses are small; even a cluster of 1,000 members stays far below this limit. */
const RESPONSE_BYTES_MAX = 1024 * 1024

export interface CallOptions extends DialOptions {
  /** Timeout per URL, from the dial to the end of the response. */
  readonly timeoutMs: number
}

/** A failed request to one URL, for the server log. */
export interface UrlFailure {
  readonly address: string
  readonly error: string
}

export interface RemoteCluster {
  readonly clusterId: ClusterId
  /** The JSON array of members, unparsed: member ids exceed the precision of a number. */
  readonly membersJson: string
  /** The URL that responded. */
  readonly url: string
  /** The value of `FORCED_REMOVALS_HEADER`, if any. */
  readonly forcedRemovals?: string | undefined
}

interface RemoteVersions {
  /**
   * The member's real version, even if it reports a lower one to etcd leaders during a downgrade.
   */
  readonly etcdserver: string
  /** `not_decided` before the first election. */
  readonly etcdcluster: string
}

async function get(url: string, path: string, options: CallOptions): Promise<BufferedResponse> {
  const { timeoutMs } = options
  const response = await callPeer({
    url: parseDialUrl(url),
    method: 'GET',
    path,
    agent: options,
    timeoutMs,
    responseBytesMax: RESPONSE_BYTES_MAX,
  })
  if (response.status !== 200) throw new Error(`unhandled http status ${response.status}`)
  return response
}

/**
 * Tries the URLs in order and returns the first result, or undefined if all fail. Each failure is
 * passed to `onFailure`.
 */
async function firstSuccess<Result>(
  urls: readonly string[],
  path: string,
  attempt: (url: string) => Promise<Result>,
  onFailure: (failure: UrlFailure) => void,
): Promise<Result | undefined> {
  for (const url of urls) {
    try {
      return await attempt(url)
    } catch (error) {
      const text = failureText(error)
      onFailure({ address: `${url}${path}`, error: text })
    }
  }
  return undefined
}

/** Fetches the member list and the cluster id from the first of these peer URLs that has them. */
export function fetchMembers(
  urls: readonly string[],
  options: CallOptions,
  onFailure: (failure: UrlFailure) => void = () => undefined,
): Promise<RemoteCluster | undefined> {
  const attempt = async (url: string): Promise<RemoteCluster> => {
    const { headers, body } = await get(url, '/members', options)
    const id = parseHexId(String(headers['x-etcd-cluster-id'] ?? ''))
    if (id === undefined) throw new Error('failed to parse cluster ID')
    const membersJson = body.toString('utf8')
    const members = parseExactJson(membersJson)
    if (!Array.isArray(members)) throw new Error('failed to unmarshal cluster response')
    // A member that has just started knows no members yet. Accepting that would empty the caller's
    // list.
    if (members.length === 0) throw new Error('the member does not know its cluster yet')
    const forcedRemovals = headers[FORCED_REMOVALS_HEADER]?.toString()
    return { clusterId: clusterId(id), membersJson, url, forcedRemovals }
  }
  return firstSuccess(urls, '/members', attempt, onFailure)
}

/**
 * The id of the member at these peer URLs; undefined = no URL responds, or the id header is
 * missing.
 */
export function fetchMemberId(
  urls: readonly string[],
  options: CallOptions,
): Promise<MemberId | undefined> {
  const attempt = async (url: string): Promise<MemberId | undefined> => {
    const { headers } = await get(url, '/members', options)
    const id = parseHexId(String(headers[MEMBER_ID_HEADER] ?? ''))
    return id === undefined ? undefined : memberId(id)
  }
  return firstSuccess(urls, '/members', attempt, () => undefined)
}

/** The versions of the member at these peer URLs. */
export function fetchVersion(
  urls: readonly string[],
  options: CallOptions,
  onFailure: (failure: UrlFailure) => void = () => undefined,
): Promise<RemoteVersions | undefined> {
  const attempt = async (url: string): Promise<RemoteVersions> => {
    const { body } = await get(url, '/version', options)
    const response = JSON.parse(body.toString('utf8')) as Record<string, unknown>
    const { etcdcluster, etcdserver: claimed, release: etcdserver = claimed } = response
    if (typeof etcdserver !== 'string' || typeof etcdcluster !== 'string') {
      throw new Error('failed to unmarshal response')
    }
    return { etcdserver, etcdcluster }
  }
  return firstSuccess(urls, '/version', attempt, onFailure)
}

/**
 * Whether the member at these peer URLs reports a downgrade in progress; undefined before etcd 3.5.
 */
export function fetchDowngradeEnabled(
  urls: readonly string[],
  options: CallOptions,
  onFailure: (failure: UrlFailure) => void = () => undefined,
): Promise<boolean | undefined> {
  const attempt = async (url: string): Promise<boolean> => {
    const text = (await get(url, '/downgrade/enabled', options)).body.toString('utf8').trim()
    if (text !== 'true' && text !== 'false') throw new Error('failed to convert response')
    return text === 'true'
  }
  return firstSuccess(urls, '/downgrade/enabled', attempt, onFailure)
}
