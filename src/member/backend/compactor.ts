import { buggify } from '../../base/fault-injection/buggify.js'
import type { Revision } from '../../base/ids.js'
import type { MvccStore } from '../../core/mvcc/mvcc-store.js'
import type { CurrentState } from '../current-state.js'
import type { MemberOptions } from '../member-options.js'
import type { LogMessages } from '../observe/log-messages.js'
import type { SnapshotExchange } from '../snapshot/snapshot-exchange.js'

interface Waiter {
  readonly revision: number
  readonly done: () => void
}

export interface CompactorOptions
  extends Pick<MemberOptions, 'clock' | 'observer' | 'scheduler' | 'settings'> {
  readonly current: Pick<CurrentState, 'state'>
  readonly events: Pick<LogMessages, 'compacted'>
  readonly exchange: Pick<SnapshotExchange, 'isReplacing'>
}

/** Runs MVCC compactions in batches between other work, and reports their completion. */
export class Compactor {
  readonly #options: CompactorOptions
  #waiters: Waiter[] = []
  /** When the running compaction deleted its first rows, monotonic ms. */
  #startedMs: number | undefined
  #isScheduled = false
  #isStopped = false

  constructor(options: CompactorOptions) {
    this.#options = options
  }

  /**
   * Schedules the next batch if a compaction is pending: newly applied, or interrupted by a
   * restart.
   */
  poke(): void {
    const { scheduler, settings } = this.#options
    const { state } = this.#options.current
    if (this.#isScheduled || this.#isStopped || !state.store.isCompacting) return
    this.#isScheduled = true
    scheduler.later(settings.compactionSleepMs, () => {
      this.#isScheduled = false
      this.#runBatch()
    })
  }

  /** Calls `done` once all rows below the revision are deleted (a `physical` compaction). */
  whenFinished(revision: Revision, done: () => void): void {
    if (this.#options.current.state.store.finishedCompactRevision >= revision) done()
    else this.#waiters.push({ revision, done })
  }

  stop(): void {
    this.#isStopped = true
    this.#waiters = []
  }

  #runBatch(): void {
    if (this.#isStopped) return
    const { exchange, settings } = this.#options
    const { state } = this.#options.current
    const rowsMax = buggify('member/compact-one-row') ? 1 : settings.compactionBatchLimit
    // Skip the batch if a received snapshot is about to replace the MVCC store.
    if (state.store.isCompacting && !exchange.isReplacing) this.#compactSome(state.store, rowsMax)
    const finished = state.store.finishedCompactRevision
    const ready = this.#waiters.filter((waiter) => waiter.revision <= finished)
    this.#waiters = this.#waiters.filter((waiter) => waiter.revision > finished)
    for (const waiter of ready) waiter.done()
    this.poke()
  }

  #compactSome(store: MvccStore, rowsMax: number): void {
    const { clock, observer } = this.#options
    const { finishedCompactRevision, freedRowCount } = store
    const startedMs = clock.monotonicMs()
    if (store.compactSome(rowsMax) === 'waiting') return
    const endedMs = clock.monotonicMs()
    this.#startedMs ??= startedMs
    observer?.compactionPaused(endedMs - startedMs, store.freedRowCount - freedRowCount)
    if (store.finishedCompactRevision === finishedCompactRevision) return
    this.#onFinished(store, endedMs - this.#startedMs)
    this.#startedMs = undefined
  }

  /** The last row was deleted. `tookMs` counts from the first batch and includes the pauses. */
  #onFinished(store: MvccStore, tookMs: number): void {
    const { events, observer } = this.#options
    const { state } = this.#options.current
    const revision = store.finishedCompactRevision
    observer?.compactionFinished(tookMs)
    const hash = store.compactionHashes().find((known) => known.revision === revision)?.hash
    events.compacted(revision, tookMs, state.backend, hash)
  }
}
