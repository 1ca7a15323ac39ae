import { threshold } from '../../base/fault-injection/buggify.js'
import { invariant } from '../../base/invariant.js'
import { MemoryBudget, memoryRejection } from '../../base/scheduling/memory-budget.js'
import type { StoreEvent, StoreEvents } from '../../core/mvcc/store-event.js'
import type { Clock, Entropy } from '../../ports/clock.js'
import type { Log } from '../../ports/log.js'
import { affectedWatchers } from './affected-watchers.js'
import { CatchUp } from './catch-up.js'
import { EventDelivery } from './event-delivery.js'
import type { EventList } from './event-list.js'
import { PermissionRecheck } from './permission-recheck.js'
import { ProgressSchedule } from './progress-schedule.js'
import { RecentEvents } from './recent-events.js'
import { ResponseEncoder, type ResponseOrigin } from './response-encoder.js'
import { SharedEvent } from './shared-event.js'
import type { WatchHistory } from './watch-history.js'
import {
  BATCH_EVENTS_MAX,
  BLOCKED_RETRY_MS,
  EVENT_OVERHEAD_BYTES,
  EXHAUSTED_BYTES_MAX,
  FRAGMENT_BYTES,
  LARGE_REVISION_EVENTS,
  LIVE_BUDGET_SHARE,
  LIVE_BYTES_MAX,
  PROGRESS_INTERVAL_MS,
  REMOVALS_PER_PASS_MAX,
  RESPONSE_BUDGET_SHARE,
  REVISIONS_PER_RESPONSE_MAX,
  STREAM_BYTES_MAX,
  STREAM_RESPONSES_MAX,
  shortageFactor,
  WATCH_BYTES,
} from './watch-limits.js'
import type { WatchObserver } from './watch-observer.js'
import { type WatchHost, WatchStream, type WatchStreamOptions } from './watch-stream.js'
import type { Watcher } from './watcher.js'
import { WatcherSets } from './watcher-sets.js'

const watchBytes = (key: string, end: string): number => WATCH_BYTES + key.length + end.length

/** Limits the number of watches. */
interface WatchLimits {
  /** The cancel_reason if another watch on this range must be rejected; otherwise undefined. */
  refusalOfWatch(key: string, end: string): string | undefined
  countWatch(key: string, end: string, by: 1 | -1): void
}

export interface WatchHubOptions extends ResponseOrigin {
  readonly history: WatchHistory
  /** Default: unlimited. */
  readonly budget?: MemoryBudget | undefined
  readonly log?: Log
  /** For the jitter of progress notifications. */
  readonly entropy: Entropy
  /** Default PROGRESS_INTERVAL_MS; raised to PROGRESS_INTERVAL_MS_MIN. */
  readonly progressIntervalMs?: number
  /** Default FRAGMENT_BYTES. */
  readonly fragmentBytes?: number
  /** Default STREAM_BYTES_MAX. */
  readonly streamBytesMax?: number
  /** Default STREAM_RESPONSES_MAX. */
  readonly streamResponsesMax?: number
  /** Default REVISIONS_PER_RESPONSE_MAX. */
  readonly revisionsPerResponseMax?: number
  /** The clock and the observer for latency metrics. By default nothing is measured. */
  readonly times?: { readonly clock: Pick<Clock, 'monotonicMs'>; readonly observer: WatchObserver }
  /** Called when `syncSome` has work. It must not call `syncSome` synchronously. */
  readonly onWork?: () => void
}

/**
 * Delivers the changes of the MVCC store to all watchers.
 *
 * Synced watchers are looked up by key when a transaction is applied. A watcher that starts at a
 * past revision, or whose client does not read, is unsynced: it remembers only its position, and
 * catches up from memory or from the MVCC store. No event is lost, repeated or queued per watcher.
 *
 * A watcher receives each event once and in order, with the events of one revision together. A
 * progress notification never overtakes an event.
 */
