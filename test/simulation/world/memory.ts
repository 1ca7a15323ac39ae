import { MemoryBudget, type MemoryUse } from '../../../src/base/scheduling/memory-budget.js'

/** Limits only proposals: simulated clients expect a write to be rejected, but not a watch. */
export class SimulatedMemoryBudget extends MemoryBudget {
  readonly #proposalBytesMax: number

  constructor(proposalBytesMax = Number.POSITIVE_INFINITY) {
    super()
    this.#proposalBytesMax = proposalBytesMax
  }

  override fits(use: MemoryUse, bytes: number): boolean {
    return use !== 'proposals' || this.bytesOf(use) + bytes <= this.#proposalBytesMax
  }
}
