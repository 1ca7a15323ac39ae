/** Shares one allowance of each event-loop iteration among the long work of v2 requests. */
import { ALLOWANCE_MS } from '../../base/scheduling/iteration-budget.js'

/** In round-robin order. Each step belongs to a request that holds a part of the memory budget. */
const runnable = new Set<() => void>()
let isScheduled = false

/** Runs a step after those that are queued, and never synchronously. A queued step runs once. */
export function queueStep(step: () => void): void {
  runnable.add(step)
  if (isScheduled) return
  isScheduled = true
  setImmediate(runSome)
}

function runSome(): void {
  const endMs = performance.now() + ALLOWANCE_MS.v2Steps
  for (const step of runnable) {
    runnable.delete(step)
    step()
    if (performance.now() >= endMs) break
  }
  isScheduled = runnable.size > 0
  if (isScheduled) setImmediate(runSome)
}
