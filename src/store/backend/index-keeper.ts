import { buggify, mark } from '../../base/buggify.js'
import { invariant } from '../../base/invariant.js'
import { compactionMeta } from '../../core/mvcc/compaction.js'
import type { RestoreTarget } from '../../core/mvcc/restore-target.js'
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
import { IndexRound } from './index-round.js'
import {
  deleteHead,
  deletePart,
  FORMER,
  type KeptIndex,
  PLACES,
  type Place,
  partsIn,
  readKeptIndex,
} from './kept-index.js'
import type { ReadRows } from './read-rows.js'
import { rowOfEntry, rowRange } from './row-cursor.js'
import type { RowTotals } from './row-totals.js'
import type { SmallBuckets } from './small-buckets.js'
import { readStored, UnreadableStore } from './unreadable-store.js'

const ROWS_PER_READ = 1000
/** A scan has read about so much when others get their turn: a member may be running meanwhile. */
const SCAN_BYTES = 1024 * 1024
/** The index is written anew when one row in so many is not in it. */
const BEHIND_SHARE = 4
/** Parts that are removed in one stretch. */
const REMOVED_MAX = 200
/** At the end so many parts go into one batch. */
const PARTS_PER_BATCH = 64

type Changes = Pick<EngineBatch, 'put' | 'delete'>

export interface IndexKeeperOptions {
  readonly engine: KeyValueEngine
  readonly small: SmallBuckets
  readonly totals: RowTotals
  /** Runs a task in a later turn of the event loop. */
  readonly defer: (task: () => void) => void
  /** Rows that a start may have to read before it is worth keeping the index. */
  readonly unkeptRowsMax: number
  /** There is a kept index, and the start does without it. */
  readonly onPassedOver: (why: string) => void
}

/**
 * Brings the rows into an index at the start, and keeps that index beside the rows from then on,
 * part by part, so that the next start reads only the rows that came later. Whatever ends the
 * process, the index that was whole last is there.
 */
export class IndexKeeper {
  readonly #options: IndexKeeperOptions
  /** What the rows were read into; undefined also when its index cannot be kept. */
  #target: RestoreTarget | undefined
  /** The index that the engine keeps. */
  #kept: KeptIndex | undefined
  /** Rows that had been added when that was begun. */
  #keptAdded = 0
  /** The engine has the header of an index that the start rejected. */
  #hasRejectedHead = false
  /** The index that is being written. */
  #round: IndexRound | undefined
  /** Behind the last part that may lie in each place. */
  readonly #ends: Record<Place, number> = { 0: 0, 1: 0, 2: 0 }

  constructor(options: IndexKeeperOptions) {
    this.#options = options
  }

  /**
   * Reads all rows in revision order into the target, and counts them; where an index was kept,
   * only those behind it. None where `read` has all of them. For the start, before the first
   * change.
   */
  restore(target: RestoreTarget, read: ReadRows | undefined, done: Completion): void {
    const { totals, defer } = this.#options
    invariant(this.#target === undefined, 'rows are restored once')
    invariant(totals.rowCount === 0, 'rows are restored before the first change')
    this.#target = target
    const index = read?.take()
    if (read !== undefined && index !== undefined) {
      totals.takeOver(read.totals)
      target.restoreIndex(index)
      defer(() => done(undefined))
      return
    }
    const compactedMain = readStored('how far compactions got', () => this.#compactedMain())
    this.#findParts([...PLACES], (failure) => {
      if (failure === undefined) this.#readKept(target, compactedMain, done)
      else done(failure)
    })
  }

