import { buggify } from '../../base/fault-injection/buggify.js'
import type { Revision } from '../../base/ids.js'
import type { MvccStore } from '../../core/mvcc/mvcc-store.js'
import { quotaUsedBytes } from '../admission/quota.js'
import type { CurrentState } from '../current-state.js'
import type { SpaceMonitor } from '../health/space-monitor.js'
import type { MemberOptions } from '../member-options.js'
import type { LogMessages } from '../observe/log-messages.js'
import type { SnapshotExchange } from '../snapshot/snapshot-exchange.js'
import type { TenantMetrics } from '../tenants/tenants.js'

/** A compaction waits at least this long for a client that has stopped reading a response, ms. */
const IDLE_READER_MS = 1000
/** A compaction waits at most this long for clients that read slowly, ms. */
const SLOW_READER_MS = 30_000
/** Above this fraction of a limit, waiting that long could make the member reject writes. */
const URGENT_SHARE = 0.85
/**
 * To keep up with writes, a compaction batch grows by this many rows for each row that was written
 * since the previous batch.
 */
const ROWS_PER_WRITTEN_ROW = 4
/** A batch that has grown in this way is at most this multiple of `compactionBatchLimit`. */
const BATCH_GROWTH_MAX = 16

interface Waiter {
  readonly revision: number
  readonly done: () => void
}

export interface CompactorOptions
  extends Pick<
    MemberOptions,
    'clock' | 'log' | 'memoryMonitor' | 'observer' | 'scheduler' | 'settings'
  > {
  readonly current: Pick<CurrentState, 'state'>
  readonly events: Pick<LogMessages, 'compacted'>
  readonly exchange: Pick<SnapshotExchange, 'isReplacing'>
  readonly space?: Pick<SpaceMonitor, 'isLow'> | undefined
  readonly tenantMetrics: () => readonly TenantMetrics[]
}

const writtenRowCount = (store: MvccStore): number => store.revisionCount + store.freedRowCount

const isHistoryNearlyFull = ({ historyBytes, tenant }: TenantMetrics): boolean =>
  historyBytes > (tenant.limits.maxHistoryBytes ?? Number.POSITIVE_INFINITY) * URGENT_SHARE

/** Runs MVCC compactions in batches between other work, and reports their completion. */
export class Compactor {
  readonly #options: CompactorOptions
  #waiters: Waiter[] = []
  /** When the running compaction deleted its first rows, monotonic ms. */
  #startedMs: number | undefined
  /** While the compaction waits: since when, and when the readers were last checked. */
  #blocked: { readonly sinceMs: number; checkedMs: number } | undefined
  /** The number of rows written since startup, as of the time when the next batch was scheduled. */
  #writtenRowCount = 0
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
    this.#writtenRowCount = writtenRowCount(state.store)
    scheduler.later(settings.compactionSleepMs, () => {
      this.#isScheduled = false
      this.#runBatch()
    })
  }

  /** Calls `done` once all rows below the revision are deleted (a `physical` compaction). */
  whenFinished(revision: Revision, done: () => void): void {
    // A compaction at revision 0 has nothing to delete, and never runs.
    if (revision <= Math.max(0, this.#options.current.state.store.finishedCompactRevision)) done()
    else this.#waiters.push({ revision, done })
  }

  stop(): void {
    this.#isStopped = true
    this.#waiters = []
  }

  #runBatch(): void {
    if (this.#isStopped) return
    const { exchange } = this.#options
    const { state } = this.#options.current
    const rowsMax = buggify('member/compact-one-row') ? 1 : this.#batchRows(state.store)
    // Skip the batch if a received snapshot is about to replace the MVCC store.
    if (state.store.isCompacting && !exchange.isReplacing) this.#compactSome(state.store, rowsMax)
    const finished = state.store.finishedCompactRevision
    const ready = this.#waiters.filter((waiter) => waiter.revision <= finished)
    this.#waiters = this.#waiters.filter((waiter) => waiter.revision > finished)
    for (const waiter of ready) waiter.done()
    this.poke()
  }

  #batchRows(store: MvccStore): number {
    const { compactionBatchLimit: limit, compactionKeepsUp } = this.#options.settings
    if (!compactionKeepsUp) return limit
    // The count restarts from 0 when a snapshot replaces the MVCC store.
    const writtenRows = Math.max(0, writtenRowCount(store) - this.#writtenRowCount)
    return Math.min(limit + writtenRows * ROWS_PER_WRITTEN_ROW, limit * BATCH_GROWTH_MAX)
  }

  #compactSome(store: MvccStore, rowsMax: number): void {
    const { clock, observer } = this.#options
    const { finishedCompactRevision, freedRowCount } = store
    const startedMs = clock.monotonicMs()
    if (store.compactSome(rowsMax) === 'waiting') {
      this.#revokeStalledReads(store, startedMs)
      return
    }
    this.#blocked = undefined
    const endedMs = clock.monotonicMs()
    this.#startedMs ??= startedMs
    observer?.compactionPaused(endedMs - startedMs, store.freedRowCount - freedRowCount)
    if (store.finishedCompactRevision === finishedCompactRevision) return
    this.#onFinished(store, endedMs - this.#startedMs)
    this.#startedMs = undefined
  }

  /** Whether the member rejects writes, or soon will, until a compaction has freed rows. */
  get #isUrgent(): boolean {
    const { current, memoryMonitor, settings, space, tenantMetrics } = this.#options
    return (
      space?.isLow === true ||
      memoryMonitor?.isShortOfMemory === true ||
      (memoryMonitor?.usedShare ?? 0) > URGENT_SHARE ||
      current.state.alarms.isActive('NOSPACE') ||
      quotaUsedBytes(current.state, settings) > settings.quotaBytes * URGENT_SHARE ||
      tenantMetrics().some(isHistoryNearlyFull)
    )
  }

  /** Keeps a client that does not read its response from blocking the compaction. */
  #revokeStalledReads(store: MvccStore, nowMs: number): void {
    this.#blocked ??= { sinceMs: nowMs, checkedMs: Number.NEGATIVE_INFINITY }
    if (nowMs - this.#blocked.checkedMs < IDLE_READER_MS) return
    this.#blocked.checkedMs = nowMs
    const idle = this.#isUrgent ? 'idle' : 'idle-watchers'
    const count = store.revokeHolds(nowMs - this.#blocked.sinceMs < SLOW_READER_MS ? idle : 'all')
    if (count === 0) return
    this.#options.log.warn('aborted responses to slow clients, which blocked a compaction', {
      responses: count,
    })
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
