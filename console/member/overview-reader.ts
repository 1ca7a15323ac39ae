/** What members answer for themselves. The one that serves the console asks the others. */
import { type ByteString, fromBase64, toBase64 } from '../data/byte-string.js'
import type { HistoryAnswer } from '../data/history.js'
import type { Sighting } from '../data/past-revision.js'
import type { SpacePart } from '../data/space-sum.js'
import type { MemberCalls } from './member-calls.js'
import type { MemberListAnswer } from './messages.js'

export const readHistory = (
  calls: MemberCalls,
  id: string,
  signal: AbortSignal,
): Promise<HistoryAnswer> => calls.call('overview/history', { member_id: id }, signal)

interface RevisionsAnswer {
  readonly marks?: readonly Readonly<{ age_ms?: string; revision?: string }>[]
}

/** By so much the age of a mark may be too small. */
const AGE_ROUNDING_MS = 1000

/**
 * Which revisions each member had when. One that is down, or runs etcd, has none.
 * Members give ages, so their clocks need not agree with that of the browser.
 */
export async function readSightings(
  calls: MemberCalls,
  signal: AbortSignal,
): Promise<Sighting[][]> {
  const list = { linearizable: false }
  const { members = [] } = await calls.call<MemberListAnswer>('cluster/member/list', list, signal)
  const read = async (id: string): Promise<Sighting[]> => {
    const askedMs = Date.now()
    const answer = await calls.call<RevisionsAnswer>(
      'overview/revisions',
      { member_id: id },
      signal,
    )
    const answeredMs = Date.now()
    return (answer.marks ?? []).map(({ age_ms = '0', revision }) => ({
      earliestMs: askedMs - Number(age_ms) - AGE_ROUNDING_MS,
      latestMs: answeredMs - Number(age_ms),
      revision: Number(revision),
    }))
  }
  return Promise.all(members.map(({ ID }) => read(ID)))
}

export interface SlowRequest {
  readonly type: string
  readonly key: ByteString
  readonly end: ByteString
  /** The key is longer than what there is of it. */
  readonly isCut: boolean
  /** Of a transaction; 0 for others. */
  readonly operations: number
  readonly tookSeconds: number
  readonly endedMs: number
  readonly hasFailed: boolean
}

export type SlowRequestsOutcome = 'UNREACHABLE' | 'NOT_OFFERED' | 'NOT_SHARED'

interface SlowRequestsAnswer {
  readonly outcome?: SlowRequestsOutcome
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

/** Why there are none, or the slowest requests of a member's last hour. */
export async function readSlowRequests(
  calls: MemberCalls,
  id: string,
  signal: AbortSignal,
): Promise<SlowRequestsOutcome | readonly SlowRequest[]> {
  const path = 'overview/slow-requests'
  const answer = await calls.call<SlowRequestsAnswer>(path, { member_id: id }, signal)
  if (answer.outcome !== undefined) return answer.outcome
  const nowMs = Date.now()
  return (answer.requests ?? []).map((request) => ({
    type: request.type,
    key: fromBase64(request.key),
    end: fromBase64(request.range_end),
    isCut: request.cut === true,
    operations: request.operations ?? 0,
    tookSeconds: Number(request.took_micros ?? 0) / 1e6,
    endedMs: nowMs - Number(request.age_ms ?? 0),
    hasFailed: request.failed === true,
  }))
}

interface SpaceAnswer {
  readonly parts?: readonly Readonly<{ prefix?: string; keys?: string; bytes?: string }>[]
  readonly next?: string
}

/** What keys take, as they are counted; each piece covers 200,000 of them at most. */
export async function* readSpace(
  calls: MemberCalls,
  prefix: ByteString,
  signal: AbortSignal,
): AsyncGenerator<readonly SpacePart[], void, void> {
  let from: string | undefined
  do {
    const body = { prefix: toBase64(prefix), from }
    const answer: SpaceAnswer = await calls.call('overview/space', body, signal)
    yield (answer.parts ?? []).map((part) => ({
      prefix: fromBase64(part.prefix),
      keys: Number(part.keys ?? 0),
      bytes: Number(part.bytes ?? 0),
    }))
    from = answer.next
  } while (from !== undefined && !signal.aborted)
}
