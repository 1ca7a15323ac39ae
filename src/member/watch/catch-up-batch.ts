import { threshold } from '../../base/fault-injection/buggify.js'
import { invariant } from '../../base/invariant.js'
import { IntervalMap } from '../../core/mvcc/interval-map.js'
import { EventList } from './event-list.js'
import { RevisionTail } from './revision-tail.js'
import type { EventField, SharedEvent } from './shared-event.js'
import { BATCH_EVENTS_MAX, EVENT_OBJECT_BYTES, overheadOf } from './watch-limits.js'
import type { Watcher } from './watcher.js'

/**
 * If a batch has more groups than this, the remaining events of a revision that overfills it are
 * stored once, in the batch's tail, instead of once for each group.
 */
const FEW_GROUPS = 8
/** A revision of this size fills a stream's send queue by itself. */
const LARGE_REVISION_BYTES = 256 * 1024
/**
 * A batch of one watcher takes pooled buffers until it has this size. The pool has no more, and a
 * pooled buffer can be twice as large as the bytes that the batch counts.
 */
const POOLING_BYTES_MAX = 8 * 1024 * 1024

/** Unsynced watchers with the same position, range and settings. They share one response body. */
class CatchUpGroup {
  readonly watchers: Watcher[]
  /** The events without those of the batch's tail. */
  readonly events = new EventList()
  /** The watchers' next revision when the batch began. */
  readonly from: number
  /** The first revision that did not fit; 0 if the watchers continue where the batch ends. */
  nextRevision = 0
  revisionCount = 0
  lastRevision = 0

  constructor(watcher: Watcher) {
    this.watchers = [watcher]
    this.from = watcher.nextRevision
  }
}

interface CatchUpBatchOptions {
  /** Maximum number of distinct revisions in one response. */
  readonly revisionsMax: number
  /**
   * Maximum size of the batch's events, in bytes. Each event counts once, including its objects. A
   * single revision may exceed this size.
   */
  readonly bytesMax: number
  readonly revisionBytesMax: number
  /** See `EventDelivery.fieldOf`. */
  readonly fieldOf: (
    shared: SharedEvent,
    wantsPrevious: boolean,
    isSentOnce?: boolean,
  ) => EventField
}

/**
 * Builds one response for each of a set of unsynced watchers, as large as etcd makes it: all events
 * up to the current revision, or 1,000 matching revisions. Events are added in chunks, and those
 * that no watcher wants are discarded. The responses end early at `bytesMax`, which bounds memory,
 * and as soon as one is full: reading on would leave its watchers behind, to read the same again.
 */
