import { failpoint } from '../../base/fault-injection/failpoints.js'
import { hashRows, type KeyValueHash } from './hash-kv.js'
import { encodeRowKey } from './row-key.js'
import type { RevokedReaders, StoreState } from './store-state.js'

const SCHEDULED = 'scheduledCompactRev'
const FINISHED = 'finishedCompactRev'
/** How many past compaction hashes are kept for HashKV, as in etcd. */
const HASHES_MAX = 10
/**
 * Bounds the slots visited per batch, as a multiple of its row limit. Slots of deleted or newer
 * keys have no row to count.
 */
const SLOTS_PER_ROW = 16

interface CompactionOptions {
  /**
   * Whether a tombstone exactly at the compacted revision is kept, as etcd does since 3.5.16 and
   * 3.4.34. HashKV always omits it, so members of both kinds agree.
   */
  readonly keepsTombstoneAtRevision: boolean
  /**
   * Whether rows are hashed before they are removed, so that HashKV at exactly that revision equals
   * etcd's.
   */
  readonly hashesRows: boolean
}

/** Receives the size of each old value that a compaction has just freed. */
export type HistoryListener = (key: string, bytes: number) => void

interface Bounds {
  readonly revision: number
  readonly compactRevision: number
}

interface Work {
  readonly main: number
  /** Next slot to visit. */
  slot: number
}

/**
 * Physical compaction, in batches. `schedule` records the revision durably, so an interrupted
 * compaction is repeated after a restart. Of several pending compactions only the newest runs,
 * because it removes everything that the others would.
 */
export class Compaction {
  readonly #state: StoreState
  readonly #options: CompactionOptions
  readonly #hashes = new Map<number, KeyValueHash>()
  /**
   * Compactions whose hash is pending, oldest first. The first is being hashed, and at most
   * HASHES_MAX more wait. Their rows must be kept until they are hashed.
   */
  readonly #hashing: Bounds[] = []
  #work: Work | undefined
  /** The newest revision that is waiting to be compacted; 0 = none. */
  #nextMain = 0
  /**
   * The revision that waits for readers; 0 = none. It runs before a newer one, whose readers would
   * otherwise get only the rest of its waiting time.
   */
  #blockedMain = 0
  onHistoryFreed: HistoryListener | undefined

  constructor(state: StoreState, options: CompactionOptions) {
    this.#state = state
    this.#options = options
  }

  get isPending(): boolean {
    return this.#work !== undefined || this.#nextMain !== 0 || this.#hashing.length > 0
  }

  /**
   * The hash that was computed by the compaction at exactly this revision, if it is among the last
   * ten.
   */
  hashAt(main: number): KeyValueHash | undefined {
    return this.#hashes.get(main)
  }

