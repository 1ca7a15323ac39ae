import { failureText } from '../../base/failure-text.js'
import { mark, threshold } from '../../base/fault-injection/buggify.js'
import { failpoint } from '../../base/fault-injection/failpoints.js'
import { goDuration } from '../../base/format/go-duration.js'
import type { LogIndex } from '../../base/ids.js'
import { InvariantViolation, invariant } from '../../base/invariant.js'
import { lowBytesOf } from '../../base/no-space.js'
import type { Disk, DiskDone, DiskFile } from '../../ports/disk.js'
import type { WalSnapshot } from '../../wire/disk-messages.js'
import type { Batch } from './batch.js'
import { InflightWrites, type Write } from './inflight-writes.js'
import { createWalFiles, type OpenWalOptions, openWalFiles, type WalFiles } from './open-wal.js'
import { alignPreallocation, WalPreallocator } from './preallocator.js'
import { SEGMENT_BYTES } from './record.js'
import { RecordBatches } from './record-batches.js'
import type { WalContents } from './replay.js'
import type { LockedSegments } from './segment-retention.js'
import { WalError, walErrorTexts } from './wal-error.js'
import type { WalDone, WalOptions, WalWrite } from './wal-options.js'
import { WalReader } from './wal-reader.js'

/** A durable write that takes longer is logged, ms. */
const EXPECTED_SYNC_MS = 1000
/**
 * Preallocation writes every byte twice, to save one commit of the file system's journal per write.
 * From this mean write size on, writing the zeros costs more than that commit.
 */
const BULK_BYTES_MIN = 16 * 1024
/** Approximate number of recent writes in that moving average. */
const MEAN_WRITES = 16

/**
 * - open: saves are accepted.
 * - failed: a write has failed, so the state on disk is unknown. Saves get that failure.
 * - closing: saves are rejected. Earlier saves are still written, unless a write has failed.
 * - closed: the files are closed and `done` has been called. Final.
 *
 * Transitions:
 * - open -> failed when a write fails; while closing, only `failure` is set
 * - open or failed -> closing on `close`
 * - closing -> closed once no write, preallocation or callback is in progress
 */
type WalState =
  | { readonly kind: 'open'; readonly failure: undefined }
  | { readonly kind: 'failed'; readonly failure: WalError }
  | { readonly kind: 'closing'; readonly failure: WalError | undefined; readonly done: WalDone }
  | { readonly kind: 'closed'; readonly failure: WalError | undefined }

/** An open WAL and its contents. */
export interface OpenedWal extends WalContents {
  readonly wal: Wal
  /** The WAL's record of the snapshot that it was opened at. */
  readonly snapshot: WalSnapshot
}

/**
 * The write-ahead log, open for appending, with group commit. Saves are encoded immediately into a
 * write buffer, and everything saved while a write is in flight forms the next write. A single save
 * costs one durable write; concurrent saves share one.
 *
 * A batch that is not much smaller than the one in flight does not wait for it, because a disk
 * completes a few concurrent writes in little more time than one. Saves still complete in order, so
 * whatever a power loss drops comes after everything that was acknowledged.
 * A failed write is not retried.
 */
export class Wal {
  /** Reads the records that are durable. */
  readonly reader: WalReader
  readonly #disk: Disk
  readonly #options: WalOptions
  readonly #segmentBytes: number
  readonly #segments: LockedSegments
  /** Saved records that have not been submitted to the disk. */
  readonly #batches: RecordBatches
  readonly #inflight = new InflightWrites()
  /** The last of the durable batches whose callbacks are running. */
  #completing: Batch | undefined
  /** Offset of the next write in the tail segment. */
  #offset: number
  /** The end of the durable records in the tail segment. */
  #durableOffset: number
  /** Used bytes of the previous segment, while the first batch of a new one is written. */
  #fullSegmentBytes = 0
  #preallocator: WalPreallocator
  #bytesWritten = 0
  #writeCount = 0
  #meanWriteBytes = 0
  #state: WalState = { kind: 'open', failure: undefined }

  /**
   * Creates a WAL in a directory that has none. Throws WalError EXISTS or DiskError. Blocks for a
   * few milliseconds.
   */
  static create(options: WalOptions & { readonly metadata: Uint8Array }): Wal {
    return new Wal(options, createWalFiles(options))
  }

