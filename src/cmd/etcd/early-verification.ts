import { join } from 'node:path'
import type { ServerConfig } from '../../config/server-config.js'
import { threadsAhead } from '../../platform/leveldb/verify/table-checks.js'
import type { TableThreads } from '../../platform/leveldb/verify/table-threads.js'
import { cacheSizes, memoryLimit } from '../../server/memory/memory-limit.js'
import { LIVE } from '../../store/backend/engine-names.js'

/**
 * Starts verifying the backend's files in threads while the rest of the program loads, which takes
 * about as long as starting a thread. Returns undefined if threads are not worthwhile.
 */
export function verifyBackendEarly({
  dataDir,
  memoryLimitBytes,
}: Pick<ServerConfig, 'dataDir' | 'memoryLimitBytes'>): TableThreads | undefined {
  // A thread uses as much memory as a small backend.
  if (cacheSizes(memoryLimit(memoryLimitBytes)) !== undefined) return undefined
  try {
    return threadsAhead(join(dataDir, 'member', LIVE))
  } catch {
    // Startup will hit the same error and report it.
    return undefined
  }
}
