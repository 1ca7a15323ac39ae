import { threshold } from '../../base/fault-injection/buggify.js'
import { Writer } from '../../wire/writer.js'
import type { SegmentName } from './segment-name.js'
import type { WalDone } from './wal-options.js'

/** Maximum number of buffers kept for reuse. Some batches are in flight while another one fills. */
const SPARE_MAX = 3
const INITIAL_BYTES = 16 * 1024

/** Records that are written to disk in one write. */
export interface Batch {
  readonly out: Writer
  /** Completion callbacks of the saves in this batch, in order. */
  readonly callbacks: WalDone[]
  /** The new segment that this batch starts; undefined if it continues the current segment. */
  startsSegment: SegmentName | undefined
  /** Offset in its segment at which the batch ends; 0 while it is empty. */
  end: number
  /** Whether a save is waiting for this batch. If not, it stays in memory until one is. */
  mustWrite: boolean
}

/** Creates batches and reuses their buffers. */
export class BatchPool {
  readonly #spare: Writer[] = []
  readonly #keptBytesMax: number

  /** Buffers larger than `keptBytesMax` are not reused. */
  constructor(keptBytesMax: number) {
    this.#keptBytesMax = keptBytesMax
  }

  take(): Batch {
    const out = this.#spare.pop() ?? new Writer(threshold('wal/batch-bytes', INITIAL_BYTES))
    return { out, callbacks: [], startsSegment: undefined, end: 0, mustWrite: false }
  }

  release(batch: Batch): void {
    batch.out.reset(this.#keptBytesMax)
    if (this.#spare.length < SPARE_MAX) this.#spare.push(batch.out)
  }

  /** Frees the pooled buffers. */
  clear(): void {
    this.#spare.length = 0
  }
}
