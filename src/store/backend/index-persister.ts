import { buggify, mark } from '../../base/fault-injection/buggify.js'
import { invariant } from '../../base/invariant.js'
import { compactionMeta } from '../../core/mvcc/compaction.js'
import type { RestoreTarget } from '../../core/mvcc/restore/restore-target.js'
import { readMain } from '../../core/mvcc/row-key.js'
import type { Row } from '../../core/mvcc/rows.js'
import type {
  Completion,
  EngineBatch,
  EngineEntry,
  EngineScan,
  KeyValueEngine,
} from '../../ports/key-value-engine.js'
import { KEY_BUCKET_BYTE } from './buckets.js'
import { IndexWritePass } from './index-write-pass.js'
import {
  deleteHeader,
  deletePart,
  INDEX_AREAS,
  type IndexArea,
  LEGACY_AREA,
  type PersistedIndex,
  partsIn,
  readPersistedIndex,
} from './persisted-index.js'
import type { PreloadedRows } from './preloaded-rows.js'
import { rowOfEntry, rowRange } from './row-cursor.js'
import type { RowTotals } from './row-totals.js'
import type { SmallBuckets } from './small-buckets.js'
import { readStored, UnreadableStore } from './unreadable-store.js'

const ROWS_PER_READ = 1000
/** A scan yields to the event loop after about this many bytes, because a member may be running. */
const SCAN_BYTES = 1024 * 1024
/** The index is rewritten when it lacks one row in this many. */
const UNINDEXED_DIVISOR = 4
/** Maximum number of parts removed in one step. */
const REMOVED_PARTS_MAX = 200
/** Parts per batch when the index is written at shutdown. */
const PARTS_PER_BATCH = 64

type Changes = Pick<EngineBatch, 'put' | 'delete'>

export interface IndexPersisterOptions {
  readonly engine: KeyValueEngine
  readonly small: SmallBuckets
  readonly totals: RowTotals
  /** Runs a task in a later event-loop iteration. */
  readonly defer: (task: () => void) => void
  /** Rows that startup may have to read before the key index is persisted. */
  readonly unindexedRowsMax: number
  /** Called with the reason if startup ignores the persisted index. */
  readonly onIgnored: (reason: string) => void
}

/**
 * Restores the key index at startup, and then persists it in the engine part by part, so that the
 * next startup reads only newer rows. The last complete index survives any crash.
 */
export class IndexPersister {
  readonly #options: IndexPersisterOptions
  /** The restored store; undefined before the restore, or if its index cannot be persisted. */
  #target: RestoreTarget | undefined
  /** The last complete index in the engine. */
  #persisted: PersistedIndex | undefined
  /** `RowTotals.addedCount` when writing that index started. */
  #addedCountAtPersist = 0
  /** The engine has the header of an index that the start rejected. */
  #hasRejectedHeader = false
  /** The pass that is writing a new index. */
  #pass: IndexWritePass | undefined
  /** For each area, one more than the highest part number that it may contain. */
  readonly #ends: Record<IndexArea, number> = { 0: 0, 1: 0, 2: 0 }

  constructor(options: IndexPersisterOptions) {
    this.#options = options
  }

  /**
   * Restores all rows into the target in revision order, and counts them. With a persisted index,
   * only the rows after it are read; with `read`, none are. Call this at startup, before the first
   * change.
   */
  restore(target: RestoreTarget, read: PreloadedRows | undefined, done: Completion): void {
    const { totals, defer } = this.#options
    invariant(this.#target === undefined, 'rows are restored once')
    invariant(totals.rowCount === 0, 'rows are restored before the first change')
    this.#target = target
    const index = read?.take()
    if (read !== undefined && index !== undefined) {
      totals.copyFrom(read.totals)
      target.restoreIndex(index)
      defer(() => done(undefined))
      return
    }
    const compactedMain = readStored('how far compactions got', () => this.#compactedMain())
    this.#findParts([...INDEX_AREAS], (failure) => {
      if (failure === undefined) this.#readPersisted(target, compactedMain, done)
      else done(failure)
    })
  }

