import { readdirSync, statSync, utimesSync } from 'node:fs'

/** A copy counts as in progress for this long after the directory was listed, ms. */
export const COPY_WINDOW_MS = 120_000
/** With `relatime`, a read updates only an access time that precedes the last change. */
const BACKDATE_MS = 60_000

/**
 * Detects that another process may be copying a directory. Every recursive copy (`cp -r`, `tar`,
 * `rsync`) lists the directory first, which updates its access time. So does `ls` or `du`: a false
 * positive only delays the deletion of obsolete files.
 *
 * Where the file system records no access times (`noatime`), a copy is always assumed.
 */
export class CopyDetector {
  readonly #directory: string
  readonly #nowMs: () => number
  #mode: 'off' | 'access-time' | 'assumed' = 'off'
  #armedAtimeMs = 0
  #listedAtMs = Number.NEGATIVE_INFINITY
  #listingCount = 0

  /** `nowMs` is a monotonic clock. Nothing is detected before `start`. */
  constructor(directory: string, nowMs: () => number) {
    this.#directory = directory
    this.#nowMs = nowMs
  }

  /** Call it when this process has finished listing the directory itself. */
  start(): void {
    this.#mode = 'assumed'
    try {
      this.#arm()
      readdirSync(this.#directory)
      if (!this.#wasListed()) return
      this.#arm()
      this.#mode = 'access-time'
    } catch {
      // Only the owner of a directory may set its times.
    }
  }

  /** Whether a copy may be in progress. Cost: one `stat`. */
  poll(): boolean {
    if (this.#mode === 'off') return false
    if (this.#mode === 'assumed' || this.#maybeRearm()) {
      this.#listedAtMs = this.#nowMs()
      this.#listingCount++
    }
    return this.#nowMs() - this.#listedAtMs < COPY_WINDOW_MS
  }

  /** How many calls of `poll` have seen a new listing. */
  get listingCount(): number {
    return this.#listingCount
  }

  #maybeRearm(): boolean {
    try {
      if (!this.#wasListed()) return false
      this.#arm()
    } catch {
      this.#mode = 'assumed'
    }
    return true
  }

  #wasListed(): boolean {
    return statSync(this.#directory).atimeMs !== this.#armedAtimeMs
  }

  #arm(): void {
    const { mtime } = statSync(this.#directory)
    utimesSync(this.#directory, new Date(mtime.getTime() - BACKDATE_MS), mtime)
    this.#armedAtimeMs = statSync(this.#directory).atimeMs
  }
}
