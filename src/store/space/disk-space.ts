import { mark } from '../../base/fault-injection/buggify.js'
import { humanSize } from '../../base/format/human-size.js'
import { headroomBytesOf, isNoSpace, lowBytesOf, noSpaceError } from '../../base/no-space.js'
import type { Disk, DiskUsage } from '../../ports/disk.js'
import type { Log } from '../../ports/log.js'
import type { SpaceGate } from '../../ports/space-gate.js'
import { ReserveFile } from './reserve-file.js'
import { tryAllocation } from './trial-allocation.js'

/** Shares of the headroom that a merge and a backend batch must leave free. */
const MERGE_MARGIN_SHARE = 1 / 2
const WRITE_MARGIN_SHARE = 1 / 16
/** The space that a merge holds counts as free for this many ticks after the merge's last write. */
const BORROWED_TICKS = 10
/** Ticks between two trial allocations. */
const TRIAL_TICKS = 20

interface DiskSpaceOptions {
  readonly disk: Disk
  /** `member/` and the WAL directory, which can be on different file systems. */
  readonly memberDirectory: string
  readonly walDirectory: string
  readonly log: Pick<Log, 'info' | 'warn'>
}

/**
 * Shares the last free space of a member's disk. Background work stops first. Writes that the
 * member must make can use the reserve, and then wait until there is space again.
 *
 * The file system's report is an estimate: it does not show a disk quota, for example. Once a
 * failed write contradicts it, trial allocations measure the free space, until one confirms it.
 *
 * Writes wait only between `start` and `stop`, while the owner calls `tick`.
 */
export class DiskSpace implements SpaceGate {
  readonly #options: DiskSpaceOptions
  readonly #reserve: ReserveFile
  #isRunning = false
  /**
   * The writes to retry at the next tick. Their number is bounded by the writes in flight: those of
   * the WAL, of a snapshot and of a backend batch.
   */
  readonly #retries: (() => void)[] = []
  #waitingCount = 0
  #borrowed = { bytes: 0, ticksLeft: 0 }
  /**
   * The free space according to the last trial allocation or failed write. It is infinite while
   * nothing contradicts the file system's report.
   */
  #provenBytes = Number.POSITIVE_INFINITY
  #trialTicksLeft = 0
  /** Settles when the trial allocation in flight has ended. */
  #trial: Promise<void> | undefined
  /** The fuller file system at the last `measure`. Read-only outside this class. */
  usage: DiskUsage = { freeBytes: Number.POSITIVE_INFINITY, totalBytes: Number.POSITIVE_INFINITY }

  constructor(options: DiskSpaceOptions) {
    this.#options = options
    this.#reserve = new ReserveFile(options.disk, options.memberDirectory)
  }

  get lowBytes(): number {
    return lowBytesOf(this.usage)
  }

  get headroomBytes(): number {
    return headroomBytesOf(this.usage)
  }

