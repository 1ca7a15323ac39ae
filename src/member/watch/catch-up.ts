import { buggify, mark, threshold } from '../../base/fault-injection/buggify.js'
import { invariant } from '../../base/invariant.js'
import type { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import type { Log } from '../../ports/log.js'
import { CatchUpBatch } from './catch-up-batch.js'
import { CatchUpOrder } from './catch-up-order.js'
import type { EventDelivery } from './event-delivery.js'
import type { EventList } from './event-list.js'
import type { PermissionRecheck } from './permission-recheck.js'
import { SharedEvent } from './shared-event.js'
import type { WatchHistory } from './watch-history.js'
import {
  CATCH_UP_BYTES_MAX,
  CATCH_UP_EVENTS_MAX,
  EVENT_OVERHEAD_BYTES,
  PASS_BYTES_MAX,
  PASSES_PER_READ_MAX,
  READS_PER_RESPONSE_MAX,
  RESPONSE_BUDGET_SHARE,
  RESPONSE_BYTES_MAX,
  RESPONSE_BYTES_MIN,
  REVISION_BUDGET_SHARE,
  REVISION_BYTES_MIN,
  STREAM_BYTES_MAX,
  shortageFactor,
  WAITING_BYTES_MAX,
  WATCHERS_PER_PASS_MAX,
} from './watch-limits.js'
import type { Watcher } from './watcher.js'
import type { WatcherSets } from './watcher-sets.js'

/** Events whose previous key-values share one asynchronous read. */
const PREVIOUS_CHUNK_EVENTS = 1000
/**
 * If a batch has more watchers per stream than this, its size is limited to the send queue of one
 * stream.
 */
const CROWDED_WATCHERS = 16
const OVERSIZED =
  'etcdserver: the events of one revision do not fit into the memory budget; ' +
  'watch fewer keys, omit prev_kv, or raise --memory-limit'

const watchersPerPass = (): number => threshold('watch/watchers-per-pass', WATCHERS_PER_PASS_MAX)

interface CatchUpOptions {
  readonly history: WatchHistory
  /** Catching up pauses while queued output has exhausted it. */
  readonly budget: MemoryBudget
  readonly log: Log | undefined
  readonly watchers: WatcherSets
  readonly delivery: EventDelivery
  readonly permissions: Pick<PermissionRecheck, 'maySee'>
  /** Maximum number of distinct revisions in one response. */
  readonly revisionsMax: number
  /** The newest revision that was delivered to the synced watchers. */
  readonly revision: () => number
  /** Total bytes queued on blocked streams. */
  readonly waitingBytes: () => number
  /** Called when a read has finished and `pass` has more to do. */
  readonly onWork: () => void
}

/**
 * Catches up unsynced watchers: from the recent events in memory if those reach back far enough,
 * otherwise from the MVCC store. One read at a time is in flight, and watchers at nearby revisions
 * share it.
 */
export class CatchUp {
  readonly #history: WatchHistory
  readonly #budget: MemoryBudget
  readonly #log: Log | undefined
  readonly #watchers: WatcherSets
  readonly #delivery: EventDelivery
  readonly #permissions: Pick<PermissionRecheck, 'maySee'>
  readonly #revisionsMax: number
  readonly #revisionNow: () => number
  readonly #waitingBytes: () => number
  readonly #onWork: () => void
  readonly #order = new CatchUpOrder()
  /** The watchers of the read in flight. */
  #reading: ReadonlySet<Watcher> | undefined
  /**
   * The batches that are being sent. Each advances by one step per pass, and no other batch begins
   * meanwhile.
   */
  #sending: Iterator<void>[] = []
  /** A batch with a large revision, kept for watchers that wait for their stream or for memory. */
  #kept: CatchUpBatch | undefined
  /** Incremented when the MVCC store is replaced, so that reads of the old one are discarded. */
  #generation = 0

  constructor(options: CatchUpOptions) {
    this.#history = options.history
    this.#budget = options.budget
    this.#log = options.log
    this.#watchers = options.watchers
    this.#delivery = options.delivery
    this.#permissions = options.permissions
    this.#revisionsMax = options.revisionsMax
    this.#revisionNow = options.revision
    this.#waitingBytes = options.waitingBytes
    this.#onWork = options.onWork
  }

  /** Whether a read of the MVCC store is in flight. */
  get isReading(): boolean {
    return this.#reading !== undefined
  }

  /** Whether `pass` should be called at once. */
  get hasWork(): boolean {
    if (this.#sending.length > 0) return true
    return this.#watchers.behind.size > 0 && !this.isReading && !this.isPaused
  }

  /** Whether watchers wait for clients to read the queued output. Nothing signals the end. */
  get isPaused(): boolean {
    return this.#watchers.behind.size > 0 && this.#budget.isExhausted('output')
  }

  /** Abandons the read in flight. */
  restart(): void {
    this.#generation++
    this.#sending = []
    this.#reading = undefined
    this.#kept = undefined
  }

  /**
   * Frees the kept batch once no watcher can need it. This cannot wait for the next pass, because
   * there may be none.
   */
  onWatcherRemoved(): void {
    if (this.#watchers.unsyncedCount === 0) this.#kept = undefined
  }

  /**
   * Serves up to WATCHERS_PER_PASS_MAX unsynced watchers from the events in memory, and starts a
   * read of the MVCC store for others. Linear in the number of unsynced watchers.
   */
  pass(): void {
    const steps = this.#sending.shift()
    if (steps !== undefined) {
      this.#sendSome(steps)
      return
    }
    if (this.#kept !== undefined) this.#sendSome(this.#serve(this.#kept))
    if (this.isPaused || this.#sending.length > 0) return
    const near: Watcher[] = []
    let far: Watcher[] = []
    const { compactedRevision } = this.#history
    const countMax = buggify('watch/one-watcher') ? 1 : watchersPerPass()
    let cancelledCount = 0
    for (const watcher of this.#watchers.behind) {
      if (near.length + cancelledCount >= countMax) break
      if (watcher.stream.isBlocked) this.#watchers.park(watcher)
      else if (watcher.nextRevision < compactedRevision && !this.#watchers.isProtected(watcher)) {
        cancelledCount++
        watcher.stream.cancelCompacted(watcher, compactedRevision)
      } else if (this.#reading?.has(watcher) === true) continue
      else if (watcher.nextRevision >= this.#watchers.recent.coversFrom) near.push(watcher)
      else if (!this.isReading) far.push(watcher)
    }
    if (!this.#maybeServeFromMemory(near) && !this.isReading) far = far.concat(near)
    if (far.length === 0) return
    const limits = { span: this.#revisionsMax, countMax: countMax * PASSES_PER_READ_MAX }
    const chosen = this.#order.choose(far, limits)
    // The new batch may replace the kept batch, so it also serves the watchers that are waiting for
    // the kept batch.
    const from = lowestRevision(chosen)
    const waiting = unservedOf(this.#kept).filter(
      ({ nextRevision }) => nextRevision >= from && nextRevision < from + limits.span,
    )
    this.#readFor([...new Set([...chosen, ...waiting])].slice(0, limits.countMax))
  }

  /** Returns false if the previous key-values are too slow or too large to read at once. */
  #maybeServeFromMemory(watchers: readonly Watcher[]): boolean {
    if (watchers.length === 0) return true
    mark('watch/from-memory')
    const batch = this.#begin(watchers)
    const events = this.#watchers.recent.since(lowestRevision(watchers))
    const mustWait = (shared: SharedEvent): boolean =>
      this.#history.isReadBudgetSpent && batch.readsPrevious(shared)
    if (typeof batch.take(events, this.#revisionNow() + 1, mustWait) === 'number') return false
    if (batch.isOversized) return false
    this.#sendSome(this.#serve(batch))
    return true
  }

  get #revisionBytesMax(): number {
    const bytes = Math.max(REVISION_BYTES_MIN, this.#budget.bytesMax * REVISION_BUDGET_SHARE)
    return bytes * shortageFactor(this.#budget)
  }

  get #budgetShareBytes(): number {
    return this.#budget.bytesMax * RESPONSE_BUDGET_SHARE * shortageFactor(this.#budget)
  }

  #begin(watchers: readonly Watcher[]): CatchUpBatch {
    // Responses that a blocked stream cannot take are discarded, and their events are read again.
    const streamCount = new Set(watchers.map(({ stream }) => stream)).size
    const isCrowded = watchers.length > Math.min(watchersPerPass(), CROWDED_WATCHERS * streamCount)
    const budget = Math.min(
      isCrowded ? STREAM_BYTES_MAX : RESPONSE_BYTES_MAX,
      this.#budgetShareBytes,
      WAITING_BYTES_MAX - this.#waitingBytes(),
    )
    return new CatchUpBatch(watchers, {
      revisionsMax: this.#revisionsMax,
      bytesMax: Math.max(RESPONSE_BYTES_MIN, budget),
      revisionBytesMax: this.#revisionBytesMax,
      fieldOf: (shared, wantsPrevious, isSentOnce) =>
        this.#delivery.fieldOf(shared, wantsPrevious, isSentOnce),
    })
  }

  /**
   * Reads the MVCC store for all these watchers, from the lowest revision that any of them needs.
   */
  #readFor(watchers: readonly Watcher[]): void {
    mark('watch/from-store')
    this.#reading = new Set(watchers)
    this.#readFrom(this.#begin(watchers), { from: lowestRevision(watchers), fromSub: 0 }, 1)
  }

  /** `readCount` counts the reads for this batch, including this one. */
  #readFrom(
    batch: CatchUpBatch,
    { from, fromSub }: Readonly<{ from: number; fromSub: number }>,
    readCount: number,
  ): void {
    const generation = this.#generation
    this.#history.eventsSince(
      {
        from,
        fromSub,
        // The rest of a split revision is read alone, so that the batch can end after it.
        to: fromSub > 0 ? from : this.#history.currentRevision,
        revisionsMax: buggify('watch/one-revision') ? 1 : this.#revisionsMax,
        bytesMax: buggify('watch/few-bytes')
          ? 1
          : threshold('watch/catch-up-bytes', CATCH_UP_BYTES_MAX),
        eventsMax: Math.min(
          threshold('watch/catch-up-events', CATCH_UP_EVENTS_MAX),
          Math.ceil(this.#budgetShareBytes / EVENT_OVERHEAD_BYTES),
        ),
        // Ranges with too many events for the first read are unlikely to suit a later one.
        ranges: readCount === 1 ? batch.ranges : undefined,
      },
      (outcome) => {
        if (generation !== this.#generation) return
        if (outcome.kind === 'events') {
          const { nextRevision, nextSub = 0 } = outcome
          invariant(nextRevision > from || nextSub > fromSub, 'a catch-up read makes progress')
          const events = outcome.events.map((event) => new SharedEvent(event))
          this.#take(batch, events, nextRevision, () => this.#continue(batch, nextSub, readCount))
          return
        }
        // Earlier reads can be sent if they are complete. A watcher still below a compaction is
        // cancelled later, and the watchers of a closed store continue in its replacement.
        if (outcome.kind === 'compacted' && batch.nextRevision === 0)
          this.#cancelBelow(batch, from, outcome.compactRevision)
        this.#endRead(batch.isIncomplete ? undefined : batch)
      },
    )
  }

  /** Adds the events that follow those of the last read, or ends the batch. */
  #continue(batch: CatchUpBatch, fromSub: number, readCount: number): void {
    const { recent } = this.#watchers
    const from = batch.nextRevision
    if (fromSub === 0 && from >= recent.coversFrom) {
      this.#take(batch, recent.since(from), this.#revisionNow() + 1, () => this.#endRead(batch))
      return
    }
    // Setting up a new batch costs about as much as one read for each pass that its watchers need.
    const isWorthContinuing = readCount * watchersPerPass() < (this.#reading?.size ?? 0)
    // If the unsynced watchers have closed meanwhile, there may be no events after those read.
    const mayContinue =
      recent.isKeeping &&
      readCount < threshold('watch/reads-per-response', READS_PER_RESPONSE_MAX) &&
      (isWorthContinuing || !this.#isAnyWaiting(from))
    if (fromSub > 0 || mayContinue) this.#readFrom(batch, { from, fromSub }, readCount + 1)
    else this.#endRead(batch)
  }

  /**
   * Whether any unsynced watcher gains nothing from the reads so far, which have reached
   * `nextRevision`.
   */
  #isAnyWaiting(nextRevision: number): boolean {
    for (const watcher of this.#watchers.behind) {
      if (this.#reading?.has(watcher) !== true || watcher.nextRevision >= nextRevision) return true
    }
    return false
  }

  /**
   * Adds events to the batch. Ends the read if the batch is then full, and calls `next` otherwise.
   * Once the disk has been slow, the previous key-values are read asynchronously, in chunks.
   */
  #take(
    batch: CatchUpBatch,
    events: readonly SharedEvent[],
    nextRevision: number,
    next: () => void,
  ): void {
    const generation = this.#generation
    let isSlow = false
    const mustWait = (shared: SharedEvent): boolean =>
      (isSlow || this.#history.isReadBudgetSpent) && batch.readsPrevious(shared)
    this.#budget.recordGarbage(events.length * EVENT_OVERHEAD_BYTES)
    const resume = (start: number): void => {
      batch.revisionBytesMax = this.#revisionBytesMax
      batch.isShortOfMemory = this.#budget.isShortOfMemory
      const taken = batch.take(events, nextRevision, mustWait, start)
      if (batch.hasLargeRevision) this.#kept = undefined
      if (taken === true) next()
      else if (taken === false) this.#endRead(batch)
      else readPrevious(taken)
    }
    const readPrevious = (start: number): void => {
      isSlow = true
      const chunk = events.slice(start, start + PREVIOUS_CHUNK_EVENTS).filter(mustWait)
      const wanted = chunk.map(({ event }) => event)
      this.#history.prevKvs(wanted, (values) => {
        if (generation !== this.#generation) return
        // The store has closed, and the batch may end in the middle of a revision.
        if ('kind' in values) this.#endRead(undefined)
        else {
          for (const [at, value] of values.entries()) chunk[at]?.withPrevious(() => value)
          resume(start)
        }
      })
    }
    resume(0)
  }

  #endRead(batch: CatchUpBatch | undefined): void {
    if (batch?.isOversized === true) this.#sending.push(this.#shrink(batch))
    else {
      if (batch !== undefined) this.#sendSome(this.#serve(batch))
      this.#reading = undefined
    }
    if (this.hasWork) this.#onWork()
  }

  #sendSome(steps: Iterator<void>): void {
    if (steps.next().done === false) this.#sending.push(steps)
  }

  /**
   * Handles an oversized batch. Cancels the watchers whose own events take more than half of the
   * limit. If none is cancelled, repeats the read for half of the batch's watchers.
   */
  *#shrink(batch: CatchUpBatch): Generator<void> {
    const { length: countBefore } = unservedOf(batch)
    let revision = 0
    for (const group of batch.groups) {
      yield
      if (2 * batch.memoryOf(batch.eventsOf(group)) <= batch.revisionBytesMax) continue
      for (const watcher of group.watchers) {
        // This watcher's events may fit in a later batch whose streams all send without a copy.
        if (watcher.stream.isZeroCopy && !batch.isZeroCopy) continue
        if (!isWaitingAt(watcher, group.from)) continue
        this.#budget.recordRejection('output')
        // The cancellation also reports a compaction. Most clients ignore the reason, but their
        // applications list the keys again after a compaction.
        revision = group.lastRevision
        watcher.stream.cancelWithReason(watcher, OVERSIZED, revision + 1)
      }
    }
    if (revision > 0)
      this.#log?.warn('cancelled watches of an oversized revision', { revision, reason: OVERSIZED })
    const rest = unservedOf(batch)
    if (rest.length < Math.max(2, countBefore)) this.#reading = undefined
    else this.#readFor(rest.slice(0, rest.length >> 1))
  }

  #cancelBelow(batch: CatchUpBatch, from: number, compactRevision: number): void {
    for (const { watchers } of batch.groups) {
      for (const watcher of watchers) {
        if (watcher.state !== 'behind' || this.#watchers.isProtected(watcher)) continue
        if (watcher.nextRevision > from && watcher.nextRevision >= compactRevision) continue
        watcher.stream.cancelCompacted(watcher, compactRevision)
      }
    }
  }

  /**
   * Sends the batch to its watchers, and yields after as many as one pass serves. Some may have
   * closed or become blocked in the meantime.
   */
  *#serve(batch: CatchUpBatch): Generator<void> {
    const bytesMax = threshold('watch/pass-bytes', PASS_BYTES_MAX)
    let count = 0
    let bytes = 0
    if (batch.hasLargeRevision) this.#kept = batch
    for (const group of batch.groups) {
      // Skip a group that the batch has not reached, so that its watchers keep their position in
      // the queue.
      if (batch.nextOf(group) === group.from && group.from <= this.#revisionNow()) continue
      let content: EventList | undefined
      for (const watcher of group.watchers) {
        if (count >= watchersPerPass() || bytes >= bytesMax) {
          yield
          count = 0
          bytes = 0
        }
        if (watcher.state !== 'behind' || watcher.nextRevision !== group.from) continue
        // The remaining watchers keep their positions.
        if (this.isPaused) return
        if (watcher.stream.isBlocked && (group.events.count > 0 || batch.hasLargeRevision)) {
          this.#watchers.park(watcher)
          continue
        }
        count++
        if (!this.#permissions.maySee(watcher)) continue
        if (content === undefined) bytes += batch.scannedCount
        content ??= batch.eventsOf(group)
        if (content.bytes > 0) {
          if (watcher.stream.isBlocked) continue
          const revision = Math.max(this.#revisionNow(), batch.nextRevision - 1)
          this.#delivery.sendMany(watcher, content, revision)
          bytes += content.bytes
          // Unlike a live response, a catch-up response can end before the revision in its header.
          watcher.sentRevision = group.lastRevision
        }
        this.#advance(watcher, batch.nextOf(group))
      }
    }
    if (unservedOf(this.#kept).length === 0) this.#kept = undefined
  }

  #advance(watcher: Watcher, nextRevision: number): void {
    watcher.nextRevision = nextRevision
    if (nextRevision > this.#revisionNow()) this.#watchers.sync(watcher)
    else this.#watchers.moveToBack(watcher)
  }
}

const isWaitingAt = ({ state, nextRevision }: Watcher, revision: number): boolean =>
  nextRevision === revision && (state === 'behind' || state === 'parked')

/** The watchers of a batch that are still at the revision at which the batch began. */
const unservedOf = (batch: CatchUpBatch | undefined): Watcher[] =>
  [...(batch?.groups ?? [])].flatMap(({ watchers, from }) =>
    watchers.filter((watcher) => isWaitingAt(watcher, from)),
  )

function lowestRevision(watchers: readonly Watcher[]): number {
  let lowest = Number.POSITIVE_INFINITY
  for (const watcher of watchers) lowest = Math.min(lowest, watcher.nextRevision)
  return lowest
}
