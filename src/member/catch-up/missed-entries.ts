import { mark, threshold } from '../../base/fault-injection/buggify.js'
import { type LogIndex, logIndex, type Term } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import { CLUSTER_VERSION_PATH } from '../../base/v2/paths.js'
import { countWithin } from '../../core/raft/entry-size.js'
import { NO_ENTRIES } from '../../core/raft/message.js'
import type { ReadResult, RecordPosition, WalReader } from '../../store/wal/wal-reader.js'
import { tryDecode } from '../../store/wal/wal-records.js'
import { isKeyChange, openEntry } from '../../wire/raft-envelope.js'
import type { Entry } from '../../wire/raftpb.js'
import { LogTerms } from './log-terms.js'

/** Bytes per read, unless a record is longer. Small entries of this size take a few ms to send. */
const READ_BYTES = 512 * 1024
/** A follower that has missed more elections gets a snapshot. */
const TERMS_MAX = 1000

const TOO_LARGE = 'the missing entries are larger than a snapshot'
/** Why a follower needs a snapshot if the entries were purged, replaced or hidden. */
export const NOT_IN_WAL = 'the WAL does not have all missing entries'

/** A position in the WAL, before which no entry has an index above `indexMax`. */
interface Bookmark {
  readonly position: RecordPosition
  readonly indexMax: number
}

interface MissedEntriesOptions {
  readonly reader: Pick<WalReader, 'read'>
  /** The start of the segment that has the entry `after`. */
  readonly start: RecordPosition
  /** The last entry that the follower is believed to have. */
  readonly after: LogIndex
  /** The leader's term. The WAL has an entry of it, so no entry is overwritten any more. */
  readonly term: Term
  /** The size of a snapshot, which limits the payload that is sent instead. */
  readonly snapshotBytes: () => number
}

/**
 * The entries that one follower lacks, read from the WAL in two passes.
 *
 * The first pass scans to the end of the WAL. It verifies the records, finds out which entries were
 * overwritten, and adds up their size, so that a follower that needs a snapshot is sent nothing
 * else. The second pass reads one batch ahead of the follower, also past the end of the first.
 */
export class MissedEntries {
  readonly #options: MissedEntriesOptions
  readonly #terms: LogTerms
  /** One for each read of the scan, and so for each `READ_BYTES` of at most a snapshot's size. */
  readonly #bookmarks: Bookmark[] = []
  /** Where the next read begins. */
  #cursor: Bookmark
  /** Defined during the scan. */
  #scanBuffer: Uint8Array | undefined = readBuffer()
  /** Entries that were read and not taken, and the index before the first of them. */
  #batch: readonly Entry[] = NO_ENTRIES
  #taken: LogIndex
  /** Changes when the second pass moves, which makes the read in flight useless. */
  #seekCount = 0
  #isAtEnd = false
  /** The payload that the current pass has found after `after`, each entry counted once. */
  #bytes = 0
  #countedIndex: LogIndex

  constructor(options: MissedEntriesOptions) {
    const { after, start } = options
    this.#options = options
    this.#terms = new LogTerms(start.segment.index - 1)
    this.#cursor = { position: start, indexMax: 0 }
    this.#taken = after
    this.#countedIndex = after
  }

  /** The terms of the log; undefined until the scan has ended. */
  get terms(): LogTerms | undefined {
    return this.#scanBuffer === undefined ? this.#terms : undefined
  }

  /** Whether `read` should be called. */
  get needsRead(): boolean {
    return this.#batch.length === 0 && !this.#isAtEnd
  }

