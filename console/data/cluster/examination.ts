/** Builds the input of the checks of `etcdctl doctor` from what the console can read. */
import type { ClusterId, MemberId, Term } from '../../../src/base/ids.js'
import { checkSpace, isSpaceShort } from '../../../src/diagnosis/check-space.js'
import { findingsOf, uncheckedOf } from '../../../src/diagnosis/diagnose.js'
import type { Examination, Observation } from '../../../src/diagnosis/examination.js'
import type { Finding } from '../../../src/diagnosis/finding.js'
import type { MemberMetrics } from '../../../src/diagnosis/member-metrics.js'
import type { StatusResponse } from '../../../src/wire/rpc.js'
import type { StatusResponse as GatewayStatus, MemberEntry } from '../../member/messages.js'
import { idName } from '../hex-ids.js'
import { alarmsOf } from './alarms.js'

/** One member's metrics, as relayed by the member that serves the console. */
export interface MemberReport {
  readonly member: MemberEntry
  readonly isUp: boolean
  /** Undefined if the member is down, or runs etcd. */
  readonly metrics: MemberMetrics | undefined
  /** How far the member's clock is ahead of the browser's; undefined = unknown. */
  readonly clockAheadMs: number | undefined
  /** See `Observation`. */
  readonly laterAppliedIndex?: number | undefined
}

export interface ClusterReport {
  /** The status of the member that serves the console. */
  readonly status: GatewayStatus
  readonly members: readonly MemberReport[]
  /** The time on the clock of the member that serves the console. */
  readonly nowMs: number
  /** The signed-in user, for suggested commands. */
  readonly user: string | undefined
  /** The size of all live keys; undefined = not measured. */
  readonly liveBytes?: number | undefined
}

export interface Diagnosis {
  readonly findings: readonly Finding[]
  readonly unchecked: readonly string[]
}

/** A member's name, or its id if it has not started yet. */
export const nameOf = ({ name, ID }: MemberEntry): string => name || idName(ID)

const memberId = (id = '0'): MemberId => BigInt(id) as MemberId

/** Takes the status of a member from its metrics. What they lack comes from the serving member. */
function statusOf(
  { member, metrics }: MemberReport,
  { status, members }: ClusterReport,
): StatusResponse {
  const value = <Value extends number>(name: string, fallback = '0'): Value =>
    (metrics?.value(name) ?? Number(fallback)) as Value
  const leader = members.find((one) => one.metrics?.value('etcd_server_is_leader') === 1)
  const hasLeader = metrics?.value('etcd_server_has_leader') !== 0
  // `StatusResponse.create` generates code, which the Content-Security-Policy forbids.
  const raftTerm = Number(status.raftTerm ?? 0) as Term
  return {
    header: {
      clusterId: BigInt(status.header.cluster_id ?? 0) as ClusterId,
      memberId: memberId(member.ID),
      revision: value('etcd_debugging_mvcc_current_revision', status.header.revision),
      raftTerm,
    },
    raftTerm,
    errors: [],
    isLearner: member.isLearner === true,
    storageVersion: '',
    version: metrics?.samples('etcd_server_version')[0]?.labels.server_version ?? status.version,
    leader: memberId(hasLeader ? (status.leader ?? leader?.member.ID) : undefined),
    raftIndex: value('etcd_server_proposals_committed_total', status.raftIndex),
    raftAppliedIndex: value('etcd_server_proposals_applied_total', status.raftAppliedIndex),
    dbSize: value('etcd_mvcc_db_total_size_in_bytes'),
    dbSizeInUse: value('etcd_mvcc_db_total_size_in_use_in_bytes'),
    dbSizeQuota: value('etcd_server_quota_backend_bytes'),
    downgradeInfo: { enabled: false, targetVersion: '', ...status.downgradeInfo },
  }
}

function examinationOf(report: ClusterReport): Examination {
  const { status, members, nowMs, user } = report
  const ownAheadMs = members.find(
    ({ member }) => member.ID === status.header.member_id,
  )?.clockAheadMs
  const observe = (one: MemberReport): Observation => {
    const { member, isUp, metrics, clockAheadMs, laterAppliedIndex } = one
    const urls = isUp ? member.clientURLs : member.peerURLs
    return {
      member: {
        name: '',
        peerURLs: [],
        clientURLs: [],
        isLearner: false,
        ...member,
        ID: memberId(member.ID),
      },
      name: nameOf(member),
      endpoint: urls?.[0] ?? '',
      status: isUp ? statusOf(one, report) : undefined,
      // The status of a member without metrics is older than the metrics of the others.
      laterAppliedIndex: metrics === undefined ? Number.POSITIVE_INFINITY : laterAppliedIndex,
      failure: isUp ? '' : 'its peer port does not respond to this member',
      metrics,
      flags: new Map(),
      clockAheadMs:
        clockAheadMs === undefined || ownAheadMs === undefined
          ? undefined
          : clockAheadMs - ownAheadMs,
      certificateEndMs: undefined,
    }
  }
  const silent = namesWithoutMetrics(report).join(', ')
  return {
    observations: members.map(observe),
    alarms: alarmsOf(status.errors ?? []).map(({ memberID, alarm }) => ({
      memberID: memberId(memberID),
      alarm: alarm === 'CORRUPT' ? 'CORRUPT' : 'NOSPACE',
    })),
    prefixes: [],
    liveBytes: report.liveBytes,
    unseen: [
      ...(silent === ''
        ? []
        : [
            `Version, lag and space of ${silent}: etcd does not report them to the console, nor does a member that requires client certificates but no peer certificates.`,
          ]),
      'Client URLs, data consistency, settings, and space by prefix: only “etcdctl doctor” checks them.',
    ],
    nowMs,
    connection: { endpoints: [], flags: user === undefined ? [] : ['--user', user] },
  }
}

/** The running members about which nothing else is known. */
const namesWithoutMetrics = ({ members }: ClusterReport): string[] =>
  members.flatMap(({ member, isUp, metrics }) =>
    isUp && metrics === undefined ? [nameOf(member)] : [],
  )

/** Whether the diagnosis depends on the size of the live keys. */
export const needsLiveBytes = (report: ClusterReport): boolean =>
  isSpaceShort(examinationOf(report).observations)

export function diagnose(report: ClusterReport): Diagnosis {
  const examination = examinationOf(report)
  // Their status is a placeholder, so advice such as "has caught up" would be a guess.
  const unknown = namesWithoutMetrics(report)
  const findings = findingsOf(examination).filter(
    ({ severity, about }) => severity !== 'advice' || !unknown.includes(about),
  )
  return { findings, unchecked: uncheckedOf(examination) }
}

/** Only the findings about the quota and the disks. */
export const diagnoseSpace = (report: ClusterReport): readonly Finding[] =>
  checkSpace(examinationOf(report))
