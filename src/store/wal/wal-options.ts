import type { Clock } from '../../ports/clock.js'
import type { Disk } from '../../ports/disk.js'
import type { Log } from '../../ports/log.js'
import type { Entry, HardState } from '../../wire/raftpb.js'
import type { WalError } from './wal-error.js'

/** Records that need no sync are buffered until the next synced write, up to this many bytes. */
export const LAZY_BYTES_MAX = 64 * 1024

/** Completion callback of a save. Without an error, the save is as durable as was requested. */
export type WalDone = (error: WalError | undefined) => void

/** Notified of every durable write. Must be fast and must not throw. */
export interface WalObserver {
  readonly clock: Clock
  /** A write of `bytes` took `durationMs` to become durable: etcd's wal_fsync_duration. */
  onSync(durationMs: number, bytes: number): void
}

export interface WalOptions {
  readonly disk: Disk
  /** The WAL directory (`member/wal` or `--wal-dir`), without a trailing slash. */
  readonly directory: string
  /** Size at which a new segment is started. Default 64,000,000. */
  readonly segmentBytes?: number
  /**
   * `--unsafe-no-fsync`: leaves durability to the operating system. A power loss may then lose
   * saved records.
   */
  readonly unsafeNoFsync?: boolean
  readonly log?: Log
  readonly observer?: WalObserver
}

/** The contents of one save. */
export interface WalWrite {
  /** Undefined or all zero when it did not change. */
  readonly hardState: HardState | undefined
  /** Consecutive; the first at most one above the last index. */
  readonly entries: readonly Entry[]
  /**
   * Whether the save must be durable before `done` is called. Required for entries, a new term or a
   * new vote. A new commit index alone may be buffered until the next write.
   */
  readonly mustSync: boolean
}