export class WatchHub {
  readonly #history: WatchHistory
  readonly #budget: MemoryBudget
  readonly #catchUp: CatchUp
  readonly #delivery: EventDelivery
  readonly #host: WatchHost
  readonly #times: WatchHubOptions['times']
  readonly #onWork: () => void
  readonly #progress: ProgressSchedule
  readonly #streams = new Set<WatchStream>()
  readonly #watchers: WatcherSets
  readonly #permissions = new PermissionRecheck(this.#streams)
  readonly #blocked = new Set<WatchStream>()
  /** Closed streams that still have watchers, and how many may be removed before the next pass. */
  readonly #closing = new Set<WatchStream>()
  #removalsLeft = threshold('watch/removals-per-pass', REMOVALS_PER_PASS_MAX)
  #limits: WatchLimits | undefined = undefined
  /** The newest revision that `notify` was called with. */
  #revision: number
  /** The watchers that match the transaction in `notify`, in order. */
  readonly #touched: Watcher[] = []
  #current: SharedEvent | undefined = undefined
  /**
   * The remaining budget of the transaction in `notify`. Once it is used up, the transaction's
   * watchers become unsynced, and receive its events when they catch up.
   */
  #matchesLeft = 0
  #previousBytesLeft = 0
  readonly #touch = (watcher: Watcher): void => {
    this.#touched.push(watcher)
  }
  readonly #collect = (watcher: Watcher): void => {
    const shared = this.#current as SharedEvent
    this.#matchesLeft--
    if (!watcher.accepts(shared.event)) return
    if (watcher.matched === undefined) {
      watcher.matched = [shared]
      this.#touched.push(watcher)
    } else {
      watcher.matched.push(shared)
    }
  }

  constructor(options: WatchHubOptions) {
    const { history } = options
    const encoder = new ResponseEncoder(options)
    this.#history = history
    const budget = options.budget ?? new MemoryBudget()
    this.#budget = budget
    this.#revision = history.currentRevision
    const revisionsMax =
      options.revisionsPerResponseMax ??
      threshold('watch/response-revisions', REVISIONS_PER_RESPONSE_MAX)
    this.#onWork = options.onWork ?? (() => {})
    this.#times = options.times
    this.#watchers = new WatcherSets({
      recent: new RecentEvents(revisionsMax),
      onFirstBehind: () => {
        if (!this.#catchUp.isReading) this.#onWork()
      },
    })
    this.#delivery = new EventDelivery({
      encoder,
      prevKv: (event) => history.prevKv(event),
      pooledPrevKv: (event) => history.pooledPrevKv(event),
      fragmentBytes: options.fragmentBytes ?? FRAGMENT_BYTES,
    })
    this.#catchUp = new CatchUp({
      history,
      budget,
      log: options.log,
      watchers: this.#watchers,
      delivery: this.#delivery,
      permissions: this.#permissions,
      revisionsMax,
      revision: () => this.#revision,
      waitingBytes: () => {
        let bytes = 0
        for (const stream of this.#blocked) bytes += stream.queuedBytes
        return bytes
      },
      onWork: this.#onWork,
    })
    this.#progress = new ProgressSchedule({
      intervalMs: options.progressIntervalMs ?? PROGRESS_INTERVAL_MS,
      entropy: options.entropy,
    })
    this.#host = {
      encoder,
      budget,
      streamBytesMax: options.streamBytesMax ?? threshold('watch/stream-bytes', STREAM_BYTES_MAX),
      streamResponsesMax:
        options.streamResponsesMax ?? threshold('watch/stream-responses', STREAM_RESPONSES_MAX),
      revision: () => this.#revision,
      nowMs: () => this.#nowMs(),
      answered: (startedMs) => this.#times?.observer.watchAnswered(this.#nowMs() - startedMs),
      add: (watcher) => this.#add(watcher),
      remove: (watcher) => this.#remove(watcher),
      refusalOf: (key, end) =>
        this.#limits?.refusalOfWatch(key, end) ?? this.#memoryRefusal(key, end),
      onBlocked: (stream) => this.#blocked.add(stream),
      onUnblocked: (stream) => {
        this.#blocked.delete(stream)
        this.#watchers.unpark(stream)
      },
      onClosed: (stream) => {
        this.#blocked.delete(stream)
        const wasIdle = this.#closing.size === 0
        this.#closing.add(stream)
        this.#removeClosed()
        if (wasIdle && this.#closing.size > 0) this.#onWork()
      },
    }
  }

  /** Number of open streams. */
  get streamCount(): number {
    return this.#streams.size - this.#closing.size
  }

  /** Number of watchers on all streams. */
  get watcherCount(): number {
    return this.#watchers.count
  }

  /** Number of unsynced watchers. */
  get slowWatcherCount(): number {
    return this.#watchers.unsyncedCount
  }

  /** Approximate number of events queued for clients. Linear in the number of streams. */
  get pendingEventCount(): number {
    let count = 0
    for (const stream of this.#streams) count += stream.pendingEventCount
    return count
  }

  /** Number of events sent since the process started. */
  get eventsSent(): number {
    return this.#delivery.eventsSent
  }

  /** The newest revision that was delivered to the synced watchers. */
  get revision(): number {
    return this.#revision
  }

  /** Sets or removes the limits, and counts the existing watches against them. */
  limitWatches(limits: WatchLimits | undefined): void {
    this.#limits = limits
    if (limits === undefined) return
    for (const stream of this.#streams)
      for (const { key, end } of stream.watchers()) limits.countWatch(key, end, 1)
  }

  /** Opens a stream. The caller passes requests to it and closes it. */
  open(options: WatchStreamOptions): WatchStream {
    const stream = new WatchStream(this.#host, options)
    this.#streams.add(stream)
    return stream
  }

  /**
   * Reports the events of one transaction. Call it once per revision, in order, right after the
   * revision became visible.
   */
  notify(revision: number, events: StoreEvents): void {
    invariant(revision > this.#revision, 'transactions are published in revision order')
    invariant(events.length > 0, 'a transaction that changes nothing has no revision')
    this.#revision = revision
    if (this.#watchers.synced.count === 0 && !this.#watchers.recent.isKeeping) return
    const largeCount = threshold('watch/large-revision-events', LARGE_REVISION_EVENTS)
    const liveBytes = this.#budget.bytesMax * LIVE_BUDGET_SHARE * shortageFactor(this.#budget)
    if (events.length >= Math.min(largeCount, liveBytes / EVENT_OVERHEAD_BYTES)) {
      this.#notifyLarge(revision, events)
      return
    }
    const [first] = events
    this.#timeDelivery(() => {
      if (events.length === 1 && first !== undefined) this.#notifyOne(revision, first)
      else this.#notifySeveral(revision, events)
    })
  }

  /**
   * Runs one bounded pass of background work: removes watchers of closed streams, unblocks drained
   * streams, sends due progress notifications, rechecks the permissions of a batch of watchers, and
   * serves up to WATCHERS_PER_PASS_MAX unsynced ones. Returns true if more work is ready.
   */
  syncSome(nowMs: number): boolean {
    this.#removalsLeft = threshold('watch/removals-per-pass', REMOVALS_PER_PASS_MAX)
    this.#removeClosed()
    for (const stream of this.#blocked) stream.maybeUnblock()
    const startedMs = this.#nowMs()
    if (this.#progress.run(nowMs, this.#revision)) {
      this.#times?.observer.progressNotified(this.#nowMs() - startedMs)
    }
    this.#permissions.pass()
    this.#timeDelivery(() => this.#catchUp.pass())
    return this.#hasWork
  }

  /** Milliseconds until `syncSome` should be called; Infinity means not before `onWork`. */
  nextPassInMs(nowMs: number): number {
    if (this.#hasWork) return 0
    const progressInMs = this.#progress.nextInMs(nowMs)
    const isPolling = this.#blocked.size > 0 || this.#catchUp.isPaused
    return isPolling ? Math.min(BLOCKED_RETRY_MS, progressInMs) : progressInMs
  }

  /**
   * Permissions were revoked: watches that are no longer permitted get no further event and are
   * cancelled. The first batch is checked now, the rest by `syncSome`.
   */
  recheck(): void {
    for (const stream of this.#streams) stream.beforeRecheck?.(this.#revision)
    const wasRunning = this.#permissions.isRunning
    this.#permissions.begin()
    if (wasRunning) return
    this.#permissions.pass()
    if (this.#permissions.isRunning) this.#onWork()
  }

  /**
   * A received snapshot replaced the MVCC store. Watchers missed the events in between, so each one
   * catches up from its position.
   */
  resync(): void {
    const seen = this.#revision
    this.#catchUp.restart()
    this.#watchers.recent.stop()
    this.#revision = this.#history.currentRevision
    for (const stream of this.#streams) {
      for (const watcher of stream.watchers()) {
        this.#watchers.release(watcher)
        if (watcher.state !== 'synced') continue
        watcher.nextRevision = Math.max(watcher.nextRevision, seen + 1)
        if (watcher.nextRevision > this.#revision) continue
        this.#watchers.fallBehind(watcher, this.#revision + 1)
      }
    }
    if (this.#watchers.unsyncedCount > 0) this.#watchers.recent.start(this.#revision + 1)
    if (this.#catchUp.hasWork) this.#onWork()
  }

  get #hasWork(): boolean {
    return this.#catchUp.hasWork || this.#permissions.isRunning || this.#closing.size > 0
  }

  #removeClosed(): void {
    for (const stream of this.#closing) {
      this.#removalsLeft -= stream.removeWatchers(this.#removalsLeft)
      if (stream.watcherCount > 0) return
      this.#closing.delete(stream)
      this.#streams.delete(stream)
    }
  }

  #nowMs(): number {
    return this.#times?.clock.monotonicMs() ?? 0
  }

  /** Runs `deliver` and reports its duration to the observer. */
  #timeDelivery(deliver: () => void): void {
    const { eventsSent, responsesSent } = this.#delivery
    const startedMs = this.#nowMs()
    deliver()
    const responses = this.#delivery.responsesSent - responsesSent
    if (responses === 0 || this.#times === undefined) return
    const events = this.#delivery.eventsSent - eventsSent
    this.#times.observer.watchersServed(responses, events, this.#nowMs() - startedMs)
  }

  #notifyOne(revision: number, event: StoreEvent): void {
    const touched = this.#touched
    const { recent, synced } = this.#watchers
    synced.forEachMatch(event.key, this.#touch)
    if (touched.length === 0 && !recent.isKeeping) return
    const shared = new SharedEvent(event)
    if (recent.isKeeping) recent.add(revision, [shared])
    for (const watcher of touched) {
      if (watcher.nextRevision > revision || !watcher.accepts(event)) continue
      if (!this.#permissions.maySee(watcher)) continue
      if (watcher.stream.isBlocked) {
        this.#missed(watcher, revision, [shared])
        continue
      }
      watcher.nextRevision = revision + 1
      this.#delivery.sendOne(watcher, shared, revision, touched.length === 1)
    }
    touched.length = 0
    this.#delivery.forget()
  }

  #notifySeveral(revision: number, events: StoreEvents): void {
    const all = Array.from(events, (event) => new SharedEvent(event))
    this.#matchesLeft = threshold('watch/batch-events', BATCH_EVENTS_MAX)
    for (const shared of all) {
      if (this.#matchesLeft < 0) break
      this.#current = shared
      this.#watchers.synced.forEachMatch(shared.event.key, this.#collect)
    }
    this.#current = undefined
    const touched = this.#touched
    if (this.#matchesLeft < 0) {
      for (const watcher of touched.splice(0)) watcher.matched = undefined
      this.#notifyLarge(revision, events)
      return
    }
    if (this.#watchers.recent.isKeeping) this.#watchers.recent.add(revision, all)
    this.#previousBytesLeft = this.#budget.bytesMax * RESPONSE_BUDGET_SHARE
    let bytesLeft = threshold('watch/live-bytes', LIVE_BYTES_MAX)
    /** The content for watchers that match every event, without and with prev_kv. */
    const whole: (EventList | undefined)[] = [undefined, undefined]
    for (const watcher of touched) {
      const matched = watcher.matched as SharedEvent[]
      watcher.matched = undefined
      if (watcher.nextRevision > revision || !this.#permissions.maySee(watcher)) continue
      if (watcher.stream.isBlocked || bytesLeft < 0 || !this.#maybeReadPrevious(watcher, matched)) {
        this.#missed(watcher, revision, all)
        continue
      }
      const { wantsPrevious } = watcher.settings
      const slot = wantsPrevious ? 1 : 0
      const isWhole = matched.length === all.length
      const content =
        (isWhole ? whole[slot] : undefined) ?? this.#delivery.contentOf(matched, wantsPrevious)
      if (isWhole) whole[slot] = content
      bytesLeft -= content.bytes
      if (content.bytes > EXHAUSTED_BYTES_MAX && this.#budget.isExhausted('output')) {
        this.#missed(watcher, revision, all)
        continue
      }
      watcher.nextRevision = revision + 1
      this.#delivery.sendMany(watcher, content, revision)
    }
    touched.length = 0
  }

  /** Leaves the delivery to the catch-up, which reads and encodes the revision in parts. */
  #notifyLarge(revision: number, events: StoreEvents): void {
    const watchers = this.#watchers
    watchers.recent.stop()
    for (const watcher of affectedWatchers(events, this.#streams)) {
      if (watcher.nextRevision > revision) continue
      watcher.nextRevision = revision
      watchers.fallBehind(watcher, revision + 1)
      watchers.protect(watcher, this.#history.holdEvents())
    }
    if (watchers.unsyncedCount > 0) watchers.recent.start(revision + 1)
  }

  /** Reads the previous key-values that a watcher needs, unless they are too slow or too large. */
  #maybeReadPrevious(watcher: Watcher, events: readonly SharedEvent[]): boolean {
    if (!watcher.settings.wantsPrevious) return true
    for (const shared of events) {
      if (!shared.lacksPrevious) continue
      if (this.#history.isReadBudgetSpent || this.#previousBytesLeft < 0) return false
      this.#previousBytesLeft -= this.#delivery.fieldOf(shared, true).length
    }
    return true
  }

  /** A synced watcher cannot be served now, so it is unsynced from this transaction on. */
  #missed(watcher: Watcher, revision: number, events: readonly SharedEvent[]): void {
    watcher.nextRevision = revision
    const wasKept = this.#watchers.recent.isKeeping
    this.#watchers.fallBehind(watcher, revision)
    if (!watcher.stream.isBlocked) this.#watchers.protect(watcher, this.#history.holdEvents())
    if (!wasKept) this.#watchers.recent.add(revision, events)
  }

  #memoryRefusal(key: string, end: string): string | undefined {
    if (this.#budget.fits('watches', watchBytes(key, end))) return undefined
    this.#budget.recordRejection('watches')
    return memoryRejection('watches')
  }

  #add(watcher: Watcher): void {
    this.#budget.reserve('watches', watchBytes(watcher.key, watcher.end))
    this.#limits?.countWatch(watcher.key, watcher.end, 1)
    this.#permissions.admit(watcher)
    if (watcher.settings.wantsProgress) this.#progress.add(watcher.stream)
    this.#watchers.add(watcher, this.#revision)
  }

  #remove(watcher: Watcher): void {
    if (!this.#watchers.maybeRemove(watcher)) return
    this.#catchUp.onWatcherRemoved()
    this.#budget.release('watches', watchBytes(watcher.key, watcher.end))
    this.#limits?.countWatch(watcher.key, watcher.end, -1)
    if (watcher.settings.wantsProgress) this.#progress.remove(watcher.stream)
  }
}
