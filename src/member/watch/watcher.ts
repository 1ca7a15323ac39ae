import type { Part } from '../../base/bytes/buffer-pool.js'
import type { StoreEvent } from '../../core/mvcc/store-event.js'
import type { SharedEvent } from './shared-event.js'

/**
 * - `synced`: has received all events so far, and gets new ones as they happen.
 * - `behind`: has to catch up, from memory or from the MVCC store.
 * - `parked`: is behind, and its stream is blocked until the client reads.
 * - `closed`: was removed; queues that still hold it skip it.
 *
 * synced -> parked (stream blocked) -> behind (stream drained) -> synced; behind -> parked; any ->
 * closed.
 */
type WatcherState = 'synced' | 'behind' | 'parked' | 'closed'

export interface WatcherSettings {
  readonly noPut: boolean
  readonly noDelete: boolean
  /** Events include the previous key-value (prev_kv). */
  readonly wantsPrevious: boolean
  readonly wantsFragments: boolean
  readonly wantsProgress: boolean
}

/** A watcher's stream, as the hub and its helpers see it. */
export interface WatcherStream {
  /** The client has to read before more is sent. */
  readonly isBlocked: boolean
  readonly isZeroCopy: boolean
  /** Number of unsynced watchers; maintained by `WatcherSets`. */
  unsyncedCount: number
  /**
   * Number of watchers that want progress notifications. `ProgressSchedule` maintains these three
   * fields.
   */
  progressCount: number
  progressPeriodMs: number
  progressDueMs: number
  watchers(): Iterable<Watcher>
  send(parts: readonly Part[], eventCount: number): void
  sendProgress(watchId: number): void
  cancelWithReason(watcher: Watcher, cancelReason: string, compactRevision: number): void
  cancelCompacted(watcher: Watcher, compactRevision: number): void
  recheck(watcher: Watcher): boolean
  park(watcher: Watcher): void
  unpark(watcher: Watcher): void
  takeParked(): Iterable<Watcher>
}

/** One watch of one stream. Changed by the hub only. */
export class Watcher {
  readonly stream: WatcherStream
  readonly id: number
  /** latin1. */
  readonly key: string
  /** latin1; '' = the key alone, '\0' = all keys from it on, else exclusive. */
  readonly end: string
  readonly settings: WatcherSettings
  /** The start revision in the request; 0 means the next revision. */
  readonly startRevision: number
  /** The first revision not yet delivered. For a synced watcher this is a lower bound. */
  nextRevision: number
  state: WatcherState = 'behind'
  /** The round of its last permission check; maintained by `PermissionRecheck`. */
  checkedRound = 0
  /** No event was sent since the last progress notification was due. */
  isQuiet = true
  /** The revision of the last event that it was sent; 0 before the first. */
  sentRevision = 0
  /** Its matching events, while a transaction with several events is being delivered. */
  matched: SharedEvent[] | undefined = undefined

  /** If `startRevision` is 0, `nextRevision` must be the current revision plus one. */
  constructor(
    at: Readonly<{
      stream: WatcherStream
      id: number
      key: string
      end: string
      startRevision: number
      nextRevision: number
    }>,
    settings: WatcherSettings,
  ) {
    this.stream = at.stream
    this.id = at.id
    this.key = at.key
    this.end = at.end
    this.startRevision = at.startRevision
    this.nextRevision = at.nextRevision
    this.settings = settings
  }

  /**
   * Whether a progress notification may report this revision. Not if the watch starts later: the
   * client would resume from that revision and receive events that it did not ask for.
   */
  isSyncedAt(revision: number): boolean {
    return this.state === 'synced' && revision >= this.startRevision
  }

  /** Whether its range includes the key. */
  covers(key: string): boolean {
    const { end } = this
    return end === '' ? key === this.key : key >= this.key && (end === '\0' || key < end)
  }

  /** Whether its filters let the event through. */
  accepts(event: Pick<StoreEvent, 'type'>): boolean {
    return event.type === 'PUT' ? !this.settings.noPut : !this.settings.noDelete
  }
}

const interned = new Map<number, WatcherSettings>()

/**
 * Returns one frozen object for each of the 32 combinations, so that watchers share their settings.
 */
export function internSettings(settings: WatcherSettings): WatcherSettings {
  const { noPut, noDelete, wantsPrevious, wantsFragments, wantsProgress } = settings
  const number =
    Number(noPut) +
    2 * Number(noDelete) +
    4 * Number(wantsPrevious) +
    8 * Number(wantsFragments) +
    16 * Number(wantsProgress)
  let known = interned.get(number)
  if (known === undefined) {
    known = Object.freeze({ noPut, noDelete, wantsPrevious, wantsFragments, wantsProgress })
    interned.set(number, known)
  }
  return known
}
