import { DaemonError } from '../../base/errors.js'
import { threshold } from '../../base/fault-injection/buggify.js'
import { ZERO_INDEX } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import type { MvccStore } from '../../core/mvcc/mvcc-store.js'
import type { KeyValueEngine } from '../../ports/key-value-engine.js'
import type { PeerEvents, PeerNetwork } from '../../ports/peer-network.js'
import { CorruptSegment, UnreadableSegment } from '../../store/segments/corrupt-segment.js'
import type { LargeSnapshot } from '../../store/snapshot/snapshot-file.js'
import { tryPurge } from '../../store/try-purge.js'
import { FailpointQueue } from '../failpoint-queue.js'
import { Member } from '../member.js'
import { DurableLog } from '../raft/durable-log.js'
import type { ReplicatedState } from '../replicated-state.js'
import { RequestIds } from '../request-ids.js'
import { checkReceivedSnapshot } from '../snapshot/check-received.js'
import { ReceivedData } from '../snapshot/received-data.js'
import { WatchHub } from '../watch/watch-hub.js'
import { passMs } from '../watch/watch-limits.js'
import { createNode } from './create-node.js'
import { openLive, replaceEngine, stageSnapshot } from './engine-lifecycle.js'
import type { MemberComposition } from './member-composition.js'
import { raiseCommitToProven } from './proven-commit.js'
import { raiseBackendToSnapshot } from './raise-backend.js'
import { logRecovery } from './recovery-messages.js'
import { removedAtStart } from './removed-at-start.js'
import { restoreState } from './restore-state.js'

/** Interval between purges of old WAL segments and snapshot files, ms. */
const PURGE_INTERVAL_MS = 30_000
/** The same for WAL segments while the disk is low on space. */
const LOW_SPACE_PURGE_INTERVAL_MS = 1000

/**
 * Builds a member on the given ports and restores its state, without starting it. The data
 * directory must have been recovered. Pass `opened` if `openLive` was already called.
 */
export async function composeMember<Network extends PeerNetwork>(
  options: MemberComposition<Network>,
  opened?: KeyValueEngine,
): Promise<{ readonly member: Member; readonly network: Network }> {
  const { start, settings, ports } = options
  const { engines, scheduler, log, adapt } = ports
  const snapshotIndex = start.snapshot?.metadata.index ?? ZERO_INDEX
  let member: Member | undefined
  const restore = (
    engine: KeyValueEngine,
    snapshot: LargeSnapshot | undefined,
  ): Promise<ReplicatedState> => {
    const onBackendFailure = (failure: Error): void => {
      const message = backendFailureMessage(failure)
      if (member === undefined) ports.onEnd('failed', message, failure)
      else {
        if (failure instanceof CorruptSegment) member.life.abdicate()
        member.life.fail(message, failure)
      }
    }
    // The v2 store needs about as much memory as its JSON, and reading the WAL has left garbage.
    if (snapshot !== undefined) ports.memoryMonitor?.beforeAllocating(snapshot.data.length)
    return restoreState({
      engine,
      clusterId: start.clusterId,
      v2State: snapshot?.data,
      settings,
      hashSeed: ports.hashSeed,
      defer: (task) => scheduler.soon(task),
      onBackendFailure,
      space: ports.space,
    })
  }
  const engine = opened ?? (await openLive(engines, snapshotIndex, { log }))
  const state = await restore(engine, start.snapshot)
  if (start.snapshot !== undefined) {
    logRecovery({ log, start }, start.snapshot, state)
    start.snapshot = { data: new Uint8Array(0), metadata: start.snapshot.metadata }
  }
  raiseBackendToSnapshot(start, state.backend)
  const current = (): Member => {
    invariant(member !== undefined, 'the member exists before anything runs')
    return member
  }
  const received = new ReceivedData(ports)
  const network = ports.createNetwork(peerEventsOf(current))
  const hub = composeHub(options, { current, state })
  const wal = new DurableLog({
    wal: start.wal,
    snapshots: ports.snapshotFiles,
    snapshotIndex,
    commit: start.storage.initialState().hardState.commit,
    walFilesMax: settings.walFilesMax,
    snapshotFilesMax: settings.snapshotFilesMax,
    // Send first, so that followers write concurrently with the leader.
    beforeSmallWrite: () => network.flush(),
  })
  ports.every(threshold('wal/purge-interval-ms', PURGE_INTERVAL_MS), () => {
    tryPurge(log, () => wal.purge())
    if (member !== undefined) received.discardThrough(member.appliedIndex)
  })
  if (ports.space !== undefined) {
    ports.every(LOW_SPACE_PURGE_INTERVAL_MS, () => {
      if (member?.space?.isLow) tryPurge(log, () => wal.purgeForSpace())
    })
  }
  const unsavedHardState = raiseCommitToProven(start.storage, state.backend.consistentIndex)
  const node = createNode(options)
  member = new Member({
    ...ports,
    id: start.id,
    clusterId: start.clusterId,
    settings,
    node: adapt?.node?.(node) ?? node,
    storage: start.storage,
    unsavedHardState,
    removedAtStart: removedAtStart(start, state),
    snapshotIndex,
    state,
    hub,
    wal: adapt?.log?.(wal) ?? wal,
    walReader: start.wal.reader,
    network,
    requestIds: new RequestIds(start.id, ports.entropy),
    spoolSnapshotData: (chunks) => received.spool(chunks),
    completeSnapshot: (snapshot) => received.complete(snapshot),
    stageSnapshot: async (message, body, data) => {
      const onReceived = current().beginWork('received-snapshot')
      await checkReceivedSnapshot(data ?? message.snapshot?.data, scheduler)
      let onSynced: (() => void) | undefined
      const watched = endsWith(body, () => {
        onSynced = current().beginWork('received-snapshot-sync')
      })
      const index = message.snapshot?.metadata.index ?? ZERO_INDEX
      await stageSnapshot(engines, index, watched, ports)
      if (data !== undefined) received.keep(index, data)
      onSynced?.()
      onReceived()
    },
    installState: (snapshot, done) => {
      replaceEngine(engines, current().backend, snapshot.metadata.index, scheduler)
        .then((fresh) => {
          // The old state and the new one together would need twice the memory.
          const { auth, backend, lessor, store, v2 } = current().state
          backend.discardRows()
          store.discardIndex()
          lessor.discard()
          auth.discard()
          v2.discard()
          return restore(fresh, snapshot)
        })
        .then(
          (restored) => {
            received.discardThrough(snapshot.metadata.index)
            done(undefined, restored)
          },
          (error: unknown) => done(DaemonError.from(error), undefined),
        )
    },
    endProcess: (message, cause) => ports.onEnd('failed', message, cause),
    onRemoved: () =>
      ports.onEnd('removed', 'the member has been permanently removed from the cluster', undefined),
  })
  for (const { id, peerUrls } of start.remotes) network.addPeer(id, peerUrls)
  return { member, network }
}