  /**
   * Opens a WAL for appending, at a snapshot that it has a record of, and returns what follows the
   * snapshot. A segment with a torn tail is copied to `<segment>.broken` and truncated. Throws
   * WalError or DiskError.
   */
  static open({ replay, ...options }: OpenWalOptions): OpenedWal {
    const { directory, disk } = options
    // A process that was killed may have left the name of its newest segment unsynced.
    if (disk.stat(directory)?.kind === 'directory') disk.syncDirectory(directory)
    // The WAL keeps its options, and must not keep the replayed entries in memory.
    const opened = openWalFiles({ ...options, replay })
    return { ...opened.contents, snapshot: opened.snapshot, wal: new Wal(options, opened) }
  }

  private constructor(options: WalOptions, opened: WalFiles) {
    const { segments: held, offset } = opened
    this.#disk = options.disk
    this.#options = options
    this.#segmentBytes = options.segmentBytes ?? SEGMENT_BYTES
    this.#segments = held
    this.#batches = new RecordBatches(this.#segmentBytes, opened)
    this.#offset = offset
    this.#durableOffset = offset
    this.reader = new WalReader(options.disk, options.directory, () => ({
      sequence: held.tail.segment.sequence,
      offset: this.#durableOffset,
    }))
    this.#preallocator = this.#createPreallocator(held.tail.file)
  }

  /** Index of the last entry or snapshot that was saved. It may not be durable yet. */
  get lastIndex(): LogIndex {
    return this.#batches.lastIndex
  }

  /** Bytes of records made durable since the WAL was opened. */
  get bytesWritten(): number {
    return this.#bytesWritten
  }

  /** Writes since the WAL was opened. With `bytesWritten`, this gives the mean write size. */
  get writeCount(): number {
    return this.#writeCount
  }

  /**
   * Bytes that are not durable yet, including writes in flight. The WAL enforces no limit, because
   * these entries are already in the caller's Raft log. The caller must check this value before it
   * accepts more entries.
   */
  get queuedBytes(): number {
    return this.#batches.queuedBytes
  }

  /** Frees the buffers kept for future writes, which can be megabytes after heavy load. */
  releaseBuffers(): void {
    this.#batches.releaseBuffers()
  }

  /**
   * Appends entries, then the hard state. Callbacks run in the order of the calls. `done` may run
   * before this returns, if the save fails or has nothing to wait for (nothing to save, or no sync
   * needed). With `mustSync`, all earlier saves are also durable at `done`, so an empty save
   * flushes buffered records.
   */
  save(write: WalWrite, done: WalDone): void {
    const { entries, hardState, mustSync } = write
    const rejection = this.#rejection()
    if (rejection !== undefined) {
      done(rejection)
      return
    }
    this.#batches.add(entries, hardState)
    this.#enqueue(mustSync, done)
  }

  /**
   * Appends the record of a snapshot whose file is already durable. The record is durable at
   * `done`.
   */
  saveSnapshot(snapshot: WalSnapshot, done: WalDone): void {
    const rejection = this.#rejection()
    if (rejection !== undefined) {
      done(rejection)
      return
    }
    this.#batches.addSnapshot(snapshot)
    this.#enqueue(true, done)
  }

  /**
   * Releases the segments that hold only entries below `index`, so that `purge` may remove them.
   */
  releaseTo(index: LogIndex): void {
    this.#segments.releaseTo(index)
  }

  /**
   * Removes the oldest released segments while there are more than `filesMax` (0 keeps all).
   * Returns their names. Throws DiskError. With `sparesNeeded`, the segments that `reader` needs
   * stay while there are at most twice `filesMax`.
   */
  purge(filesMax: number, sparesNeeded = true): readonly string[] {
    const neededIndex = sparesNeeded ? this.reader.neededIndex : undefined
    return this.#segments.purge(this.#disk, this.#options.directory, filesMax, neededIndex)
  }

  /** Whether saves are accepted. */
  get isOpen(): boolean {
    return this.#state.kind === 'open'
  }

  /** Whether `close` was called. */
  get isClosing(): boolean {
    return this.#state.kind === 'closing' || this.#state.kind === 'closed'
  }

  /** Writes buffered records, then closes the files. No other call may follow. */
  close(done: WalDone): void {
    invariant(!this.isClosing, 'a WAL is closed once')
    this.#state = { kind: 'closing', failure: this.#state.failure, done }
    const { filling } = this.#batches
    if (filling.out.position > 0) filling.mustWrite = true
    this.#maybeStartWrite()
  }

