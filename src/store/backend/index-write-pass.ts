import { buggify, mark } from '../../base/fault-injection/buggify.js'
import type { IndexParts, RestoreTarget } from '../../core/mvcc/restore/restore-target.js'
import type { EngineBatch } from '../../ports/key-value-engine.js'
import {
  type IndexArea,
  type PersistedIndex,
  putHeader,
  putPart,
  sumOfParts,
} from './persisted-index.js'

/** Revisions per part. A part blocks the event loop for 0.5 ms, or 3 ms before JIT warm-up. */
const REVISIONS_PER_PART = 500

interface PassStart {
  readonly area: IndexArea
  /** Main revision of the newest row. */
  readonly lastMain: number
  /** `RowTotals.addedCount` at the start of the pass. */
  readonly addedCount: number
}

/**
 * One pass that writes the key index from its first key to its last, while the store keeps
 * changing. A key that changes after it was written keeps its old state in the parts. The rows that
 * changed it are above `lastMain`, so startup reads them again.
 */
export class IndexWritePass {
  readonly area: IndexArea
  readonly lastMain: number
  readonly addedCount: number
  readonly #parts: IndexParts
  #partCount = 0
  #sum = 0

  /** Returns undefined if the target's index cannot be persisted. */
  static begin(target: RestoreTarget, start: PassStart): IndexWritePass | undefined {
    const parts = target.indexParts(buggify('backend/one-row-chunk') ? 1 : REVISIONS_PER_PART)
    return parts && new IndexWritePass(parts, start)
  }

  private constructor(parts: IndexParts, { area, lastMain, addedCount }: PassStart) {
    this.#parts = parts
    this.area = area
    this.lastMain = lastMain
    this.addedCount = addedCount
  }

  /** Number of parts written so far. */
  get partCount(): number {
    return this.#partCount
  }

  /**
   * Adds the next part to a batch. After the last part it adds the header, through which startup
   * finds the index, and returns the index. 'lost' means that the parts written so far no longer
   * form a consistent index.
   */
  write(batch: Pick<EngineBatch, 'put'>): PersistedIndex | 'more' | 'lost' {
    const part = this.#parts.next()
    if (part === 'lost') return 'lost'
    const { area, lastMain } = this
    if (part === undefined) {
      const persisted = { area, lastMain, partCount: this.#partCount }
      putHeader(batch, persisted, this.#sum)
      mark('backend/index-kept')
      return persisted
    }
    this.#sum = sumOfParts(part, this.#sum)
    putPart(batch, part, { area, number: this.#partCount++, sum: this.#sum })
    return 'more'
  }
}
