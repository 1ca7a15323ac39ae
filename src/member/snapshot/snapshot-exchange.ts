import { failpoint, passFailpoint } from '../../base/fault-injection/failpoints.js'
import type { MemberId } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import { NO_BYTES } from '../../core/raft/message.js'
import type { RaftMessage } from '../../core/raft/raw-node.js'
import type { LogFields } from '../../ports/log.js'
import type { SnapshotBody } from '../../ports/peer-network.js'
import type { LargeSnapshot } from '../../store/snapshot/snapshot-file.js'
import type { Message } from '../../wire/raftpb.js'
import type { CurrentState } from '../current-state.js'
import type { MemberOptions } from '../member-options.js'
import type { LatencyRecorder } from '../observe/latency-recorder.js'
import type { OnFatal } from '../ports.js'
import { isRequestedSnapshot, requestedSnapshot } from '../raft/backend-request.js'
import type { PeerInbox } from '../raft/peer-inbox.js'
import type { RaftLoop } from '../raft/raft-loop.js'
import type { DurableWrite, WalWriter } from '../raft/wal-writer.js'
import type { ReplicatedState } from '../replicated-state.js'
import type { RunState } from '../run-state.js'
import type { CapturedSnapshot, Snapshotter } from './snapshotter.js'

const incoming = ({ metadata }: LargeSnapshot): LogFields => ({
  'incoming-leader-snapshot-index': metadata.index,
  'incoming-leader-snapshot-term': metadata.term,
})

/** Wraps a body so that `onClosed` is called the first time that it is closed. */
function closing(body: SnapshotBody, onClosed: () => void): SnapshotBody {
  let isClosed = false
  return {
    next: () => body.next(),
    close: () => {
      body.close()
      if (!isClosed) onClosed()
      isClosed = true
    },
  }
}

export interface SnapshotExchangeOptions
  extends Pick<MemberOptions, 'installState' | 'log' | 'network' | 'node' | 'wal'> {
  readonly current: Pick<CurrentState, 'state'>
  readonly runState: Pick<RunState, 'isStopped'>
  readonly times: Pick<LatencyRecorder, 'begin'>
  readonly logWriter: Pick<WalWriter, 'isClosed' | 'write'>
  readonly loop: Pick<RaftLoop, 'appliedIndex'>
  readonly inbox: Pick<PeerInbox, 'snapshotSent'>
  readonly snapshots: Pick<
    Snapshotter,
    'capture' | 'catchingUp' | 'resume' | 'savedIndex' | 'suspend'
  >
  readonly onFatal: OnFatal
  /** A received snapshot was installed; `state` must become the current state. */
  readonly onReplaced: (state: ReplicatedState, snapshot: LargeSnapshot) => void
}

/** Sends snapshots to lagging followers, and installs the snapshots that the leader sends. */
export class SnapshotExchange {
  readonly #options: SnapshotExchangeOptions
  /** A received snapshot is being installed; the state must not be read meanwhile. */
  isReplacing = false
  /** Callbacks that wait for the backend's replacement; defined only while it is in progress. */
  #afterReplacement: (() => void)[] | undefined
  /** The members to which a snapshot is being sent. */
  readonly #receivers = new Set<MemberId>()

  constructor(options: SnapshotExchangeOptions) {
    this.#options = options
  }

