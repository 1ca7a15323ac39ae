import { buggify, mark } from '../../base/buggify.js'
import { failpoint } from '../../base/failpoints.js'
import { failureText } from '../../base/failure-text.js'
import { goDuration } from '../../base/go-duration.js'
import type { LogIndex } from '../../base/ids.js'
import { InvariantViolation, invariant } from '../../base/invariant.js'
import type { Disk, DiskFile } from '../../ports/disk.js'
import type { WalSnapshot } from '../../wire/disk-messages.js'
import type { Batch } from './batch.js'
import type { HeldSegments } from './held-segments.js'
import { createLog, type OpenedLog, type OpenLogOptions, openLog } from './open-log.js'
import { SEGMENT_BYTES } from './record.js'
import { RecordBatches } from './record-batches.js'
import type { WalContents } from './replay.js'
import { WalError, walErrorTexts } from './wal-error.js'
import type { WalDone, WalOptions, WalWrite } from './wal-options.js'
import { type Write, WritesUnderWay } from './writes-under-way.js'
import { roomLimit, ZeroAhead } from './zero-ahead.js'

/** A durable write that takes longer is logged, ms. */
const EXPECTED_SYNC_MS = 1000
/** While writes are this large on average, zeros ahead only make the disk write all twice. */
const BULK_BYTES_MIN = 128 * 1024
/** About so many recent writes make that average. */
const MEAN_WRITES = 16

/** A log that was opened, and what it holds. */
export interface OpenedWal extends WalContents {
  readonly wal: Wal
  /** Its record of the snapshot that it was opened at. */
  readonly snapshot: WalSnapshot
}

/**
 * The write-ahead log, open for appending. Saves are encoded at once, into the buffer that goes to
 * the disk; what is saved while a write is under way becomes the next one, whole. So each save
 * costs one durable write when it comes alone, and a share of one when many come together. A batch
 * that is not much smaller than the last one does not wait for its end: a disk takes a few writes
 * in little more time than one. Their saves complete in order, so that whatever a loss of power
 * leaves out is behind all that was acknowledged.
 *
 * After a failed write nothing more is taken: what reached the disk is unknown, and it is not asked
 * twice.
 */
export class Wal {
  readonly #disk: Disk
  readonly #options: WalOptions
  readonly #segmentBytes: number
  readonly #held: HeldSegments
  /** What is saved and waits for the disk. */
  readonly #batches: RecordBatches
  readonly #underWay = new WritesUnderWay()
  /** The last of the durable batches whose completions are being run. */
  #completing: Batch | undefined
  /** Where the next write begins in the tail segment. */
  #offset: number
  /** Used bytes of the segment before, while a new one gets its first batch. */
  #fullSegmentBytes = 0
  #zeroAhead: ZeroAhead
  #bytesWritten = 0
  #writeCount = 0
  #meanWriteBytes = 0
  #failure: WalError | undefined
  #closing: WalDone | undefined

  /**
   * Creates a log in a directory that has none; throws WalError EXISTS or DiskError. Blocks for
   * some milliseconds.
   */
  static create(options: WalOptions & { readonly metadata: Uint8Array }): Wal {
    return new Wal(options, createLog(options))
  }

  /**
   * Opens a log for appending behind a snapshot it has a record of, and gives what follows it. An
   * end that was written in part is copied to `<segment>.broken` and cut off. Throws WalError, or
   * DiskError.
   */
  static open(options: OpenLogOptions): OpenedWal {
    const opened = openLog(options)
    return { ...opened.contents, snapshot: opened.snapshot, wal: new Wal(options, opened) }
  }

  private constructor(options: WalOptions, opened: OpenedLog) {
    const { held, offset } = opened
    this.#disk = options.disk
    this.#options = options
    this.#segmentBytes = options.segmentBytes ?? SEGMENT_BYTES
    this.#held = held
    this.#batches = new RecordBatches(this.#segmentBytes, opened)
    this.#offset = offset
    this.#zeroAhead = this.#zeroesOf(held.tail.file)
  }

  /**
   * Index of the last entry, or snapshot, that was given to the log; it may still be on its way.
   */
  get lastIndex(): LogIndex {
    return this.#batches.lastIndex
  }

  /** Bytes of records made durable since the log was opened. */
  get bytesWritten(): number {
    return this.#bytesWritten
  }

  /** Writes since the log was opened: with `bytesWritten`, how much a write carried. */
  get writeCount(): number {
    return this.#writeCount
  }

  /**
   * Bytes that wait for the disk, the write under way included. The log has no maximum: the caller
   * has these entries in its own log already and goes on behind them, so it has to look at this
   * before it takes more.
   */
  get queuedBytes(): number {
    return this.#batches.queuedBytes
  }

