import { idToHex, type LogIndex, type MemberId, ZERO_INDEX } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import type { MemberOptions } from '../member-options.js'
import type { RetentionSizes } from '../member-settings.js'

/** Entries are no longer retained for a follower that has not responded for this long, ms. */
const SILENCE_MS_MAX = 30_000
/**
 * The maximum number of retained entries. A limit in bytes is not enough, because a small entry
 * takes more memory than its payload.
 */
const RETENTION_SIZES: RetentionSizes = { entriesMax: 1_000_000 }
/** Interval between polls of the followers' progress, ms. */
const POLL_MS = 100

interface Receiver {
  /** The follower has all entries up to this one, or will have them with its snapshot. */
  index: LogIndex
  /** The first of consecutive polls that found it inactive, monotonic ms. */
  silentSinceMs: number | undefined
}

interface CatchUpRetentionOptions
  extends Pick<MemberOptions, 'clock' | 'log' | 'node' | 'storage'> {
  readonly sizes?: RetentionSizes | undefined
}

/**
 * Followers that were sent a snapshot and still need the entries after it. If the leader truncated
 * those, the follower would need another snapshot, and under steady load another one after that.
 * The entries are retained however long the transfer and the installation take, within a limit of
 * memory.
 */
export class CatchUpRetention {
  readonly #options: CatchUpRetentionOptions
  readonly #receivers = new Map<MemberId, Receiver>()
  #polledMs = Number.NEGATIVE_INFINITY

  constructor(options: CatchUpRetentionOptions) {
    this.#options = options
  }

  /** A snapshot that ends with this entry is being sent to the follower. */
  add(id: MemberId, index: LogIndex): void {
    const isFollowedByLog = index + 1 >= this.#options.storage.firstIndex()
    invariant(isFollowedByLog, 'the Raft log has all entries after a snapshot that is being sent')
    this.#receivers.set(id, { index, silentSinceMs: undefined })
  }

  /**
   * The last entry that may be truncated from the Raft log: `wanted`, or less if a follower needs
   * it. Entries up to `required` must go to free memory, whichever follower needs them.
   */
  compactionIndexFor(wanted: LogIndex, required: LogIndex = ZERO_INDEX): LogIndex {
    if (this.#receivers.size === 0) return wanted
    const { clock, sizes = RETENTION_SIZES } = this.#options
    const nowMs = clock.monotonicMs()
    if (required > 0 || nowMs - this.#polledMs >= POLL_MS) this.#poll(wanted, nowMs)
    const lowest = Math.max(required, wanted - sizes.entriesMax)
    let cut = wanted
    for (const [id, { index }] of this.#receivers) {
      if (index < lowest) this.#abandon(id, index)
      else if (index < cut) cut = index
    }
    return cut
  }

  /** Drops the followers that have caught up, were removed, or do not respond. */
  #poll(wanted: LogIndex, nowMs: number): void {
    this.#polledMs = nowMs
    const { progress } = this.#options.node.status()
    for (const [id, receiver] of this.#receivers) {
      const follower = progress.get(id)
      if (follower === undefined || follower.match >= wanted) {
        this.#receivers.delete(id)
        continue
      }
      if (follower.match > receiver.index) receiver.index = follower.match
      // A transfer has its own timeout. A follower that installs a snapshot responds to heartbeats.
      const isActive = follower.state === 'snapshot' || follower.recentActive
      receiver.silentSinceMs = isActive ? undefined : (receiver.silentSinceMs ?? nowMs)
      if (nowMs - (receiver.silentSinceMs ?? nowMs) > SILENCE_MS_MAX) this.#receivers.delete(id)
    }
  }

  #abandon(id: MemberId, index: LogIndex): void {
    this.#receivers.delete(id)
    this.#options.log.warn(
      'the Raft log reached its memory limit before a follower caught up, so the follower may ' +
        'need another snapshot; if this repeats, reduce the write load, or give this member more ' +
        'memory and raise --snapshot-catchup-entries',
      { 'remote-peer-id': idToHex(id), 'remote-peer-index': index },
    )
  }
}