  #findParts([place, ...rest]: readonly Place[], done: Completion): void {
    if (place === undefined) {
      done(undefined)
      return
    }
    partsIn(this.#options.engine, place, (failure, end) => {
      this.#ends[place] = end
      if (failure === undefined) this.#findParts(rest, done)
      else done(failure)
    })
  }

  #readKept(target: RestoreTarget, compactedMain: number, done: Completion): void {
    const { engine, totals, onPassedOver } = this.#options
    readKeptIndex(engine, { compactedMain, target }, (failure, outcome) => {
      if (failure !== undefined) {
        done(failure)
        return
      }
      this.#kept = outcome.kept
      if (outcome.kept !== undefined) {
        mark('backend/index-read')
        totals.restoreIndexed(outcome.rows, outcome.kept.lastMain)
      } else if (outcome.why !== undefined) {
        mark('backend/index-passed-over')
        this.#hasRejectedHead = true
        onPassedOver(outcome.why)
      }
      this.#readRows(target, done)
    })
  }

  #readRows(target: RestoreTarget, done: Completion): void {
    if (this.#kept === undefined) this.#scanRows(target, done)
    else this.#iterateRows(target, done)
  }

  /** All rows, the quickest way. */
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
        // The engine itself may know how to read it, and says what is wrong otherwise.
        scan?.close()
        target.forgetIndexParts()
        totals.forget()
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
   * The next rows are being read while the last ones are handled; one that makes no sense ends it
   * when they have come.
   */
  #iterateRows(target: RestoreTarget, done: Completion): void {
    const from = this.#kept === undefined ? 0 : this.#kept.lastMain + 1
    const iterator = this.#options.engine.iterator(rowRange(from, Number.POSITIVE_INFINITY))
    let unreadable: UnreadableStore | undefined
    const onEntries = (failure: Error | undefined, entries: readonly EngineEntry[]): void => {
      const broken = unreadable ?? failure
      if (broken !== undefined || entries.length === 0) {
        iterator.close()
        done(broken)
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

  /** Rows that a start would have to read now. */
  #rowsBehind(target: RestoreTarget): number {
    const { totals } = this.#options
    const kept = this.#kept
    const isUsable = kept !== undefined && kept.lastMain >= target.compactedRevision
    return isUsable ? totals.addedCount - this.#keptAdded : totals.rowCount
  }

  /**
   * Adds the next part of the index to a batch where that is due: one some hundred revisions long.
   * False when there is nothing to write. The batch has all rows that the index knows, or they were
   * written before.
   */
  maybeWrite(changes: Changes): boolean {
    const target = this.#target
    if (target === undefined) return false
    if (this.#hasRejectedHead) {
      // A small store gets no new index, and an earlier release would trust this one again.
      this.#hasRejectedHead = false
      deleteHead(changes)
      return true
    }
    if (this.#round === undefined) {
      const { totals, unkeptRowsMax } = this.#options
      const behind = this.#rowsBehind(target)
      const isFar = behind >= unkeptRowsMax && behind * BEHIND_SHARE >= totals.rowCount
      const isDue = behind > 0 && (isFar || buggify('backend/few-are-many'))
      if (!isDue) return this.#removeSome(changes, REMOVED_MAX)
    }
    this.#writeNext(target, changes)
    return true
  }

  /** Writes the next part, or the head behind the last one; begins where nothing was begun. */
  #writeNext(target: RestoreTarget, changes: Changes): void {
    // What a compaction removes meanwhile, the parts so far may have as living.
    if (this.#round !== undefined && this.#round.lastMain < target.compactedRevision) {
      this.#round = undefined
    }
    this.#round ??= this.#begin(target)
    const round = this.#round
    if (round === undefined) return
    const outcome = round.write(changes)
    this.#ends[round.place] = Math.max(this.#ends[round.place], round.partCount)
    if (outcome === 'more') return
    if (outcome === 'lost') {
      this.#round = this.#begin(target)
      return
    }
    this.#round = undefined
    this.#kept = outcome
    this.#keptAdded = round.addedCount
  }

  #begin(target: RestoreTarget): IndexRound | undefined {
    const { totals } = this.#options
    const { addedCount } = totals
    // In data imported from etcd a compaction may have removed the newest rows. A round below the
    // compacted revision would be abandoned at each step.
    const lastMain = Math.max(totals.lastMain, target.compactedRevision)
    const round = IndexRound.begin(target, {
      place: this.#kept?.place === 0 ? 1 : 0,
      lastMain,
      addedCount,
    })
    if (round === undefined) this.#target = undefined
    return round
  }

  /** Removes unused parts. The index of 0.2.0 to 0.4.0 stays until this release has its own. */
  #removeSome(changes: Changes, partsMax: number): boolean {
    const kept = this.#kept
    let room = partsMax
    for (const place of PLACES) {
      if (place === FORMER && kept === undefined) continue
      const end = place === kept?.place ? kept.partCount : 0
      for (; room > 0 && this.#ends[place] > end; room--) {
        deletePart(changes, place, --this.#ends[place])
      }
    }
    return room < partsMax
  }

  /**
   * Brings the kept index up to date where that pays, at the end. `isStill` says whether nothing
   * has changed since the call.
   */
  finish(isStill: () => boolean, done: Completion): void {
    const target = this.#target
    const { engine, totals, unkeptRowsMax } = this.#options
    const behind = target === undefined ? 0 : this.#rowsBehind(target)
    if (target === undefined || behind === 0 || behind < unkeptRowsMax) {
      done(undefined)
      return
    }
    const rowsSince = totals.addedCount - (this.#round?.addedCount ?? 0)
    if (rowsSince > 0 && rowsSince >= unkeptRowsMax) this.#round = undefined
    const writeSome = (failure: Error | undefined): void => {
      if (failure !== undefined || !isStill()) {
        done(failure)
        return
      }
      const batch = engine.batch()
      let isOver = false
      for (let parts = 0; parts < PARTS_PER_BATCH && !isOver; parts++) {
        this.#writeNext(target, batch)
        isOver = this.#round === undefined
      }
      if (isOver) this.#removeSome(batch, Number.POSITIVE_INFINITY)
      if (batch.count === 0) done(undefined)
      else batch.write({ sync: isOver }, isOver ? done : writeSome)
    }
    writeSome(undefined)
  }

  /** Up to this main revision rows may be gone. */
  #compactedMain(): number {
    const { small } = this.#options
    const marks = [compactionMeta.finished, compactionMeta.scheduled].map((name) => {
      const mark = small.getMeta(name)
      return mark === undefined ? 0 : readMain(mark)
    })
    return Math.max(...marks)
  }
}
