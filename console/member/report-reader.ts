import { MemberMetrics } from '../../src/diagnosis/member-metrics.js'
import type { ClusterReport, MemberReport } from '../data/cluster/examination.js'
import type { ClusterState } from './cluster-reader.js'
import type { MemberClient } from './member-client.js'
import type { MemberEntry } from './messages.js'

/** A slower response says too little about the member's clock. */
const CLOCK_ROUND_TRIP_MS_MAX = 1500

interface MetricsResponse {
  /** Omitted if the member responded. */
  readonly outcome?: 'UNREACHABLE' | 'NOT_OFFERED'
  readonly text?: string
  readonly time_ms?: string
}

/** Reads the metrics of all members through the member that serves the console. */
export async function readClusterReport(
  calls: MemberClient,
  { status, members }: Pick<ClusterState, 'status' | 'members'>,
  signal?: AbortSignal,
): Promise<ClusterReport> {
  let nowMs = Date.now()
  const read = async (member: MemberEntry): Promise<MemberReport> => {
    const sentMs = Date.now()
    const request = { member_id: member.ID }
    const {
      outcome,
      text = '',
      time_ms,
    } = await calls.call<MetricsResponse>('overview/metrics', request, signal)
    if (outcome !== undefined) {
      return {
        member,
        isUp: outcome !== 'UNREACHABLE',
        metrics: undefined,
        clockAheadMs: undefined,
      }
    }
    const roundTripMs = Date.now() - sentMs
    const aheadMs = Number(time_ms) - sentMs - roundTripMs / 2
    if (member.ID === status.header.member_id) nowMs = Number(time_ms)
    const clockAheadMs = roundTripMs <= CLOCK_ROUND_TRIP_MS_MAX ? aheadMs : undefined
    return { member, isUp: true, metrics: new MemberMetrics(text), clockAheadMs }
  }
  const reports = await Promise.all(members.map(read))
  return { status, members: reports, nowMs, user: calls.user }
}
