import { failpoint } from '../base/failpoints.js'
import type { Entry, HardState } from '../wire/raftpb.js'
import type { CurrentState } from './current-state.js'
import type { Leadership } from './leadership.js'
import type { MemberOptions } from './member-options.js'
import type { OnFatal } from './member-parts.js'

/** What is written in one durable step. */
export interface DurableWrite {
  readonly hardState: HardState | undefined
  readonly entries: readonly Entry[]
  /** Whether it must be on disk, not only written, before `done`. */
  readonly mustSync: boolean
}

export interface LogWriterOptions extends Pick<MemberOptions, 'tracer' | 'wal'> {
  readonly current: Pick<CurrentState, 'confState'>
  readonly leadership: Pick<Leadership, 'isLeader'>
  readonly onFatal: OnFatal
}

/** Makes durable what the Raft core asks for. A write that fails ends the member. */
export class LogWriter {
  readonly #options: LogWriterOptions
  isClosed = false

  constructor(options: LogWriterOptions) {
    this.#options = options
  }

  write(write: DurableWrite, done: () => void): void {
    // What was to follow a snapshot may come only after the log was closed: no one waits for it.
    if (this.isClosed) return
    const { leadership, onFatal, tracer, wal } = this.#options
    const { confState } = this.#options.current
    // Where etcd has to have an entry on disk before it may apply it: no other member has it.
    const isAlone = leadership.isLeader && confState.voters.length === 1
    if (write.entries.length > 0 && isAlone) failpoint('raftBeforeSaveWaitWalSync')
    failpoint('raftBeforeSave')
    const written = tracer?.writing(write.entries)
    wal.save(write, (failure) => {
      if (failure !== undefined) {
        onFatal('failed to save Raft hard state and entries', failure)
        return
      }
      written?.()
      failpoint('raftAfterSave')
      done()
    })
  }

  /** Writes what still waits in memory; `done` comes in any case. */
  close(done: () => void): void {
    this.isClosed = true
    const { onFatal, wal } = this.#options
    wal.close((failure) => {
      if (failure !== undefined) onFatal('failed to write the end of the log', failure)
      done()
    })
  }
}
