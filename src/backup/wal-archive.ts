import type { Metrics } from '../api/ops/metrics.js'
import type { ClusterId, LogIndex } from '../base/ids.js'
import { invariant } from '../base/invariant.js'
import { failureWithOwner } from '../platform/fs/owner-hint.js'
import { setTimeout } from '../platform/timers.js'
import type { Log } from '../ports/log.js'
import type { Entry } from '../wire/raftpb.js'
import { readPosition, savePosition } from './archive-position.js'
import type { BackupEncoder } from './backup-encoder.js'
import type { BackupTarget } from './backup-target.js'
import { type Chain, type ChainOwner, knownChain, newChain, startChain } from './chains.js'
import { type ClockSources, StepTrackingClock } from './clock-steps.js'
import { isOutOfSpace } from './disk-reserve.js'
import { logName } from './file-names.js'
import { encodeArchivedEntry, encodeLogHeader } from './wal-archive-format.js'

/** A file is closed at this size, even before the interval ends. */
const FILE_BYTES = 16 * 1024 * 1024
/** Limit of the data queued for a slow or unreachable target. Exceeding it leaves a gap. */
const QUEUED_BYTES_MAX = 64 * 1024 * 1024
/** How long shutdown waits for the last file, ms. */
const STOP_MS = 5000

interface WalArchiveOptions {
  readonly target: BackupTarget
  readonly encoder: BackupEncoder
  /** The owner of the files, as it appears in their names. */
  readonly memberId: string
  readonly clusterId: ClusterId
  /** The file in the data directory that records the archive position. */
  readonly positionPath: string
  /** The last index in the member's WAL at startup. */
  readonly logEnd: LogIndex
  readonly log: Log
  readonly metrics: Metrics
  readonly clock: ClockSources
}

/** The entries of one archive file. */
interface LogPart {
  readonly chain: Chain
  /** Sum of all clock steps when the entries were applied, ms. */
  readonly setMs: number
  readonly first: number
  last: number
  readonly frames: Uint8Array[]
  bytes: number
  /** When the first entry was applied. */
  readonly sinceMs: number
}

/**
 * Archives the entries that a member applies, in files of a few seconds each, for point-in-time
 * restore.
 *
 * A contiguous run of entries from one incarnation of the data directory is a chain. A new chain
 * starts when the directory was rolled back or copied, and after a gap. After a gap, a new backend
 * snapshot is needed to replay onto. Each chain records its parent.
 */
export class WalArchive {
  readonly #options: WalArchiveOptions
  readonly #shutdown = new AbortController()
  #chain: Chain
  /** The last index of the chain; 0 if it is empty. */
  #last = 0
  #open: LogPart | undefined
  readonly #queue: LogPart[] = []
  #writing: Promise<void> | undefined
  /** Whether the current chain has a base snapshot, without which its entries are useless. */
  #hasBaseSnapshot: boolean
  /** Serializes the writes of the position file. */
  #savingPosition: Promise<void> = Promise.resolve()
  #isFailing = false
  #isOutOfSpace = false
  readonly #owner: ChainOwner
  readonly #clock: StepTrackingClock

  constructor(options: WalArchiveOptions) {
    this.#options = options
    const saved = readPosition(options.positionPath)
    const logEnd = Math.min(options.logEnd, saved?.logEnd ?? options.logEnd)
    // If the WAL was truncated since, as by --force-new-cluster, new entries reuse those indexes.
    const position = saved !== undefined && saved.last <= logEnd ? saved : undefined
    const { target, memberId } = options
    // A full data disk must not stop snapshots. At worst, the next start forks the timeline.
    const onResumed = (chain: Chain, last: number) =>
      this.#savePosition(chain, last).catch(() => undefined)
    this.#owner = { target, memberId, logEnd, saved: position, onResumed }
    this.#clock = new StepTrackingClock(options.clock, saved?.clock)
    this.#chain = position === undefined ? newChain() : knownChain(position.chain, 'resumed')
    this.#last = position?.last ?? 0
    this.#hasBaseSnapshot = position !== undefined
    const { metrics } = options
    metrics.onScrape(() => metrics.set('etcd_server_backup_log_lag_seconds', this.lagMs / 1000))
  }

