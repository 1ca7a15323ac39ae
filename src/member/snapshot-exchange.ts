import { failpoint, passFailpoint } from '../base/failpoints.js'
import { invariant } from '../base/invariant.js'
import type { RaftMessage } from '../core/raft/raw-node.js'
import type { LogFields } from '../ports/log.js'
import type { SnapshotBody } from '../ports/peer-network.js'
import type { Snapshot } from '../wire/raftpb.js'
import type { MemberAssembly } from './member-assembly.js'
import type { DurableWrite } from './raft-loop.js'

const incoming = ({ metadata }: Snapshot): LogFields => ({
  'incoming-leader-snapshot-index': metadata.index,
  'incoming-leader-snapshot-term': metadata.term,
})

/** The same body; `onClosed` comes once, when it is let go. */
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

/**
 * Snapshots between members: the state of this one for one that is far behind, and the other way
 * round.
 */
export class SnapshotExchange {
  readonly #member: MemberAssembly
  /** A received snapshot is being installed: there is no state to read meanwhile. */
  isReplacing = false
  /** Defined while the backend is being replaced: what waits for the end of that. */
  #afterReplacement: (() => void)[] | undefined

  constructor(member: MemberAssembly) {
    this.#member = member
  }

  /** Metadata and membership are taken at the very entry at which the content is frozen. */
  send(message: RaftMessage): void {
    const { inbox, log, loop, network, node, snapshots, state, times } = this.#member
    let taken: Snapshot | undefined
    // Only this program reads its own form. What is not known to be of it gets etcd's.
    const form = network.isOfThisProgram(message.to) ? 'own' : 'etcd'
    state.backend.whole.openSnapshot(
      (failure, content) => {
        if (content === undefined || taken === undefined) {
          content?.body.close()
          log.warn('failed to open a database snapshot', { error: failure?.message })
          // Raft must know, or it waits for ever.
          inbox.snapshotSent(message.to, 'failure')
          return
        }
        const isOfOneEntry = content.index === taken.metadata.index
        invariant(isOfOneEntry, 'a snapshot and its content are of one entry')
        const onClosed = times.begin('store-snapshot')
        const body = closing(content.body, onClosed)
        network.sendSnapshot({ ...message, snapshot: taken }, body)
      },
      () => {
        const applied = loop.appliedIndex
        // After a restart the store may be ahead of what was applied again: raft asks once more.
        if (this.#member.state.backend.consistentIndex > applied) return
        taken = snapshots.current(applied)
        node.reportSnapshotIndex(message.to, applied)
        snapshots.catchingUp.add(message.to, applied)
      },
      form,
    )
  }

  /**
   * Durable first: the snapshot's file and record, then what is behind it in the log; then the
   * state.
   */
  install(snapshot: Snapshot, write: DurableWrite, done: () => void): void {
    const { log, loop, logWriter, snapshots, wal } = this.#member
    this.isReplacing = true
    log.info('applying snapshot', {
      'current-snapshot-index': snapshots.savedIndex,
      'current-applied-index': loop.appliedIndex,
      ...incoming(snapshot),
    })
    failpoint('raftBeforeSaveSnap')
    wal.saveSnapshot(snapshot, (failure) => {
      if (failure !== undefined) {
        this.#fail('failed to save Raft snapshot', failure)
        return
      }
      failpoint('raftAfterSaveSnap')
      // With the snapshot's record the segments in front of it were let go.
      failpoint('raftAfterWALRelease')
      logWriter.write(write, () =>
        passFailpoint('applyBeforeOpenSnapshot', () => this.#replace(snapshot, done)),
      )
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

  #replace(snapshot: Snapshot, done: () => void): void {
    const { installState, log, reactions, snapshots } = this.#member
    // The snapshot is in the WAL and its content is staged: the next start installs it.
    if (this.#member.isStopped) return
    this.#afterReplacement = []
    installState(snapshot, (problem, state) => {
      if (state !== undefined) log.info('applySnapshot: opened snapshot backend')
      failpoint('applyAfterOpenSnapshot')
      if (problem !== undefined || state === undefined) {
        this.#fail('failed to apply the snapshot', problem)
        this.#endReplacement()
        return
      }
      if (this.#member.isStopped) {
        state.backend.close(() => this.#endReplacement())
        return
      }
      this.#endReplacement()
      this.isReplacing = false
      snapshots.savedIndex = snapshot.metadata.index
      reactions.onReplaced(state, snapshot)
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

  /** A stop closes the log under what still waits for it. */
  #fail(message: string, cause: unknown): void {
    if (!this.#member.logWriter.isClosed) this.#member.reactions.onFatal(message, cause)
  }
}
