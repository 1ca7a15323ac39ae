import { availableParallelism, cpus } from 'node:os'
import { join, normalize } from 'node:path'
import { goDuration } from '../../base/format/go-duration.js'
import { idToHex } from '../../base/ids.js'
import { GIT_SHA, PROJECT_VERSION, SERVER_VERSION } from '../../base/version.js'
import { gatesText } from '../../config/flags/feature-gates.js'
import { goPlatform } from '../../config/go-platform.js'
import type {
  AutoCompaction,
  CorruptionCheckConfig,
  DiscoveryConfig,
  ServerConfig,
} from '../../config/server-config.js'
import { urlTexts } from '../../config/urls/server-url.js'
import { shortVersion } from '../../core/membership/cluster-version.js'
import type { Member } from '../../member/member.js'
import { nodeDisk } from '../../platform/fs/disk.js'
import type { LogFields } from '../../ports/log.js'
import { hasWal } from '../recovery/inspect-wal.js'

function compactionFields(compaction: AutoCompaction): LogFields {
  const mode = compaction.kind === 'revision' ? 'revision' : 'periodic'
  const periodMs = compaction.kind === 'periodic' ? compaction.retentionMs : 0
  const retention =
    compaction.kind === 'revision' ? String(compaction.retentionRevisions) : goDuration(periodMs)
  return {
    'auto-compaction-mode': mode,
    'auto-compaction-retention': retention,
    'auto-compaction-interval': retention,
  }
}

const checkFields = (checks: CorruptionCheckConfig): LogFields => ({
  'initial-corrupt-check': checks.atStart,
  'corrupt-check-time-interval': goDuration(checks.intervalMs),
  'compact-check-time-enabled': checks.compactionIntervalMs > 0,
  'compact-check-time-interval': goDuration(checks.compactionIntervalMs),
})

function discoveryFields(discovery: DiscoveryConfig): LogFields {
  const v2 = {
    'discovery-url': discovery.kind === 'v2' ? discovery.url : '',
    'discovery-proxy': discovery.kind === 'v2' ? discovery.proxy : '',
  }
  if (discovery.kind !== 'v3') return { ...v2, 'discovery-token': '', 'discovery-endpoints': '' }
  const { service } = discovery
  return {
    ...v2,
    'discovery-token': service.token,
    'discovery-endpoints': service.endpoints.join(','),
    'discovery-dial-timeout': goDuration(service.dialTimeoutMs),
    'discovery-request-timeout': goDuration(service.requestTimeoutMs),
    'discovery-keepalive-time': goDuration(service.keepAliveTimeMs),
    'discovery-keepalive-timeout': goDuration(service.keepAliveTimeoutMs),
    'discovery-insecure-transport': service.isInsecureTransport,
    'discovery-insecure-skip-tls-verify': service.skipTlsVerify,
    'discovery-cert': service.certFile,
    'discovery-key': service.keyFile,
    'discovery-cacert': service.caFile,
    'discovery-user': service.user,
  }
}

/** The fields of `starting etcd server`: the versions before the Raft log is applied. */
export function memberFields({
  id,
  clusterId,
  membership,
}: Pick<Member, 'id' | 'clusterId' | 'membership'>): LogFields {
  const { version } = membership
  return {
    'local-member-id': idToHex(id),
    'local-server-version': SERVER_VERSION,
    ...(version !== undefined && { 'cluster-id': idToHex(clusterId) }),
    'cluster-version': version === undefined ? 'to_be_decided' : shortVersion(version),
  }
}

/**
 * The fields of `starting an etcd server`: the effective configuration, with the names and order of
 * etcd 3.7. It adds this project's version and the etcd 3.5 settings that are still supported.
 */
export function startingFields(config: ServerConfig): LogFields {
  const memberDir = join(config.dataDir, 'member')
  const isDedicated = normalize(config.walDir) !== join(memberDir, 'wal')
  return {
    'etcd-version': SERVER_VERSION,
    'etcd-server-version': PROJECT_VERSION,
    'git-sha': GIT_SHA,
    'go-version': goPlatform.version,
    'go-os': goPlatform.system,
    'go-arch': goPlatform.architecture,
    'max-cpu-set': availableParallelism(),
    'max-cpu-available': cpus().length,
    'member-initialized': hasWal(nodeDisk, config.walDir),
    name: config.name,
    'data-dir': config.dataDir,
    'wal-dir': isDedicated ? config.walDir : '',
    'wal-dir-dedicated': isDedicated ? config.walDir : '',
    'member-dir': memberDir,
    'force-new-cluster': config.forceNewCluster,
    'heartbeat-interval': goDuration(config.heartbeatIntervalMs),
    'election-timeout': goDuration(config.electionTimeoutMs),
    'initial-election-tick-advance': config.initialElectionTickAdvance,
    'snapshot-count': config.snapshotCount,
    'max-wals': config.walFilesMax,
    'max-snapshots': config.snapshotFilesMax,
    'snapshot-catchup-entries': config.snapshotCatchupEntries,
    'initial-advertise-peer-urls': urlTexts(config.initialAdvertisePeerUrls),
    'listen-peer-urls': urlTexts(config.listenPeerUrls),
    'advertise-client-urls': urlTexts(config.advertiseClientUrls),
    'listen-client-urls': urlTexts(config.listenClientUrls),
    'listen-metrics-urls': urlTexts(config.listenMetricsUrls),
    'local-address': config.peerLocalAddress ?? '',
    cors: config.corsOrigins,
    'host-whitelist': config.hostWhitelist,
    'initial-cluster': config.initialCluster.text,
    'initial-cluster-state': config.initialClusterState,
    'initial-cluster-token': config.initialClusterToken,
    'quota-backend-bytes': config.quotaBackendBytes ?? -1,
    'max-request-bytes': config.requestBytesMax,
    'max-concurrent-streams': config.concurrentStreamsMax,
    'pre-vote': config.preVote,
    'feature-gates': gatesText(config.featureGates),
    ...checkFields(config.corruptionChecks),
    ...compactionFields(config.autoCompaction),
    ...discoveryFields(config.discovery),
    'downgrade-check-interval': goDuration(config.downgradeCheckMs),
    'max-learners': config.learnersMax,
    ...(config.replaceDeadMembersAfterMs > 0 && {
      'replace-dead-members-after': goDuration(config.replaceDeadMembersAfterMs),
    }),
    'v2-deprecation': config.v2Deprecation,
  }
}
