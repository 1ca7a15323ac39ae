import type { MemoryBudget } from '../../../base/scheduling/memory-budget.js'
import { outOfMemory } from '../../../net/grpc/call-failures.js'
import type { UnaryCall } from '../../../ports/rpc.js'

/**
 * Reserves memory for the calls of a method that reads the whole backend. One call at a time is
 * admitted regardless of the budget, so that no other client can prevent a backup.
 */
export class BackendScans {
  readonly #budget: MemoryBudget | undefined
  readonly #bytesEach: number
  #count = 0

  constructor(budget: MemoryBudget | undefined, bytesEach: number) {
    this.#budget = budget
    this.#bytesEach = bytesEach
  }

  /** Admits the call and returns the function that ends its scan, or fails the call. */
  tryBegin(call: Pick<UnaryCall<unknown>, 'fail'>, extraBytes: number): (() => void) | undefined {
    const release = this.#tryReserve(this.#bytesEach + extraBytes)
    if (release === undefined) {
      call.fail(outOfMemory('responses'))
      return undefined
    }
    this.#count++
    return () => {
      this.#count--
      release()
    }
  }

  #tryReserve(bytes: number): (() => void) | undefined {
    const budget = this.#budget
    if (budget === undefined) return () => undefined
    if (this.#count === 0) return budget.reserveGuaranteed('responses', bytes)
    if (!budget.tryReserve('responses', bytes)) return undefined
    return () => budget.release('responses', bytes)
  }
}
