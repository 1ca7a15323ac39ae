import { LAG_ENTRIES } from '../../src/diagnosis/check-members.js'
import { clockAheadOf } from '../../src/diagnosis/examination.js'
import { MemberMetrics } from '../../src/diagnosis/member-metrics.js'
import {
  type ClusterReport,
  type MemberReport,
  needsLiveBytes,
} from '../data/cluster/examination.js'
import type { ClusterState } from './cluster-reader.js'
import { CallFailure, type MemberClient } from './member-client.js'
import type { MemberEntry } from './messages.js'
import { readSpace } from './overview-reader.js'

const COMMITTED = 'etcd_server_proposals_committed_total'
const APPLIED = 'etcd_server_proposals_applied_total'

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
  signal: AbortSignal,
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
    const clockAheadMs = clockAheadOf(Number(time_ms), { sentMs, receivedMs: Date.now() })
    if (member.ID === status.header.member_id) nowMs = Number(time_ms)
    return { member, isUp: true, metrics: new MemberMetrics(text), clockAheadMs }
  }
  const first = await Promise.all(members.map(read))
  const newestIndex = Math.max(0, ...first.map(({ metrics }) => metrics?.value(COMMITTED) ?? 0))
  const confirmLag = async (report: MemberReport): Promise<MemberReport> => {
    const applied = report.metrics?.value(APPLIED) ?? newestIndex
    if (newestIndex - applied < LAG_ENTRIES) return report
    return { ...report, laterAppliedIndex: (await read(report.member)).metrics?.value(APPLIED) }
  }
  const reports = await Promise.all(first.map(confirmLag))
  const report = { status, members: reports, nowMs, user: calls.user }
  if (!needsLiveBytes(report)) return report
  return { ...report, liveBytes: await readLiveBytes(calls, signal) }
}

/** Sums the sizes in the member's key index. Undefined if the user may not read all keys. */
async function readLiveBytes(
  calls: MemberClient,
  signal: AbortSignal,
): Promise<number | undefined> {
  let sum = 0
  try {
    for await (const parts of readSpace(calls, '', signal))
      for (const { bytes } of parts) sum += bytes
  } catch (error) {
    if (error instanceof CallFailure && error.kind === 'denied') return undefined
    throw error
  }
  return sum
}
