import { isNoSpace } from '../../base/no-space.js'
import type { Backend } from '../../store/backend/backend.js'
import type { CurrentState } from '../current-state.js'
import type { MemberOptions } from '../member-options.js'
import type { LogMessages } from '../observe/log-messages.js'
import type { RaftLoop } from '../raft/raft-loop.js'
import type { RunState } from '../run-state.js'
import type { SnapshotExchange } from '../snapshot/snapshot-exchange.js'

/** The scrub verifies one chunk of the segments at this interval, which is about 5 MB/s. */
const SCRUB_CHUNK_INTERVAL_MS = 100
/** Delay of the first scrub after a start, and the pause between two scrubs. */
const SCRUB_DELAY_MS = 60_000
const SCRUB_PAUSE_MS = 24 * 3_600_000
/** Delay before merges that did not fit on the disk are tried again. */
const MERGE_RETRY_MS = 2000

interface BackendMaintenanceOptions
  extends Pick<MemberOptions, 'clock' | 'every' | 'log' | 'observer' | 'settings'> {
  readonly current: Pick<CurrentState, 'state'>
  readonly runState: Pick<RunState, 'isStopped'>
  readonly events: Pick<LogMessages, 'defragmented' | 'defragmenting'>
  readonly loop: Pick<RaftLoop, 'writeDeferred'>
  readonly exchange: Pick<SnapshotExchange, 'isReplacing'>
}

/**
 * Flushes the backend, applies its backpressure to the Raft loop, and schedules its merges, scrubs
 * and defragmentations.
 */
export class BackendMaintenance {
  readonly #options: BackendMaintenanceOptions
  isDefragmenting = false
  /** The backend and the compaction for which merges were last started. */
  #reclaimed: { readonly backend: Backend; readonly revision: number } | undefined
  #scrubDueMs = 0
  #mergeRetryMs = Number.POSITIVE_INFINITY

  constructor(options: BackendMaintenanceOptions) {
    this.#options = options
  }

  /** Starts the periodic work, which runs until the member stops. */
  start(): void {
    const { clock, current, every, exchange, runState, settings } = this.#options
    this.#scrubDueMs = clock.monotonicMs() + SCRUB_DELAY_MS
    every(settings.backendBatchIntervalMs, () => {
      if (runState.isStopped || exchange.isReplacing) return
      if (current.state.backend.isDirty) this.#flush()
      this.#maybeReclaim()
    })
    every(SCRUB_CHUNK_INTERVAL_MS, () => {
      if (runState.isStopped || exchange.isReplacing) return
      // A compaction adds changes to the backend's batch although no entry is applied, so a flush
      // can become due here.
      if (current.state.backend.isFlushDue) this.#flush()
      this.#maybeScrub()
    })
  }

  /**
   * Merges segments on three occasions: after each compaction, once after a restart or a snapshot
   * for the garbage that it has left, and when redundant data is corrupt.
   */
  #maybeReclaim(): void {
    const { backend, store } = this.#options.current.state
    const revision = store.finishedCompactRevision
    for (let damage = backend.takeDamage(); damage !== undefined; damage = backend.takeDamage()) {
      const { path, offset, reason: error } = damage
      this.#options.log.warn('rewriting a segment with corrupt redundant data; check the disk', {
        path,
        offset,
        error,
      })
      this.#reclaimed = undefined
    }
    const { clock, log } = this.#options
    const isRetry = this.#reclaimed?.backend === backend && this.#reclaimed.revision === revision
    if (isRetry && clock.monotonicMs() < this.#mergeRetryMs) return
    this.#mergeRetryMs = Number.POSITIVE_INFINITY
    this.#reclaimed = { backend, revision }
    backend.reclaim((failure) => {
      if (failure === undefined || backend.rows.isClosed) return
      const fields = { error: failure.message }
      if (!isNoSpace(failure)) {
        log.warn('failed to merge segments; retrying after the next compaction', fields)
        return
      }
      this.#mergeRetryMs = clock.monotonicMs() + MERGE_RETRY_MS
      if (!isRetry) log.warn('postponed merging segments until the disk has space', fields)
    })
  }

  #maybeScrub(): void {
    const nowMs = this.#options.clock.monotonicMs()
    if (nowMs < this.#scrubDueMs) return
    const isFinished = this.#options.current.state.backend.scrubSome()
    this.#scrubDueMs = isFinished
      ? nowMs + SCRUB_PAUSE_MS
      : this.#scrubDueMs + SCRUB_CHUNK_INTERVAL_MS
  }

  /** Flushes if the applied entries have filled a batch. */
  onApplied(): void {
    if (this.#options.current.state.backend.isFlushDue) this.#flush()
  }

  /**
   * Whether the backend accepts more changes. If not, it is flushed and `resume` is called
   * afterwards. No entry is applied until then, which slows down new proposals.
   */
  keepsUp(resume: () => void): boolean {
    const { loop } = this.#options
    const { state } = this.#options.current
    if (!state.backend.isOverloaded) return true
    loop.writeDeferred()
    state.backend.flush(false, resume)
    return false
  }

  /** The WAL is written first, so that a restart never finds the backend ahead of it. */
  #flush(): void {
    this.#options.loop.writeDeferred()
    this.#options.current.state.backend.flush(false)
  }

  /** Rewrites the backend's files to reclaim free space, while the member keeps serving. */
  defragment(done: (failure: Error | undefined) => void): void {
    const { clock, events, observer } = this.#options
    const { state } = this.#options.current
    const { sizeBytes, inUseBytes } = state.backend
    const before = { sizeBytes, inUseBytes }
    const startedMs = clock.monotonicMs()
    events.defragmenting(before)
    this.isDefragmenting = true
    state.backend.defragment((failure) => {
      this.isDefragmenting = false
      const tookMs = clock.monotonicMs() - startedMs
      if (failure === undefined) {
        events.defragmented(before, this.#options.current.state.backend, tookMs)
        observer?.worked('defragmentation', tookMs)
      }
      done(failure)
    })
  }
}
