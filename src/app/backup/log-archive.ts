import type { Metrics } from '../../api/ops/metrics.js'
import type { ClusterId, LogIndex } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import { failureWithOwner } from '../../platform/folder-owner.js'
import { setTimeout } from '../../platform/timers.js'
import type { Log } from '../../ports/log.js'
import type { Entry } from '../../wire/raftpb.js'
import { notePosition, readPosition } from './archive-position.js'
import { encodeArchivedEntry, encodeLogHeader } from './archived-log.js'
import { logName } from './backup-names.js'
import type { BackupTarget } from './backup-target.js'
import { type Chain, type ChainOwner, knownChain, newChain, startChain } from './chain-starts.js'
import { type ClockSources, SetClock } from './set-clock.js'

/** A file is ended when it has so many bytes, however short the interval. */
const FILE_BYTES = 16 * 1024 * 1024
/** What may wait for a target that is slow or away; beyond it the archive has a gap. */
const WAITING_BYTES_MAX = 64 * 1024 * 1024
/** What a stop waits for the last file, ms. */
const STOP_MS = 5000

export interface LogArchiveOptions {
  readonly target: BackupTarget
  /** Whose files these are, as their names say it. */
  readonly memberId: string
  readonly clusterId: ClusterId
  /** The file in the data directory that says how far the archive has come. */
  readonly positionPath: string
  /** The last entry that the member's own log had at its start. */
  readonly logEnd: LogIndex
  readonly log: Log
  readonly metrics: Metrics
  readonly clock: ClockSources
}

/** Entries that become one file. */
interface LogPart {
  readonly chain: Chain
  /** By how much the clock had been set when they were applied. */
  readonly setMs: number
  readonly first: number
  last: number
  readonly frames: Uint8Array[]
  bytes: number
  /** When its first entry was applied. */
  readonly sinceMs: number
}

/**
 * Keeps the entries that a member applies behind its backups, in files of some seconds each. A run
 * of entries by one life of the data directory is a chain. Another one begins where the directory
 * was put back to an earlier state or copied, and also where entries are missing: then a store has
 * to be saved that it goes on from. Each chain says which one it follows.
 */
export class LogArchive {
  readonly #options: LogArchiveOptions
  readonly #ending = new AbortController()
  #chain: Chain
  /** The newest entry of the chain; 0 = it has none yet. */
  #last = 0
  #open: LogPart | undefined
  readonly #waiting: LogPart[] = []
  #writing: Promise<void> | undefined
  /** Whether the chain at hand goes on from a store, so that its entries are of use. */
  #hasStore: boolean
  /** Notes of the position follow each other. */
  #noting: Promise<void> = Promise.resolve()
  readonly #owner: ChainOwner
  readonly #clock: SetClock

  constructor(options: LogArchiveOptions) {
    this.#options = options
    const noted = readPosition(options.positionPath)
    // The log was cut since, as --force-new-cluster does: other entries take those places.
    const position = noted !== undefined && noted.last <= options.logEnd ? noted : undefined
    const { target, memberId, logEnd } = options
    this.#owner = { target, memberId, logEnd, noted: position }
    this.#clock = new SetClock(options.clock, noted?.clock)
    this.#chain = position === undefined ? newChain() : knownChain(position.chain, 'resumed')
    this.#last = position?.last ?? 0
    this.#hasStore = position !== undefined
    const { metrics } = options
    metrics.onScrape(() => metrics.set('etcd_server_backup_log_lag_seconds', this.lagMs / 1000))
  }

  /** Names the chain that the next entry belongs to. */
  get chain(): string {
    return this.#chain.id
  }

  /** The newest entry that is in the archive or on its way; 0 without one. */
  get last(): number {
    return this.#last
  }