  /** What the reserve lacks of its full size. */
  get reserveDeficitBytes(): number {
    return Math.max(0, this.headroomBytes - this.#reserve.bytes)
  }

  /** Space that a merge holds only until its inputs are removed. */
  get borrowedBytes(): number {
    return this.#borrowed.ticksLeft > 0 ? this.#borrowed.bytes : 0
  }

  /** Whether a write is waiting for free space. */
  get isWaiting(): boolean {
    return this.#waitingCount > 0
  }

  start(): void {
    this.#isRunning = true
    this.#reserve.load()
    this.measure()
  }

  /** Makes the waiting writes try once more and then fail, so that a shutdown can complete. */
  stop(): void {
    this.#isRunning = false
    this.#retry()
  }

  /** Call it after `stop`. Resolves once none of its own writes is in flight. */
  async close(): Promise<void> {
    await Promise.all([this.#reserve.idle(), this.#trial])
  }

  /** Retries the waiting writes, and refills the reserve if that leaves enough space. */
  tick(): void {
    if (!this.#isRunning) return
    this.#borrowed.ticksLeft--
    this.#retry()
    if (this.#provenBytes < Number.POSITIVE_INFINITY) this.#maybeStartTrial()
    const hasSpace = this.usage.freeBytes - this.reserveDeficitBytes >= this.lowBytes
    if (!hasSpace || this.isWaiting || this.#trial !== undefined) return
    this.#reserve.grow(this.headroomBytes, () => this.#onNoSpace())
  }

  /**
   * Starts a trial allocation if one is due. It waits for a merge to finish, because it would take
   * the merge's space.
   */
  #maybeStartTrial(): void {
    if (this.#trial !== undefined || --this.#trialTicksLeft > 0 || this.borrowedBytes > 0) return
    const { disk, memberDirectory } = this.#options
    this.#trialTicksLeft = TRIAL_TICKS
    // Try enough bytes to accept all writes again, but leave the headroom of the space that the
    // file system reports.
    const reportedBytes = disk.usage(memberDirectory).freeBytes - this.headroomBytes
    const bytesMax = Math.max(0, Math.min(this.lowBytes + 2 * this.headroomBytes, reportedBytes))
    let onEnded = (): void => undefined
    this.#trial = new Promise((resolve) => {
      onEnded = resolve
    })
    tryAllocation(disk, memberDirectory, bytesMax, (bytes) => {
      this.#provenBytes = bytes < bytesMax ? bytes : Number.POSITIVE_INFINITY
      this.#trial = undefined
      onEnded()
    })
  }

  /** A write has failed for lack of space. */
  #onNoSpace(): void {
    const { log, memberDirectory: path } = this.#options
    if (this.#provenBytes === Number.POSITIVE_INFINITY) {
      const { freeBytes } = this.measure()
      if (freeBytes < this.headroomBytes) return
      log.warn('a write found no space although the disk reports some; check for a quota', { path })
    }
    this.#provenBytes = 0
  }

  /** Updates `usage`. */
  measure(): DiskUsage {
    const { disk, memberDirectory, walDirectory } = this.#options
    const [data, wal] = [disk.usage(memberDirectory), disk.usage(walDirectory)]
    const usage = wal.freeBytes < data.freeBytes ? wal : data
    const freeBytes = this.#provenBytes
    this.usage = freeBytes < usage.freeBytes ? { ...usage, freeBytes } : usage
    return this.usage
  }

  /** Whether the data directory has this much free space, if necessary without the reserve. */
  makeAvailable(bytes: number): boolean {
    const freeBytes = this.#dataFreeBytes()
    if (freeBytes >= bytes) return true
    const helps = freeBytes + this.#reserve.bytes >= bytes
    return helps && this.releaseReserve() && this.#dataFreeBytes() >= bytes
  }

  /** Returns whether that freed any space. */
  releaseReserve(): boolean {
    const { bytes } = this.#reserve
    if (!this.#reserve.release()) return false
    this.#provenBytes += bytes
    mark('space/reserve-released')
    this.#options.log.warn('released the disk reserve', { size: humanSize(bytes) })
    return true
  }

  /** Space for a snapshot from a peer, which leaves the headroom and the reserve alone. */
  snapshotBudgetBytes(): number {
    return Math.max(0, this.#dataFreeBytes() - this.headroomBytes)
  }

  mergeBudgetBytes(): number {
    if (this.isWaiting) return 0
    return Math.max(0, this.#dataFreeBytes() + this.#reserve.bytes - this.#mergeMarginBytes)
  }

  claimForMerge(bytes: number, writtenBytes = 0): void {
    // The inputs of the previous merge may still be on the disk.
    const borrowedBytes = Math.max(writtenBytes, this.borrowedBytes)
    if (writtenBytes > 0) this.#borrowed = { bytes: borrowedBytes, ticksLeft: BORROWED_TICKS }
    if (!this.isWaiting && this.makeAvailable(bytes + this.#mergeMarginBytes)) return
    mark('space/merge-postponed')
    const [needed, free] = [bytes + this.#mergeMarginBytes, this.#dataFreeBytes()].map(humanSize)
    throw noSpaceError(
      `no space left on device: rewriting the backend's files needs ${needed} in ` +
        `${this.#options.memberDirectory}, but only ${free} is free`,
    )
  }

  get #mergeMarginBytes(): number {
    return this.headroomBytes * MERGE_MARGIN_SHARE
  }

  mustWait(bytes: number): boolean {
    // A trial allocation takes all free space for a moment.
    if (this.#trial !== undefined) return this.#isRunning
    return !this.makeAvailable(bytes + this.headroomBytes * WRITE_MARGIN_SHARE) && this.#isRunning
  }

  waitFor(bytes: () => number, done: () => void): void {
    const end = this.#beginWait()
    const check = (): void => {
      if (this.mustWait(bytes())) this.#retries.push(check)
      else {
        end()
        done()
      }
    }
    this.#retries.push(check)
  }

  write<Failure extends Error>(
    attempt: (done: (failure: Failure | undefined) => void) => void,
    done: (failure: Failure | undefined) => void,
  ): void {
    let end: (() => void) | undefined
    const onResult = (failure: Failure | undefined): void => {
      const isFull = isNoSpace(failure)
      if (isFull && end === undefined) this.#onNoSpace()
      if (isFull && this.releaseReserve()) attempt(onResult)
      else if (isFull && this.#isRunning) {
        end ??= this.#beginWait()
        this.#retries.push(() => attempt(onResult))
      } else {
        end?.()
        done(failure)
      }
    }
    attempt(onResult)
  }

  #beginWait(): () => void {
    mark('space/write-waits')
    const { log, memberDirectory: path } = this.#options
    if (this.#waitingCount++ === 0) log.warn('the disk is full; waiting for free space', { path })
    return () => {
      if (--this.#waitingCount === 0 && this.#isRunning) log.info('resumed writing to the disk')
    }
  }

  #retry(): void {
    if (this.#retries.length > 0) for (const retry of this.#retries.splice(0)) retry()
  }

  #dataFreeBytes(): number {
    const { disk, memberDirectory } = this.#options
    return Math.min(disk.usage(memberDirectory).freeBytes, this.#provenBytes)
  }
}
