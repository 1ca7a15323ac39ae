import type { MemoryBudget } from '../../../base/scheduling/memory-budget.js'
import type { CapturedCall } from '../../../wire/capturepb.js'

/** Size of the calls that one capture buffers. Further calls are dropped and counted. */
export const BACKLOG_BYTES_MAX = 8 * 1024 * 1024
/** Approximate memory of a buffered call, apart from its request. */
const CALL_OVERHEAD_BYTES = 400
/** Size at which a batch ends, far below the 4 MiB that gRPC clients accept by default. */
const BATCH_BYTES = 1024 * 1024

const sizeOf = ({ request }: CapturedCall): number => request.length + CALL_OVERHEAD_BYTES

/** The calls that a capture has not sent yet. */
export class CaptureBacklog {
  readonly #budget: MemoryBudget
  readonly #calls: CapturedCall[] = []
  #bytes = 0
  #lost = 0

  constructor(budget: MemoryBudget) {
    this.#budget = budget
  }

  get isEmpty(): boolean {
    return this.#calls.length === 0 && this.#lost === 0
  }

  add(call: CapturedCall): void {
    const bytes = sizeOf(call)
    if (this.#bytes + bytes > BACKLOG_BYTES_MAX || !this.#budget.tryReserve('captures', bytes)) {
      this.#lost++
      return
    }
    this.#bytes += bytes
    this.#calls.push(call)
  }

  /** Removes the oldest calls. `lost` is the number of calls dropped since the previous batch. */
  takeBatch(): { readonly calls: readonly CapturedCall[]; readonly lost: number } {
    let count = 0
    let bytes = 0
    for (const call of this.#calls) {
      if (bytes >= BATCH_BYTES) break
      bytes += sizeOf(call)
      count++
    }
    const batch = { calls: this.#calls.splice(0, count), lost: this.#lost }
    this.#lost = 0
    this.#bytes -= bytes
    this.#budget.release('captures', bytes)
    return batch
  }

  clear(): void {
    while (!this.isEmpty) this.takeBatch()
  }
}