  /** How old the oldest entry is that is not in the archive yet, ms. */
  get lagMs(): number {
    const sinceMs = (this.#waiting[0] ?? this.#open)?.sinceMs
    return sinceMs === undefined ? 0 : Math.max(0, this.#options.clock.wallMs() - sinceMs)
  }

  /** By how much the clock of this machine has been set in all, ms. */
  get setMs(): number {
    return this.#clock.now().setMs
  }

  /** Takes the next entry. A restart applies some again that are here already. */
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

  /** The chain that goes on from a store with all entries up to this one. */
  chainBehind(index: LogIndex): string {
    if (this.#last === 0) this.#last = index
    if (this.#last !== index) this.#beginChain(index)
    return this.#chain.id
  }

  /** Call it before a file of the chain at hand is written: it may get another name here. */
  begin(): Promise<void> {
    return startChain(this.#chain, this.#owner, this.#ending.signal)
  }

  /**
   * Call it when the place of a store was saved. Entries in front of the first store are of no use:
   * a run that comes behind a crash goes on from there, and not with a chain of its own.
   */
  async noteStore({ chain, index }: { readonly chain: string; readonly index: number }) {
    if (this.#hasStore || chain !== this.#chain.id) return
    this.#hasStore = true
    await this.#note(this.#chain, index)
  }

  #note(chain: Chain, last: number): Promise<void> {
    const { positionPath } = this.#options
    const noted = this.#noting.then(() =>
      notePosition(positionPath, { chain: chain.id, last, clock: this.#clock.mark }),
    )
    this.#noting = noted.catch(() => undefined)
    return noted
  }

  /** Ends the file at hand; resolves when all files are written, or one could not be. */
  flush(): Promise<void> {
    this.#endPart()
    this.#writing ??= this.#write().finally(() => {
      this.#writing = undefined
    })
    return this.#writing
  }

  #endPart(): void {
    if (this.#open === undefined) return
    if (!this.#maybeJoin(this.#open)) this.#waiting.push(this.#open)
    this.#open = undefined
    this.#limitWaiting()
  }

  /**
   * Adds entries to a file that waits, so that a slow target gets few files and a stop has little
   * left to write. The first one may be being written.
   */
  #maybeJoin(part: LogPart): boolean {
    const before = this.#waiting.length > 1 ? this.#waiting.at(-1) : undefined
    if (before === undefined || before.chain !== part.chain) return false
    if (before.setMs !== part.setMs) return false
    if (before.bytes + part.bytes > FILE_BYTES) return false
    invariant(before.last + 1 === part.first, 'a chain has no gap')
    for (const frame of part.frames) before.frames.push(frame)
    before.bytes += part.bytes
    before.last = part.last
    return true
  }

  /** Writes what is left, if that takes not too long. */
  async stop(): Promise<void> {
    const timer = setTimeout(() => this.#ending.abort(), STOP_MS)
    // The first call may wait for a file that was under way.
    await this.flush()
    if (this.#waiting.length > 0) await this.flush()
    clearTimeout(timer)
    this.#ending.abort()
  }

  #beginChain(behind: number): void {
    this.#options.log.warn('the log behind the backups has a gap; the next backup closes it', {
      directory: this.#options.target.shown,
      'last-entry': this.#last,
      'next-entry': behind + 1,
    })
    if (this.#open !== undefined) this.#waiting.push(this.#open)
    this.#open = undefined
    const last = this.#last
    this.#chain = newChain(last === 0 ? undefined : { chain: this.#chain, last, hasGap: true })
    this.#last = behind
    this.#hasStore = false
  }

  #limitWaiting(): void {
    const bytes = this.#waiting.reduce((sum, part) => sum + part.bytes, 0)
    if (bytes <= WAITING_BYTES_MAX) return
    // The first one may be being written.
    this.#waiting.splice(1)
    this.#beginChain(this.#last)
  }

  async #write(): Promise<void> {
    const { target, memberId: member, log, metrics } = this.#options
    const nameOf = (part: LogPart): string => logName({ ...part, chain: part.chain.id, member })
    for (let part = this.#waiting[0]; part !== undefined; part = this.#waiting[0]) {
      const { chain, last } = part
      try {
        await startChain(chain, this.#owner, this.#ending.signal)
        await target.write(nameOf(part), this.#partsOf(part), this.#ending.signal)
        if (chain === this.#chain) this.#hasStore = true
        await this.#note(chain, last)
        metrics.add('etcd_server_backup_log_files_total', 1, { outcome: 'success' })
      } catch (error) {
        if (this.#ending.signal.aborted) return
        metrics.add('etcd_server_backup_log_files_total', 1, { outcome: 'failure' })
        const fields = {
          directory: target.shown,
          file: nameOf(part),
          error: failureWithOwner(error),
        }
        log.error('failed to archive the log', fields)
        return
      }
      invariant(this.#waiting[0] === part, 'files are written in order')
      this.#waiting.shift()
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
