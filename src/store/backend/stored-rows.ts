import { AbortedByFailure, runAbortable } from '../../base/aborted-by-failure.js'
import { buggify, threshold } from '../../base/fault-injection/buggify.js'
import { failpoint } from '../../base/fault-injection/failpoints.js'
import { invariant } from '../../base/invariant.js'
import { runSteps } from '../../base/scheduling/steps.js'
import type {
  BulkTombstones,
  NewValue,
  OpenHold,
  RowCursor,
  RowHasher,
  RowStore,
} from '../../core/mvcc/rows.js'
import { readValues, type WantedRow } from '../segments/read-values.js'
import { recordBytes } from '../segments/segment-format.js'
import type { SegmentSet } from '../segments/segment-set.js'
import type { BatchWriter } from './batch-writer.js'
import type { ReadGate } from './read-gate.js'
import { StoredRowCursor } from './row-cursor.js'
import type { SmallBuckets } from './small-buckets.js'
import { StoredRowHasher } from './stored-row-hasher.js'
import { CACHED_BYTES_MAX, ValueCache } from './value-cache.js'

/** The tombstones of a deletion of at least this many keys are encoded only when written. */
const BULK_KEYS_MIN = 1000

interface StoredRowsOptions {
  readonly segments: SegmentSet
  /** Runs a task in a later event-loop iteration. */
  readonly defer: (task: () => void) => void
  /** Holds the rows that are not in a segment yet, and is notified of failed reads. */
  readonly writer: BatchWriter
  readonly small: SmallBuckets
  /** Keeps the files open while they are read. */
  readonly reads: ReadGate
  /** Size of the cache of small rows. */
  readonly cacheBytesMax: number
}

/**
 * The key revisions: bucket `key`. A lookup tries the write buffer, then the cache, then the
 * segments. A read that finds corrupt data fails the backend.
 */
export class StoredRows implements RowStore {
  readonly #options: StoredRowsOptions
  readonly #segments: SegmentSet
  readonly #writer: BatchWriter
  readonly #cache: ValueCache
  /** Size of the rows that no compaction has deleted. Read-only outside this class. */
  inUseBytes = 0
  /** Main revision of the newest row. */
  #lastMain = 0
  readonly tombstones: BulkTombstones = {
    get keysMin() {
      return buggify('backend/few-are-many') ? 1 : BULK_KEYS_MIN
    },
    append: (run, valueBytes) => {
      const bytes = run.keys.length * recordBytes(true, 0) + valueBytes
      const changes = this.#writer.changes
      changes.rows.appendTombstones(run)
      changes.bytes += bytes
      changes.bulkBytes += bytes
      this.countRows(run.main, bytes)
    },
  }

  constructor(options: StoredRowsOptions) {
    this.#options = options
    this.#segments = options.segments
    this.#writer = options.writer
    this.#cache = new ValueCache(options.cacheBytesMax)
  }

  get isClosed(): boolean {
    return this.#options.reads.isClosed
  }

  get isReadBudgetSpent(): boolean {
    return this.#segments.files.isReadBudgetSpent === true || buggify('backend/slow-reads')
  }

  /** Counts new or restored rows of the newest revision. */
  countRows(main: number, bytes: number): void {
    this.#lastMain = main
    this.inUseBytes += bytes
  }

  getRow(main: number, sub: number, isReplaced = false): Uint8Array | undefined {
    const known = this.#writer.bufferedRow(main, sub) ?? this.#cache.get(main, sub)
    if (known !== undefined) return known
    const found = this.#segments.find(main, sub)
    if (found === undefined) return undefined
    try {
      const value = found.segment.readValue(found.position)
      if (!isReplaced) this.#cache.set(main, sub, value)
      return value
    } catch (error) {
      this.#writer.fail(error as Error)
      throw new AbortedByFailure(error as Error)
    }
  }

  getRows(
    mains: readonly number[],
    subs: readonly number[],
    done: (values: readonly (Uint8Array | undefined)[]) => void,
    areReplaced = false,
  ): void {
    const wanted: WantedRow[] = []
    const values = mains.map((main, target) => {
      const sub = subs[target] ?? 0
      const known = this.#writer.bufferedRow(main, sub) ?? this.#cache.get(main, sub)
      const found = known === undefined ? this.#segments.find(main, sub) : undefined
      if (found !== undefined) {
        wanted.push({ segment: found.segment, position: found.position, target })
      }
      return known
    })
    if (wanted.length === 0) {
      this.#options.defer(() => done(values))
      return
    }
    const end = this.#options.reads.begin()
    runSteps(readValues(wanted, values), (failure) => {
      end()
      if (failure !== undefined) {
        this.#writer.fail(failure)
        return
      }
      for (const { target } of areReplaced ? [] : wanted) {
        this.#cache.set(mains[target] ?? 0, subs[target] ?? 0, values[target] as Uint8Array)
      }
      runAbortable(() => done(values))
    })
  }

  tryReadRow(main: number, sub: number, into: Uint8Array, at: number, length: number): boolean {
    // In `getRows`, small rows share reads and enter the cache.
    const isSmall = length <= threshold('range/referenced-bytes', CACHED_BYTES_MAX)
    const known =
      this.#writer.bufferedRow(main, sub) ?? (isSmall ? this.#cache.get(main, sub) : undefined)
    if (known !== undefined) {
      invariant(known.length === length, 'the key index has the size of a row')
      into.set(known, at)
      return true
    }
    const found = isSmall || this.isReadBudgetSpent ? undefined : this.#segments.find(main, sub)
    return found?.segment.tryReadValue(found.position, into, at, length) ?? false
  }

  holdOpen(tryFinish: () => boolean): OpenHold {
    return this.#options.reads.hold(tryFinish)
  }

  /** Stops waiting for the readers that hold a closing backend open. */
  revokeOpenHolds(): void {
    this.#options.reads.revokeHolds()
  }

  appendRow(main: number, sub: number, isTombstone: boolean, value: NewValue): void {
    const bytes = recordBytes(isTombstone, value.length)
    const changes = this.#writer.changes
    failpoint('beforeWritebackBuf')
    changes.rows.append(main, sub, isTombstone, value)
    failpoint('afterWritebackBuf')
    changes.bytes += bytes
    this.countRows(main, bytes)
  }

  deleteRow(main: number, sub: number, isTombstone: boolean, valueBytes: number): void {
    this.#writer.changes.deletions.push(main, sub)
    this.inUseBytes -= recordBytes(isTombstone, valueBytes)
    invariant(this.inUseBytes >= 0, 'a row is deleted once')
  }

  rowCursor(fromMain: number, toMain: number, fromSub = 0): RowCursor {
    const { defer, reads } = this.#options
    return new StoredRowCursor({
      segments: this.#segments,
      buffers: () => this.#writer.buffers,
      fromMain,
      fromSub,
      toMain: Math.min(toMain, this.#lastMain),
      defer,
      fail: (failure) => this.#writer.fail(failure),
      onClose: reads.begin(),
    })
  }

  rowHasher(): RowHasher {
    return new StoredRowHasher(this.#segments.segments, this.#writer.buffers, this.#options.defer)
  }

  defer(task: () => void): void {
    this.#options.defer(task)
  }

  getMeta(key: string): Uint8Array | undefined {
    return this.#options.small.getMeta(key)
  }

  putMeta(key: string, value: Uint8Array): void {
    this.#options.small.setMeta(key, value)
  }

  /** Clears the read cache. */
  clearCache(): void {
    this.#cache.clear()
  }
}
