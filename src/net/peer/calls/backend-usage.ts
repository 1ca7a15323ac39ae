/** The size and quota of a member's backend, for `--auto-disarm-nospace`. Not in etcd. */

import { idToHex, type MemberId } from '../../../base/ids.js'
import { parseDialUrl } from '../http/dial-url.js'
import { callPeer } from '../http/peer-request.js'
import { MEMBER_ID_HEADER } from '../protocol/peer-headers.js'
import type { CallOptions } from './cluster-discovery.js'

export const BACKEND_USAGE_PATH = '/members/backend-usage'
const RESPONSE_BYTES_MAX = 4096

/** The JSON body of the response. */
export interface BackendUsage {
  /** The size in use, without tombstones that only the next write lets a compaction free. */
  readonly sizeBytes: number
  /** Negative if the member has no quota. */
  readonly quotaBytes: number
  readonly appliedIndex: number
}

/** `unsupported` is a member of etcd, or of a version without the endpoint. */
export type BackendUsageOutcome = BackendUsage | 'unreachable' | 'unsupported'

/** Fetches a member's usage from the first of its peer URLs that has it. Never rejects. */
export async function fetchBackendUsage(
  { id, peerUrls }: { readonly id: MemberId; readonly peerUrls: readonly string[] },
  options: CallOptions,
): Promise<BackendUsageOutcome> {
  for (const url of peerUrls) {
    try {
      const { status, headers, body } = await callPeer({
        url: parseDialUrl(url),
        method: 'GET',
        path: BACKEND_USAGE_PATH,
        agent: options,
        timeoutMs: options.timeoutMs,
        responseBytesMax: RESPONSE_BYTES_MAX,
      })
      if (status === 404) return 'unsupported'
      // Another member may have taken over the URL.
      if (status !== 200 || headers[MEMBER_ID_HEADER] !== idToHex(id)) continue
      const usage = JSON.parse(body.toString('utf8')) as BackendUsage
      const { sizeBytes, quotaBytes, appliedIndex } = usage
      if ([sizeBytes, quotaBytes, appliedIndex].every(Number.isFinite)) return usage
    } catch {
      // Try the next URL. The peer transport logs why a member is unreachable.
    }
  }
  return 'unreachable'
}