  /** The error that a save gets now, if any. */
  #rejection(): WalError | undefined {
    return this.isOpen ? undefined : (this.#state.failure ?? new WalError('CLOSED'))
  }

  #enqueue(mustSync: boolean, done: WalDone): void {
    const batch = this.#batches.filling
    const canSkipWrite = batch.out.position === 0 || (!mustSync && !this.#batches.isLazyFull)
    if (canSkipWrite && !batch.mustWrite) {
      const { lastSealed } = this.#batches
      const last = lastSealed ?? this.#inflight.last ?? this.#completing
      if (last === undefined) done(undefined)
      else last.callbacks.push(done)
      // A segment filled only by records that need no sync has no save that would trigger its
      // write.
      if (lastSealed !== undefined) this.#maybeStartWrite()
      return
    }
    batch.mustWrite = true
    batch.callbacks.push(done)
    this.#maybeStartWrite()
  }

  /** Starts the next write, if one is due and may start now. */
  #maybeStartWrite(): void {
    const batch = this.#state.failure === undefined ? this.#batches.next : undefined
    if (batch === undefined) {
      this.#maybeFinishClosing()
      return
    }
    if (!this.#inflight.canStart(batch)) {
      mark('wal/behind-write')
      return
    }
    const end = this.#offset + batch.out.position
    const mayWrite =
      batch.startsSegment === undefined
        ? this.#preallocator.isFree(end)
        : !this.#preallocator.isFilling
    if (!mayWrite) return
    this.#batches.take(batch)
    const startedMs = this.#nowMs()
    try {
      const write: Write = { batch, file: this.#fileFor(batch), startedMs, tookMs: undefined }
      failpoint('walBeforeSync')
      this.#start(write)
    } catch (error) {
      this.#fail(error, batch)
    }
  }

