import { TIMER_MS_MAX } from '../platform/timers.js'
import { isGateOn } from './flags/feature-gates.js'
import { type AuthTokenConfig, parseAuthToken } from './sections/auth-token.js'
import { autoCompaction } from './sections/auto-compaction.js'
import { backupRecipients } from './sections/backups.js'
import { discoveryConfig } from './sections/discovery.js'
import { joinConfig } from './sections/join.js'
import { LOG_LEVELS, type LogLevel, packageLevels } from './sections/log-package-levels.js'
import { parseLogRotation } from './sections/log-rotation.js'
import { clientTls, peerTls } from './sections/tls.js'
import type { Settings } from './sources/settings.js'
import { createInitialCluster } from './urls/initial-cluster.js'
import { memberLocalAddress } from './urls/local-address.js'
import { logOutputs } from './verify-settings.js'

const MEBIBYTE = 1024 ** 2
const SNAPSHOT_COUNT_DEFAULT = 100_000
/** The backend quota without --quota-backend-bytes, as in etcd. */
export const QUOTA_BYTES_DEFAULT = 2 * 1024 ** 3
const PEER_TIMEOUT_MS_MIN = 5000
/** X.509 has no date after the year 9999. */
const CERTIFICATE_YEARS_MAX = 7000
const BCRYPT_COST_DEFAULT = 10
const NO_COMPACTION = { kind: 'off' } as const
const SIMPLE_TOKENS: AuthTokenConfig = { kind: 'simple', options: new Map() }

/** For settings where 0 selects the default. */
const orDefault = (given: number, whenZero: number): number => (given > 0 ? given : whenZero)

/** For timeouts that reach plain Node.js timers, whose maximum of 24 days also means "never". */
const timerMs = (givenMs: number): number => Math.min(givenMs, TIMER_MS_MAX)
const peerTimeoutMs = (givenMs: number): number => timerMs(Math.max(givenMs, PEER_TIMEOUT_MS_MIN))

function logLevel(settings: Settings): LogLevel {
  if (settings.get('debug')) return 'debug'
  const given = settings.get('log-level').toLowerCase()
  return LOG_LEVELS.find((level) => level === given) ?? 'info'
}

/** The parsed --log-rotation-config-json; undefined if it is invalid. */
function logRotation(settings: Settings) {
  const rules = parseLogRotation(settings.get('log-rotation-config-json'))
  return typeof rules === 'string' ? undefined : rules
}

function logConfig(settings: Settings) {
  const outputs = logOutputs(settings).map((output) => (output === 'default' ? 'stderr' : output))
  return {
    level: logLevel(settings),
    packageLevels: packageLevels(settings),
    format: settings.get('log-format') === 'console' ? 'console' : 'json',
    /** `stderr`, `stdout` or file paths. Never empty; sorted and deduplicated. */
    outputs: [...new Set(outputs)].sort(),
    /** Undefined if rotation is disabled. */
    rotation: settings.get('enable-log-rotation') ? logRotation(settings) : undefined,
  } as const
}

/** The effective --initial-cluster. The default is derived from the name and advertised URLs. */
function initialClusterText(settings: Settings): string {
  const text = settings.get('initial-cluster')
  const name = settings.get('name')
  if (name === 'default' || text !== 'default=http://localhost:2380') return text
  const urls = settings.get('initial-advertise-peer-urls')
  return urls.map((url) => `${name}=${url.text}`).join(',')
}

function identity(settings: Settings) {
  const name = settings.get('name')
  const dataDir = settings.get('data-dir') || `${name}.etcd`
  const join = joinConfig(settings)
  return {
    name,
    dataDir,
    walDir: settings.get('wal-dir') || `${dataDir}/member/wal`,
    listenPeerUrls: settings.get('listen-peer-urls'),
    listenClientUrls: settings.get('listen-client-urls'),
    listenClientHttpUrls: settings.get('listen-client-http-urls'),
    listenMetricsUrls: settings.get('listen-metrics-urls'),
    initialAdvertisePeerUrls: settings.get('initial-advertise-peer-urls'),
    advertiseClientUrls: settings.get('advertise-client-urls'),
    /** To be checked by checkInitialCluster, at the first start only. */
    initialCluster: createInitialCluster(initialClusterText(settings)),
    // A joining member never bootstraps its own cluster, even if its WAL is still empty.
    initialClusterState: join === undefined ? settings.get('initial-cluster-state') : 'existing',
    initialClusterToken: settings.get('initial-cluster-token'),
    discovery: discoveryConfig(settings),
    /** The running cluster to join without `initialCluster`; undefined = none. */
    join,
    forceNewCluster: settings.get('force-new-cluster'),
  } as const
}

