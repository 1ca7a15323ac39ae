/**
 * The memory use of the whole process, including garbage, clients and an embedding host. The
 * `MemoryBudget` counts reservations; this port measures.
 */
export interface MemoryMonitor {
  /** Whether the member rejects all writes that add data. */
  readonly isShortOfMemory: boolean
  /** The use at the last sample, as a fraction of the use at which memory is short. */
  readonly usedShare: number
  /** Measures the size of the process. */
  usedBytes(): number
  /** Whether a request that adds `bytes` must be rejected. It may collect garbage first. */
  shouldReject(bytes: number): boolean
  /** Collects garbage if an allocation of `bytes` could otherwise reach the headroom. */
  beforeAllocating(bytes: number): void
}