function backendFailureMessage(failure: Error): string {
  if (failure instanceof UnreadableSegment) return 'failed to read the backend'
  return failure instanceof CorruptSegment
    ? 'the backend is corrupt'
    : 'failed to write the backend'
}

/** Yields the same chunks, and calls `onEnd` after the last one. */
async function* endsWith(
  body: AsyncIterable<Uint8Array>,
  onEnd: () => void,
): AsyncGenerator<Uint8Array> {
  yield* body
  onEnd()
}

function peerEventsOf(current: () => Member): PeerEvents {
  let inbox: Member['inbox'] | undefined
  return {
    deliver: (message) => {
      inbox ??= current().inbox
      inbox.deliver(message)
    },
    unreachable: (id) => current().inbox.unreachable(id),
    connectionRefused: (id) => current().inbox.connectionRefused(id),
    snapshotSent: (id, outcome) => current().inbox.snapshotSent(id, outcome),
    removedFromCluster: () => current().inbox.removedFromCluster(),
    isRemoved: (id) => current().inbox.isRemoved(id),
    isMember: (id) => current().inbox.isMember(id),
    receiveSnapshot: (message, body, data) => current().inbox.receiveSnapshot(message, body, data),
    spoolSnapshotData: (chunks) => current().inbox.spoolSnapshotData(chunks),
  }
}

/** Creates the watch hub, and schedules its passes whenever it has work. */
function composeHub(
  options: MemberComposition<PeerNetwork>,
  member: { readonly current: () => Member; readonly state: ReplicatedState },
): WatchHub {
  const { start, settings, ports } = options
  const { scheduler, clock } = ports
  const { current } = member
  // Only for the hub's constructor. The closures below must not retain a store that is replaced.
  let initialStore: MvccStore | undefined = member.state.store
  const store = () => initialStore ?? current().store
  const hub = new WatchHub({
    history: {
      get currentRevision() {
        return store().currentRevision
      },
      get compactedRevision() {
        return store().compactedRevision
      },
      eventsSince: (wanted, done) => current().store.eventsSince(wanted, done),
      get isReadBudgetSpent() {
        return store().isReadBudgetSpent
      },
      holdEvents: () => store().holdEvents(),
      prevKvs: (events, done) => store().prevKvs(events, done),
      prevKv: (event) => current().store.prevKv(event),
      pooledPrevKv: (event) => current().store.pooledPrevKv(event),
    },
    clusterId: start.clusterId,
    memberId: start.id,
    term: () => current().term,
    budget: ports.memoryBudget,
    log: ports.log,
    entropy: ports.entropy,
    progressIntervalMs: settings.progressIntervalMs,
    fragmentBytes: settings.fragmentBytes,
    onWork: () => syncSoon(),
    ...(ports.observer && { times: { clock, observer: ports.observer } }),
  })
  initialStore = undefined
  const sync = (): void => {
    if (current().isServing && hub.syncSome(clock.monotonicMs())) syncSoon()
  }
  let isSyncDue = false
  /** Otherwise each tick during a long catch-up would add a pass to every event-loop iteration. */
  const syncSoon = (): void => {
    if (isSyncDue) return
    isSyncDue = true
    scheduler.soon(() => {
      isSyncDue = false
      syncWatchers()
    })
  }
  // One pass serves both the watchers whose streams were blocked and the unsynced watchers.
  const line = new FailpointQueue()
  const syncWatchers = (): void => {
    if (line.isHeld) return
    line.pass('beforeMoveVictims', () => line.pass('beforeSyncWatchers', sync))
  }
  const intervalMs = passMs(settings.progressIntervalMs)
  ports.every(intervalMs, () => {
    if (hub.streamCount === 0) return
    if (hub.nextPassInMs(clock.monotonicMs()) < intervalMs) syncWatchers()
  })
  return hub
}