export class CatchUpBatch {
  readonly #options: CatchUpBatchOptions
  readonly #groups = new Map<string, CatchUpGroup>()
  readonly #interests = new IntervalMap<CatchUpGroup>()
  /** The groups that want prev_kv. */
  readonly #previousInterests = new IntervalMap<CatchUpGroup>()
  readonly #fieldsMax = threshold('watch/batch-events', BATCH_EVENTS_MAX)
  readonly #largeBytes = threshold('watch/large-revision-bytes', LARGE_REVISION_BYTES)
  /** Such a batch is sent at most once, because its watcher then has a later position. */
  readonly #hasOneWatcher: boolean
  #tail: RevisionTail | undefined = undefined
  readonly isZeroCopy: boolean
  /** Maximum memory of one revision's events; see `isOversized`. */
  revisionBytesMax: number
  /** Whether the events must share the headroom with the deletion that has caused them. */
  isShortOfMemory = false
  hasLargeRevision = false
  #hasFullGroup = false
  /** The wanted events of the last revision, each in its largest encoding. */
  readonly #revision = { count: 0, bytes: 0, overheadBytes: 0 }
  #bytes = 0
  #fieldCount = 0
  #lastRevision = 0
  #nextRevision = 0
  #current: SharedEvent | undefined = undefined
  /** Size of the largest encoding of the current event that any watcher needs. */
  #currentBytes = 0
  /** Shared by all events: allocating a closure per event would double the cost. */
  readonly #collect = (group: CatchUpGroup): void => {
    const shared = this.#current as SharedEvent
    const { event } = shared
    const { modRevision } = event
    if (group.nextRevision !== 0 || modRevision < group.from) return
    const [sample] = group.watchers as [Watcher]
    if (!sample.accepts(event) || !this.#maybeEnter(group, modRevision)) return
    const mayPool =
      this.#hasOneWatcher && this.#bytes < Math.min(POOLING_BYTES_MAX, this.#options.bytesMax / 2)
    const field = this.#options.fieldOf(shared, sample.settings.wantsPrevious, mayPool)
    group.events.add(field)
    this.#fieldCount++
    if (field.length > this.#currentBytes) this.#currentBytes = field.length
  }

  constructor(watchers: readonly Watcher[], options: CatchUpBatchOptions) {
    this.#options = options
    this.revisionBytesMax = options.revisionBytesMax
    this.#hasOneWatcher = watchers.length === 1
    this.isZeroCopy = watchers.every(({ stream }) => stream.isZeroCopy)
    for (const watcher of watchers) {
      const name = groupName(watcher)
      const group = this.#groups.get(name)
      if (group !== undefined) {
        group.watchers.push(watcher)
        continue
      }
      const created = new CatchUpGroup(watcher)
      this.#groups.set(name, created)
      this.#interests.add(watcher.key, watcher.end, created)
      if (watcher.settings.wantsPrevious)
        this.#previousInterests.add(watcher.key, watcher.end, created)
    }
  }

  /** Each watcher is in exactly one group. */
  get groups(): Iterable<CatchUpGroup> {
    return this.#groups.values()
  }

  /** The watched keys: one watcher of each group. */
  get ranges(): readonly Watcher[] {
    return Array.from(this.#groups.values(), ({ watchers }) => watchers[0] as Watcher)
  }

  /** All revisions below this one have been added; 0 before the first `take`. */
  get nextRevision(): number {
    return this.#nextRevision
  }

  /** Whether the batch has only some events of `nextRevision`. It must not be sent then. */
  get isIncomplete(): boolean {
    return this.#lastRevision !== 0 && this.#lastRevision >= this.#nextRevision
  }

  /**
   * Whether the batch has ended within a revision that exceeds `revisionBytesMax`. Such a batch
   * must not be sent.
   */
  get isOversized(): boolean {
    return this.memoryOf(this.#revision) > this.revisionBytesMax
  }

  /** The work of finding one group's events in the tail. */
  get scannedCount(): number {
    return this.#tail?.scannedCount ?? 0
  }

  /** Estimates the memory that events take while they are sent. */
  memoryOf({
    count,
    bytes,
    overheadBytes,
  }: Pick<EventList, 'count' | 'bytes' | 'overheadBytes'>): number {
    const copiedBytes = this.isZeroCopy ? overheadBytes : bytes
    return bytes + copiedBytes + (this.isShortOfMemory ? count * EVENT_OBJECT_BYTES : 0)
  }

  /**
   * Adds the events from the batch's position on, in order: all below `nextRevision`, and possibly
   * the first ones of that revision. Returns false when the batch should be sent.
   *
   * If `mustWait` is true for an event, returns the event's index. The batch must not be sent then,
   * until a call with that index as `start` has completed.
   */
  take(
    events: readonly SharedEvent[],
    nextRevision: number,
    mustWait?: (shared: SharedEvent) => boolean,
    start = 0,
  ): boolean | number {
    invariant(nextRevision >= this.#nextRevision, 'a catch-up batch never moves back')
    for (let at = start; at < events.length; at++) {
      const shared = events[at] as SharedEvent
      const { modRevision } = shared.event
      if (modRevision < this.#nextRevision) continue
      if (modRevision !== this.#lastRevision) {
        if (this.#isFull) {
          this.#nextRevision = modRevision
          return false
        }
        this.#lastRevision = modRevision
        this.#revision.count = 0
        this.#revision.bytes = 0
        this.#revision.overheadBytes = 0
      }
      if (mustWait?.(shared) === true) return at
      this.#takeOne(shared)
      if (this.isOversized) return false
    }
    this.#nextRevision = nextRevision
    return this.isIncomplete || (!this.#isFull && !this.#hasFullGroup)
  }

  /** Whether adding this event may read its previous key-value. */
  readsPrevious(shared: SharedEvent): boolean {
    return shared.lacksPrevious && this.#previousInterests.matches(shared.event.key)
  }

  /**
   * All events of the group, including those in the batch's tail. Build only one such list at a
   * time, because the lists of all groups together may not fit into memory.
   */
  eventsOf(group: CatchUpGroup): EventList {
    const revision = this.#lastRevision
    if (group.nextRevision !== 0 || revision < group.from) return group.events
    const rest = this.#tail?.eventsFor(group.watchers[0] as Watcher)
    if (rest === undefined || rest.count === 0 || !this.#maybeEnter(group, revision))
      return group.events
    const all = new EventList()
    all.addAll(group.events)
    all.addAll(rest)
    return all
  }

  /** The revision at which the group's watchers continue. Call `eventsOf` first. */
  nextOf(group: CatchUpGroup): number {
    return Math.max(group.nextRevision === 0 ? this.#nextRevision : group.nextRevision, group.from)
  }

  get #isFull(): boolean {
    return this.#bytes >= this.#options.bytesMax || this.#fieldCount >= this.#fieldsMax
  }

  /** Counts the revision for the group's response. Returns false if that response is full. */
  #maybeEnter(group: CatchUpGroup, revision: number): boolean {
    if (revision === group.lastRevision) return true
    const { revisionsMax } = this.#options
    if (group.revisionCount === revisionsMax) {
      group.nextRevision = revision
      return false
    }
    if (++group.revisionCount === revisionsMax) this.#hasFullGroup = true
    group.lastRevision = revision
    return true
  }

  #takeOne(shared: SharedEvent): void {
    this.#current = shared
    this.#currentBytes = 0
    const { key } = shared.event
    const hasCapacity = this.#fieldCount < this.#fieldsMax
    if (hasCapacity || this.#groups.size <= threshold('watch/few-groups', FEW_GROUPS))
      this.#interests.forEachMatch(key, this.#collect)
    else if (this.#interests.matches(key)) {
      const { fieldOf } = this.#options
      const previous = fieldOf(shared, this.#previousInterests.matches(key))
      this.#tail ??= new RevisionTail(this.ranges)
      this.#tail.add(shared.event, fieldOf(shared, false), previous)
      this.#currentBytes = previous.length
    }
    if (this.#currentBytes === 0) return
    this.#bytes += this.#currentBytes + EVENT_OBJECT_BYTES
    this.#revision.count++
    this.#revision.bytes += this.#currentBytes
    this.#revision.overheadBytes += overheadOf(this.#currentBytes)
    this.hasLargeRevision ||= this.#revision.bytes >= this.#largeBytes
  }
}

/**
 * Equal for watchers with the same position, range and settings. The length separates key and end.
 */
function groupName(watcher: Watcher): string {
  const { noPut, noDelete, wantsPrevious, wantsFragments } = watcher.settings
  const flags =
    Number(noPut) + 2 * Number(noDelete) + 4 * Number(wantsPrevious) + 8 * Number(wantsFragments)
  return `${watcher.nextRevision} ${flags} ${watcher.key.length} ${watcher.key}${watcher.end}`
}
