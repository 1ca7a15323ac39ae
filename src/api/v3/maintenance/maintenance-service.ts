import { DaemonError, type ErrorCode } from '../../../base/errors.js'
import { revision as toRevision } from '../../../base/ids.js'
import { exhaustive } from '../../../base/invariant.js'
import { SERVER_VERSION } from '../../../base/version.js'
import {
  formatVersion,
  reportedStorageVersion,
  shortVersion,
} from '../../../core/membership/cluster-version.js'
import type { RpcMethod, UnaryCall } from '../../../ports/rpc.js'
import * as rpc from '../../../wire/rpc.js'
import { failureOf, replyWithOutcome, type ServiceContext, unary } from '../method.js'
import { snapshotMethod } from './snapshot-method.js'

/** The Maintenance service. */
export function maintenanceMethods(context: ServiceContext): RpcMethod[] {
  const { member } = context
  return [
    unary(
      context,
      '/etcdserverpb.Maintenance/Status',
      { request: rpc.StatusRequest, response: rpc.StatusResponse },
      (_request, call) => call.reply(statusOf(context)),
      'allowed-on-learner',
    ),
    unary(
      context,
      '/etcdserverpb.Maintenance/Alarm',
      { request: rpc.AlarmRequest, response: rpc.AlarmResponse },
      (_request, call, bytes, caller) =>
        member.propose('alarm', bytes, replyWithOutcome(context, call), caller, call),
    ),
    unary(
      context,
      '/etcdserverpb.Maintenance/Defragment',
      { request: rpc.DefragmentRequest, response: rpc.DefragmentResponse },
      (_request, call) => {
        context.onDefragment?.(true)
        member.defragment((failure) => {
          context.onDefragment?.(false)
          if (failure === undefined) call.reply({})
          else if (failure instanceof DaemonError) call.fail(failureOf(failure.code))
          else call.fail({ status: 2, message: failure.message })
        })
      },
    ),
    unary(
      context,
      '/etcdserverpb.Maintenance/Hash',
      { request: rpc.HashRequest, response: rpc.HashResponse },
      (_request, call) => {
        const onHashed = member.beginWork('hash')
        const refused = member.backend.whole.hash((hash) => {
          onHashed()
          call.reply({ header: member.header(member.currentRevision), hash })
        })
        if (refused !== undefined) call.fail(failureOf(refused.code))
      },
    ),
    unary(
      context,
      '/etcdserverpb.Maintenance/HashKV',
      { request: rpc.HashKVRequest, response: rpc.HashKVResponse },
      (request, call) => {
        const onHashed = member.beginWork('hash-kv')
        const refused = member.store.hashKv(request.revision, (hashed) => {
          onHashed()
          call.reply({
            header: member.header(hashed.currentRevision),
            hash: hashed.hash,
            compactRevision: toRevision(hashed.compactRevision),
            hashRevision: toRevision(hashed.revision),
          })
        })
        if (refused !== undefined) call.fail(failureOf(refused.code))
      },
    ),
    snapshotMethod(context),
    unary(
      context,
      '/etcdserverpb.Maintenance/MoveLeader',
      { request: rpc.MoveLeaderRequest, response: rpc.MoveLeaderResponse },
      (request, call) =>
        member.moveLeader(request.targetID, (failure) => {
          if (failure === undefined) call.reply({})
          else call.fail(failureOf(failure))
        }),
    ),
    unary(
      context,
      '/etcdserverpb.Maintenance/Downgrade',
      { request: rpc.DowngradeRequest, response: rpc.DowngradeResponse },
      (request, call) => downgrade(context, request, call),
    ),
  ]
}

function downgrade(
  { member }: ServiceContext,
  { action, version: target }: rpc.DowngradeRequest,
  call: UnaryCall<Partial<rpc.DowngradeResponse>>,
): void {
  const done = (failure: ErrorCode | undefined): void => {
    const { version } = member.membership
    if (failure !== undefined) call.fail(failureOf(failure))
    else {
      const text = version === undefined ? '' : shortVersion(version)
      call.reply({ header: member.header(member.currentRevision), version: text })
    }
  }
  switch (action) {
    case 'VALIDATE':
      member.downgrades.validate(target, done)
      return
    case 'ENABLE':
      member.downgrades.enable(target, done, call)
      return
    case 'CANCEL':
      // As in etcd 3.6 and later, cancelling succeeds even if no downgrade is in progress.
      member.downgrades.cancel(
        (failure) => done(failure === 'NO_INFLIGHT_DOWNGRADE' ? undefined : failure),
        call,
      )
      return
    case 'UNKNOWN':
      call.fail({ status: 2, message: 'etcdserver: unknown method' })
      return
    default:
      exhaustive(action)
  }
}

function statusOf({ member }: ServiceContext): rpc.StatusResponse {
  const alarms = member.alarms.list(0n as never, 'NONE')
  const errors = alarms.map(({ memberId, kind }) => {
    // A cluster-wide alarm has member id 0, which the protobuf text format omits.
    const member = memberId === 0n ? '' : `memberID:${memberId} `
    return `${member}alarm:${kind}`
  })
  if (member.leaderId === 0n) errors.unshift('etcdserver: no leader')
  const { version, downgrade } = member.membership
  const { quotaBytes } = member.settings
  return {
    header: member.header(member.currentRevision),
    version: SERVER_VERSION,
    dbSize: member.backend.sizeBytes,
    leader: member.leaderId,
    raftIndex: member.committedIndex,
    raftTerm: member.term,
    raftAppliedIndex: member.appliedIndex,
    errors,
    dbSizeInUse: member.backend.inUseBytes,
    isLearner: member.isLearner,
    storageVersion: formatVersion(reportedStorageVersion(version)),
    // A negative value means no quota, as in the flag.
    dbSizeQuota: Number.isFinite(quotaBytes) ? quotaBytes : -1,
    downgradeInfo: { enabled: downgrade.isEnabled, targetVersion: downgrade.targetVersion },
  }
}