function security(settings: Settings) {
  const token = parseAuthToken(settings.get('auth-token'))
  const cost = settings.get('bcrypt-cost')
  const [lowest, highest] = [settings.get('tls-min-version'), settings.get('tls-max-version')]
  return {
    clientTls: clientTls(settings),
    peerTls: peerTls(settings),
    /** Go's names of TLS 1.2 suites; empty = the platform's choice. */
    cipherSuites: settings.get('cipher-suites'),
    certificateRecheckIntervalMs: settings.get('certificate-recheck-interval'),
    tlsVersionMin: lowest === 'TLS1.3' ? lowest : 'TLS1.2',
    /** Undefined selects the highest supported version. */
    tlsVersionMax: highest === 'TLS1.2' || highest === 'TLS1.3' ? highest : undefined,
    selfSignedCertValidityYears: Math.min(
      settings.get('self-signed-cert-validity') || 1,
      CERTIFICATE_YEARS_MAX,
    ),
    corsOrigins: settings.get('cors'),
    hostWhitelist: settings.get('host-whitelist'),
    authToken: token.kind === 'value' ? token.value : SIMPLE_TOKENS,
    authTokenTtlSeconds: settings.get('auth-token-ttl') || 300,
    authFailureDelayMs: settings.get('auth-failure-delay'),
    audit: {
      output: settings.get('audit-log'),
      level: settings.get('audit-log-level'),
      blocksOnFailure: settings.get('audit-log-on-failure') === 'block',
      /** The audit log is rotated even without --enable-log-rotation. */
      rotation: logRotation(settings),
    },
    bcryptCost: cost >= 4 && cost <= 31 ? cost : BCRYPT_COST_DEFAULT,
  } as const
}

function backupConfig(settings: Settings) {
  const location = settings.get('backup-dir')
  if (location === '') return undefined
  return {
    location,
    intervalMs: settings.get('backup-interval'),
    retention: settings.get('backup-retention'),
    /** Maximum lag of the WAL archive; 0 disables the archive. */
    logIntervalMs: settings.get('backup-log-interval'),
    isCompressed: settings.get('backup-compression') === 'gzip',
    /** age public keys; none disables encryption. */
    recipients: backupRecipients(settings),
  } as const
}

function storage(settings: Settings) {
  const compaction = autoCompaction(settings)
  const quotaBytes = settings.get('quota-backend-bytes')
  const gates = settings.get('feature-gates')
  return {
    unsafeNoFsync: settings.get('unsafe-no-fsync'),
    snapshotCount: orDefault(settings.get('snapshot-count'), SNAPSHOT_COUNT_DEFAULT),
    snapshotCatchupEntries: settings.get('snapshot-catchup-entries'),
    snapshotFilesMax: settings.get('max-snapshots'),
    walFilesMax: settings.get('max-wals'),
    /** Undefined means no quota. */
    quotaBackendBytes: quotaBytes < 0 ? undefined : quotaBytes || QUOTA_BYTES_DEFAULT,
    /** 0 disables compactions under pressure. */
    pressureCompactionRetentionMs: settings.get('pressure-compaction-retention'),
    autoDisarmNoSpace: settings.get('auto-disarm-nospace'),
    autoRepair: settings.get('auto-repair'),
    backendBatchIntervalMs: orDefault(settings.get('backend-batch-interval'), 1000),
    backendBatchChangesMax: orDefault(settings.get('backend-batch-limit'), 10_000),
    bootstrapDefragmentationBytes: MEBIBYTE * settings.get('bootstrap-defrag-threshold-megabytes'),
    stopGrpcOnDefragmentation: isGateOn(gates, 'StopGRPCServiceOnDefrag'),
    autoCompaction: compaction.kind === 'value' ? compaction.value : NO_COMPACTION,
    compactionBatchRevisionsMax: orDefault(settings.get('compaction-batch-limit'), 1000),
    compactionSleepIntervalMs: orDefault(settings.get('compaction-sleep-interval'), 10),
    corruptionChecks: {
      /** Whether to compare data with the peers before serving. */
      atStart: isGateOn(gates, 'InitialCorruptCheck'),
      intervalMs: settings.get('corrupt-check-time'),
      /** Interval between comparisons of compaction hashes; 0 disables them. */
      compactionIntervalMs: isGateOn(gates, 'CompactHashCheck')
        ? settings.get('compact-hash-check-time')
        : 0,
    },
    backups: backupConfig(settings),
  } as const
}

function consensus(settings: Settings) {
  const gates = settings.get('feature-gates')
  return {
    strictReconfigCheck: settings.get('strict-reconfig-check'),
    preVote: settings.get('pre-vote'),
    initialElectionTickAdvance: settings.get('initial-election-tick-advance'),
    heartbeatIntervalMs: settings.get('heartbeat-interval'),
    electionTimeoutMs: settings.get('election-timeout'),
    leaderPriority: settings.get('leader-priority'),
    raftReadTimeoutMs: peerTimeoutMs(settings.get('raft-read-timeout')),
    raftWriteTimeoutMs: peerTimeoutMs(settings.get('raft-write-timeout')),
    /** Source address for peer connections; undefined lets the system choose. */
    peerLocalAddress: isGateOn(gates, 'SetMemberLocalAddr')
      ? memberLocalAddress(settings.get('initial-advertise-peer-urls'))
      : undefined,
    downgradeCheckMs: settings.get('downgrade-check-time'),
    redirectClients: settings.get('redirect-clients'),
    autoPromoteLearners: settings.get('auto-promote-learners'),
    permanentLearners: settings.get('permanent-learners').map((name) => name.trim()),
    replaceDeadMembersAfterMs: settings.get('replace-dead-members-after'),
    learnersMax: settings.get('max-learners'),
    leaseCheckpoint: isGateOn(gates, 'LeaseCheckpoint'),
    leaseCheckpointPersist: isGateOn(gates, 'LeaseCheckpointPersist'),
    fastLeaseKeepAlive: isGateOn(gates, 'FastLeaseKeepAlive'),
    priorityRequest: isGateOn(gates, 'PriorityRequest'),
  } as const
}

