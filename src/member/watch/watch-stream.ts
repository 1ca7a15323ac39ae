import type { Part } from '../../base/bytes/buffer-pool.js'
import { latin1FromBytes } from '../../base/bytes/latin1.js'
import { errors } from '../../base/errors.js'
import { buggify, mark } from '../../base/fault-injection/buggify.js'
import { failpoint, passFailpoint } from '../../base/fault-injection/failpoints.js'
import type { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import type { WatchCreateRequest, WatchRequest } from '../../wire/rpc.js'
import { type ControlResponse, NO_WATCH_ID, type ResponseEncoder } from './response-encoder.js'
import { COMPACTED_ID_BYTES, CONTROL_BYTES_MAX } from './watch-limits.js'
import type { WatchSink } from './watch-sink.js'
import { internSettings, Watcher } from './watcher.js'

/** What a stream needs from its hub. */
export interface WatchHost {
  readonly encoder: ResponseEncoder
  readonly budget: MemoryBudget
  /** Limits on the bytes and the responses that are queued for one client. */
  readonly streamBytesMax: number
  readonly streamResponsesMax: number
  /** The newest revision that was delivered to the synced watchers. */
  revision(): number
  /** The clock for `answered`, ms. */
  nowMs(): number
  /** A request that arrived at `startedMs` was handled. */
  answered(startedMs: number): void
  add(watcher: Watcher): void
  remove(watcher: Watcher): void
  /** Why another watch on this range must be rejected; undefined if it is allowed. */
  refusalOf(key: string, end: string): string | undefined
  onBlocked(stream: WatchStream): void
  onUnblocked(stream: WatchStream): void
  onClosed(stream: WatchStream): void
}

export interface WatchStreamOptions {
  readonly sink: WatchSink
  /**
   * Authorizes a new watch; a returned string rejects it and is sent as cancel_reason. `end` is as
   * in `Watcher`. By default every watch is allowed.
   */
  readonly mayWatch?: ((key: string, end: string) => string | undefined) | undefined
  /** Authorizes an existing watch again, for `recheck`. By default every watch continues. */
  readonly mayGoOn?: ((key: string, end: string) => string | undefined) | undefined
  /** Called before the watches are authorized again, with the revision that was delivered last. */
  readonly beforeRecheck?: ((revision: number) => void) | undefined
  /** Whether a watch that loses its permission reports its next revision as compacted. */
  readonly needsCompactRevision?: boolean | undefined
  /** Called after each response that cancels or rejects a watch. It may close the stream. */
  readonly onCanceled?: (() => void) | undefined
}

const EMPTY_RANGE = 'mvcc: watcher range is empty'
const DUPLICATE_ID = 'mvcc: duplicate watch ID provided on the WatchStream'

/** The watches of one gRPC stream. Handles its requests and writes the responses to the sink. */
export class WatchStream {
  readonly beforeRecheck: WatchStreamOptions['beforeRecheck']
  readonly isZeroCopy: boolean
  readonly #host: WatchHost
  readonly #sink: WatchSink
  readonly #mayWatch: WatchStreamOptions['mayWatch']
  readonly #mayGoOn: WatchStreamOptions['mayGoOn']
  readonly #needsCompactRevision: boolean
  readonly #onCanceled: WatchStreamOptions['onCanceled']
  readonly #watchers = new Map<number, Watcher>()
  /**
   * Ids of watches that were cancelled by a compaction, until the client cancels them too. As in
   * etcd they stay reserved, and while there are any, the stream's progress requests get no
   * response.
   */
  readonly #compactedIds = new Set<number>()
  /** Watchers that wait for the client to read; allocated on first use. */
  #parked: Set<Watcher> | undefined = undefined
  #nextId = 0
  /**
   * The highest start revision of the watchers, as far as it is in the future. Undefined if that
   * watcher has been removed.
   */
  #startRevisionMax: number | undefined = 0
  #queuedResponses = 0
  #queuedEvents = 0
  #controlBytes = 0
  #isBlocked = false
  #isClosed = false
  /** Number of unsynced watchers; maintained by the hub. */
  unsyncedCount = 0
  /** Number of watchers that want progress notifications; maintained by the hub. */
  progressCount = 0
  /** Time and period of the next progress notification; 0 until the hub sets them. */
  progressDueMs = 0
  progressPeriodMs = 0

  constructor(host: WatchHost, options: WatchStreamOptions) {
    this.#host = host
    this.#sink = options.sink
    this.isZeroCopy = options.sink.isZeroCopy === true
    this.#mayWatch = options.mayWatch
    this.#mayGoOn = options.mayGoOn
    this.#needsCompactRevision = options.needsCompactRevision === true
    this.#onCanceled = options.onCanceled
    this.beforeRecheck = options.beforeRecheck
    options.sink.onDrain(() => this.#unblock())
  }

  get watcherCount(): number {
    return this.#watchers.size
  }

  /** Too much is queued for the client; its watchers are not served until it has read. */
  get isBlocked(): boolean {
    return this.#isBlocked
  }

  /** Bytes queued for the client. */
  get queuedBytes(): number {
    return this.#sink.queuedBytes
  }

  /** Approximate number of events queued for the client. */
  get pendingEventCount(): number {
    return this.#sink.queuedBytes === 0 ? 0 : this.#queuedEvents
  }

  watchers(): Iterable<Watcher> {
    return this.#watchers.values()
  }

  /**
   * Handles one request. Returns 'overflow' if the client keeps sending requests without reading
   * the responses; the owner must then close the stream and fail the call. Ignores requests after
   * `close`.
   */
  onRequest(request: WatchRequest): 'taken' | 'overflow' {
    if (this.#isClosed) return 'taken'
    const startedMs = this.#host.nowMs()
    this.#noteDrained()
    if (request.createRequest !== undefined) this.#create(request.createRequest)
    else if (request.cancelRequest !== undefined) this.#cancel(request.cancelRequest.watchId)
    else if (request.progressRequest !== undefined) this.#answerProgress()
    this.#host.answered(startedMs)
    return this.#controlBytes > CONTROL_BYTES_MAX ? 'overflow' : 'taken'
  }

  /** Ends all watches without a response. The hub removes many of them in batches. Idempotent. */
  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#host.budget.release('watches', this.#compactedIds.size * COMPACTED_ID_BYTES)
    this.#compactedIds.clear()
    this.#host.onClosed(this)
  }

  /** Removes up to `countMax` watchers of a closed stream, and returns their number. */
  removeWatchers(countMax: number): number {
    let count = 0
    for (const watcher of this.#watchers.values()) {
      if (count === countMax) break
      this.#drop(watcher)
      count++
    }
    return count
  }

  /**
   * Re-authorizes a watch. If it is no longer permitted, cancels it with the reason and returns
   * false.
   */
  recheck(watcher: Watcher): boolean {
    const cancelReason = this.#mayGoOn?.(watcher.key, watcher.end)
    const compactRevision = this.#needsCompactRevision ? watcher.nextRevision : 0
    if (cancelReason !== undefined) this.cancelWithReason(watcher, cancelReason, compactRevision)
    return cancelReason === undefined
  }

  cancelWithReason(watcher: Watcher, cancelReason: string, compactRevision: number): void {
    this.#drop(watcher)
    const response = { watchId: watcher.id, canceled: true, cancelReason }
    this.#sendControl(this.#host.revision(), {
      ...response,
      compactRevision: compactRevision as never,
    })
  }

  /** Cancels a watch whose next revision was compacted. */
  cancelCompacted(watcher: Watcher, compactRevision: number): void {
    mark('watch/cancelled-compacted')
    this.#drop(watcher)
    if (!this.#isClosed && !this.#compactedIds.has(watcher.id)) {
      this.#compactedIds.add(watcher.id)
      this.#host.budget.reserve('watches', COMPACTED_ID_BYTES)
    }
    // etcd omits the revision from this header.
    this.#sendControl(0, {
      watchId: watcher.id,
      canceled: true,
      compactRevision: compactRevision as never,
    })
  }

  /** Notifies one watcher, or all with NO_WATCH_ID, that they have every event up to now. */
  sendProgress(watchId: number): void {
    this.#sendControl(this.#host.revision(), { watchId })
  }

  /** Queues one response with events. Check `isBlocked` before sending more. */
  send(parts: readonly Part[], eventCount: number): void {
    if (this.#isClosed) return
    this.#noteDrained()
    this.#queuedResponses++
    this.#queuedEvents += eventCount
    failpoint('beforeSendWatchResponse')
    const hasRoom = this.#sink.sendEncoded(parts)
    const { streamBytesMax, streamResponsesMax } = this.#host
    if (
      hasRoom &&
      !buggify('watch/block-early') &&
      this.#queuedResponses < streamResponsesMax &&
      this.#sink.queuedBytes <= streamBytesMax
    ) {
      return
    }
    this.#isBlocked = true
    this.#host.onBlocked(this)
  }

  park(watcher: Watcher): void {
    mark('watch/parked')
    this.#parked ??= new Set()
    this.#parked.add(watcher)
  }

  unpark(watcher: Watcher): void {
    this.#parked?.delete(watcher)
  }

  /** Removes and returns the parked watchers. */
  takeParked(): Iterable<Watcher> {
    const parked = this.#parked
    this.#parked = undefined
    return parked ?? []
  }

  /**
   * Unblocks the stream if its queue is empty. The sink reports a drain only if it was full itself.
   */
  maybeUnblock(): void {
    if (this.#sink.queuedBytes === 0) this.#unblock()
  }

  #unblock(): void {
    if (!this.#isBlocked || this.#isClosed) return
    this.#isBlocked = false
    this.#queuedResponses = 0
    this.#host.onUnblocked(this)
  }

  #noteDrained(): void {
    if (this.#sink.queuedBytes > 0) return
    this.#queuedResponses = 0
    this.#queuedEvents = 0
    this.#controlBytes = 0
  }

  #sendControl(revision: number, response: ControlResponse): void {
    if (this.#isClosed) return
    this.#noteDrained()
    const encoded = this.#host.encoder.control(revision, response)
    this.#controlBytes += encoded.length
    failpoint('beforeSendWatchResponse')
    const hasRoom = this.#sink.sendEncoded([encoded])
    if (response.canceled === true) this.#onCanceled?.()
    if (hasRoom || this.#isBlocked || this.#isClosed) return
    this.#isBlocked = true
    this.#host.onBlocked(this)
  }

  #create(request: WatchCreateRequest): void {
    const key = request.key.length === 0 ? '\0' : latin1FromBytes(request.key)
    const end = latin1FromBytes(request.rangeEnd)
    const refusal = this.#refusalOf(request, key, end)
    if (refusal !== undefined) {
      this.#sendControl(this.#host.revision(), {
        watchId: NO_WATCH_ID,
        created: true,
        canceled: true,
        cancelReason: refusal,
      })
      return
    }
    const id = request.watchId === 0 ? this.#takeId() : request.watchId
    const { startRevision } = request
    const nextRevision = startRevision === 0 ? this.#host.revision() + 1 : startRevision
    const watcher = new Watcher(
      { stream: this, id, key, end, startRevision, nextRevision },
      internSettings({
        noPut: request.filters.includes('NOPUT'),
        noDelete: request.filters.includes('NODELETE'),
        wantsPrevious: request.prevKv,
        wantsFragments: request.fragment,
        wantsProgress: request.progressNotify,
      }),
    )
    this.#watchers.set(id, watcher)
    if (startRevision > (this.#startRevisionMax ?? startRevision))
      this.#startRevisionMax = startRevision
    this.#sendControl(this.#host.revision(), { watchId: id, created: true })
    this.#host.add(watcher)
  }

  /** Why the watch must be rejected, checked in the same order as in etcd. */
  #refusalOf(request: WatchCreateRequest, key: string, end: string): string | undefined {
    if (request.startRevision < 0) return errors.COMPACTED.message
    const forbidden = this.#mayWatch?.(key, end)
    if (forbidden !== undefined) return forbidden
    if (end !== '' && end !== '\0' && key >= end) return EMPTY_RANGE
    if (request.watchId !== 0 && this.#isTaken(request.watchId)) return DUPLICATE_ID
    return this.#host.refusalOf(key, end)
  }

  #isTaken(id: number): boolean {
    return this.#watchers.has(id) || this.#compactedIds.has(id)
  }

  #takeId(): number {
    while (this.#isTaken(this.#nextId)) this.#nextId++
    return this.#nextId++
  }

  #cancel(watchId: number): void {
    const watcher = this.#watchers.get(watchId)
    if (watcher !== undefined) this.#drop(watcher)
    else if (this.#compactedIds.delete(watchId))
      this.#host.budget.release('watches', COMPACTED_ID_BYTES)
    else return
    this.#sendControl(this.#host.revision(), { watchId, canceled: true })
  }

  #drop(watcher: Watcher): void {
    this.#watchers.delete(watcher.id)
    const isFuture = watcher.startRevision > this.#host.revision()
    if (isFuture && watcher.startRevision === this.#startRevisionMax)
      this.#startRevisionMax = undefined
    this.#host.remove(watcher)
  }

  /** As in etcd since 3.5.8, there is no response unless every watcher of the stream is synced. */
  #answerProgress(): void {
    passFailpoint('beforeProgressIfSync', () => this.#answerProgressNow())
  }

  #answerProgressNow(): void {
    if (this.#watchers.size === 0 || this.unsyncedCount > 0 || this.#isBlocked) return
    if (this.#compactedIds.size > 0) return
    if (this.#startRevisionMax === undefined) {
      this.#startRevisionMax = 0
      for (const { startRevision } of this.#watchers.values())
        this.#startRevisionMax = Math.max(this.#startRevisionMax, startRevision)
    }
    // See `Watcher.isSyncedAt`.
    if (this.#startRevisionMax <= this.#host.revision()) this.sendProgress(NO_WATCH_ID)
  }
}
