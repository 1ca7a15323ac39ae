import type { MemoryBudget } from '../../base/scheduling/memory-budget.js'

const BUFFERED_SHARE_MAX = 1 / 8

/**
 * Whether more of a response of unknown size may be buffered, so that it leaves as one HTTP chunk
 * or WebSocket frame. That holds while all output is below a share of the budget.
 */
export const mayBufferOutput = (budget: MemoryBudget): boolean =>
  budget.bytesOf('output') < budget.bytesMax * BUFFERED_SHARE_MAX