  /** The id of the chain that the next entry belongs to. */
  get chain(): string {
    return this.#chain.id
  }

  /** The last index that is archived or queued; 0 if there is none. */
  get last(): number {
    return this.#last
  }

  /** The last index before the entries that wait to be written. */
  get lastWritten(): number {
    const waiting = this.#queue[0] ?? this.#open
    return waiting === undefined ? this.#last : waiting.first - 1
  }

  /** The size of the next file before compression, bytes. */
  get nextFileBytes(): number {
    return this.#queue[0]?.bytes ?? 0
  }

  /** Age of the oldest entry that is not archived yet, ms. */
  get lagMs(): number {
    const sinceMs = (this.#queue[0] ?? this.#open)?.sinceMs
    return sinceMs === undefined ? 0 : Math.max(0, this.#options.clock.wallMs() - sinceMs)
  }

  /** Whether the last write failed. */
  get isFailing(): boolean {
    return this.#isFailing
  }

  /** Whether the last write failed because the target is full. */
  get isOutOfSpace(): boolean {
    return this.#isOutOfSpace
  }

  /** Sum of all steps of this machine's clock, ms. */
  get setMs(): number {
    return this.#clock.now().setMs
  }

  /** Adds the next entry. Ignores entries that a restart replays and the archive already has. */
  append(entry: Entry): void {
    if (entry.index <= this.#last) return
    if (this.#last !== 0 && entry.index !== this.#last + 1) this.#beginChain(entry.index - 1)
    const { timeMs, setMs } = this.#clock.now()
    const frame = encodeArchivedEntry({ entry, timeMs })
    if (this.#open !== undefined && this.#open.setMs !== setMs) this.#endPart()
    this.#open ??= {
      chain: this.#chain,
      setMs,
      first: entry.index,
      last: entry.index,
      frames: [],
      bytes: 0,
      sinceMs: timeMs,
    }
    this.#open.frames.push(frame)
    this.#open.bytes += frame.length
    this.#open.last = entry.index
    this.#last = entry.index
    if (this.#open.bytes >= FILE_BYTES) void this.flush()
  }

  /** Returns the chain that continues from a backend snapshot taken at `index`. */
  chainAfter(index: LogIndex): string {
    if (this.#last === 0) this.#last = index
    if (this.#last !== index) this.#beginChain(index)
    return this.#chain.id
  }

  /** Call this before writing a file of the current chain. It may change the id of the chain. */
  begin(): Promise<void> {
    return startChain(this.#chain, this.#owner, this.#shutdown.signal)
  }

  /**
   * Call this after saving the position of a backend snapshot. Entries before the first snapshot
   * are not needed, so a process that starts after a crash resumes this chain from there.
   */
  async recordSnapshot({ chain, index }: { readonly chain: string; readonly index: number }) {
    if (this.#hasBaseSnapshot || chain !== this.#chain.id) return
    this.#hasBaseSnapshot = true
    await this.#savePosition(this.#chain, index)
  }

  #savePosition(chain: Chain, last: number): Promise<void> {
    const { positionPath } = this.#options
    const saved = this.#savingPosition.then(() =>
      savePosition(positionPath, { chain: chain.id, last, clock: this.#clock.mark }),
    )
    this.#savingPosition = saved.catch(() => undefined)
    return saved
  }

  /**
   * Closes the current file. Resolves when all queued files are written or one write has failed.
   */
  flush(): Promise<void> {
    this.#endPart()
    this.#writing ??= this.#write().finally(() => {
      this.#writing = undefined
    })
    return this.#writing
  }

  #endPart(): void {
    if (this.#open === undefined) return
    if (!this.#maybeMerge(this.#open)) this.#queue.push(this.#open)
    this.#open = undefined
    this.#limitQueue()
  }

  /**
   * Merges entries into the last queued file, so that a slow target gets fewer files and shutdown
   * has little left to write. The first queued file is left alone: it may be in flight.
   */
  #maybeMerge(part: LogPart): boolean {
    const before = this.#queue.length > 1 ? this.#queue.at(-1) : undefined
    if (before === undefined || before.chain !== part.chain) return false
    if (before.setMs !== part.setMs) return false
    if (before.bytes + part.bytes > FILE_BYTES) return false
    invariant(before.last + 1 === part.first, 'a chain has no gap')
    for (const frame of part.frames) before.frames.push(frame)
    before.bytes += part.bytes
    before.last = part.last
    return true
  }

  /** Writes the remaining entries, for at most `STOP_MS`. */
  async stop(): Promise<void> {
    const timer = setTimeout(() => this.#shutdown.abort(), STOP_MS)
    // The first flush may only wait for a write that was already in flight.
    await this.flush()
    if (this.#queue.length > 0) await this.flush()
    clearTimeout(timer)
    this.#shutdown.abort()
    const [unwritten] = this.#queue
    if (unwritten === undefined) return
    this.#options.log.error('the WAL archive lacks the last entries at shutdown', {
      directory: this.#options.target.displayName,
      'first-entry': unwritten.first,
      'last-entry': this.#last,
      advice: 'keep the data directory: the next start archives these entries',
    })
  }

  #beginChain(afterIndex: number): void {
    this.#options.log.warn('the WAL archive has a gap; the next backup closes it', {
      directory: this.#options.target.displayName,
      'last-entry': this.#last,
      'next-entry': afterIndex + 1,
    })
    if (this.#open !== undefined) this.#queue.push(this.#open)
    this.#open = undefined
    const last = this.#last
    this.#chain = newChain(last === 0 ? undefined : { chain: this.#chain, last, hasGap: true })
    this.#last = afterIndex
    this.#hasBaseSnapshot = false
  }

  #limitQueue(): void {
    const bytes = this.#queue.reduce((sum, part) => sum + part.bytes, 0)
    if (bytes <= QUEUED_BYTES_MAX) return
    // Keep the first file: it may be in flight.
    this.#queue.splice(1)
    this.#beginChain(this.#last)
  }

  async #write(): Promise<void> {
    const { target, encoder, memberId: member, log, metrics } = this.#options
    const nameOf = (part: LogPart): string => logName({ ...part, chain: part.chain.id, member })
    for (let part = this.#queue[0]; part !== undefined; part = this.#queue[0]) {
      const { chain, last } = part
      try {
        await startChain(chain, this.#owner, this.#shutdown.signal)
        await encoder.write(target, nameOf(part), this.#partsOf(part), this.#shutdown.signal)
        this.#isOutOfSpace = false
        if (chain === this.#chain) this.#hasBaseSnapshot = true
        await this.#savePosition(chain, last)
        this.#isFailing = false
        metrics.add('etcd_server_backup_log_files_total', 1, { outcome: 'success' })
      } catch (error) {
        if (this.#shutdown.signal.aborted) return
        this.#isFailing = true
        this.#isOutOfSpace = isOutOfSpace(error)
        metrics.add('etcd_server_backup_log_files_total', 1, { outcome: 'failure' })
        const fields = {
          directory: target.displayName,
          file: nameOf(part),
          error: failureWithOwner(error),
        }
        log.error('failed to archive the WAL', fields)
        return
      }
      invariant(this.#queue[0] === part, 'files are written in order')
      this.#queue.shift()
    }
  }

  #partsOf({ frames }: LogPart): () => Promise<Uint8Array | undefined> {
    const header = encodeLogHeader(this.#options.clusterId)
    let at = -1
    return async () => {
      const part = at < 0 ? header : frames[at]
      at += 1
      return part
    }
  }
}
