import type { ServerConfig } from '../../config/server-config.js'
import type { CompositionSettings } from '../../member/compose/member-composition.js'
import { type CacheSizes, memoryLimit, raftLogBytesMax } from '../memory/memory-limit.js'

/** Allowance for gRPC overhead on top of the request size limit. */
export const GRPC_OVERHEAD_BYTES = 512 * 1024

/** A lower `--snapshot-catchup-entries` asks for snapshots, so the WAL is not used instead. */
const CATCH_UP_ENTRIES_DEFAULT = 5000

/** Every setting, even an optional one, except those that only the simulator changes. */
type ServerSettings = Required<
  Omit<CompositionSettings, 'admission' | 'appends' | 'cutSlackEntries' | 'retention'>
>

/** Derives the member's settings from the server configuration. */
export function memberSettingsOf(
  config: ServerConfig,
  memory: CacheSizes | undefined,
): ServerSettings {
  return {
    logBytesMax: raftLogBytesMax(memoryLimit(config.memoryLimitBytes)),
    backendMemory: memory?.backend,
    tickMs: config.heartbeatIntervalMs,
    electionTicks: Math.floor(config.electionTimeoutMs / config.heartbeatIntervalMs),
    electionTimeoutMs: config.electionTimeoutMs,
    leaderPriority: config.leaderPriority,
    snapshotCount: config.snapshotCount,
    catchUpEntries: config.snapshotCatchupEntries,
    catchesUpFromWal: config.snapshotCatchupEntries >= CATCH_UP_ENTRIES_DEFAULT,
    requestBytesMax: config.requestBytesMax,
    quotaBytes: config.quotaBackendBytes ?? Number.POSITIVE_INFINITY,
    strictReconfigCheck: config.strictReconfigCheck,
    backendBatchIntervalMs: config.backendBatchIntervalMs,
    compactionBatchLimit: config.compactionBatchRevisionsMax,
    compactionKeepsUp: config.pressureCompactionRetentionMs > 0,
    compactionSleepMs: config.compactionSleepIntervalMs,
    warningApplyMs: config.warningApplyDurationMs,
    downgradeCheckMs: config.downgradeCheckMs,
    replaceDeadAfterMs: config.replaceDeadMembersAfterMs,
    autoPromoteLearners: config.autoPromoteLearners,
    permanentLearners: config.permanentLearners,
    leaseCheckpoints: config.leaseCheckpoint,
    leaseCheckpointsPersist: config.leaseCheckpointPersist,
    renewsAfterApply: !config.fastLeaseKeepAlive,
    hasPriorityRequests: config.priorityRequest,
    learnersMax: config.learnersMax,
    preVote: config.preVote,
    backendBatchChangesMax: config.backendBatchChangesMax,
    walFilesMax: config.walFilesMax,
    snapshotFilesMax: config.snapshotFilesMax,
    progressIntervalMs: config.watchProgressNotifyIntervalMs,
    fragmentBytes: config.requestBytesMax + GRPC_OVERHEAD_BYTES,
  }
}
