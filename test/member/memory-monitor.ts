import type { MemoryMonitor } from '../../src/ports/memory.js'

/** The ports of a member with ample memory, except for the given parts of its monitor. */
export const withMemory = (parts: Partial<MemoryMonitor>): { memoryMonitor: MemoryMonitor } => ({
  memoryMonitor: {
    isShortOfMemory: false,
    usedShare: 0,
    usedBytes: () => 0,
    shouldReject: () => false,
    beforeAllocating: () => undefined,
    ...parts,
  },
})