  /** Frees the memory that is kept for the next writes: megabytes after a load. */
  forgetBuffers(): void {
    this.#batches.forgetBuffers()
  }

  /**
   * Appends entries, then the hard state. Completions come in the order of the calls; one for which
   * nothing is to be waited for (nothing to save, or no need to sync) and a failure may come before
   * this returns. With `mustSync` all earlier saves are durable at `done` too, so that an empty
   * save flushes what waits in memory.
   */
  save(write: WalWrite, done: WalDone): void {
    const { entries, hardState, mustSync } = write
    const refusal = this.#refusal()
    if (refusal !== undefined) {
      done(refusal)
      return
    }
    this.#batches.add(entries, hardState)
    this.#enqueue(mustSync, done)
  }

  /**
   * The same, blocking the thread, when nothing else waits for the disk: it saves the way through
   * the thread pool. False when it did nothing because something does; throws WalError.
   */
  maybeSaveSync(write: WalWrite): boolean {
    const { entries, hardState } = write
    const batches = this.#batches
    const isIdle =
      this.#underWay.isEmpty && this.#completing === undefined && batches.next === undefined
    if (!isIdle || this.#closing !== undefined || buggify('wal/refuse-inline')) return false
    // What waits in memory has filled the segment: it has to be written first, in front of the
    // next.
    if (batches.isSegmentFull && batches.filling.out.position > 0) return false
    const refusal = this.#refusal()
    if (refusal !== undefined) throw refusal
    const end = batches.endWith(entries)
    if (!this.#zeroAhead.isFree(end)) return false
    if (this.#zeroAhead.isFilling && batches.isFullAt(end)) return false
    batches.add(entries, hardState)
    const batch = batches.filling
    if (batch.out.position === 0 || (!write.mustSync && !batches.isLazyFull)) return true
    batches.take(batch)
    this.#writeNow(batch)
    return true
  }

  /** Appends the record of a snapshot whose file is durable already; durable itself at `done`. */
  saveSnapshot(snapshot: WalSnapshot, done: WalDone): void {
    const refusal = this.#refusal()
    if (refusal !== undefined) {
      done(refusal)
      return
    }
    this.#batches.addSnapshot(snapshot)
    this.#enqueue(true, done)
  }

  /** Lets segments go that hold only entries below `index`; `purge` may then remove them. */
  releaseTo(index: LogIndex): void {
    this.#held.releaseTo(index)
  }

  /**
   * Removes the oldest segments that were let go, while there are more than `filesMax` (0 = keeps
   * all). Returns their names. Throws DiskError.
   */
  purge(filesMax: number): readonly string[] {
    return this.#held.purge(this.#disk, this.#options.directory, filesMax)
  }

  /** Whether `close` was called. */
  get isClosing(): boolean {
    return this.#closing !== undefined
  }

  /** Writes what still waits in memory, then lets the files go. No other call may follow. */
  close(done: WalDone): void {
    invariant(this.#closing === undefined, 'a log is closed once')
    this.#closing = done
    const { filling } = this.#batches
    if (filling.out.position > 0) filling.mustWrite = true
    this.#pump()
  }

  /** Why nothing can be saved now. */
  #refusal(): WalError | undefined {
    if (this.#failure !== undefined) return this.#failure
    return this.#closing === undefined ? undefined : new WalError('CLOSED')
  }

  #enqueue(mustSync: boolean, done: WalDone): void {
    const batch = this.#batches.filling
    const isAlone = batch.out.position === 0 || (!mustSync && !this.#batches.isLazyFull)
    if (isAlone && !batch.mustWrite) {
      const { lastSealed } = this.#batches
      const last = lastSealed ?? this.#underWay.last ?? this.#completing
      if (last === undefined) done(undefined)
      else last.dones.push(done)
      // No save asks for a segment to be written that was filled by what could wait.
      if (lastSealed !== undefined) this.#pump()
      return
    }
    batch.mustWrite = true
    batch.dones.push(done)
    this.#pump()
  }

  /** Starts the next write when the disk may have it. */
  #pump(): void {
    const batch = this.#failure === undefined ? this.#batches.next : undefined
    if (batch === undefined) {
      if (this.#closing !== undefined) this.#maybeFinishClosing()
      return
    }
    if (!this.#underWay.mayJoin(batch)) {
      mark('wal/behind-write')
      return
    }
    const end = this.#offset + batch.out.position
    const mayWrite =
      batch.startsSegment === undefined ? this.#zeroAhead.isFree(end) : !this.#zeroAhead.isFilling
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
    this.#underWay.add(write)
    file.write(batch.out.view(), offset, (error) => {
      failpoint('walAfterSync')
      this.#written(write, error)
    })
  }

  /**
   * The file a batch goes to. A new segment is written under another name until its first batch is
   * durable.
   */
  #fileFor(batch: Batch): DiskFile {
    if (batch.startsSegment === undefined) return this.#held.tail.file
    this.#fullSegmentBytes = this.#offset
    this.#offset = 0
    const { directory } = this.#options
    const path = `${directory}/${batch.startsSegment.sequence % 2}.tmp`
    return this.#disk.open(path, { create: true, isDurable: !this.#options.unsafeNoFsync })
  }

  #written(write: Write, error: unknown): void {
    write.tookMs = this.#nowMs() - write.startedMs
    if (this.#failure !== undefined) {
      // Another one failed, and this one with it.
      this.#underWay.fail()
      this.#maybeFinishClosing()
      return
    }
    if (error !== undefined) {
      if (write.batch.startsSegment !== undefined) write.file.close()
      this.#fail(error)
      return
    }
    const ended = this.#underWay.takeEnded()
    const last = ended.at(-1)
    if (last === undefined) return
    try {
      for (const { batch, file, tookMs = 0 } of ended) this.#finish(batch, file, tookMs)
    } catch (thrown) {
      this.#fail(thrown, ...ended.map(({ batch }) => batch))
      return
    }
    this.#completing = last.batch
    // The next write starts before the completions run: the disk works while they do.
    this.#pump()
    this.#maybeFill()
    for (const { batch } of ended) this.#complete(batch)
    this.#completing = undefined
    for (const { batch } of ended) this.#batches.giveBack(batch)
    if (this.#closing !== undefined) this.#maybeFinishClosing()
  }

  /**
   * A completion may save again; what that completes has its turn behind those that wait already.
   */
  #complete(batch: Batch): void {
    for (let at = 0; at < batch.dones.length; at++) batch.dones[at]?.(undefined)
  }

  /** Accounts for a batch that is durable, and gives a new segment its name. */
  #finish(batch: Batch, file: DiskFile, tookMs: number): void {
    if (batch.startsSegment !== undefined) this.#adoptSegment(batch, file)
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
    const previous = this.#held.tail
    this.#disk.rename(file.path, `${directory}/${startsSegment.name}`)
    this.#disk.syncDirectory(directory)
    previous.file.truncate(this.#fullSegmentBytes)
    this.#held.add(startsSegment, file)
    this.#zeroAhead = this.#zeroesOf(file)
    this.#options.log?.info('created a new WAL segment', {
      path: `${directory}/${startsSegment.name}`,
    })
  }

