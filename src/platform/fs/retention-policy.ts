import type { CopyDetector } from './copy-detector.js'
import { diskUsage } from './disk-usage.js'

/** Disk space that the obsolete files under one policy may occupy. */
export const RETAINED_BYTES_MAX = 512 * 1024 * 1024
/** The same as a share of the space that would be free without them. */
const FREE_SPACE_SHARE = 1 / 8
/** A monitor that lists the directory every minute must not retain files for ever, ms. */
export const RETAINED_MS_MAX = 600_000

interface RetentionOptions {
  readonly detector: Pick<CopyDetector, 'poll' | 'listingCount'>
  /** A monotonic clock. */
  readonly nowMs: () => number
  /** Free bytes of the file system that has this path. Default: as the system reports them. */
  readonly freeBytes?: (path: string) => number
}

/**
 * Decides how long obsolete files stay in place: while a copy may be in progress, within a limit of
 * space and time. `cp -r` fails on a name that disappears between its listing and its copying.
 */
export class RetentionPolicy {
  readonly #options: RetentionOptions
  readonly #directory: string
  #retainingSinceMs: number | undefined

  /** `directory` is on the file system that has the files. */
  constructor(directory: string, options: RetentionOptions) {
    this.#directory = directory
    this.#options = options
  }

  /** See `CopyDetector.listingCount`. */
  get listingCount(): number {
    return this.#options.detector.listingCount
  }

  /**
   * Whether to keep obsolete files of this total size. On false the caller deletes all of them at
   * once: that fails at most one copy, whereas deleting them one by one would fail every copy.
   */
  shouldRetain(bytes: number): boolean {
    const isRetained = this.#options.detector.poll() && (bytes === 0 || this.#isWithinLimits(bytes))
    if (!isRetained || bytes === 0) this.#retainingSinceMs = undefined
    return isRetained
  }

  #isWithinLimits(bytes: number): boolean {
    const { nowMs, freeBytes = freeBytesOf } = this.#options
    this.#retainingSinceMs ??= nowMs()
    if (nowMs() - this.#retainingSinceMs >= RETAINED_MS_MAX) return false
    const shareBytes = (freeBytes(this.#directory) + bytes) * FREE_SPACE_SHARE
    return bytes <= Math.min(RETAINED_BYTES_MAX, shareBytes)
  }
}

const freeBytesOf = (path: string): number => diskUsage(path).freeBytes
