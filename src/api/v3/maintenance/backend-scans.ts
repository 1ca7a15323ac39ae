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

  /**
   * Returns true if the call is admitted; `end` must follow, with the same `extraBytes`. Otherwise
   * fails the call.
   */
  tryBegin(call: Pick<UnaryCall<unknown>, 'fail'>, extraBytes = 0): boolean {
    const bytes = this.#bytesEach + extraBytes
    if (this.#count === 0) this.#budget?.reserve('responses', bytes)
    else if (this.#budget?.tryReserve('responses', bytes) === false) {
      call.fail(outOfMemory('responses'))
      return false
    }
    this.#count++
    return true
  }

  end(extraBytes = 0): void {
    this.#count--
    this.#budget?.release('responses', this.#bytesEach + extraBytes)
  }
}
