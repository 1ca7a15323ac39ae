import { warnOfRejections } from '../memory/budget-metrics.js'
import { HeadroomCollector } from '../memory/headroom-collector.js'
import { MemoryGuard } from '../memory/memory-guard.js'
import { cacheSizes, IDLE_PROCESS_BYTES, memoryLimit } from '../memory/memory-limit.js'
import type { StartupContext } from '../startup/phases.js'
import type { ServerParts } from './server-parts.js'

/** Interval at which memory use is sampled, ms. */
const MEMORY_SAMPLE_MS = 250
/** Interval at which the headroom is checked near the limit, ms. */
const HEADROOM_CHECK_MS = 25
/** Interval at which the container's limit is read, because it can change in place, ms. */
const LIMIT_CHECK_MS = 1000

/** Starts to sample memory use, and returns the member's settings for the memory limit. */
export function watchMemory(
  server: ServerParts,
): Pick<
  StartupContext,
  'memory' | 'isShortOfMemory' | 'memoryUsedShare' | 'collectBeforeAllocating'
> {
  const budget = server.memoryBudget
  // Startup can fail before a later phase stops the timers.
  server.closers.add('memory checks', () => server.timers.close())
  warnOfRejections(budget, server.log, server.timers)
  const { memoryLimitBytes } = server.config
  if (memoryLimitBytes > 0 && memoryLimitBytes < IDLE_PROCESS_BYTES) {
    server.log.warn('--memory-limit is too low for an empty member; writes will be rejected', {
      'limit-bytes': memoryLimitBytes,
      hint: 'a number without a unit means bytes: write 512MiB, not 512',
    })
  }
  let limitBytes = memoryLimit(memoryLimitBytes)
  const guard = new MemoryGuard(limitBytes, server.log)
  const collector = new HeadroomCollector(guard)
  server.memory = guard
  budget.onGarbage = (bytes) => {
    guard.recordTraffic(bytes)
    budget.setShortOfMemory(guard.isShortOfMemory)
  }
  server.timers.every(LIMIT_CHECK_MS, () => {
    const previousBytes = limitBytes
    limitBytes = memoryLimit(memoryLimitBytes)
    if (limitBytes === previousBytes) return
    guard.setLimit(limitBytes)
    server.log.info('the memory limit has changed', {
      'previous-limit-bytes': previousBytes ?? 'none',
      'limit-bytes': limitBytes ?? 'none',
    })
  })
  // A host's heap can take too long to collect.
  if (server.isAlone) budget.beforeParsing = (bytes) => collector.collectBeforeParsing(bytes)
  let isChecking = false
  const checkHeadroom = (): void => {
    isChecking = limitBytes !== undefined && guard.isMemoryUseHigh
    if (!isChecking) return
    collector.protectHeadroom()
    server.timers.later(HEADROOM_CHECK_MS, checkHeadroom)
  }
  server.timers.every(MEMORY_SAMPLE_MS, () => {
    guard.sample()
    budget.setShortOfMemory(guard.isShortOfMemory)
    // An embedded member would pause its host for each of the host's own allocations.
    if (server.isAlone && !isChecking) checkHeadroom()
  })
  return {
    memory: cacheSizes(limitBytes),
    isShortOfMemory: (bytes) => guard.shouldReject(bytes),
    memoryUsedShare: () => guard.usedShare,
    ...(limitBytes !== undefined && {
      collectBeforeAllocating: (bytes) => collector.collectBeforeAllocating(bytes),
    }),
  }
}