  #maybeFill(): void {
    if (this.#failure !== undefined || this.#closing !== undefined) return
    if (this.#meanWriteBytes >= BULK_BYTES_MIN) return
    if (this.#underWay.last?.startsSegment === undefined) this.#zeroAhead.maybeFill(this.#offset)
  }

  #zeroesOf(file: DiskFile): ZeroAhead {
    return new ZeroAhead(file, roomLimit(this.#segmentBytes), () => {
      // A write that waited goes first.
      this.#pump()
      this.#maybeFill()
    })
  }

  #writeNow(batch: Batch): void {
    const startedMs = this.#nowMs()
    try {
      const file = this.#fileFor(batch)
      failpoint('walBeforeSync')
      file.writeSync(batch.out.view(), this.#offset)
      failpoint('walAfterSync')
      this.#offset += batch.out.position
      this.#finish(batch, file, this.#nowMs() - startedMs)
    } catch (error) {
      this.#fail(error)
      throw this.#failure
    }
    this.#maybeFill()
    this.#batches.giveBack(batch)
  }

  #nowMs(): number {
    return this.#options.observer?.clock.monotonicMs() ?? 0
  }

  /**
   * Ends the log's life: `batches`, which are no longer under way, and everything that waits fail,
   * in order. A contradiction in the program stays one.
   */
  #fail(cause: unknown, ...batches: readonly Batch[]): void {
    if (cause instanceof InvariantViolation) throw cause
    const message = `${walErrorTexts.WRITE_FAILED}: ${failureText(cause)}`
    const failure = new WalError('WRITE_FAILED', { message, cause })
    this.#failure = failure
    for (const batch of [...this.#underWay.fail(), ...batches, ...this.#batches.takeAll()])
      for (const done of batch.dones) done(failure)
    this.#maybeFinishClosing()
  }

  #maybeFinishClosing(): void {
    const done = this.#closing
    if (done === undefined) return
    const isWriting = !this.#underWay.isEmpty || this.#completing !== undefined
    if (isWriting || this.#zeroAhead.isFilling) return
    this.#held.close()
    done(this.#failure)
  }
}
