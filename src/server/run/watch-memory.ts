import type { Log } from '../../ports/log.js'
import { warnOfRejections } from '../memory/budget-metrics.js'
import { cacheSizes, IDLE_PROCESS_BYTES, memoryLimit } from '../memory/memory-limit.js'
import type { ShortageListener } from '../memory/process-memory-monitor.js'
import { SocketBufferGuard } from '../memory/socket-buffer-guard.js'
import { startMemoryMonitor } from '../memory/start-monitor.js'
import type { StartupContext } from '../startup/phases.js'
import type { ServerParts } from './server-parts.js'

const HEAP_HINT = 'delete and compact keys, or raise --max-old-space-size in NODE_OPTIONS'

/** Starts the main thread's memory monitor, and returns it with the cache sizes for the limit. */
export function watchMemory(server: ServerParts): Pick<StartupContext, 'memory' | 'memoryMonitor'> {
  const { memoryBudget: budget, log, timers, isAlone } = server
  // Startup can fail before a later phase stops the timers.
  server.closers.add('memory checks', () => timers.close())
  warnOfRejections(budget, log, timers)
  const configuredBytes = server.config.memoryLimitBytes
  if (configuredBytes > 0 && configuredBytes < IDLE_PROCESS_BYTES) {
    log.warn('--memory-limit is too low for an empty member; writes will be rejected', {
      'limit-bytes': configuredBytes,
      hint: 'a number without a unit means bytes: write 512MiB, not 512',
    })
  }
  const monitor = startMemoryMonitor({
    configuredBytes,
    budget,
    timers,
    isAlone,
    onShortage: (shortage) => {
      // The budget shares the state with the client threads.
      budget.setShortOfMemory(shortage.isShortOfMemory)
      logShortage(log, shortage)
    },
    onLimitChange: (previous, current) =>
      log.info('the memory limit has changed', {
        'previous-limit-bytes': previous ?? 'none',
        'limit-bytes': current ?? 'none',
      }),
  })
  server.memory = monitor
  const guard = new SocketBufferGuard({
    configuredBytes,
    log,
    onMeasured: (socketBytes) => monitor.setSocketBytes(socketBytes),
    isShortOfMemory: () => monitor.isShortOfMemory,
  })
  guard.start()
  server.closers.add('socket buffer checks', () => guard.stop())
  return { memory: cacheSizes(memoryLimit(configuredBytes)), memoryMonitor: monitor }
}

function logShortage(
  log: Log,
  { isShortOfMemory, isHeapFull, use }: Parameters<ShortageListener>[0],
): void {
  const isLimited = Number.isFinite(use.limitBytes)
  const fields = {
    ...(isLimited && {
      'used-bytes': use.usedBytes,
      'reserved-bytes': use.reservedBytes,
      'limit-bytes': use.limitBytes,
    }),
    'heap-bytes': use.heapBytes,
    'heap-limit-bytes': use.heapBytesMax,
    ...(isHeapFull && { hint: HEAP_HINT }),
  }
  if (isShortOfMemory)
    log.warn('the member is short of memory; rejecting writes that add data', fields)
  else log.info('memory use has dropped; accepting all requests again', fields)
}
