import { failpoint } from '../../base/fault-injection/failpoints.js'
import { invariant } from '../../base/invariant.js'
import type { Entry, HardState } from '../../wire/raftpb.js'
import type { CurrentState } from '../current-state.js'
import type { MemberOptions } from '../member-options.js'
import type { OnFatal } from '../ports.js'
import type { Leadership } from './leadership.js'

/** The contents of one WAL write. */
export interface DurableWrite {
  readonly hardState: HardState | undefined
  readonly entries: readonly Entry[]
  /** Whether the write must be fsynced before it completes. */
  readonly mustSync: boolean
}

export interface WalWriterOptions extends Pick<MemberOptions, 'tracer' | 'wal'> {
  readonly current: Pick<CurrentState, 'confState'>
  readonly leadership: Pick<Leadership, 'isLeader'>
  readonly onFatal: OnFatal
  /** A write starts. The returned function, if any, is called when it has completed. */
  readonly onWrite?: (entries: readonly Entry[]) => (() => void) | undefined
}

/** Writes Raft's entries and hard state to the WAL. A failed write is fatal. */
export class WalWriter {
  readonly #options: WalWriterOptions
  isClosed = false
  /** Writes since startup, which complete in order. Read-only for other classes. */
  startedCount = 0
  completedCount = 0

  constructor(options: WalWriterOptions) {
    this.#options = options
  }

  write(write: DurableWrite, done: () => void): void {
    // A write that follows a snapshot can arrive after the WAL was closed; nothing waits for it.
    if (this.isClosed) return
    const { leadership, onFatal, tracer, wal } = this.#options
    const { confState } = this.#options.current
    // With a single voter, etcd syncs the WAL before it applies an entry, as no other member has
    // it.
    const isAlone = leadership.isLeader && confState.voters.length === 1
    if (write.entries.length > 0 && isAlone) failpoint('raftBeforeSaveWaitWalSync')
    failpoint('raftBeforeSave')
    const written = tracer?.writing(write.entries)
    const sampled = this.#options.onWrite?.(write.entries)
    invariant(write.mustSync || write.entries.length === 0, 'entries are written with a sync')
    const earlierCount = this.startedCount++
    wal.save(write, (failure) => {
      if (failure !== undefined) {
        onFatal('failed to save Raft hard state and entries', failure)
        return
      }
      invariant(this.completedCount === earlierCount, 'WAL writes complete in order, each once')
      this.completedCount++
      sampled?.()
      written?.()
      failpoint('raftAfterSave')
      done()
    })
  }

  /** Flushes and closes the WAL. `done` is called even if that fails. */
  close(done: () => void): void {
    this.isClosed = true
    const { onFatal, wal } = this.#options
    wal.close((failure) => {
      if (failure !== undefined) onFatal('failed to flush and close the WAL', failure)
      done()
    })
  }
}