  /** The hashes of the last ten compactions, newest first. */
  hashes(): readonly KeyValueHash[] {
    return [...this.#hashes.values()].sort((a, b) => b.revision - a.revision)
  }

  /**
   * Schedules a compaction that the store has already made visible. `previous` is the preceding
   * compacted revision. It is undefined for a compaction resumed after a restart, which gets no
   * hash, as in etcd, because some of the rows to hash may be gone.
   */
  schedule(main: number, previous: number | undefined): void {
    failpoint('compactBeforeCommitScheduledCompact')
    this.#state.rows.putMeta(SCHEDULED, encodeRowKey(main, 0, false))
    failpoint('compactAfterCommitScheduledCompact')
    this.#state.index.history.onCompaction(main)
    if (!this.#options.hashesRows || previous === undefined) {
      this.#nextMain = main
      return
    }
    this.#hashing.push({ revision: main, compactRevision: previous })
    if (this.#hashing.length === 1) this.#hashNext()
    // The hash of the oldest waiting compaction would be evicted by the later ones anyway.
    else if (this.#hashing.length > HASHES_MAX + 1) this.#hashing.splice(1, 1)
  }

  /**
   * Runs one scan at a time, even if a member that is catching up applies many compactions at once.
   */
  #hashNext(): void {
    const [bounds] = this.#hashing
    if (bounds === undefined || this.#state.rows.isClosed) return
    const keepsTombstones = this.#options.keepsTombstoneAtRevision
    hashRows(this.#state, { ...bounds, keepsTombstones }, (hash) => {
      this.#remember(hash)
      this.#nextMain = Math.max(this.#nextMain, bounds.revision)
      this.#hashing.shift()
      this.#hashNext()
    })
  }

  #remember(hash: KeyValueHash): void {
    this.#hashes.set(hash.revision, hash)
    const oldest = this.#hashes.keys().next().value
    if (this.#hashes.size > HASHES_MAX && oldest !== undefined) this.#hashes.delete(oldest)
  }

  /** See `MvccStore.revokeHolds`. */
  revokeHolds(which: RevokedReaders): number {
    return this.#state.revokePins(this.#blockedMain || this.#nextMain, which)
  }

  /**
   * Processes about `rowsMax` rows, counting kept rows too, as etcd does. 'waiting' means that
   * readers below the revision or the hash must finish first; call again later.
   */
  runBatch(rowsMax: number): 'more' | 'done' | 'waiting' {
    if (this.#work === undefined) {
      if (this.#nextMain === 0) return this.#hashing.length > 0 ? 'waiting' : 'done'
      this.#blockedMain ||= this.#nextMain
      if (this.#state.isPinnedBelow(this.#blockedMain)) return 'waiting'
      this.#work = { main: this.#blockedMain, slot: 0 }
      if (this.#nextMain === this.#blockedMain) this.#nextMain = 0
      this.#blockedMain = 0
    }
    failpoint('compactAfterAcquiredBatchTxLock')
    const work = this.#work
    // As in etcd, a full batch is never the last.
    if (this.#freeRows(work, rowsMax) >= rowsMax || work.slot < this.#state.index.slotEnd) {
      failpoint('compactBeforeCommitBatch')
      failpoint('compactAfterCommitBatch')
      return 'more'
    }
    this.#finish(work.main)
    return this.isPending ? 'more' : 'done'
  }

  /** Frees rows starting at `work.slot`. Returns the number of rows visited. */
  #freeRows(work: Work, rowsMax: number): number {
    const { index, rows } = this.#state
    const { chains } = index
    const keepsTombstone = this.#options.keepsTombstoneAtRevision
    const slotEnd = Math.min(index.slotEnd, work.slot + rowsMax * SLOTS_PER_ROW)
    let rowCount = 0
    while (work.slot < slotEnd && rowCount < rowsMax) {
      const options = { main: work.main, keepsTombstone, linksMax: rowsMax - rowCount }
      let key: string | undefined
      index.compactSlot(work.slot, options, (link) => {
        rowCount++
        const valueBytes = chains.rowBytes(link)
        index.history.onFreed(chains.isTombstone(link), valueBytes)
        rows.deleteRow(chains.main(link), chains.sub(link), chains.isTombstone(link), valueBytes)
        if (chains.isTombstone(link) || this.onHistoryFreed === undefined) return
        key ??= index.keyOf(work.slot)
        this.onHistoryFreed(key, valueBytes)
      })
      // The key may have more obsolete revisions, so the next batch starts with it.
      if (rowCount >= rowsMax) break
      if (index.hasRowAt(work.slot, work.main)) rowCount++
      work.slot++
    }
    return rowCount
  }

  #finish(main: number): void {
    this.#work = undefined
    failpoint('compactBeforeSetFinishedCompact')
    this.#state.finishedCompactRevision = main
    this.#state.rows.putMeta(FINISHED, encodeRowKey(main, 0, false))
    failpoint('compactAfterSetFinishedCompact')
  }
}

export const compactionMeta = { scheduled: SCHEDULED, finished: FINISHED } as const
