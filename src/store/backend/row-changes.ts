import type { Merge } from '../segments/segment-set.js'
import { RowBuffer } from './row-buffer.js'

/** What one batch changes in bucket `key`. */
export class RowChanges {
  readonly rows = new RowBuffer()
  /** Size of `rows`, and the share of bulk tombstones in it. */
  bytes = 0
  bulkBytes = 0
  /** The rows to delete: main and sub revisions in alternation. */
  readonly deletions: number[] = []
  readonly merges: Merge[] = []
  /** Whether to seal the open segment, so that it can be merged. */
  seals = false

  /** Number of added and deleted rows. */
  get count(): number {
    return this.rows.count + this.deletions.length / 2
  }

  get isEmpty(): boolean {
    return this.count === 0 && this.merges.length === 0 && !this.seals
  }
}
