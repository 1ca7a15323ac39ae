/**
 * A revision is sampled once the history has grown by this fraction since the last sample. The
 * number of samples therefore grows with the logarithm of the history: a few thousand at most.
 */
const SAMPLE_GROWTH_SHARE = 1 / 128

/** An amount of history: overwritten values, deleted values and tombstones. */
export interface HistorySize {
  readonly rowCount: number
  /** The value size of all these rows. */
  readonly valueBytes: number
  /** The part of `valueBytes` that is in tombstones, which hold only the deleted keys. */
  readonly tombstoneBytes: number
}

/** What a compaction at `main` frees, including what compactions have freed since startup. */
interface Sample extends HistorySize {
  readonly main: number
}

const noHistory = () => ({ rowCount: 0, valueBytes: 0, tombstoneBytes: 0 })

function addRow(size: ReturnType<typeof noHistory>, isTombstone: boolean, bytes: number): void {
  size.rowCount++
  size.valueBytes += bytes
  if (isTombstone) size.tombstoneBytes += bytes
}

/**
 * Tells how much a compaction at any revision would free, without a scan of the key index. Sizes
 * are exact for the newest revision. For an older revision they come from the preceding sample, so
 * they are never too high, and too low by less than 1% of the history.
 */
export class HistorySizes {
  /** The compacted revision. */
  #compacted: Sample = { ...noHistory(), main: 0 }
  /** Later revisions, oldest first. */
  #samples: Sample[] = []
  readonly #newest = { ...noHistory(), main: 0 }
  #newestTombstones = noHistory()
  readonly #freed = noHistory()

  /** The rows that compactions have freed since startup. */
  get freed(): HistorySize {
    return this.#freed
  }

  /** The tombstones of the newest revision. No compaction frees them before the next write. */
  get newestTombstones(): HistorySize {
    return this.#newestTombstones
  }

  /** The rows that applied compactions have not freed yet. Takes constant time. */
  get backlog(): HistorySize {
    return this.#withoutFreed(this.#compacted)
  }

  /** The rows that a compaction at `main` would free. Takes linear time in the samples. */
  freeableAt(main: number): HistorySize {
    return this.#withoutFreed(this.#sampleAt(main))
  }

  /** The oldest sampled revision whose compaction frees enough; otherwise the newest revision. */
  firstRevision(isEnough: (freeable: HistorySize) => boolean): number {
    const found = this.#samples.find((sample) => isEnough(this.#withoutFreed(sample)))
    return (found ?? this.#newest).main
  }

  /** Precedes every change of the key index. Revisions arrive in ascending order. */
  onChange(main: number): void {
    const newest = this.#newest
    if (main <= newest.main) return
    if (this.#hasGrown()) this.#samples.push({ ...newest })
    newest.main = main
    const { rowCount, tombstoneBytes } = this.#newestTombstones
    if (rowCount === 0) return
    newest.rowCount += rowCount
    newest.valueBytes += tombstoneBytes
    newest.tombstoneBytes += tombstoneBytes
    this.#newestTombstones = noHistory()
  }

  /** The newest revision has overwritten or deleted a value of this size. */
  onReplaced(valueBytes: number): void {
    addRow(this.#newest, false, valueBytes)
  }

  /** The newest revision has added a tombstone of this size. */
  onTombstone(valueBytes: number): void {
    addRow(this.#newestTombstones, true, valueBytes)
  }

  /** A compaction at `main` was applied. */
  onCompaction(main: number): void {
    this.#compacted = { ...this.#sampleAt(main), main }
    this.#samples = this.#samples.filter((sample) => sample.main > main)
  }

  /** A compaction has freed a row of this size. */
  onFreed(isTombstone: boolean, valueBytes: number): void {
    addRow(this.#freed, isTombstone, valueBytes)
  }

  #hasGrown(): boolean {
    const { rowCount, valueBytes } = this.#newest
    const last = this.#samples.at(-1) ?? this.#compacted
    return (
      rowCount - last.rowCount > (rowCount - this.#compacted.rowCount) * SAMPLE_GROWTH_SHARE ||
      valueBytes - last.valueBytes > (valueBytes - this.#compacted.valueBytes) * SAMPLE_GROWTH_SHARE
    )
  }

  #sampleAt(main: number): Sample {
    if (main >= this.#newest.main) return this.#newest
    return this.#samples.findLast((sample) => sample.main <= main) ?? this.#compacted
  }

  #withoutFreed({ rowCount, valueBytes, tombstoneBytes }: HistorySize): HistorySize {
    return {
      rowCount: Math.max(0, rowCount - this.#freed.rowCount),
      valueBytes: Math.max(0, valueBytes - this.#freed.valueBytes),
      tombstoneBytes: Math.max(0, tombstoneBytes - this.#freed.tombstoneBytes),
    }
  }
}