  #start(write: Write): void {
    const { batch, file } = write
    const offset = this.#offset
    this.#offset += batch.out.position
    invariant(this.#offset > offset, 'a WAL write is not empty')
    invariant(this.#offset === batch.end, 'a batch ends at the offset that was computed for it')
    this.#inflight.add(write)
    file.write(batch.out.view(), offset, (error) => {
      failpoint('walAfterSync')
      if (error !== undefined || batch.startsSegment === undefined) this.#onWritten(write, error)
      else this.#nameSegment(write, batch.startsSegment.name)
    })
  }

  /**
   * The first write of a segment stays in flight until the segment's final name is durable, and the
   * previous segment has released its preallocated space.
   */
  #nameSegment(write: Write, name: string): void {
    const { directory } = this.#options
    const finish: DiskDone = (error) => this.#onWritten(write, error)
    const truncate: DiskDone = (error) => {
      invariant(!this.#preallocator.isFilling, 'a WAL segment is not filled while it is truncated')
      if (error !== undefined) finish(error)
      else this.#segments.tail.file.truncateAsync(this.#fullSegmentBytes, finish)
    }
    this.#disk.renameAsync(write.file.path, `${directory}/${name}`, (error) => {
      if (error !== undefined) finish(error)
      else this.#disk.syncDirectoryAsync(directory, truncate)
    })
  }

  /**
   * The file to write a batch to. A new segment has a temporary name until its first batch is
   * durable.
   */
  #fileFor(batch: Batch): DiskFile {
    if (batch.startsSegment === undefined) return this.#segments.tail.file
    this.#fullSegmentBytes = this.#offset
    this.#offset = 0
    const { directory } = this.#options
    const path = `${directory}/${batch.startsSegment.sequence % 2}.tmp`
    return this.#disk.open(path, {
      create: true,
      isDurable: !this.#options.unsafeNoFsync,
      isLazy: true,
    })
  }

  #onWritten(write: Write, error: unknown): void {
    invariant(write.tookMs === undefined, 'a WAL write completes once')
    write.tookMs = this.#nowMs() - write.startedMs
    if (this.#state.failure !== undefined) {
      // Another write has failed, which also failed this one.
      this.#inflight.fail()
      this.#maybeFinishClosing()
      return
    }
    if (error !== undefined) {
      if (write.batch.startsSegment !== undefined) write.file.close()
      this.#fail(error)
      return
    }
    const ended = this.#inflight.takeFinished()
    const last = ended.at(-1)
    if (last === undefined) return
    try {
      for (const { batch, file, tookMs = 0 } of ended) this.#finish(batch, file, tookMs)
    } catch (thrown) {
      this.#fail(thrown, ...ended.map(({ batch }) => batch))
      return
    }
    this.#completing = last.batch
    // Start the next write first, so that the disk works while the callbacks run.
    this.#maybeStartWrite()
    this.#maybePreallocate()
    for (const { batch } of ended) this.#complete(batch)
    this.#completing = undefined
    for (const { batch } of ended) this.#batches.release(batch)
    this.#maybeFinishClosing()
  }

  /** A callback may save again and append to `dones`; the new callback runs after the others. */
  #complete(batch: Batch): void {
    for (let at = 0; at < batch.callbacks.length; at++) batch.callbacks[at]?.(undefined)
  }

  /** Updates the statistics for a durable batch, and makes a new segment the tail. */
  #finish(batch: Batch, file: DiskFile, tookMs: number): void {
    if (batch.startsSegment !== undefined) this.#adoptSegment(batch, file)
    this.#durableOffset = batch.end
    const bytes = batch.out.position
    this.#bytesWritten += bytes
    this.#batches.onWritten(bytes)
    this.#writeCount++
    this.#meanWriteBytes += (bytes - this.#meanWriteBytes) / MEAN_WRITES
    const { log, observer, unsafeNoFsync } = this.#options
    if (observer === undefined) return
    observer.onSync(tookMs, bytes)
    if (tookMs <= EXPECTED_SYNC_MS || unsafeNoFsync === true) return
    log?.warn('slow fdatasync', {
      took: goDuration(tookMs),
      'expected-duration': goDuration(EXPECTED_SYNC_MS),
    })
  }

  #adoptSegment(batch: Batch, file: DiskFile): void {
    const { startsSegment } = batch
    invariant(startsSegment !== undefined, 'the batch starts a segment')
    const { directory } = this.#options
    this.#segments.add(startsSegment, file)
    this.#preallocator = this.#createPreallocator(file)
    this.#options.log?.info('created a new WAL segment', {
      path: `${directory}/${startsSegment.name}`,
    })
  }

  #maybePreallocate(): void {
    if (!this.isOpen) return
    if (this.#meanWriteBytes >= threshold('wal/bulk-bytes', BULK_BYTES_MIN)) return
    if (this.#inflight.last?.startsSegment !== undefined) return
    this.#preallocator.maybeFill(this.#offset, this.#hasAmpleSpace)
  }

  /** Preallocation must not make a disk low on space. */
  readonly #hasAmpleSpace = (): boolean => {
    const usage = this.#disk.usage(this.#options.directory)
    return usage.freeBytes > 2 * lowBytesOf(usage)
  }

  #createPreallocator(file: DiskFile): WalPreallocator {
    return new WalPreallocator(file, alignPreallocation(this.#segmentBytes), () => {
      // A waiting write has priority over further preallocation.
      this.#maybeStartWrite()
      this.#maybePreallocate()
    })
  }

  #nowMs(): number {
    return this.#options.observer?.clock.monotonicMs() ?? 0
  }

  /**
   * Fails the WAL permanently. `batches`, which are no longer in flight, and all pending saves fail
   * in order. An InvariantViolation is rethrown.
   */
  #fail(cause: unknown, ...batches: readonly Batch[]): void {
    if (cause instanceof InvariantViolation) throw cause
    const message = `${walErrorTexts.WRITE_FAILED}: ${failureText(cause)}`
    const failure = new WalError('WRITE_FAILED', { message, cause })
    const state = this.#state
    this.#state = state.kind === 'closing' ? { ...state, failure } : { kind: 'failed', failure }
    for (const batch of [...this.#inflight.fail(), ...batches, ...this.#batches.takeAll()])
      for (const done of batch.callbacks) done(failure)
    this.#maybeFinishClosing()
  }

  #maybeFinishClosing(): void {
    if (this.#state.kind !== 'closing') return
    const isWriting = !this.#inflight.isEmpty || this.#completing !== undefined
    if (isWriting || this.#preallocator.isFilling) return
    const { done, failure } = this.#state
    invariant(this.queuedBytes === 0, 'a WAL is closed only after its last write')
    this.#state = { kind: 'closed', failure }
    this.#segments.close()
    done(failure)
  }
}
