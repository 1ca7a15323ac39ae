/** Reads one member's metric history. The member that serves the console forwards the request. */

import { type ByteString, fromBase64, toBase64 } from '../../src/base/bytes/byte-string.js'
import { observationOf, type RevisionObservation } from '../../src/key-restore/revision-times.js'
import type { HistoryResponse } from '../data/cluster/history.js'
import type { FolderUsage } from '../data/keys/space-usage.js'
import { readMembers } from './cluster-reader.js'
import type { MemberClient } from './member-client.js'

export const readHistory = (
  calls: MemberClient,
  id: string,
  signal: AbortSignal,
): Promise<HistoryResponse> => calls.call('overview/history', { member_id: id }, signal)

interface RevisionsResponse {
  readonly marks?: readonly Readonly<{ age_ms?: string; revision?: string }>[]
}

/**
 * Reads each member's record of revisions over time. A member that is down or runs etcd has none.
 */
export async function readRevisionObservations(
  calls: MemberClient,
  signal: AbortSignal,
): Promise<RevisionObservation[][]> {
  const members = await readMembers(calls, signal)
  const read = async (id: string): Promise<RevisionObservation[]> => {
    const sentMs = Date.now()
    const response = await calls.call<RevisionsResponse>(
      'overview/revisions',
      { member_id: id },
      signal,
    )
    const receivedMs = Date.now()
    return (response.marks ?? []).map(({ age_ms = '0', revision }) =>
      observationOf({ ageMs: Number(age_ms), revision: Number(revision) }, sentMs, receivedMs),
    )
  }
  return Promise.all(members.map(({ ID }) => read(ID)))
}

export interface SlowRequest {
  readonly type: string
  readonly key: ByteString
  readonly end: ByteString
  /** `key` is truncated. */
  readonly isTruncated: boolean
  /** The number of operations in a transaction; 0 for other requests. */
  readonly operations: number
  readonly tookSeconds: number
  readonly endedMs: number
  readonly hasFailed: boolean
}

/** Why a member's report is missing. */
export type Unreported = 'UNREACHABLE' | 'NOT_OFFERED' | 'NOT_SHARED'

interface SlowRequestsResponse {
  readonly outcome?: Unreported
  readonly requests?: readonly Readonly<{
    type: string
    key?: string
    range_end?: string
    cut?: boolean
    operations?: number
    took_micros?: string
    age_ms?: string
    failed?: boolean
  }>[]
}

/** A member's slowest requests of the last hour, or the reason why they are unavailable. */
export async function readSlowRequests(
  calls: MemberClient,
  id: string,
  signal: AbortSignal,
): Promise<Unreported | readonly SlowRequest[]> {
  const path = 'overview/slow-requests'
  const response = await calls.call<SlowRequestsResponse>(path, { member_id: id }, signal)
  if (response.outcome !== undefined) return response.outcome
  const nowMs = Date.now()
  return (response.requests ?? []).map((request) => ({
    type: request.type,
    key: fromBase64(request.key),
    end: fromBase64(request.range_end),
    isTruncated: request.cut === true,
    operations: request.operations ?? 0,
    tookSeconds: Number(request.took_micros ?? 0) / 1e6,
    endedMs: nowMs - Number(request.age_ms ?? 0),
    hasFailed: request.failed === true,
  }))
}

interface SpaceResponse {
  readonly parts?: readonly Readonly<{ prefix?: string; keys?: string; bytes?: string }>[]
  readonly next?: string
}

/** Yields the space usage of keys as it is counted, in chunks of at most 200,000 keys. */
export async function* readSpace(
  calls: MemberClient,
  prefix: ByteString,
  signal: AbortSignal,
): AsyncGenerator<readonly FolderUsage[], void, void> {
  let from: string | undefined
  do {
    const body = { prefix: toBase64(prefix), from }
    const response: SpaceResponse = await calls.call('overview/space', body, signal)
    yield (response.parts ?? []).map((part) => ({
      prefix: fromBase64(part.prefix),
      keys: Number(part.keys ?? 0),
      bytes: Number(part.bytes ?? 0),
    }))
    from = response.next
  } while (from !== undefined && !signal.aborted)
}