  /**
   * Sends the backend to a member that has lost its own, unless this member is busy, lags, or has a
   * CORRUPT alarm.
   */
  onBackendRequest({ from, to: self, index }: Message): void {
    const { current, loop, node } = this.#options
    const { alarms, membership } = current.state
    if (this.isReplacing || this.#receivers.has(from) || loop.appliedIndex < index) return
    const isAccused = alarms.list(self, 'CORRUPT').length > 0
    if (isAccused || membership.member(from) === undefined) return
    this.send(requestedSnapshot({ from: self, to: from }, node.term))
  }

  /**
   * Sends a snapshot. Its metadata and membership are taken at the same entry as the backend's
   * content.
   */
  send(message: RaftMessage): void {
    const { inbox, log, loop, network, node, snapshots, times } = this.#options
    const { state } = this.#options.current
    let taken: CapturedSnapshot | undefined
    let sent = message
    this.#receivers.add(message.to)
    // Only this program reads the native format; any other or unknown peer gets etcd's format.
    const form = network.isOfThisProgram(message.to) ? 'segments' : 'etcd'
    const fail = (failure: Error | undefined, body: SnapshotBody | undefined): void => {
      body?.close()
      this.#receivers.delete(message.to)
      log.warn('failed to open a database snapshot', { error: failure?.message })
      // Report the failure, or Raft waits forever.
      inbox.snapshotSent(message.to, 'failure')
    }
    state.backend.whole.openSnapshot(
      (failure, content) => {
        if (content === undefined || taken === undefined) {
          fail(failure, content?.body)
          return
        }
        const isOfOneEntry = content.index === taken.metadata.index
        invariant(isOfOneEntry, 'a snapshot and its content have the same index')
        const onClosed = times.begin('store-snapshot')
        const body = closing(content.body, () => {
          this.#receivers.delete(message.to)
          onClosed()
        })
        taken.encode((problem, snapshot) => {
          if (snapshot === undefined) fail(problem, body)
          else {
            const { data, metadata } = snapshot
            network.sendSnapshot({ ...sent, snapshot: { data: NO_BYTES, metadata } }, body, data)
          }
        })
      },
      () => {
        const applied = loop.appliedIndex
        // After a restart the backend can be ahead of the replayed entries. Raft will ask again.
        if (this.#options.current.state.backend.consistentIndex > applied) return
        const requested = message.snapshot?.metadata.index ?? 0
        invariant(applied >= requested, 'a snapshot is at least as new as the one Raft asked for')
        // etcd 3.6 panics on v2 keys in a snapshot, and a member that serves them must get them.
        const v2Support = network.v2SupportOf(message.to)
        if (v2Support === 'unknown' && !state.v2.holdsOnlyClusterData) return
        taken = snapshots.capture(applied, v2Support === 'absent' ? 'cluster' : 'all')
        // The receiver adopts this term, which must not be older than the term in which the entry
        // `applied` was committed.
        if (isRequestedSnapshot(message)) sent = { ...message, term: node.term }
        node.reportSnapshotIndex(message.to, applied)
        snapshots.catchingUp.add(message.to, applied)
      },
      form,
    )
  }

  /**
   * Installs a received snapshot. Its file and WAL record are made durable first, then the entries
   * that follow it; only then is the state replaced.
   */
  install(snapshot: LargeSnapshot, write: DurableWrite, done: () => void): void {
    const { log, loop, snapshots } = this.#options
    const isNewer = snapshot.metadata.index > loop.appliedIndex
    invariant(isNewer, 'a received snapshot is newer than the applied state')
    this.isReplacing = true
    log.info('applying snapshot', {
      'current-snapshot-index': snapshots.savedIndex,
      'current-applied-index': loop.appliedIndex,
      ...incoming(snapshot),
    })
    // A snapshot of the old state would keep its v2 store in memory alongside the new one.
    snapshots.suspend(() => this.#save(snapshot, write, done))
  }

  #save(snapshot: LargeSnapshot, write: DurableWrite, done: () => void): void {
    const { logWriter, runState, wal } = this.#options
    if (runState.isStopped) return
    failpoint('raftBeforeSaveSnap')
    wal.saveSnapshot(snapshot, (failure) => {
      if (failure !== undefined) {
        this.#fail('failed to save Raft snapshot', failure)
        return
      }
      failpoint('raftAfterSaveSnap')
      logWriter.write(write, () => {
        // This write has committed the snapshot, which released the WAL segments before it.
        failpoint('raftAfterWALRelease')
        passFailpoint('applyBeforeOpenSnapshot', () => this.#replace(snapshot, done))
      })
    })
  }

  /**
   * Runs `done` once no backend is being replaced, at once in most cases. A shutdown must not close
   * the engines while the new backend is opened and read.
   */
  afterReplacement(done: () => void): void {
    if (this.#afterReplacement === undefined) done()
    else this.#afterReplacement.push(done)
  }

  #endReplacement(): void {
    const waiting = this.#afterReplacement ?? []
    this.#afterReplacement = undefined
    for (const done of waiting) done()
  }

  #replace(snapshot: LargeSnapshot, done: () => void): void {
    const { installState, log, onReplaced, snapshots } = this.#options
    // The snapshot is in the WAL and its content is staged: the next start installs it.
    if (this.#options.runState.isStopped) return
    this.#afterReplacement = []
    installState(snapshot, (problem, state) => {
      if (state !== undefined) log.info('applySnapshot: opened snapshot backend')
      failpoint('applyAfterOpenSnapshot')
      if (problem !== undefined || state === undefined) {
        this.#fail('failed to apply the snapshot', problem)
        this.#endReplacement()
        return
      }
      if (this.#options.runState.isStopped) {
        state.backend.close(() => this.#endReplacement())
        return
      }
      this.#endReplacement()
      this.isReplacing = false
      snapshots.resume(snapshot.metadata.index)
      onReplaced(state, snapshot)
      const { index } = snapshot.metadata
      log.info('applied incoming Raft snapshot', { 'snapshot-index': index })
      log.info('applied snapshot', {
        'current-snapshot-index': index,
        'current-applied-index': index,
        ...incoming(snapshot),
      })
      done()
    })
  }

  /** Writes fail when a shutdown closes the WAL; that is not a fatal error. */
  #fail(message: string, cause: unknown): void {
    if (!this.#options.logWriter.isClosed) this.#options.onFatal(message, cause)
  }
}
