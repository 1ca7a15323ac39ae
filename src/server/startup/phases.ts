/** The startup phases that create the member: open the WAL, open the backend, restore the state. */

import { join } from 'node:path'
import type { Metrics } from '../../api/ops/metrics.js'
import { idToHex } from '../../base/ids.js'
import type { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import type { ServerConfig } from '../../config/server-config.js'
import { dnsResolver } from '../../config/urls/resolve-host.js'
import { urlTexts } from '../../config/urls/server-url.js'
import type { AuthObserver } from '../../core/auth/v3-auth-state.js'
import type { HashSeed } from '../../core/mvcc/key-index/slot-table.js'
import type { PeerCaller } from '../../join/peer-callers.js'
import type { Joining, JoiningStart } from '../../join/start-by-joining.js'
import { composeMember } from '../../member/compose/compose-member.js'
import type { StartPoint } from '../../member/compose/start-point.js'
import type { Member } from '../../member/member.js'
import type { MemberObserver } from '../../member/observe/metrics-observer.js'
import type { CallOptions } from '../../net/peer/calls/cluster-discovery.js'
import { PeerTransport } from '../../net/peer/peer-transport.js'
import { lookupPeer } from '../../platform/dns/resolve-host.js'
import { nodeDisk } from '../../platform/fs/disk.js'
import { LevelEngines } from '../../platform/leveldb/level-engines.js'
import { PasswordThreads } from '../../platform/passwords/password-threads.js'
import { sleep } from '../../platform/timers.js'
import { connectTls } from '../../platform/tls/connect-tls.js'
import type { Clock, Entropy } from '../../ports/clock.js'
import type { KeyValueEngine } from '../../ports/key-value-engine.js'
import type { Log } from '../../ports/log.js'
import type { MemoryMonitor } from '../../ports/memory.js'
import type { PeerEvents } from '../../ports/peer-network.js'
import type { RequestTracer } from '../../ports/tracing.js'
import type { SnapshotFiles } from '../../store/snapshot/snapshot-files.js'
import type { DiskSpace } from '../../store/space/disk-space.js'
import { waitingDisk } from '../../store/space/waiting-disk.js'
import type { Wal } from '../../store/wal/wal.js'
import type { WalOptions } from '../../store/wal/wal-options.js'
import type { Entry } from '../../wire/raftpb.js'
import { backupsProblem } from '../bootstrap/backups-guard.js'
import { findStart } from '../bootstrap/find-start.js'
import { isJoinableVersion } from '../bootstrap/join-version-check.js'
import { LocalHistoryId } from '../bootstrap/local-history-id.js'
import type { CopyProtection } from '../datadir/copy-protection.js'
import { databaseStage } from '../datadir/receive-etcd-snapshot.js'
import type { Closers } from '../lifecycle/closers.js'
import type { ServerTimers } from '../lifecycle/server-timers.js'
import type { StartupAbort } from '../lifecycle/startup-abort.js'
import type { KeyGate } from '../member-keys/key-gate.js'
import { RecordFetcher } from '../member-keys/record-fetcher.js'
import type { CacheSizes } from '../memory/memory-limit.js'
import type { AppendTraffic } from '../metrics/append-traffic.js'
import { exportHistoryMismatches } from '../metrics/history-id-metrics.js'
import { memberObserver } from '../metrics/member-metrics.js'
import { peerObserver } from '../metrics/server-metrics.js'
import { createLeaderCalls, createLeasePool } from '../peer-port/leader-calls.js'
import type { LateDamage } from '../recovery/findings.js'
import { type Identities, peerDialOptions } from '../tls/identities.js'
import { connectWhileTrusted } from '../tls/trusted-servers.js'
import { dataLossFinder } from './data-loss-finder.js'
import { memberSettingsOf } from './member-settings.js'

/** Timeout of a call to another member, ms. */
const PEER_CALL_TIMEOUT_MS = 5000

/** Called with the reason when a member cannot continue. */
export type OnEnd = (reason: 'failed' | 'removed', message: string, cause: unknown) => void

/** The services that all startup phases share. */
export interface StartupContext {
  readonly config: ServerConfig
  readonly log: Log
  readonly metrics: Metrics
  readonly clock: Clock
  readonly entropy: Entropy
  readonly traffic: AppendTraffic
  readonly timers: ServerTimers
  readonly closers: Closers
  readonly identities: Identities
  readonly keyGate: KeyGate
  readonly snapshots: SnapshotFiles
  readonly copyProtection: CopyProtection
  readonly space: DiskSpace
  /** Is notified of logins and user changes, so that tokens are issued and invalidated. */
  readonly authObserver: AuthObserver
  readonly onEnd: OnEnd
  /** Undefined if tracing is disabled. */
  readonly tracer: RequestTracer | undefined
  /** Reduced cache sizes for a small memory limit; undefined means the defaults. */
  readonly memory: CacheSizes | undefined
  readonly memoryBudget: MemoryBudget
  readonly memoryMonitor: MemoryMonitor
  /** Publishes this member's bootstrap status on its peer port, for the other initial members. */
  readonly publishBootstrapStatus: (status: string) => void
  /** Members that have sent Raft requests to the peer port so far. */
  readonly peerCallers: () => readonly PeerCaller[]
  /** Serves only Raft on the peer port, until it is called with undefined. */
  readonly serveRaftOnly: (transport: PeerTransport | undefined) => void
  readonly startup: Pick<StartupAbort, 'run'>
  /** Why the member has just stopped, if it is started again to repair that. */
  readonly damage: LateDamage | undefined
  /** Recovery has found damage, and begins to repair it. */
  readonly onSelfRepair: () => void
}

/** Callbacks that the member gets in addition to the startup context. */
interface MemberHooks {
  /** Called after each applied entry. */
  readonly onEntryApplied: ((entry: Entry) => void) | undefined
  readonly slowest: MemberObserver['slowest']
}

/** The options for calls to other members. */
export function callOptions(
  { config, identities: { peer }, log }: Pick<StartupContext, 'config' | 'identities' | 'log'>,
  servername?: string,
) {
  const named = servername === undefined ? {} : { servername }
  const dialling = peerDialOptions(config, peer, log)
  return {
    dialTimeoutMs: 1000 + config.electionTimeoutMs,
    timeoutMs: PEER_CALL_TIMEOUT_MS,
    lookup: lookupPeer,
    localAddress: config.peerLocalAddress,
    ...(dialling && { tlsClientOptions: () => ({ ...dialling(), ...named }) }),
    connectTls: peer === undefined ? connectTls : connectWhileTrusted(peer),
  }
}

/** The options for the calls of a member that has its id, and therefore checks keys. */
const memberCallOptions = (context: StartupContext, start: StartPoint) => ({
  ...callOptions(context, start.peerServerName),
  pinOf: context.keyGate.pinOf,
})

/** Closes a WAL, unless the member that owns it already has. */
export const closeWal = (wal: Wal): Promise<void> =>
  new Promise((resolve) => {
    if (wal.isClosing) resolve()
    // Ignore errors: whatever a failed disk did not write is already lost.
    else wal.close(() => resolve())
  })

/** The WAL's settings, with its metrics. */
export function walOptionsOf(context: StartupContext): WalOptions {
  const { config, log, metrics, clock } = context
  const syncTimes = metrics.plainHistogram('etcd_disk_wal_fsync_duration_seconds', {})
  const writeTimes = metrics.plainHistogram('etcd_disk_wal_write_duration_seconds', {})
  let writtenBytes = 0
  metrics.onScrape(() => metrics.set('etcd_disk_wal_write_bytes_total', writtenBytes))
  return {
    disk: waitingDisk(context.copyProtection.disk, context.space),
    directory: config.walDir,
    ...(context.memory && { segmentBytes: context.memory.segmentBytes }),
    unsafeNoFsync: config.unsafeNoFsync,
    log,
    observer: {
      clock,
      onSync: (durationMs, bytes) => {
        syncTimes.observe(durationMs / 1000)
        // One call both writes and syncs the WAL.
        writeTimes.observe(durationMs / 1000)
        writtenBytes += bytes
      },
    },
  }
}

/** Loads the code of `--join`, which only a member without usable data needs. */
export async function beginJoining(context: StartupContext, start: JoiningStart): Promise<Joining> {
  const calls = callOptions(context)
  const { networkJoin } = await import('../../join/network-join.js')
  return networkJoin(start, calls, {
    mayJoin: (others) => isJoinableVersion(others, calls, context.log),
    // Every wait for the cluster polls, so this lets a shutdown end it.
    sleep: (ms) => context.startup.run(() => sleep(ms)),
  })
}

/** Restarts from `known`, the result of recovery, or else bootstraps or joins a cluster. */
export function decideStart(
  context: StartupContext,
  walOptions: WalOptions,
  known: StartPoint | undefined,
): Promise<StartPoint> {
  const { config, log, closers, snapshots } = context
  const calls = callOptions(context)
  return findStart(
    {
      config,
      publishBootstrapStatus: context.publishBootstrapStatus,
      peerCallers: context.peerCallers,
      beginJoining: (start) => beginJoining(context, start),
      backupsProblem: (membership, own) => backupsProblem({ membership, own }, context),
      disk: nodeDisk,
      walOptions,
      snapshots,
      log,
      onOpened: (wal) => closers.add('WAL', () => closeWal(wal)),
      calls,
      resolveHost: dnsResolver(log),
    },
    known,
  )
}

export const hashSeedOf = (entropy: Entropy): HashSeed => ({
  low: entropy.below(2 ** 32),
  high: entropy.below(2 ** 32),
})

/** The backend's engines, and the live one. */
export interface OpenedBackend {
  readonly engines: LevelEngines
  readonly engine: KeyValueEngine
}

/** Creates the backend's engines, without opening one. */
export function prepareBackend(context: StartupContext): LevelEngines {
  const { config, metrics, closers } = context
  const commit = 'disk_backend_commit'
  const commitTimes = metrics.plainHistogram(`etcd_${commit}_duration_seconds`, {})
  // A commit is a single LevelDB write.
  const writeTimes = metrics.plainHistogram(`etcd_debugging_${commit}_write_duration_seconds`, {})
  const onWritten = (tookMs: number): void => {
    commitTimes.observe(tookMs / 1000)
    writeTimes.observe(tookMs / 1000)
  }
  const engines = new LevelEngines(
    join(config.dataDir, 'member'),
    onWritten,
    context.memory?.engine,
    context.copyProtection.backendPolicy,
    { unsafeNoFsync: config.unsafeNoFsync },
  )
  closers.add('backend', () => engines.close())
  return engines
}

/** Creates the connections to the other members. They are closed at shutdown. */
export function createTransport(
  context: StartupContext,
  start: StartPoint,
  parts: Readonly<{ events: PeerEvents; history: LocalHistoryId }>,
): PeerTransport {
  const { clock, closers, config, keyGate, log, metrics } = context
  const calls = memberCallOptions(context, start)
  const fetcher = new RecordFetcher(keyGate, calls, clock)
  closers.add('requests for member keys', () => fetcher.stop())
  keyGate.begin(start, () => fetcher.maybeFetch())
  const transport = new PeerTransport({
    id: start.id,
    clusterId: start.clusterId,
    ownUrls: () => urlTexts(config.initialAdvertisePeerUrls),
    ...parts,
    gate: keyGate,
    log,
    clock,
    timings: { streamIdleMs: config.raftReadTimeoutMs, streamStuckMs: config.raftWriteTimeoutMs },
    observer: peerObserver(metrics, idToHex(start.id), context.traffic),
    ...calls,
  })
  closers.add('connections to other members', () => transport.stop())
  return transport
}

/** Creates the member from its persisted state, without starting it. */
export async function openMember(
  context: StartupContext,
  start: StartPoint,
  { engine, engines }: OpenedBackend,
  hooks: MemberHooks,
): Promise<{ member: Member; transport: PeerTransport; calls: CallOptions }> {
  const { config, log, metrics, clock, entropy, timers, closers } = context
  const calls = memberCallOptions(context, start)
  closers.add('timers', () => timers.close())
  const passwords = new PasswordThreads({ cost: config.bcryptCost })
  closers.add('password threads', () => passwords.close())
  const leasePool = createLeasePool(calls)
  closers.add('connections for lease requests', () => leasePool.destroy())
  const history = new LocalHistoryId({ disk: nodeDisk, dataDir: config.dataDir, start, clock, log })
  exportHistoryMismatches(metrics, history.mismatches, clock)
  const onEntryApplied = (entry: Entry): void => {
    history.onEntryApplied(entry)
    hooks.onEntryApplied?.(entry)
  }
  let connected: PeerTransport | undefined
  const { member, network } = await composeMember(
    {
      start,
      settings: memberSettingsOf(config, context.memory),
      ports: {
        memoryBudget: context.memoryBudget,
        memoryMonitor: context.memoryMonitor,
        engines,
        snapshotFiles: context.snapshots,
        space: context.space,
        clock,
        scheduler: timers,
        entropy,
        hashSeed: hashSeedOf(entropy),
        log,
        leaderCalls: createLeaderCalls(
          () => ({ ...calls, pool: leasePool }),
          log,
          (id) => connected?.versionOf(id),
        ),
        findDataLoss: dataLossFinder(start, config.dataDir, calls),
        stageDatabase: databaseStage(engines, join(config.dataDir, 'member', 'snap')),
        createNetwork: (events) => {
          const transport = createTransport(context, start, { events, history })
          connected = transport
          return transport
        },
        every: (intervalMs, work) => timers.every(intervalMs, work),
        onEnd: context.onEnd,
        observer: { ...memberObserver(metrics), slowest: hooks.slowest },
        tracer: context.tracer,
        onEntryApplied,
        passwords,
        authObserver: context.authObserver,
      },
    },
    engine,
  )
  history.onRestored(member.currentRevision)
  context.keyGate.record.follow(member)
  return { member, transport: network, calls }
}
