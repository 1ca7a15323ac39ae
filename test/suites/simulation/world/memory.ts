import { MemoryBudget, type MemoryUse } from '../../../../src/base/scheduling/memory-budget.js'
import type { MemoryUsage } from '../../../../src/member/backend/memory-demand.js'
import type { Member } from '../../../../src/member/member.js'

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

const REVISION_BYTES = 48

/** A process whose key index never shrinks, because it reuses what a compaction frees. */
export class SimulatedMemoryUsage implements MemoryUsage {
  /** What garbage, clients or an embedding host take, as a fraction of the limit. */
  otherShare = 0
  readonly #member: Pick<Member, 'store'>
  readonly #revisionsMax: number
  #peakRevisionCount = 0

  /** With a `revisionsMax` of 0, the memory is unlimited. */
  constructor(member: Pick<Member, 'store'>, revisionsMax: number) {
    this.#member = member
    this.#revisionsMax = revisionsMax
  }

  get usedShare(): number {
    if (this.#revisionsMax === 0) return 0
    this.#peakRevisionCount = Math.max(this.#peakRevisionCount, this.#member.store.revisionCount)
    return this.#peakRevisionCount / this.#revisionsMax + this.otherShare
  }

  get isShortOfMemory(): boolean {
    return this.usedShare > 1
  }

  usedBytes(): number {
    return this.usedShare * this.#revisionsMax * REVISION_BYTES
  }
}