  #findParts([area, ...rest]: readonly IndexArea[], done: Completion): void {
    if (area === undefined) {
      done(undefined)
      return
    }
    partsIn(this.#options.engine, area, (failure, end) => {
      this.#ends[area] = end
      if (failure === undefined) this.#findParts(rest, done)
      else done(failure)
    })
  }

  #readPersisted(target: RestoreTarget, compactedMain: number, done: Completion): void {
    const { engine, totals, onIgnored } = this.#options
    readPersistedIndex(engine, { compactedMain, target }, (failure, outcome) => {
      if (failure !== undefined) {
        done(failure)
        return
      }
      this.#persisted = outcome.persisted
      if (outcome.persisted !== undefined) {
        mark('backend/index-read')
        totals.restoreIndexed(outcome.rows, outcome.persisted.lastMain)
      } else if (outcome.reason !== undefined) {
        mark('backend/index-passed-over')
        this.#hasRejectedHeader = true
        onIgnored(outcome.reason)
      }
      this.#readRows(target, done)
    })
  }

  #readRows(target: RestoreTarget, done: Completion): void {
    if (this.#persisted === undefined) this.#scanRows(target, done)
    else this.#iterateRows(target, done)
  }

  /** Reads all rows with a direct scan, which is the fastest way. */
  #scanRows(target: RestoreTarget, done: Completion): void {
    const { engine, defer, totals } = this.#options
    let scan: EngineScan | undefined
    const readSome = (): void => {
      let isAtEnd = false
      let bytes = 0
      try {
        scan ??= engine.scan(KEY_BUCKET_BYTE)
        for (let count = 0; count < ROWS_PER_READ && bytes < SCAN_BYTES && !isAtEnd; count++) {
          const entry = scan?.next()
          if (entry === undefined) isAtEnd = true
          else {
            bytes += entry.value.length
            this.#take(target, rowOfEntry(entry, 0))
          }
        }
      } catch {
        // Fall back to the engine's iterator. It may succeed, and otherwise it reports the error.
        scan?.close()
        target.discardIndexParts()
        totals.reset()
        this.#iterateRows(target, done)
        return
      }
      if (!isAtEnd) {
        defer(readSome)
        return
      }
      scan?.close()
      done(undefined)
    }
    defer(readSome)
  }

  /**
   * Reads ahead while rows are processed, so an invalid row is reported only when the read in
   * flight has finished.
   */
  #iterateRows(target: RestoreTarget, done: Completion): void {
    const from = this.#persisted === undefined ? 0 : this.#persisted.lastMain + 1
    const iterator = this.#options.engine.iterator(rowRange(from, Number.POSITIVE_INFINITY))
    let unreadable: UnreadableStore | undefined
    const onEntries = (failure: Error | undefined, entries: readonly EngineEntry[]): void => {
      const readFailure = unreadable ?? failure
      if (readFailure !== undefined || entries.length === 0) {
        iterator.close()
        done(readFailure)
        return
      }
      iterator.next(ROWS_PER_READ, onEntries)
      try {
        for (const entry of entries) this.#take(target, rowOfEntry(entry))
      } catch (error) {
        unreadable = new UnreadableStore('a row', error)
      }
    }
    iterator.next(ROWS_PER_READ, onEntries)
  }

  #take(target: RestoreTarget, row: Row): void {
    const { totals } = this.#options
    if (target.restoreRow(row)) totals.add(row.main, row.isTombstone, row.value.length)
    else totals.lastMain = row.main
  }

  /** Number of rows that a startup would have to read now. */
  #unindexedRows(target: RestoreTarget): number {
    const { totals } = this.#options
    const persisted = this.#persisted
    const isUsable = persisted !== undefined && persisted.lastMain >= target.compactedRevision
    return isUsable ? totals.addedCount - this.#addedCountAtPersist : totals.rowCount
  }

  /**
   * Adds the next part of the index (a few hundred revisions) to a batch, if one is due. Returns
   * false if there is nothing to write. All rows in the index must be in this or an earlier batch.
   */
  maybeWrite(changes: Changes): boolean {
    const target = this.#target
    if (target === undefined) return false
    if (this.#hasRejectedHeader) {
      // A small store gets no new index, and an earlier release would trust this one again.
      this.#hasRejectedHeader = false
      deleteHeader(changes)
      return true
    }
    if (this.#pass === undefined) {
      const { totals, unindexedRowsMax } = this.#options
      const unindexed = this.#unindexedRows(target)
      const isStale =
        unindexed >= unindexedRowsMax && unindexed * UNINDEXED_DIVISOR >= totals.rowCount
      const isDue = unindexed > 0 && (isStale || buggify('backend/few-are-many'))
      if (!isDue) return this.#removeSome(changes, REMOVED_PARTS_MAX)
    }
    this.#writeNext(target, changes)
    return true
  }

  /** Writes the next part, or the header after the last part. Starts a pass if none is running. */
  #writeNext(target: RestoreTarget, changes: Changes): void {
    // The parts written so far may list keys as live that a newer compaction has removed.
    if (this.#pass !== undefined && this.#pass.lastMain < target.compactedRevision) {
      this.#pass = undefined
    }
    this.#pass ??= this.#begin(target)
    const pass = this.#pass
    if (pass === undefined) return
    const outcome = pass.write(changes)
    this.#ends[pass.area] = Math.max(this.#ends[pass.area], pass.partCount)
    if (outcome === 'more') return
    if (outcome === 'lost') {
      this.#pass = this.#begin(target)
      return
    }
    this.#pass = undefined
    this.#persisted = outcome
    this.#addedCountAtPersist = pass.addedCount
  }

  #begin(target: RestoreTarget): IndexWritePass | undefined {
    const { totals } = this.#options
    const { addedCount } = totals
    // In data imported from etcd, a compaction may have removed the newest rows. A pass below the
    // compacted revision would be abandoned at each step.
    const lastMain = Math.max(totals.lastMain, target.compactedRevision)
    const pass = IndexWritePass.begin(target, {
      area: this.#persisted?.area === 0 ? 1 : 0,
      lastMain,
      addedCount,
    })
    if (pass === undefined) this.#target = undefined
    return pass
  }

  /** Removes unused parts. The index of 0.2.0 to 0.4.0 stays until this release has its own. */
  #removeSome(changes: Changes, partsMax: number): boolean {
    const persisted = this.#persisted
    let budget = partsMax
    for (const area of INDEX_AREAS) {
      if (area === LEGACY_AREA && persisted === undefined) continue
      const end = area === persisted?.area ? persisted.partCount : 0
      for (; budget > 0 && this.#ends[area] > end; budget--) {
        deletePart(changes, area, --this.#ends[area])
      }
    }
    return budget < partsMax
  }

  /**
   * Updates the persisted index at shutdown, if that is worthwhile. `isUnchanged` returns whether
   * the store is unchanged since this call.
   */
  finish(isUnchanged: () => boolean, done: Completion): void {
    const target = this.#target
    const { engine, totals, unindexedRowsMax } = this.#options
    const unindexed = target === undefined ? 0 : this.#unindexedRows(target)
    if (target === undefined || unindexed === 0 || unindexed < unindexedRowsMax) {
      done(undefined)
      return
    }
    const rowsSince = totals.addedCount - (this.#pass?.addedCount ?? 0)
    if (rowsSince > 0 && rowsSince >= unindexedRowsMax) this.#pass = undefined
    const writeSome = (failure: Error | undefined): void => {
      if (failure !== undefined || !isUnchanged()) {
        done(failure)
        return
      }
      const batch = engine.batch()
      let isDone = false
      for (let parts = 0; parts < PARTS_PER_BATCH && !isDone; parts++) {
        this.#writeNext(target, batch)
        isDone = this.#pass === undefined
      }
      if (isDone) this.#removeSome(batch, Number.POSITIVE_INFINITY)
      if (batch.count === 0) done(undefined)
      else batch.write({ sync: isDone }, isDone ? done : writeSome)
    }
    writeSome(undefined)
  }

  /** The main revision up to which compaction may have removed rows. */
  #compactedMain(): number {
    const { small } = this.#options
    const marks = [compactionMeta.finished, compactionMeta.scheduled].map((name) => {
      const mark = small.getMeta(name)
      return mark === undefined ? 0 : readMain(mark)
    })
    return Math.max(...marks)
  }
}