  /** The entries after `index`, within `bytesMax` but at least one; none until they are read. */
  take(index: LogIndex, bytesMax: number): readonly Entry[] {
    this.#isAtEnd = false
    if (index !== this.#taken) this.#seek(index)
    const batch = this.#batch
    const count = countWithin(batch, { from: 0, to: batch.length, bytesMax })
    this.#batch = batch.slice(count)
    this.#taken = logIndex(index + count)
    return batch.slice(0, count)
  }

  /** Reads once. `done` gets the reason if the follower needs a snapshot after all. */
  read(done: (problem: string | undefined) => void): void {
    if (this.#scanBuffer === undefined) this.#readBatch(done)
    else this.#scan(this.#scanBuffer, done)
  }

  #scan(buffer: Uint8Array, done: (problem: string | undefined) => void): void {
    const { after, reader } = this.#options
    const terms = this.#terms
    let { indexMax } = this.#cursor
    const onEntry = (entry: Entry): void => {
      indexMax = Math.max(indexMax, entry.index)
      if (entry.index > after) this.#bytes += entry.data.length
      terms.addEntry(entry)
      if (needsSnapshot(entry)) terms.restartAt(entry)
    }
    this.#bookmarks.push(this.#cursor)
    const onSnapshot = terms.addSnapshot.bind(terms)
    reader.read(this.#cursor.position, buffer, { onEntry, onSnapshot }, (result) =>
      done(this.#onScanned(result, indexMax)),
    )
  }

  #onScanned(result: ReadResult, indexMax: number): string | undefined {
    const { after, term } = this.#options
    const terms = this.#terms
    if (result.kind === 'failed') return result.reason
    this.#cursor = { position: result.next, indexMax }
    if (this.#isTooLarge) return TOO_LARGE
    if (terms.count > TERMS_MAX) return 'the follower has missed too many elections'
    if (!result.isAtEnd) return undefined
    const isComplete = terms.termAt(logIndex(indexMax)) === term
    if (!isComplete || terms.termAt(after) === undefined) return NOT_IN_WAL
    this.#scanBuffer = undefined
    this.#bytes = 0
    this.#seek(after)
    return undefined
  }

  #seek(index: LogIndex): void {
    // After the scan, the cursor may be closer than any bookmark.
    const cursor = [...this.#bookmarks, this.#cursor]
      .filter(({ indexMax }) => indexMax <= index)
      .reduce((one, other) => (other.indexMax >= one.indexMax ? other : one))
    this.#cursor = cursor
    this.#batch = NO_ENTRIES
    this.#taken = index
    this.#seekCount++
  }

  #readBatch(done: (problem: string | undefined) => void): void {
    invariant(this.#batch.length === 0, 'one batch is read ahead')
    const [seekCount, from, first] = [this.#seekCount, this.#cursor, this.#taken + 1]
    const batch: Entry[] = []
    let { indexMax } = from
    let hasGap = false
    const onEntry = (entry: Entry): void => {
      indexMax = Math.max(indexMax, entry.index)
      const wanted = first + batch.length
      if (entry.index < wanted) return
      if (!this.#terms.has(entry)) mark('member/overwritten-entry-skipped')
      else if (entry.index === wanted) batch.push(entry)
      else hasGap = true
    }
    const onRead = (result: ReadResult): string | undefined => {
      if (seekCount !== this.#seekCount) return undefined
      if (result.kind === 'failed') return result.reason
      if (hasGap) return NOT_IN_WAL
      if (from.indexMax > (this.#bookmarks.at(-1)?.indexMax ?? 0)) this.#bookmarks.push(from)
      this.#cursor = { position: result.next, indexMax }
      this.#batch = batch
      this.#isAtEnd = result.isAtEnd
      for (const { index, data } of batch)
        if (index > this.#countedIndex) this.#bytes += data.length
      this.#countedIndex = logIndex(Math.max(this.#countedIndex, first + batch.length - 1))
      // Under a load that the follower cannot outrun, the entries would never end.
      return this.#isTooLarge ? TOO_LARGE : undefined
    }
    // The entries are views of the buffer, so each batch needs its own.
    this.#options.reader.read(from.position, readBuffer(), { onEntry }, (result) =>
      done(onRead(result)),
    )
  }

  get #isTooLarge(): boolean {
    return this.#bytes > this.#options.snapshotBytes()
  }
}

const readBuffer = (): Uint8Array => new Uint8Array(threshold('wal/read-window-bytes', READ_BYTES))

/**
 * Whether a follower that lacks this entry must not replay the entries up to it.
 *
 * - It sets the cluster version. After a downgrade, those entries can crash an older etcd
 *   (`Snapshotter.cutThrough`), and nothing else records the downgrade once it has finished.
 * - It raises an alarm. The writes that exceeded the quota would make the follower raise that alarm
 *   again, after the operator has disarmed it.
 */
function needsSnapshot({ type, data }: Entry): boolean {
  if (type !== 'EntryNormal' || isKeyChange(data)) return false
  const opened = tryDecode(() => openEntry(data))
  if (opened?.kind === 'v2') return opened.request.Path === CLUSTER_VERSION_PATH
  if (opened?.kind !== 'v3') return false
  if (opened.operation === 'alarm') return opened.request.action === 'ACTIVATE'
  return opened.operation === 'clusterVersionSet'
}