/** Undefined if the flag is not given, so that another source can supply the value. */
function givenText(
  settings: Settings,
  name: 'distributed-tracing-address' | 'distributed-tracing-service-name',
): string | undefined {
  return settings.isGiven(name) ? settings.get(name) : undefined
}

function tracingConfig(settings: Settings) {
  if (!settings.get('enable-distributed-tracing')) return undefined
  return {
    address: givenText(settings, 'distributed-tracing-address'),
    serviceName: givenText(settings, 'distributed-tracing-service-name'),
    instanceId: settings.get('distributed-tracing-instance-id'),
    /** Sampling rate for requests without a parent trace. With 0, only clients start traces. */
    samplesPerMillion: settings.get('distributed-tracing-sampling-rate'),
  } as const
}

function service(settings: Settings) {
  const stage = settings.get('v2-deprecation')
  // As in etcd, the stages that would drop v2 keys are treated as `write-only`.
  const isKept = stage === 'not-yet' || stage === 'write-only-skip-check'
  const v2Deprecation = isKept ? stage : 'write-only'
  return {
    transactionOperationsMax: settings.get('max-txn-ops'),
    requestBytesMax: settings.get('max-request-bytes'),
    concurrentStreamsMax: settings.get('max-concurrent-streams'),
    keepAlive: {
      minTimeMs: settings.get('grpc-keepalive-min-time'),
      intervalMs: settings.get('grpc-keepalive-interval'),
      timeoutMs: settings.get('grpc-keepalive-timeout'),
    },
    watchProgressNotifyIntervalMs: orDefault(
      settings.get('watch-progress-notify-interval'),
      600_000,
    ),
    warningApplyDurationMs: settings.get('warning-apply-duration'),
    warningUnaryRequestDurationMs: orDefault(settings.get('warning-unary-request-duration'), 300),
    /** Negative: chosen from the number of CPU cores. */
    clientThreads: settings.get('client-threads'),
    runtimeTuning: settings.get('runtime-tuning'),
    memoryLimitBytes: Math.max(0, settings.get('memory-limit')),
    /** Debug logging also enables pprof, as in etcd. */
    enablePprof: settings.get('enable-pprof') || logLevel(settings) === 'debug',
    tracing: tracingConfig(settings),
    reusePort: settings.get('socket-reuse-port'),
    metrics: settings.get('metrics') === 'extensive' ? 'extensive' : 'basic',
    enableGrpcGateway: settings.get('enable-grpc-gateway'),
    enableConsole: settings.get('enable-console') && settings.get('enable-grpc-gateway'),
    enableV2: settings.get('enable-v2') && v2Deprecation === 'not-yet',
    v2Deprecation,
    /** Only the gates that were set. `gateStates` lists all. */
    featureGates: settings.get('feature-gates'),
    v2Proxy: {
      mode: settings.get('proxy'),
      failureWaitMs: settings.get('proxy-failure-wait'),
      refreshIntervalMs: settings.get('proxy-refresh-interval'),
      dialTimeoutMs: timerMs(settings.get('proxy-dial-timeout')),
      writeTimeoutMs: settings.get('proxy-write-timeout'),
      readTimeoutMs: timerMs(settings.get('proxy-read-timeout')),
    },
    log: logConfig(settings),
  } as const
}

/** Builds the configuration from validated settings. */
export function buildConfig(settings: Settings) {
  return {
    ...identity(settings),
    ...security(settings),
    ...storage(settings),
    ...consensus(settings),
    ...service(settings),
  } as const
}

/**
 * The validated, complete and immutable server configuration. The flag table documents each field
 * and its default. The comments above explain special values such as 0 and undefined.
 */
export type ServerConfig = ReturnType<typeof buildConfig>

export type TlsConfig = ServerConfig['clientTls']
export type AuditConfig = ServerConfig['audit']
export type BackupConfig = NonNullable<ServerConfig['backups']>
export type CorruptionCheckConfig = ServerConfig['corruptionChecks']
export type TracingConfig = NonNullable<ServerConfig['tracing']>
export type AutoCompaction = ServerConfig['autoCompaction']
export type JoinConfig = NonNullable<ServerConfig['join']>
export type InitialCluster = ServerConfig['initialCluster']
export type DiscoveryConfig = ServerConfig['discovery']
export type V3DiscoveryConfig = Extract<DiscoveryConfig, { kind: 'v3' }>['service']
